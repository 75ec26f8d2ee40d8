// Loads the Lua interpreter, which an isolate needs only once a script comes.
import { provideScripting } from '../../../core/redis/commands/eval.ts';

export async function loadScripting() {
  const scripting = await import('../../../core/redis/scripting/evaluate.ts');
  provideScripting(scripting.evaluate);
  return scripting;
}
