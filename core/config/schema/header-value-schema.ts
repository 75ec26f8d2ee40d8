// The schema of a value in `setHeaders`.
import * as z from 'zod';
import { checkedString } from '../values/checked-string.ts';
import * as rules from '../values/field-rules.ts';

export const headerValueForms = (placeholders: readonly string[]) =>
  [
    checkedString(rules.headerValueProblem, 'Literal header value.'),
    z.strictObject({
      template: checkedString(
        rules.headerValueProblem,
        `Header value with placeholders: \`${placeholders.join('`, `')}\`.`,
      ),
    }),
  ] as const;
