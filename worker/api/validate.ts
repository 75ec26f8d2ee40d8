// Checks a request's input against schemas. Errors name every bad field, in the words of the configuration's errors.
import * as z from 'zod';
import { fieldErrorsOf, PLAIN_MESSAGES } from '../../core/config/validate/schema-errors.ts';
import { invalid } from './problem.ts';

/** A yes or no in the query. */
export const flag = z.enum(['0', '1', 'false', 'true']).transform((text) => text === '1' || text === 'true');

/** Returns the parsed value, or throws 422 that names every bad field. */
export function validated<T>(schema: z.ZodType<T>, value: unknown): T {
  const parsed = schema.safeParse(value, PLAIN_MESSAGES);
  if (parsed.success) return parsed.data;
  throw invalid(parsed.error.issues.flatMap((issue) => fieldErrorsOf(issue)));
}
