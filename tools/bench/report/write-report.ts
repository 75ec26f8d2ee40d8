// Writes the report files: a page to read, and the same data as JSON next to it.
import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { isJsonObject } from '../../../core/config/values/json.ts';
import { InputError } from '../support/input-error.ts';
import type { Environment } from './environment.ts';
import { htmlReport, REPORT_START, type Section } from './html-report.ts';

export interface ReportedLab {
  readonly section: Section;
  /** The output of `--json`. */
  readonly report: { readonly environment: Environment };
}

/** `report.html` → `report.json`. */
export function jsonNameOf(htmlName: string): string {
  return `${htmlName.replace(/\.html?$/i, '')}.json`;
}

/** A larger file is no report, and is not read. */
const REPORT_BYTES_MAX = 64 * 1024 * 1024;

const isLabReport = (value: unknown): boolean =>
  isJsonObject(value) &&
  isJsonObject(value.environment) &&
  ['command', 'versions', 'seed', 'cores'].every((name) => Object.hasOwn(value.environment as object, name));

/** Of one lab, or of several by name. Throws if it is not JSON. */
function isJsonReport(text: string): boolean {
  const value: unknown = JSON.parse(text);
  const labs = isJsonObject(value) ? Object.values(value) : [];
  return isLabReport(value) || (labs.length > 0 && labs.every(isLabReport));
}

function mayWrite(file: string, isReport: (text: string) => boolean): boolean {
  try {
    const found = statSync(file, { throwIfNoEntry: false });
    if (found === undefined) return true;
    if (!found.isFile() || found.size > REPORT_BYTES_MAX) return false;
    return found.size === 0 || isReport(readFileSync(file, 'utf8'));
  } catch {
    return false;
  }
}

/** Throws InputError if the page or its JSON would replace anything but an earlier report. */
export function refuseOverwrite(path: string): void {
  const files = [
    [path, (text: string) => text.startsWith(REPORT_START)],
    [jsonNameOf(path), isJsonReport],
  ] as const;
  for (const [file, isReport] of files) {
    if (mayWrite(file, isReport)) continue;
    throw new InputError(
      `Cannot write the report: it would overwrite ${file}, which is not an earlier report; give --html another name`,
    );
  }
}

/** @param path absolute. Returns the written paths. Throws InputError if a file cannot be written. */
export function writeReport(path: string, labs: readonly ReportedLab[]): readonly string[] {
  const [first] = labs;
  if (!first) throw new Error('Cannot write a report of no labs');
  refuseOverwrite(path);
  const versions = Object.assign({}, ...labs.map(({ report }) => report.environment.versions));
  const byName = Object.fromEntries(labs.map(({ section, report }) => [section.name, report]));
  const files: readonly (readonly [string, string])[] = [
    [
      path,
      htmlReport(
        { ...first.report.environment, versions },
        labs.map(({ section }) => section),
      ),
    ],
    [jsonNameOf(path), `${JSON.stringify(labs.length === 1 ? first.report : byName)}\n`],
  ];
  for (const [name, text] of files) {
    try {
      writeFileSync(name, text);
    } catch (error) {
      throw new InputError(`Cannot write the report: ${(error as Error).message}`);
    }
  }
  return files.map(([name]) => name);
}
