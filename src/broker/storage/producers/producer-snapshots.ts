/**
 * Loads the producer state of a log, with its open and aborted transactions: the newest valid snapshot, and the
 * batches after it.
 *
 * Also deletes snapshots above the log's end, which belong to removed records. This must happen before new records are
 * appended.
 */
import type { Disk, Env, File } from "../../../core/env/env.js"
import { unlessUnreadable } from "../files/resource-errors.js"
import { batchLastOffset, batchProducerId } from "../../../core/protocol/batch-header.js"
import { scanBatches } from "../segment/batch-scan.js"
import { isProducerReset, ProducerState } from "./producer-state.js"
import { type Segment, segmentName, segmentSuffixes } from "../segment/segment.js"
import { type AbortedTransaction, readTransactionIndex, TransactionIndex } from "./transaction-index.js"

/** Most batches are smaller: one read instead of one per header. */
const replayChunkBytes = 256 * 1024
/** Enough for 20 million producers. A larger file is not a snapshot. */
const snapshotFileBytesMax = 1024 * 1024 * 1024

export function snapshotOffsets(names: readonly string[]): number[] {
  return names.flatMap((name) => (/^\d{20}\.snapshot$/.test(name) ? [Number(name.slice(0, 20))] : []))
}

export async function hasValidSnapshot(
  disk: Disk,
  path: string,
  names: readonly string[],
  offset: number,
): Promise<boolean> {
  const name = `${segmentName(offset)}${segmentSuffixes.snapshot}`
  if (!names.includes(name)) return false
  return ProducerState.decodeSnapshot(await readSnapshot(disk, `${path}/${name}`), 0) !== undefined
}

/** An unreadable file gives no bytes, which are no valid snapshot. */
const readSnapshot = async (disk: Disk, file: string): Promise<Buffer> =>
  (await unlessUnreadable(() => disk.readFile(file, snapshotFileBytesMax))) ?? Buffer.alloc(0)

/**
 * Deletes snapshots of offsets above `offset` durably, and resolves with the remaining ones. `names`: the files in the
 * folder.
 */
export async function removeSnapshotsAbove(
  disk: Disk,
  path: string,
  names: readonly string[],
  offset: number,
): Promise<number[]> {
  const offsets = snapshotOffsets(names)
  const going = offsets.filter((snapshot) => snapshot > offset)
  for (const snapshot of going) await disk.unlink(`${path}/${segmentName(snapshot)}${segmentSuffixes.snapshot}`)
  if (going.length > 0) await disk.syncDirectory(path)
  return offsets.filter((snapshot) => snapshot <= offset)
}

/**
 * Producer state at `endOffset`: the valid snapshot with the largest offset, and the batches after it. Aborted
 * transactions after the snapshot are found again, and added to the indexes of their segments. `findDamage` is called
 * before a segment is read from a position on, for the batches from an offset on.
 */
export async function loadProducers(
  env: Env,
  path: string,
  snapshots: readonly number[],
  endOffset: number,
  segments: readonly Segment[],
  withFile: <T>(segment: Segment, use: (file: File) => Promise<T>) => Promise<T>,
  findDamage?: (segment: Segment, position: number, offset: number) => Promise<void>,
): Promise<ProducerState> {
  const nowMs = env.clock.monotonicMs()
  const offsets = snapshots.filter((offset) => offset <= endOffset).sort((a, b) => b - a)
  let producers = new ProducerState(nowMs)
  let from = 0
  for (const offset of offsets) {
    const file = `${path}/${segmentName(offset)}${segmentSuffixes.snapshot}`
    const bytes = await readSnapshot(env.disk, file)
    const state = ProducerState.decodeSnapshot(bytes, nowMs)
    if (state === undefined) {
      env.log.log("warn", "a producer snapshot is damaged and ignored", { file })
      await env.disk.unlink(file)
    } else if (await hasAbortedBelow(env.disk, path, segments, offset)) {
      producers = state
      from = offset
      break
    } else {
      env.log.log("warn", "an index is missing or damaged: the aborted transactions are found again", { path, offset })
      // A crash while the index is written again can leave a valid part of it, on which this snapshot would rely.
      await env.disk.unlink(file)
      await env.disk.syncDirectory(path)
    }
  }
  const found: { readonly segment: Segment; readonly aborted: AbortedTransaction }[] = []
  for (const segment of from < endOffset ? segmentsFrom(segments, from) : []) {
    if (segment.size === 0) continue
    await withFile(segment, async (file) => {
      if (segment.size < 0) segment.size = segment.writtenBytes = await file.size()
      const start = await replayStart(file, segment, from)
      await findDamage?.(segment, start, from)
      await segment.checks.scanAround(file, { ...replay(segment), from: start }, (bytes, at) => {
        if (isProducerReset(bytes, at) && batchLastOffset(bytes, at) >= from) producers.reset()
        if (batchLastOffset(bytes, at) < from || batchProducerId(bytes, at) < 0) return true
        const aborted = producers.abortedBy(bytes, at, producers.record(bytes, at))
        if (aborted !== undefined) found.push({ segment, aborted })
        return true
      })
    })
  }
  // Readers must never see an index from which entries are missing, so there is no pause here.
  for (const segment of segmentsFrom(segments, from)) {
    if (segment.aborted === "in file") segment.aborted = TransactionIndex.replacing()
    segment.aborted?.truncateTo(Math.min(from, endOffset))
  }
  for (const { segment, aborted } of found) segment.addAborted(aborted)
  return producers
}

