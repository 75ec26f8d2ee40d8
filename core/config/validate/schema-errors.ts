// Turns zod validation issues into field paths with plain messages, for the configuration and for the request bodies
// and queries of the admin API. Messages that a schema defines itself are kept.

import type { z } from 'zod';
import type { FieldError } from '../values/field-error.ts';
import { formatPath } from '../values/field-error.ts';
import { getOwn, isJsonObject } from '../values/json.ts';
import type { Path } from '../values/refuse.ts';

type Issue = z.core.$ZodIssue;

/** Options for `safeParse`. */
export const PLAIN_MESSAGES = { reportInput: true, error: messageFor } as const;

/** `prefix` is the path of the value that the schema was given. */
export function fieldErrorsOf(issue: Issue, prefix: Path = []): FieldError[] {
  const path = [...prefix, ...issue.path];
  const meant = meantForm(issue);
  if (meant) return meant.flatMap((inner) => fieldErrorsOf(inner, path));
  switch (issue.code) {
    case 'unrecognized_keys':
      return issue.keys.map((key) => ({ path: formatPath([...path, key]), message: 'unknown field' }));
    case 'invalid_key':
      return issue.issues.map((inner) => ({ path: formatPath(path), message: inner.message }));
    default: {
      const error = { path: formatPath(path), message: issue.message + whitespaceHint(issue.input) };
      const wantsNumber = issue.code === 'invalid_type' && ['number', 'int'].includes(issue.expected);
      return [wantsNumber && typeof issue.input === 'string' ? { ...error, expected: 'number' } : error];
    }
  }
}

/** The issues of each form of a union, also of nested ones. */
const formsOf = (forms: readonly (readonly Issue[])[]): (readonly Issue[])[] =>
  forms.flatMap((form) => {
    const [first] = form;
    return first?.code === 'invalid_union' && first.path.length === 0 && first.errors.length > 0
      ? formsOf(first.errors)
      : [form];
  });

const isOtherType = ({ code, path }: Issue): boolean =>
  path.length === 0 && (code === 'invalid_type' || code === 'invalid_value');

const unknownKeysIn = (form: readonly Issue[]): string[] =>
  form.flatMap((one) => (one.code === 'unrecognized_keys' && one.path.length === 0 ? one.keys : []));

/** The issues of the only form of a union that has the value's type, and knows some of its fields. */
function meantForm(issue: Issue): readonly Issue[] | undefined {
  if (issue.code !== 'invalid_union') return undefined;
  const fields = isJsonObject(issue.input) ? Object.keys(issue.input).length : 0;
  const fitting = formsOf(issue.errors).filter(
    (form) => !form.some(isOtherType) && (fields === 0 || unknownKeysIn(form).length < fields),
  );
  return fitting.length === 1 ? fitting[0] : undefined;
}

/** What a form of a union accepts, as far as its issues show. */
function formTexts(form: readonly Issue[], input: unknown): string[] {
  const other = form.find(isOtherType);
  if (other?.code === 'invalid_value') return other.values.map((value) => JSON.stringify(value));
  if (other?.code === 'invalid_type') return [expectedText(other.expected)];
  const unknown = unknownKeysIn(form);
  const given = Object.keys(isJsonObject(input) ? input : {}).filter((key) => !unknown.includes(key));
  const fields = [...new Set([...given, ...form.flatMap(({ path }) => path.slice(0, 1))])];
  if (fields.length > 0) return [`{ ${fields.map((key) => `${JSON.stringify(key)}: …`).join(', ')} }`];
  return [`an object without ${JSON.stringify(unknown[0])}`];
}

/** Names a field that no form of a union has, or else the fields that belong to different forms. */
function fieldsCause(forms: readonly (readonly Issue[])[]): string[] {
  const refused = forms.filter((form) => !form.some(isOtherType)).map((form) => new Set(unknownKeysIn(form)));
  const keys = [...new Set(refused.flatMap((one) => [...one]))];
  const unknown = keys.find((key) => refused.every((one) => one.has(key)));
  if (unknown !== undefined) return [`has the unknown field ${JSON.stringify(unknown)}`];
  return keys.length > 1 ? [`cannot combine ${keys.map((key) => JSON.stringify(key)).join(' and ')}`] : [];
}

/** Spaces at the ends are hard to see, so the message points them out. */
function whitespaceHint(input: unknown): string {
  const isPadded = typeof input === 'string' && input.trim() !== '' && input !== input.trim();
  return isPadded ? '; it starts or ends with a space or line break' : '';
}

function messageFor(issue: z.core.$ZodRawIssue): string {
  if (issue.input === undefined) return 'required';
  switch (issue.code) {
    case 'invalid_type':
      return `must be ${expectedText(String(issue.expected))}${receivedText(issue.input)}`;
    case 'invalid_value':
      return `must be ${oneOf(issue.values)}`;
    case 'invalid_union':
      return unionText(issue);
    case 'too_small':
      return `must ${sizeText(issue.origin)}at least ${issue.minimum}${unitText(issue.origin, issue.minimum)}`;
    case 'too_big':
      return `must ${sizeText(issue.origin)}at most ${issue.maximum}${unitText(issue.origin, issue.maximum)}`;
    default:
      return issue.message ?? 'is not valid';
  }
}

function oneOf(values: readonly unknown[]): string {
  const texts = values.map((value) => JSON.stringify(value));
  return texts.length === 1 ? `${texts[0]}` : `one of ${texts.join(', ')}`;
}

/** If one field decides which form an object has, the message is about that field. */
function unionText({
  input,
  discriminator,
  options,
  errors,
}: z.core.$ZodRawIssue<z.core.$ZodIssueInvalidUnion>): string {
  if (typeof discriminator !== 'string' || !Array.isArray(options)) {
    const texts = new Set(formsOf(errors).flatMap((form) => formTexts(form, input)));
    const forms = `must be ${[...texts].join(' or ')}`;
    if (isJsonObject(input)) return [...fieldsCause(formsOf(errors)), forms].join(': it ');
    return typeof input === 'string' ? forms : forms + receivedText(input);
  }
  return getOwn(input, discriminator) === undefined ? 'required' : `must be ${oneOf(options)}`;
}

function expectedText(expected: string): string {
  switch (expected) {
    case 'int':
      return 'an integer';
    case 'null':
      return 'null';
    case 'boolean':
      return 'true or false';
    case 'array':
      return 'a list';
    case 'record':
    case 'object':
      return 'an object';
    default:
      return `a ${expected}`;
  }
}

function receivedText(input: unknown): string {
  if (typeof input === 'number') return `, not ${input}`;
  if (input === null) return ', not null';
  if (Array.isArray(input)) return ', not a list';
  return isJsonObject(input) ? ', not an object' : `, not a ${typeof input}`;
}

function sizeText(origin: string): string {
  return origin === 'string' || origin === 'array' ? 'have ' : 'be ';
}

function unitText(origin: string, count: number | bigint): string {
  if (origin === 'string') return count === 1 ? ' character' : ' characters';
  if (origin === 'array') return count === 1 ? ' item' : ' items';
  return '';
}
