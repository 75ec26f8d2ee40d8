// What `roundel restart` prints when it has succeeded. It names variables, and never their values.
import type { Description } from './description.ts';

/** They tell the CLI which edge to call. */
const OF_THE_CLI = ['ROUNDEL_URL', 'ROUNDEL_TOKEN'];

/** `environment`: the command's own, unless the server has got it. */
export function restartReport(
  before: Description | null,
  after: Description,
  environment: NodeJS.ProcessEnv,
): string[] {
  // Any two shells differ in many variables that mean nothing to the server.
  const configs = JSON.stringify([before?.config, after.config]);
  const matters = (name: string) =>
    /^(ROUNDEL|SSL_CERT)_/.test(name)
      ? !OF_THE_CLI.includes(name)
      : configs.includes(JSON.stringify({ secret: name }));
  const ignored = Object.entries(environment).flatMap(([name, value]) =>
    value && matters(name) && value.trim() !== after.variables[name]?.trim() ? name : [],
  );
  const dropped = Object.keys(before?.variables ?? {}).filter(
    (name) => matters(name) && !(name in after.variables),
  );
  const lines = ['Restarted.', `Release ${after.release.version} serves, from ${after.release.folder}.`];
  if (after.dashboardUrl !== before?.dashboardUrl)
    lines.push(`The dashboard is now at ${after.dashboardUrl}`);
  if (ignored.length > 0)
    lines.push(`Ignored ${ignored.join(', ')}: the server keeps its environment without --replace-env.`);
  if (dropped.length > 0) lines.push(`Dropped ${dropped.join(', ')}.`);
  if (dropped.includes('ROUNDEL_ADMIN_TOKEN'))
    lines.push('The admin token is the one in the file admin-token of the state directory.');
  return [...lines, ...after.warnings.map((line) => `roundel: ${line}`)];
}
