/** Computes how many replicas a partition has, and how many must be in sync to commit a record. */
import type { BrokerId } from "./ids.js"

/** Unless somebody chooses a number, a partition gets one replica on each machine, up to this. */
export const usualReplicas = 3

/** Stands for a `min.insync.replicas` that nobody has set. */
export const automaticMinIsr = 0

export interface ReplicaSet {
  readonly replicas: readonly BrokerId[]
  readonly addingReplicas: readonly BrokerId[]
}

/** Without those that a reassignment adds. */
export const settledReplicas = ({ replicas, addingReplicas }: ReplicaSet): number =>
  replicas.length - addingReplicas.length

/** With fewer than the usual replicas, a minimum of 2 would stop the writes during each restart. */
export const minIsrFor = (wanted: number, replicas: number): number =>
  wanted !== automaticMinIsr ? wanted : replicas >= usualReplicas ? 2 : 1

/**
 * Returns `min.insync.replicas`, or the number of replicas if that is smaller. Replicas that a reassignment adds do not
 * count, because writes would stop until they are copied.
 *
 * Leader and controller must agree on this number: eligible leaders have all records only because the leader commits
 * nothing below it (KIP-966).
 */
export const effectiveMinIsr = (wanted: number, replicas: readonly BrokerId[], adding: readonly BrokerId[]): number =>
  Math.min(minIsrFor(wanted, replicas.length - adding.length), Math.max(1, replicas.length - adding.length))

/** Returns how many in-sync replicas must remain when a slow one leaves. One disk alone is never enough. */
export const copiesWithoutSlowReplica = (minInsyncReplicas: number): number => Math.max(2, minInsyncReplicas)
