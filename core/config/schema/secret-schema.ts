// The schema of a secret reference (`{"secret": "NAME"}`), and `orSecret` for configuration fields that accept either a
// string or such a reference.
import * as z from 'zod';
import { checkedString } from '../values/checked-string.ts';
import { secretNameProblem } from '../values/resolve-secret.ts';

export const MAY_BE_SECRET = 'may be a [secret](reference/configuration.md#secrets)';

export const secretSchema = z.strictObject({
  secret: checkedString(secretNameProblem, 'Name of the secret that holds the whole value.'),
});

export function orSecret(text: z.ZodType<string, string>) {
  return z.union([text, secretSchema], {
    error: ({ input }) => (input === undefined ? undefined : 'must be a string or { "secret": "NAME" }'),
  });
}
