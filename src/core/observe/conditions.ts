/** Defines what a node reports about a resource that is near its end or has ended. */
import { plural } from "../base/format.js"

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
  "queue-memory",
  "compaction",
  "damaged-data",
  "unread-records",
  "dead-letters",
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
  /** The group whose records are in danger, for its alert. */
  readonly groupId?: string
}

/** Groups that a node names for one kind of condition. */
const namedGroupsMax = 10

/** Keeps the first ones of conditions that are about one group each. The last one counts the others. */
export function namedGroups(all: readonly Condition[]): Condition[] {
  const others = all.length - namedGroupsMax
  if (others <= 0) return [...all]
  const last = all[namedGroupsMax - 1]!
  return [...all.slice(0, namedGroupsMax - 1), { ...last, text: `${last.text}; ${plural(others, "more group")}` }]
}
