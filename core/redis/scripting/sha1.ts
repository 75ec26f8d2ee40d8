// SHA-1 (RFC 3174) of a binary string. Web Crypto is asynchronous, and a script cannot wait.

const rotated = (word: number, by: number) => (word << by) | (word >>> (32 - by));

function mixed(round: number, b: number, c: number, d: number): number {
  if (round < 20) return ((b & c) | (~b & d)) + 0x5a827999;
  if (round < 40) return (b ^ c ^ d) + 0x6ed9eba1;
  return round < 60 ? ((b & c) | (b & d) | (c & d)) + (0x8f1bbcdc | 0) : (b ^ c ^ d) + (0xca62c1d6 | 0);
}

export function sha1(binary: string): string {
  const message = new DataView(new ArrayBuffer(64 * Math.ceil((binary.length + 9) / 64)));
  for (let i = 0; i < binary.length; i++) message.setUint8(i, binary.charCodeAt(i));
  message.setUint8(binary.length, 0x80);
  message.setBigUint64(message.byteLength - 8, BigInt(8 * binary.length));
  const words = new Int32Array(80);
  const word = (at: number) => words[at] ?? 0;
  const hash = Int32Array.of(0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476, 0xc3d2e1f0);
  for (let block = 0; block < message.byteLength; block += 64) {
    let [a = 0, b = 0, c = 0, d = 0, e = 0] = hash;
    for (let i = 0; i < 80; i++) {
      words[i] =
        i < 16
          ? message.getInt32(block + 4 * i)
          : rotated(word(i - 3) ^ word(i - 8) ^ word(i - 14) ^ word(i - 16), 1);
      const next = (rotated(a, 5) + mixed(i, b, c, d) + e + word(i)) | 0;
      e = d;
      d = c;
      c = rotated(b, 30);
      b = a;
      a = next;
    }
    hash.set([a, b, c, d, e].map((part, i) => (part + (hash[i] ?? 0)) | 0));
  }
  return Array.from(hash, (part) => (part >>> 0).toString(16).padStart(8, '0')).join('');
}
