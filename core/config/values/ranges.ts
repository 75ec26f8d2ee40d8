// Schemas of numbers with bounds.
import * as z from 'zod';

/** An integer from `min` to `max`, both included. */
export const integer = (min: number, max: number) => z.int().min(min).max(max);

/** Any number from `min` to `max`, both included. */
export const decimal = (min: number, max: number) => z.number().min(min).max(max);
