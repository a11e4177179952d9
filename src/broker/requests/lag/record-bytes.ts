/** Measures the lag in bytes, which `retention.bytes` limits. */
import type { Offset } from "../../../core/base/ids.js"
import { DiskError } from "../../../core/env/env.js"
import type { Partition } from "../../replication/partition.js"
import type { Tiering } from "../../replication/tiered/tiering.js"

/** The bytes from the batch with `offset` on. A remote segment counts whole. May read the disk. -1: unknown. */
export async function bytesFrom(partition: Partition, offset: Offset, tiering?: Tiering): Promise<number> {
  const { log } = partition
  let from = Math.max(offset, log.logStartOffset)
  let remoteBytes = 0
  while (from < log.localStartOffset) {
    const [piece] = tiering?.replicaOf(partition).piecesAt(from) ?? []
    if (piece === undefined) return -1
    remoteBytes += piece.segment.bytes
    from = piece.to
  }
  try {
    const local = await log.local.sizeFrom(from)
    return local === undefined ? -1 : remoteBytes + local.bytes
  } catch (error) {
    if (error instanceof DiskError) return -1
    throw error
  }
}
