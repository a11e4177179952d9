/** Chooses the replica that a consumer should read from, by its rack (KIP-392). */
import type { BrokerId, Offset } from "../../core/base/ids.js"
import type { MetadataImage } from "../metadata/image.js"
import type { Partition } from "./partition.js"

/**
 * A replica in the consumer's rack. Undefined: the consumer should stay at this broker, `nodeId`. The replica must be
 * in sync and have the offset, otherwise it would send the consumer back.
 */
export function preferredReplica(
  { leadership }: Partition,
  rackId: string,
  fetchOffset: Offset,
  brokers: MetadataImage["brokers"],
  nodeId: BrokerId,
): BrokerId | undefined {
  if (leadership === undefined || rackId === "" || brokers.get(nodeId)?.rack === rackId) return undefined
  let best: { brokerId: BrokerId; safeOffset: Offset } | undefined
  for (const follower of leadership.followers) {
    const broker = brokers.get(follower.brokerId)
    if (broker?.rack !== rackId || broker.fenced || !leadership.isInSync(follower.brokerId)) continue
    if (follower.safeOffset < fetchOffset || follower.logStartOffset > fetchOffset) continue
    if (best === undefined || follower.safeOffset > best.safeOffset) best = follower
  }
  return best?.brokerId
}
