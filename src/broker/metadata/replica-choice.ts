/** Records why a partition has fewer than the usual number of replicas, so that only missing ones are added. */
import { type ReplicaSet, settledReplicas, usualReplicas } from "../../core/base/min-isr.js"
import type { PartitionImage } from "./image.js"

/**
 * `unknown`: the partition has enough replicas, was created by a release before 0.7, or has given up lost ones.
 * `given`: somebody has chosen the number. `grows`: the cluster had no more machines.
 */
export const replicaChoices = { unknown: 0, given: 1, grows: 2 } as const

/** Returns the choice for a partition whose replicas change to `after`. */
export function choiceAfter(before: PartitionImage, after: ReplicaSet): number {
  const count = settledReplicas(after)
  if (count >= usualReplicas) return replicaChoices.unknown
  if (count >= settledReplicas(before)) return before.replicaChoice
  return before.isr.every((id) => after.replicas.includes(id)) ? replicaChoices.unknown : replicaChoices.given
}
