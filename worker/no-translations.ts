// An empty module that replaces zod's translated error messages (an alias in wrangler.toml), to keep them out of the
// bundle.
export {};
