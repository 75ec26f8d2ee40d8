// The tools that a new project installs, in the versions that this release is tested with. They are listed here because
// the package.json of a release branch has no devDependencies; a test compares the two.

export const TOOLS = {
  '@cloudflare/workers-types': '5.20270106.1',
  miniflare: '5.20261225.2',
  typescript: '7.1.2',
  vitest: '5.1.2',
  wrangler: '4.180.0',
};
