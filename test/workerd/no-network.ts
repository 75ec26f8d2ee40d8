// Objects outlive their test, and a health monitor goes on probing. No probe may look up a real name then.
globalThis.fetch = async () => {
  throw new Error('Network connection lost.');
};
