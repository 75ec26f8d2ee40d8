// The calls of the resize driver: a PurgeCoordinator named "shard-driver". A class of its own would need a migration in
// every user's wrangler.toml.

export interface ShardDriverRpc {
  /** Makes the driver read the Directory's job and do what is due. */
  remindOfShards(): Promise<void>;
}
