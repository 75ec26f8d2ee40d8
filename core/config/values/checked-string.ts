// Builds zod string schemas that are validated by a function, such as those in field-rules.ts.
import * as z from 'zod';

/** `problemOf` returns the error message for a string, or null if the string is valid. */
export function checkedString(problemOf: (text: string) => string | null, description: string) {
  return z
    .string()
    .superRefine((text, context) => {
      const problem = problemOf(text);
      if (problem !== null) context.addIssue({ code: 'custom', message: problem, input: text });
    })
    .describe(description);
}
