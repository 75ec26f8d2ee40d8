// What `roundel config check` says about a file that may have been written for the last release.
import { UPGRADE_FROM, type UpgradeStep, upgradeSteps } from '../../../core/config/upgrade-steps.ts';
import type { ParsedConfig } from '../../../core/config/validate/parse-config.ts';
import { listed } from '../../../core/support/text/plain-text.ts';
import { isInBuild } from './project-checks.ts';

const PAGE = 'docs/reference/upgrading.md';

/** The field for the JSON output, and the text. Both are empty if no step applies, and while wrangler builds. */
export function upgradeNotice(parsed: ParsedConfig | undefined): {
  field: { upgradeSteps?: UpgradeStep[] };
  text: string;
} {
  const steps = parsed?.ok && !isInBuild(process.env) ? upgradeSteps(parsed) : [];
  if (steps.length === 0) return { field: {}, text: '' };
  const lines = [
    `If this file was written for ${UPGRADE_FROM}, these upgrade steps apply:`,
    ...steps.map(({ subjects, step, section }) => `  ${listed(subjects)}: ${step} See ${PAGE}#${section}`),
    `For the steps that a file cannot show, and those from earlier releases, see ${PAGE}`,
  ];
  return { field: { upgradeSteps: steps }, text: `${lines.join('\n')}\n` };
}