/** The producer snapshot at the first offset of a segment. It is computed if its file is missing or damaged. */
export async function producerSnapshotAt(
  env: Env,
  path: string,
  offset: number,
  segments: readonly Segment[],
  withFile: <T>(segment: Segment, use: (file: File) => Promise<T>) => Promise<T>,
): Promise<Buffer> {
  const nowMs = env.clock.monotonicMs()
  const offsets = snapshotOffsets(await env.disk.list(path)).filter((each) => each <= offset)
  let producers = new ProducerState(nowMs)
  let from = 0
  for (const each of offsets.reverse()) {
    const bytes = await readSnapshot(env.disk, `${path}/${segmentName(each)}${segmentSuffixes.snapshot}`)
    const state = ProducerState.decodeSnapshot(bytes, nowMs)
    if (state === undefined) continue
    if (each === offset) return bytes
    producers = state
    from = each
    break
  }
  for (const segment of segmentsFrom(segments, from).filter(({ baseOffset }) => baseOffset < offset))
    await withFile(segment, async (file) => {
      await segment.checks.scanAround(file, { ...replay(segment), end: await file.size() }, (bytes, at) => {
        if (batchLastOffset(bytes, at) < from) return true
        if (isProducerReset(bytes, at)) producers.reset()
        else if (batchProducerId(bytes, at) >= 0) producers.record(bytes, at)
        return true
      })
    })
  return producers.encodeSnapshot()
}

const segmentsFrom = (segments: readonly Segment[], offset: number): readonly Segment[] =>
  segments.filter((_, slot) => (segments[slot + 1]?.baseOffset ?? Number.POSITIVE_INFINITY) > offset)

/**
 * Loads the index of the segment in which `offset` is: the part below it is not built again. Returns false if the file
 * is damaged.
 */
async function hasAbortedBelow(
  disk: Disk,
  path: string,
  segments: readonly Segment[],
  offset: number,
): Promise<boolean> {
  const [segment] = segmentsFrom(segments, offset)
  if (segment?.aborted !== "in file" || segment.baseOffset >= offset) return true
  const index = await readTransactionIndex(disk, path, segment)
  if (index === undefined) return false
  segment.aborted = index
  return true
}

/** A damaged header before `offset` would end the replay. The start of the segment if the index does not help. */
async function replayStart(file: File, segment: Segment, offset: number): Promise<number> {
  const from = (await segment.offsetIndex?.positionFor(offset - 1)) ?? 0
  if (from === 0) return 0
  const first = await scanBatches(
    file,
    { from, end: segment.writtenBytes, fromOffset: segment.baseOffset },
    (bytes, at) => batchLastOffset(bytes, at) < offset,
  )
  return first.problem === undefined && first.position > from ? from : 0
}

const replay = (segment: Segment) => ({
  from: 0,
  end: segment.writtenBytes,
  fromOffset: segment.baseOffset,
  chunkBytes: replayChunkBytes,
})
