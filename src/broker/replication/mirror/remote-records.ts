/** Gives an alignment what it needs from the records that are only in the object store. All errors are `Setback`. */
import type { Offset } from "../../../core/base/ids.js"
import { ObjectStoreError } from "../../../core/env/objects.js"
import { Errors } from "../../../core/protocol/errors.js"
import type { ReadResult } from "../../storage/log/log.js"
import { ProducerState } from "../../storage/producers/producer-state.js"
import type { LocalStartState } from "../../storage/tiered/local-start.js"
import { historyUpTo, lastSegment, type SegmentHistory } from "../../storage/tiered/segment-history.js"
import type { Partition } from "../partition.js"
import { failedRead } from "../partition-reads.js"
import type { Lineage } from "../tiered/lineage.js"
import { MetadataError } from "../tiered/tier-context.js"
import type { Tiering } from "../tiered/tiering.js"
import { Setback } from "./setback.js"
import type { MirrorHome } from "./step.js"

/** A read has no records while the quota of remote reads is used up. */
const emptyReadsMax = 600
const emptyReadPauseMs = 100

const unreadable = (reason: string) =>
  new Setback("counted", `The records that differ from the source cannot be read from the object store: ${reason}.`)

function tieringOf(home: MirrorHome): Tiering {
  const tiering = home.tiering()
  if (tiering === undefined) throw unreadable("this broker lacks remote.log.storage.system.enable=true")
  return tiering
}

/** Returns at least one batch. */
export async function readRemote(
  home: MirrorHome,
  partition: Partition,
  fetchOffset: Offset,
  maxBytes: number,
): Promise<ReadResult> {
  const tiering = tieringOf(home)
  const replica = tiering.replicaOf(partition)
  const request = { fetchOffset, maxBytes, minOneMessage: true, currentLeaderEpoch: -1, lastFetchedEpoch: -1 }
  for (let tries = 0; tries < emptyReadsMax && partition.isLeader; tries++) {
    const frame = { ...failedRead(Errors.NONE), readableOffset: partition.log.logEndOffset }
    const { errorCode, records } = await tiering.reads.read(replica, request, "read_uncommitted", frame, 0)
    if (records !== undefined) return records
    if (errorCode !== Errors.NONE) break
    await tiering.context.pause(emptyReadPauseMs)
  }
  throw unreadable(replica.problems.get("read") ?? replica.problems.get("metadata") ?? "they are not available now")
}

/** The size of a log, with the objects that have its earlier records. */
export async function totalBytes(home: MirrorHome, partition: Partition): Promise<number> {
  const { log } = partition
  const localBytes = await log.sizeBytes()
  if (log.localStartOffset <= log.logStartOffset) return localBytes
  const tiering = tieringOf(home)
  const replica = tiering.replicaOf(partition)
  await tiering.context.options.lists.sync(replica).catch((error: unknown) => {
    throw error instanceof MetadataError ? unreadable(error.message) : error
  })
  const pieces = [...replica.lineage.chainAcrossGaps(log, log.logStartOffset)]
  return pieces.reduce((sum, { from, segment }) => sum + (from < log.localStartOffset ? segment.bytes : 0), localBytes)
}

/** The state at the end of the last object that has only records below `offset`. Undefined: there is none. */
export const stateBefore = (
  home: MirrorHome,
  partition: Partition,
  offset: Offset,
): Promise<LocalStartState | undefined> =>
  stateAfter(home, partition, (lineage) => {
    const { log } = partition
    const pieces = [...lineage.chain(log, log.logStartOffset)]
    const last = pieces.findLast(({ segment, to }) => to <= offset && to === segment.endOffset)?.segment
    return last && { last, startOffset: log.logStartOffset, epochs: log.epochs.entries }
  })

/**
 * The state at the end of all objects, for a log that has lost its epochs. Undefined: they have none of its records.
 */
export const stateOfStore = (home: MirrorHome, partition: Partition): Promise<LocalStartState | undefined> =>
  stateAfter(home, partition, ({ segments }) => {
    const last = lastSegment(segments)
    return last !== undefined && last.endOffset > partition.logStartOffset ? historyUpTo(last, segments) : undefined
  })

async function stateAfter(
  home: MirrorHome,
  partition: Partition,
  historyOf: (lineage: Lineage) => Omit<SegmentHistory, "gaps"> | undefined,
): Promise<LocalStartState | undefined> {
  const tiering = tieringOf(home)
  const { context } = tiering
  const { log } = partition
  const replica = tiering.replicaOf(partition)
  try {
    await context.options.lists.sync(replica)
    const history = historyOf(replica.lineage)
    if (history === undefined) return undefined
    const segment = history.last
    // The snapshot is between the batches and the trailer.
    const producers = Buffer.allocUnsafe(segment.trailerPosition - segment.bytes)
    const { key } = context.objectOf(replica, segment)
    await context.options.store.get(key, segment.bytes, producers)
    if (ProducerState.decodeSnapshot(producers) === undefined) throw unreadable(`${key} is damaged`)
    const epochs = history.epochs.filter(({ startOffset }) => startOffset < segment.endOffset)
    return {
      logStartOffset: Math.max(log.logStartOffset, history.startOffset),
      offset: segment.endOffset,
      epochs,
      producers,
    }
  } catch (error) {
    throw error instanceof MetadataError || error instanceof ObjectStoreError ? unreadable(error.message) : error
  }
}
