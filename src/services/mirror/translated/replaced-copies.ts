/**
 * Notices that a fail-back of the destination has replaced copied records. The log can be longer than before.
 *
 * The epoch of a write is known only from metadata that may be old. So only the large step at a promotion counts.
 */
import { truncationOffsets } from "../../../client/admin/epoch-ends.js"
import { Routing } from "../../../client/cluster/routing.js"
import { stopIncrementMin } from "../../../core/protocol/mirror-states.js"
import type { Copy } from "./copy.js"
import type { Side } from "./side.js"

/** Returns the first replaced offset of each affected copy, and stores the present epoch in the others. */
export async function replacedOffsets(
  { env, cluster }: Side,
  copies: readonly Copy[],
): Promise<Map<Copy, number | undefined>> {
  const epochs = new Map(
    copies.map((copy) => [
      copy,
      cluster.topic(copy.destination.topic)?.partitions[copy.destination.partition]?.leaderEpoch ?? -1,
    ]),
  )
  const promoted = copies.filter(
    (copy) => epochs.get(copy)! - (copy.progress.destinationEpoch ?? Infinity) >= stopIncrementMin,
  )
  const known = promoted.map(({ destination, runs, progress }) => ({
    ...destination,
    offset: runs.destinationEnd,
    leaderEpoch: progress.destinationEpoch! + stopIncrementMin / 2,
  }))
  const offsets = await truncationOffsets(new Routing(env, cluster, cluster.options.requestTimeoutMs), known)
  const replaced = new Map(promoted.map((copy, index) => [copy, offsets[index]]))
  for (const [copy, epoch] of epochs)
    if (epoch >= 0 && replaced.get(copy) === undefined) copy.progress.destinationEpoch = epoch
  return replaced
}
