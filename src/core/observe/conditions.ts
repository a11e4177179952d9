/** Defines what a node reports about a resource that is near its end or has ended. */

export const conditionKinds = [
  "disk-space",
  "disk-slow",
  "directory-failed",
  "metadata-behind",
  "broker-unreachable",
  "slow-broker",
  "file-descriptors",
  "memory",
  "event-loop",
  "connections",
  "request-memory",
  "producer-entries",
  "metric-series",
  "certificate",
  "mirror",
  "tiered-storage",
  "quorum",
  "clocks",
  "leaderships",
  "balancer",
  "few-replicas",
  "backup",
  "queue-retention",
  "compaction",
  "damaged-data",
] as const

export type ConditionKind = (typeof conditionKinds)[number]

export interface Condition {
  readonly kind: ConditionKind
  /** `near`: everything still works. `reached`: the node refuses or delays work. */
  readonly level: "near" | "reached"
  /** The state with its figures, and the directory or the client that it is about. */
  readonly text: string
  /** What the operator can do. */
  readonly remedy: string
  /** The broker at fault, if it is not the node that reports. */
  readonly brokerId?: number
}
