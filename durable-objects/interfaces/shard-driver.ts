// The RPC interface of the resize driver, which moves data when the number of shards changes. It is an instance of the
// PurgeCoordinator class named "shard-driver", because a class of its own would need a migration in every user's
// wrangler.toml.

export interface ShardDriverRpc {
  /** Makes the driver read the Directory's job and do what is due. */
  remindOfShards(): Promise<void>;
}
