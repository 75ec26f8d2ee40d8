// Parses lists on a lab's command line: known names, or numbers within bounds. An error is one line.
import { InvalidArgumentError } from 'commander';

/** `what` names one entry in errors. Some names contain a comma themselves, followed by a space. */
export function namedList<T extends { readonly name: string }>(what: string, all: readonly T[]) {
  return (text: string): T[] => {
    const names = text.split(/,(?! )/).map((name) => name.trim());
    return names.map((name) => {
      const found = all.find((one) => one.name === name);
      if (found) return found;
      throw new InvalidArgumentError(
        `There is no ${what} '${name}', only: ${all.map((one) => one.name).join('; ')}.`,
      );
    });
  };
}

export function numberWithin(text: string, min: number, max: number, isInteger: boolean): number {
  const value = Number(text);
  if (text.trim() === '' || !(value >= min && value <= max) || (isInteger && !Number.isInteger(value))) {
    const kind = isInteger ? 'an integer' : 'a number';
    throw new InvalidArgumentError(`'${text}' is not ${kind} from ${min} to ${max}.`);
  }
  return value;
}

export const within = (min: number, max: number, isInteger: boolean) => (text: string) =>
  numberWithin(text, min, max, isInteger);

export const numberList = (min: number, max: number, isInteger: boolean) => (text: string) =>
  text.split(',').map((one) => numberWithin(one, min, max, isInteger));
