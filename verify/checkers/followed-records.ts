/**
 * Judges what pages and event streams have received, against the history of the writers.
 *
 * Before each of its positions, a reader has exactly the committed records of its key since its start, once and in the
 * order of each partition. Each PositionError has a cause in the history. A stream has no key, and may lack records
 * that deletion or compaction was allowed to remove.
 */
import type { PositionReason } from "../../src/client/follow/position-error.js"
import { groupBy } from "../../src/core/base/group-by.js"

export interface Written {
  /** Unique in all lives of the topic. The value begins with it. */
  readonly id: number
  readonly key: string
  readonly partition: number
  readonly bytes: number
  readonly sentMs: number
  /** Undefined: the send has failed, so the record may be anywhere or nowhere. */
  offset?: number
  outcome: "committed" | "aborted" | "unknown"
  transactionalId?: string
}

/** One life of the topic. */
export interface TopicHistory {
  readonly topicId: string
  readonly isCompacted: boolean
  readonly records: Written[]
  /** Requests to delete records, whether or not they have succeeded. */
  readonly trims: { readonly partition: number; readonly before: number; readonly atMs: number }[]
  /** When its deletion was requested. */
  deletedMs: number
  /** Until this time, a broker that is behind may describe the deleted topic that had its name. */
  contestedUntilMs?: number
  /** The end offsets after the last write. Empty for a deleted topic. */
  ends: readonly number[]
}

export interface Received extends Pick<Written, "id" | "key" | "partition" | "bytes"> {
  readonly offset: number
}

/** What one reader has seen of one life of the topic, over all its connections. */
export interface Trail {
  readonly name: string
  /** Undefined: a stream of the whole topic. */
  readonly key: string | undefined
  readonly readsAborted: boolean
  /** Records that are sent after this time must be after the first position. */
  readonly beganMs: number
  /** The first step is its start. */
  readonly steps: { readonly record?: Received | undefined; readonly position: string }[]
  failure?: { readonly reason: PositionReason; readonly atMs: number; readonly maxGap: number }
}

/** The offsets of a position. Undefined: it is of another life of the topic. */
export type OffsetsOf = (position: string) => readonly number[] | undefined

const isRemovable = (history: TopicHistory, { key, partition, offset = 0, outcome }: Written): boolean =>
  history.isCompacted &&
  (outcome !== "committed" ||
    history.records.some(
      (later) =>
        later.key === key &&
        later.partition === partition &&
        later.outcome !== "aborted" &&
        (later.offset ?? Number.POSITIVE_INFINITY) > offset,
    ))

/** The records that the reader must not pass without having received them. */
export function dueRecords(history: TopicHistory, { key, readsAborted }: Trail): Written[] {
  const isTrimmed = ({ partition, offset }: Written): boolean =>
    history.trims.some((trim) => trim.partition === partition && trim.before > offset!)
  return history.records
    .filter((each) => each.offset !== undefined && (readsAborted || each.outcome === "committed"))
    .filter((each) => (key === undefined ? !isTrimmed(each) && !isRemovable(history, each) : each.key === key))
    .sort((a, b) => a.offset! - b.offset!)
}

const placeOf = ({ partition, offset }: Pick<Written, "partition" | "offset">): string =>
  `offset ${offset} of partition ${partition}`

