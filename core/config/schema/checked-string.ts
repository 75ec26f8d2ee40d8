// Text fields of the schema with a rule from field-rules.ts.
import * as z from 'zod';

/** A string for which `problemOf` returns null. Otherwise it returns what is wrong. */
export function checkedString(problemOf: (text: string) => string | null, description: string) {
  return z
    .string()
    .superRefine((text, context) => {
      const problem = problemOf(text);
      if (problem !== null) context.addIssue({ code: 'custom', message: problem, input: text });
    })
    .describe(description);
}
