// The result of each test file of a run. The reporter writes these to the file that ROUNDEL_RESULTS_FILE names.
import { relative, sep } from 'node:path';
import type { SerializedError, TestModule } from 'vitest/node';
import { runsInRealTime } from './clocks.ts';

export interface FileResult {
  /** Relative to the repository. */
  readonly file: string;
  readonly project: string;
  readonly isRealTime: boolean;
  readonly seconds: number;
  readonly firstFailure: string | null;
  /** The full names of its tests. */
  readonly failed: readonly string[];
  readonly passed: readonly string[];
}

export interface Totals {
  readonly passed: number;
  readonly failed: number;
  readonly skipped: number;
}

export interface RunResults {
  readonly files: readonly FileResult[];
  readonly totals: Totals;
  /** The run was interrupted, or had an error that belongs to none of its files. */
  readonly hasOtherFailure: boolean;
}

/** vitest notes the file that was running when an error went unhandled. */
export const happenedIn = (module: TestModule, error: SerializedError): boolean =>
  error.VITEST_TEST_PATH === module.moduleId;

function firstFailureOf(module: TestModule, unhandledErrors: readonly SerializedError[]): string | null {
  const failures = [
    ...[...module.children.allTests('failed')].map(
      (test) => [test.fullName, test.result().errors?.[0]] as const,
    ),
    ...[module, ...module.children.allSuites()].flatMap((suite) =>
      suite.errors().map((error) => ['import or hook', error] as const),
    ),
    ...unhandledErrors
      .filter((error) => happenedIn(module, error))
      .map((error) => ['unhandled', error] as const),
  ];
  if (failures[0] === undefined) return module.state() === 'failed' ? 'unknown cause' : null;
  const [where, error] = failures[0];
  return `${where}: ${error?.message.split('\n')[0]}`;
}

export function resultOf(module: TestModule, unhandledErrors: readonly SerializedError[]): FileResult {
  const { moduleId, project } = module;
  const { collectDuration, duration } = module.diagnostic();
  const namesOf = (state: 'failed' | 'passed') =>
    [...module.children.allTests(state)].map(({ fullName }) => fullName);
  return {
    file: relative(project.vitest.config.root, moduleId).replaceAll(sep, '/'),
    project: project.name,
    isRealTime: runsInRealTime(project.name, moduleId),
    seconds: (collectDuration + duration) / 1_000,
    firstFailure: firstFailureOf(module, unhandledErrors),
    failed: namesOf('failed'),
    passed: namesOf('passed'),
  };
}

/** The closing line of a run. */
export const totalsLine = ({ passed, failed, skipped }: Totals): string =>
  `${passed} passed, ${failed} failed, ${skipped} skipped`;