/** Returns the first violation. */
export function judgeTrail(history: TopicHistory, trail: Trail, offsetsOf: OffsetsOf): string | undefined {
  const start = offsetsOf(trail.steps[0]!.position)!
  const due = dueRecords(history, trail)
  const isBefore = ({ partition, offset }: Written): boolean => offset! < (start[partition] ?? 0)
  const early = due.find((each) => isBefore(each) && each.sentMs > trail.beganMs)
  if (early !== undefined) return `its first position is after ${placeOf(early)}, which was sent later`
  const waiting = groupBy(due.filter((each) => !isBefore(each)).reverse(), ({ partition }) => partition)
  const byId = new Map(history.records.map((each) => [each.id, each]))
  /** The offset after the last received record of each partition. */
  const reached = [...start]
  let offsets = start
  for (const { record, position } of trail.steps) {
    if (record !== undefined) {
      const { partition, offset } = record
      const problem = problemOf(record, byId.get(record.id), trail)
      if (problem !== undefined) return `it has received ${placeOf(record)}, ${problem}`
      if (offset < (reached[partition] ?? 0)) return `it has received ${placeOf(record)} again, or out of order`
      reached[partition] = offset + 1
      const own = waiting.get(partition)
      if (own?.at(-1)?.offset === offset) own.pop()
    }
    const next = offsetsOf(position)
    if (next === undefined) return "it has got a position of another topic"
    offsets = next
    const repeated = reached.findIndex((offset, partition) => offset > (next[partition] ?? 0))
    if (repeated >= 0) return `its position ${next} is before a record that it has received, or before its start`
    for (const [partition, own] of waiting)
      if (own.length > 0 && own.at(-1)!.offset! < (next[partition] ?? 0))
        return `it has not received ${placeOf(own.at(-1)!)}, but its position is ${next}`
  }
  if (trail.failure === undefined || hasCause(history, trail.failure, offsets)) return undefined
  return `it has failed at ${trail.failure.atMs} ms and position ${offsets} without a cause: ${trail.failure.reason}`
}

function problemOf(record: Received, written: Written | undefined, { key, readsAborted }: Trail): string | undefined {
  if (written === undefined) return "which was not written to this topic"
  if (written.key !== (key ?? record.key)) return "which has another key"
  if (written.outcome === "aborted" && !readsAborted) return "whose transaction was aborted"
  const isSame = written.key === record.key && written.bytes === record.bytes
  if (!isSame || written.partition !== record.partition || (written.offset ?? record.offset) !== record.offset)
    return "which was written differently"
  return undefined
}

function hasCause(history: TopicHistory, failure: NonNullable<Trail["failure"]>, offsets: readonly number[]): boolean {
  const { reason, atMs, maxGap } = failure
  // The offsets of a later topic can show first, and give any other reason.
  if (history.deletedMs <= atMs) return reason !== "invalid"
  const isAhead = (partition: number, offset = Number.POSITIVE_INFINITY): boolean => offset >= (offsets[partition] ?? 0)
  // Compaction removes a commit marker with the last record of its transaction, and its hole looks like any other.
  const mayHaveMarkerAhead = (own: Written): boolean =>
    own.transactionalId !== undefined &&
    own.outcome !== "aborted" &&
    own ===
      history.records.findLast(
        ({ transactionalId, partition, offset }) =>
          transactionalId === own.transactionalId && partition === own.partition && !isAhead(partition, offset),
      )
  switch (reason) {
    case "deleted":
      return history.trims.some((trim) => trim.atMs <= atMs && isAhead(trim.partition, trim.before - 1))
    case "compacted":
      return history.records.some(
        (each) =>
          each.sentMs <= atMs &&
          (isAhead(each.partition, each.offset) || mayHaveMarkerAhead(each)) &&
          isRemovable(history, each),
      )
    case "lost":
      // A deletion inside an open transaction raises the last stable offset. A new leader may not know of it yet.
      return history.trims.some((trim) => trim.atMs <= atMs && trim.before === offsets[trim.partition])
    case "recreated":
      return atMs <= (history.contestedUntilMs ?? 0)
    case "too-old":
    case "too-slow":
      return gapAt(history, atMs, offsets) > maxGap
    default:
      return false
  }
}

/** An upper limit: at that time, a partition has ended before each record that was sent later. */
function gapAt({ records, ends }: TopicHistory, atMs: number, offsets: readonly number[]): number {
  let gap = 0
  for (const [partition, own] of groupBy(records, (each) => each.partition)) {
    let end = ends[partition] ?? Number.POSITIVE_INFINITY
    for (const { sentMs, offset = end } of own) if (sentMs > atMs) end = Math.min(end, offset)
    gap += Math.max(0, end - (offsets[partition] ?? 0))
  }
  return gap
}
