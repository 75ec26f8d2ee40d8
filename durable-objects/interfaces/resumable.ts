// The RPC that every Durable Object class here has, to restart background work whose alarm was lost or has stopped.
export interface ResumableRpc {
  /** Runs the object's alarm at once, however it failed before. Repeat the call if it rejects. */
  resume(): Promise<void>;
}
