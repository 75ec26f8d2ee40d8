// Preloaded into a supervisor, which then finds the memory limit of a small container. A real one would need root.
process.constrainedMemory = () => Number(process.env.TEST_MEMORY_BYTES);
