/** Defines the calls for the overview, brokers and the quorum. */
export type ClusterCalls = Record<never, never>
