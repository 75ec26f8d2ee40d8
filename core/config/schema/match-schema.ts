// Which requests a route takes.
import * as z from 'zod';
import { checkedString } from './checked-string.ts';
import * as rules from './field-rules.ts';

const valueGlob = checkedString(rules.valueGlobProblem, 'Value. `*` stands for any characters.');

const conditionsOn = (what: string, nameProblem: (name: string) => string | null) =>
  z
    .record(
      checkedString(nameProblem, `Name of the ${what}.`),
      z.union([valueGlob, z.array(valueGlob).min(1).max(100), z.null()]),
    )
    .optional()
    .describe(
      `Conditions on each named ${what}: a value, or a list of values of which one must match. \`*\` stands for any characters, in names too, so \`"*"\` asks only that it is there. \`null\`: it must not be there.`,
    );

export const matchSchema = z.strictObject({
  hosts: z
    .array(checkedString(rules.hostGlobProblem, 'Host names. A name without a port matches every port.'))
    .max(1_000)
    .default([]),
  paths: z.array(checkedString(rules.pathGlobProblem, 'Paths, without the query.')).max(1_000).default([]),
  methods: z.array(checkedString(rules.methodGlobProblem, 'Methods.')).max(100).default([]),
  headers: conditionsOn('header', rules.headerNameInRequestProblem),
  cookies: conditionsOn('cookie', rules.cookieNameProblem),
  query: conditionsOn('query parameter', rules.parameterNameProblem),
});
