// The call that every kind of object has.
export interface ResumableRpc {
  /** Runs the object's alarm at once, however it failed before. Repeat the call if it rejects. */
  resume(): Promise<void>;
}
