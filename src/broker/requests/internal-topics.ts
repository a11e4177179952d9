/** Lists the internal topics. Clients can read them, but not write to them. */
const internalTopics: ReadonlySet<string> = new Set([
  "__consumer_offsets",
  "__transaction_state",
  "__share_group_state",
  "__idempotency_keys",
  "__remote_log_metadata",
])

/** The name of the metadata log. No topic can have it. */
export const clusterMetadataTopic = "__cluster_metadata"

export const isInternalTopic = (name: string): boolean => internalTopics.has(name)
