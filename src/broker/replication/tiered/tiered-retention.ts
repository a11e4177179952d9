/**
 * Applies the total and the local retention to a tiered replica.
 *
 * Total retention raises the log start offset. Objects are deleted only below a start offset that all live replicas
 * have stored. A local segment is removed only right after its object was found in the store.
 */
import type { Offset } from "../../../core/base/ids.js"
import type { LogConfig } from "../../../core/config/log-config.js"
import { allowsDeletion, type Reason, reasons } from "../../storage/deletion/deletion-reasons.js"
import {
  hasTieredRetention,
  planRetention,
  type RetentionLimits,
  retentionFacts,
} from "../../storage/deletion/retention.js"
import { segmentStates } from "../../storage/tiered/remote-segment.js"
import type { Piece } from "./lineage.js"
import type { TierContext } from "./tier-context.js"
import type { TieredReplica } from "./tiered-replica.js"

/** Segments of one partition whose deletion begins in one round. */
const deletionsPerRoundMax = 1000

/**
 * A replica that has missed a deletion, and then became the leader, starts at records that do not exist any more.
 *
 * A gap in the list moves the log start only if the metadata shows a deletion there. The list of a former coordinator,
 * or a lost topic, would otherwise delete records.
 */
export function skipDeleted({ partition, log, lineage, deletedBelow }: TieredReplica): void {
  const limit = Math.min(deletedBelow, log.localStartOffset)
  if (log.logStartOffset >= limit || lineage.piecesAt(log, log.logStartOffset).length > 0) return
  partition.offsets.deleteBefore(
    Math.min(limit, lineage.nextStart(log, log.logStartOffset) ?? limit),
    reasons.deletedInStore(deletedBelow),
  )
}

/** Bytes that the piece certainly adds to those of the pieces before it. */
export const bytesOf = ({ segment, from, to }: Piece, logStartOffset: Offset): number =>
  (from === segment.startOffset || from === logStartOffset) && to === segment.endOffset ? segment.bytes : 0

/**
 * Raises the log start offset over the remote records that have expired. The log itself expires its local records.
 * Records that a search has not found in the store expire with the segment after them.
 */
export async function expireRemote(context: TierContext, replica: TieredReplica): Promise<void> {
  const { log, partition } = replica
  const found = await remoteExpiry(context, replica, log.retention, log.local.keptFrom)
  // The settings may have changed meanwhile.
  if (
    found !== undefined &&
    replica.isInformedLeader &&
    allowsDeletion(found.reason, "start", partition.log, found.end)
  )
    partition.offsets.deleteBefore(found.end, found.reason)
}

/** The remote records below `keptFrom` that exceed the limits. Undefined: there are none. */
export async function remoteExpiry(
  context: TierContext,
  replica: TieredReplica,
  { retentionMs, retentionBytes }: RetentionLimits,
  keptFrom = Number.POSITIVE_INFINITY,
): Promise<{ readonly end: Offset; readonly reason: Reason } | undefined> {
  const { log } = replica
  const { logStartOffset, localStartOffset } = log
  if (logStartOffset >= localStartOffset || (retentionMs < 0 && retentionBytes < 0)) return undefined
  const { lineage } = replica
  const wasSearched = Number.isFinite(replica.searchedMs)
  const chain = wasSearched ? lineage.chainAcrossGaps(log, logStartOffset) : lineage.chain(log, logStartOffset)
  const pieces = [...chain].filter(({ from }) => from < localStartOffset)
  const remoteEnd = pieces.at(-1)?.to
  const [nowMs, trustedMs] = [context.options.env.clock.wallMs(), context.options.trustedWallMs()]
  if (remoteEnd === undefined) {
    const isExpired = wasSearched && (await log.local.isOldestExpired(nowMs, trustedMs))
    return isExpired ? { end: localStartOffset, reason: reasons.retention(retentionMs + 1, -1) } : undefined
  }
  const localBytes = retentionBytes < 0 ? 0 : (await log.local.sizeFrom(remoteEnd))?.bytes
  if (localBytes === undefined || !replica.isInformedLeader) return undefined
  const kept = { baseOffset: remoteEnd, size: localBytes, maxTimestamp: Number.POSITIVE_INFINITY }
  const remote = pieces.map((piece) => ({
    baseOffset: piece.from,
    size: bytesOf(piece, logStartOffset),
    maxTimestamp: piece.segment.maxTimestamp,
  }))
  const segments = [...remote, kept].map((each) => ({ ...each, modifiedMs: Number.POSITIVE_INFINITY, quietMs: 0 }))
  const { count } = planRetention(segments, {
    ...{ retentionMs, retentionBytes, deleteByPolicy: hasTieredRetention(log.config), logStartOffset },
    ...{
      logEndOffset: Number.POSITIVE_INFINITY,
      highWatermark: Math.min(log.highWatermark, keptFrom),
      nowMs,
      trustedMs,
    },
  })
  if (count === 0) return undefined
  return { end: pieces[count - 1]!.to, reason: reasons.retention(...retentionFacts(segments, count, nowMs)) }
}

/** Begins the deletion of the segments below the log start offset, also of those that belong to no log. */
export async function deleteExpired(context: TierContext, replica: TieredReplica): Promise<void> {
  const { log, partition } = replica
  const { lists, checkpointLogStart } = context.options
  const below = (offset: Offset) => replica.lineage.segments.filter(({ endOffset }) => endOffset <= offset)
  if (below(log.logStartOffset).length === 0) return
  if (log.durableStartOffset < log.logStartOffset) await checkpointLogStart(partition)
  const changes = below(Math.min(log.durableStartOffset, partition.offsets.lowWatermark))
    .slice(0, deletionsPerRoundMax)
    .map((segment) => ({ fromState: segmentStates.copied, segment: { ...segment, state: segmentStates.deleting } }))
  if (changes.length > 0 && replica.isInformedLeader)
    await lists.sync(replica, { leaderEpoch: partition.leaderEpoch, changes })
}

/** Removes the local segments that exceed the local retention and are copied. `config` has given `expiredEnd`. */
export async function removeCopied(
  context: TierContext,
  replica: TieredReplica,
  expiredEnd: Offset,
  config: LogConfig,
): Promise<void> {
  const { log } = replica
  const { reader } = context.options
  const verified = new Set<string>()
  const end = log.local.baseOffsetOf(Math.min(expiredEnd, replica.lineage.end(log, log.localStartOffset)))
  try {
    for (let from = log.localStartOffset; from < end;) {
      const [piece] = replica.piecesAt(from)
      if (piece === undefined) break
      const { segment, to } = piece
      await context.using(replica, segment.segmentId, () => reader.verify(context.objectOf(replica, segment)))
      verified.add(segment.segmentId)
      from = to
    }
  } finally {
    const verifiedEnd = () => replica.lineage.end(log, log.localStartOffset, ({ segmentId }) => verified.has(segmentId))
    // The store may have taken long.
    const allowedEnd = (): Offset => (log.hasPresentConfig && log.config === config ? expiredEnd : 0)
    if (verified.size > 0) await log.local.remove(() => Math.min(allowedEnd(), verifiedEnd()))
  }
}
