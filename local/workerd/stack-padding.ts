// Works around a rare SIGSEGV in workerd on Linux (https://github.com/abseil/abseil-cpp/issues/2143).
//
// Its allocator, TCMalloc, records a stack trace for a sample of allocations by following frame pointers. workerd's Rust
// code keeps other data in that register, and the unwinder follows any value up to 100,000 bytes above the current frame,
// even beyond the end of the stack. The environment lies at that end, so a large variable keeps such reads in mapped
// memory, where its text ends the trace.

/** Linux limits a variable to 128 KiB. */
const PADDING_BYTES = 100 * 1_024;

/** Variables to add to workerd's environment. */
export const STACK_PADDING =
  process.platform === 'linux' ? { WORKERD_STACK_PADDING: '.'.repeat(PADDING_BYTES) } : {};
