/** Computes how many in-sync replicas a partition needs to commit a record. */
import type { BrokerId } from "./ids.js"

/**
 * Returns `min.insync.replicas`, or the number of replicas if that is smaller. Replicas that a reassignment adds do not
 * count, because writes would stop until they are copied.
 *
 * Leader and controller must agree on this number: eligible leaders have all records only because the leader commits
 * nothing below it (KIP-966).
 */
export const effectiveMinIsr = (wanted: number, replicas: readonly BrokerId[], adding: readonly BrokerId[]): number =>
  Math.min(wanted, Math.max(1, replicas.length - adding.length))

/** Returns how many in-sync replicas must remain when a slow one leaves. One disk alone is never enough. */
export const copiesWithoutSlowReplica = (minInsyncReplicas: number): number => Math.max(2, minInsyncReplicas)
