// Makes V8 favour low memory use, for CLI commands that stream much data and hold little of it (export, import,
// restore).
import { setFlagsFromString } from 'node:v8';

/** V8 otherwise lets its heap grow with the garbage that it has seen: to over twice the size for a million entries. */
export function keepHeapSmall(): void {
  setFlagsFromString('--optimize-for-size');
}
