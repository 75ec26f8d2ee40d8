// Types for the parts that the lab uses of packages without their own.

declare module 'hashring' {
  export default class HashRing {
    constructor(servers: Record<string, { weight: number }>);
    readonly ring: readonly { readonly value: number; readonly server: string }[];
    get(key: string): string | undefined;
  }
}

declare module 'consistent-hash' {
  export default class ConsistentHash {
    constructor(options?: { range?: number });
    /** If `points` is given, its length counts instead of `count`. */
    add(node: string, count: number, points?: number[]): this;
    get(key: string): string | null;
  }
}
