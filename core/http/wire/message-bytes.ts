// Converts the bytes of HTTP/1.1 messages to text and back. RFC 9110 §5.5 allows any byte beyond ASCII in a header;
// most are UTF-8, some are Latin-1. "Wire text" has one character for each byte.

/** Pure, and the same in every runtime. Declared here because core's types include no runtime. */
declare const TextDecoder: new (
  encoding: string,
  options: { readonly fatal: boolean; readonly ignoreBOM: boolean },
) => { decode(bytes: Uint8Array): string };

/** Some engines cannot pass more arguments in one call. */
const ARGUMENTS_MAX = 4_096;

/** O(length). */
export function wireText(bytes: Uint8Array): string {
  let text = '';
  for (let at = 0; at < bytes.length; at += ARGUMENTS_MAX) {
    // Spreading would go through an iterator, which is several times slower.
    text += Reflect.apply(String.fromCharCode, null, bytes.subarray(at, at + ARGUMENTS_MAX));
  }
  return text;
}

/** The bytes of wire text. O(length). */
export function wireBytes(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  for (let i = 0; i < text.length; i++) bytes[i] = text.charCodeAt(i);
  return bytes;
}

/** The readable form of wire text: decoded as UTF-8 if possible, otherwise as Latin-1. O(length). */
export function readableText(wire: string): string {
  return isAscii(wire) ? wire : (utf8Text(wire) ?? wire);
}

/** True if the bytes are not valid UTF-8. O(length). */
export function isBeyondUtf8(wire: string): boolean {
  return !isAscii(wire) && utf8Text(wire) === null;
}

// biome-ignore lint/suspicious/noControlCharactersInRegex: it means all of ASCII.
const ASCII = /^[\x00-\x7f]*$/;

export function isAscii(text: string): boolean {
  return ASCII.test(text);
}

function utf8Text(wire: string): string | null {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(wireBytes(wire));
  } catch {
    return null;
  }
}
