// When a configuration file applies, as docs/concepts.md states it. A configuration is the word that its site responds with.

export const STEPS = [
  'edit',
  'revert',
  'touch',
  'reload',
  'signal',
  'restart',
  'start',
  'put-own',
  'put-other',
  'patch',
  'rollback',
] as const;
export type Step = (typeof STEPS)[number];

export interface Model {
  readonly file: string;
  /** What `revert` puts back. */
  readonly formerFile: string;
  readonly given: string;
  readonly running: string;
  /** What `rollback` returns to. Null before the first change. */
  readonly previous: string | null;
}

export const STARTED: Model = {
  file: 'file',
  formerFile: 'file',
  given: 'file',
  running: 'file',
  previous: null,
};

export const saying = (body: string) => ({ routes: [{ id: 'all', respond: { body } }] });

export function after(model: Model, step: Step): Model {
  const { file, formerFile, given, running, previous } = model;
  const run = (word: string) => (word === running ? model : { ...model, running: word, previous: running });
  if (step === 'touch') return model;
  if (step === 'edit') return { ...model, file: `${file}+`, formerFile: file };
  if (step === 'revert') return { ...model, file: formerFile, formerFile: file };
  if (step === 'put-other' || step === 'patch') return run(step);
  if (step === 'rollback') return run(previous ?? running);
  return step === 'reload' || step === 'put-own' || file !== given ? { ...run(file), given: file } : model;
}
