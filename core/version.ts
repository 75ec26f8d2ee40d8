// The product's version, as the Worker knows it: package.json is not in its bundle, and a test compares the two.
export const VERSION = '0.9.0';
