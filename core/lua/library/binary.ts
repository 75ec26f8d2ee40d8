// Numbers as bytes, most significant first, for struct and cmsgpack.
import { spend } from '../budget.ts';

const view = new DataView(new ArrayBuffer(8));

export function integerBytes(value: bigint, size: number): string {
  spend(4 * size);
  const codes = Array.from({ length: size }, (_, i) => Number((value >> BigInt(8 * (size - 1 - i))) & 255n));
  return String.fromCharCode(...codes);
}

/** Of more than 8 bytes, the last 8 count. */
export function integerIn(bytes: string, isSigned: boolean): number {
  spend(4 * bytes.length);
  let value = 0n;
  for (const char of bytes) value = (value << 8n) | BigInt(char.charCodeAt(0));
  return Number(isSigned ? BigInt.asIntN(8 * Math.min(bytes.length, 8), value) : BigInt.asUintN(64, value));
}

export function floatBytes(value: number, size: number): string {
  spend(2 * size);
  if (size === 4) view.setFloat32(0, value);
  else view.setFloat64(0, value);
  return String.fromCharCode(...new Uint8Array(view.buffer, 0, size));
}

export function floatIn(bytes: string): number {
  spend(bytes.length);
  for (let i = 0; i < bytes.length; i++) view.setUint8(i, bytes.charCodeAt(i));
  return bytes.length === 4 ? view.getFloat32(0) : view.getFloat64(0);
}
