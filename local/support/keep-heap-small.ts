// For commands that stream much data and hold little of it.
import { setFlagsFromString } from 'node:v8';

/** V8 otherwise lets its heap grow with the garbage that it has seen: to over twice the size for a million entries. */
export function keepHeapSmall(): void {
  setFlagsFromString('--optimize-for-size');
}
