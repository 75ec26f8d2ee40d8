// How library functions check their arguments, in the words of Lua. Places count from 0.
import { callSite, type LuaError, libraryError } from '../calls.ts';
import { toInt64 } from '../number-text.ts';
import { toNumber, toText } from '../operators.ts';
import { type LuaFunction, Table, typeOf, type Value } from '../values.ts';

export type Args = readonly Value[];
export type Library = Readonly<Record<string, LuaFunction>>;

export function badArgument(place: number, problem: string): LuaError {
  const { name = '?', isMethod } = callSite();
  if (isMethod && place === 0) return libraryError(`calling '${name}' on bad self (${problem})`);
  return libraryError(`bad argument #${isMethod ? place : place + 1} to '${name}' (${problem})`);
}

export const wrongType = (args: Args, place: number, wanted: string): LuaError =>
  badArgument(place, `${wanted} expected, got ${place < args.length ? typeOf(args[place]) : 'no value'}`);

export function anyAt(args: Args, place: number): Value {
  if (place >= args.length) throw badArgument(place, 'value expected');
  return args[place];
}

export function numberAt(args: Args, place: number, fallback?: number): number {
  const value = args[place] === undefined ? fallback : toNumber(args[place]);
  if (value === undefined) throw wrongType(args, place, 'number');
  return value;
}

export const integerAt = (args: Args, place: number, fallback?: number): number =>
  toInt64(numberAt(args, place, fallback));

/** Where Lua takes a C int, larger numbers wrap. */
export const int32At = (args: Args, place: number, fallback?: number): number =>
  integerAt(args, place, fallback) | 0;

export function stringAt(args: Args, place: number, fallback?: string): string {
  const value = args[place] === undefined ? fallback : toText(args[place]);
  if (value === undefined) throw wrongType(args, place, 'string');
  return value;
}

export function tableAt(args: Args, place: number): Table {
  const value = args[place];
  if (!(value instanceof Table)) throw wrongType(args, place, 'table');
  return value;
}

export function functionAt(args: Args, place: number): LuaFunction {
  const value = args[place];
  if (typeof value !== 'function') throw wrongType(args, place, 'function');
  return value;
}

/** What C sees of a string. */
export function untilNul(text: string): string {
  const end = text.indexOf('\0');
  return end < 0 ? text : text.slice(0, end);
}
