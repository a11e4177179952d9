/** Decodes the batches that a broker has returned for one partition, and skips those that cannot be read. */
import { Position } from "../../../client/positions/position.js"
import type { ConsumerRecord } from "../../../client/record.js"
import { UnreadableError } from "../../../client/errors.js"
import type { FetchedPartition } from "../../../client/cluster/lookup.js"
import { batchBaseOffset, batchLastOffset } from "../../../core/protocol/batch-header.js"
import { Errors } from "../../../core/protocol/errors.js"
import { batchEnd } from "../../../core/protocol/record-batch.js"
import { contentBytesOf, nodeRecordBytesMax } from "../../../core/protocol/record-outline.js"
import type { LongWork } from "../../../core/env/long-work.js"

/** Offsets from `start` up to, but not including, `end`. */
export interface Range {
  readonly start: number
  readonly end: number
}

export interface Unreadable extends Range {
  readonly reason: string
}

/** All readable records of a range, in the order of their offsets. */
export interface Chunk extends Range {
  readonly records: readonly ConsumerRecord[]
  readonly unreadable: readonly Unreadable[]
}

export interface ChunkRules {
  readonly topic: string
  readonly isCommitted: boolean
  /** If the limits do not allow the whole range, the chunk has its end instead of its start. */
  readonly isBackward: boolean
  readonly recordsMax: number
  readonly longWork: LongWork
}

/** Without compression. A chunk has at least one record of any size. */
const chunkBytesMax = 16 << 20
/** After each one the batches are read from their start again. */
const unreadableBatchesMax = 100

export function bytesOf({ key, value, headers }: ConsumerRecord): number {
  let bytes = (key?.length ?? 0) + (value?.length ?? 0)
  for (const header of headers) bytes += Buffer.byteLength(header.key) + (header.value?.length ?? 0)
  return bytes
}

export const batchesOf = ({ records }: FetchedPartition): Buffer => (records as Buffer | null) ?? Buffer.alloc(0)

export const hasBytes = (fetched: FetchedPartition): boolean => batchesOf(fetched).length > 0

/** The offsets and the size of the complete batches that begin before `wanted.end`. Undefined: there are none. */
export function extentOf(fetched: FetchedPartition, wanted: Range): (Range & { readonly bytes: number }) | undefined {
  const batches = batchesOf(fetched)
  let [at, end] = [0, wanted.start]
  let next = batchEnd(batches, at)
  for (; typeof next === "number" && end < wanted.end; next = batchEnd(batches, at)) {
    end = Math.max(end, batchLastOffset(batches, at) + 1)
    at = next
  }
  if (at > 0) return { start: batchBaseOffset(batches), end: Math.max(end, wanted.start + 1), bytes: at }
  const isDamaged = next === "malformed" || fetched.errorCode === Errors.CORRUPT_MESSAGE
  return isDamaged ? { start: wanted.start, end: wanted.start + 1, bytes: 0 } : undefined
}

/** `range` is within the extent of the batches. */
export async function chunkOf(fetched: FetchedPartition, range: Range, rules: ChunkRules): Promise<Chunk> {
  const { topic, isCommitted, isBackward, recordsMax, longWork } = rules
  const reading = { isReadCommitted: isCommitted, checkCrcs: true, recordBytesMax: nodeRecordBytesMax }
  const position = new Position(topic, fetched.partitionIndex, reading)
  position.endOffset = range.end
  const readFrom = (offset: number) => {
    position.seek(offset)
    position.add(batchesOf(fetched), fetched.abortedTransactions ?? [])
    if (fetched.errorCode === Errors.CORRUPT_MESSAGE) position.refused("the record batch is damaged")
  }
  const records: (ConsumerRecord | undefined)[] = []
  let first = 0
  const unreadable: Unreadable[] = []
  let { start, end } = range
  let bytes = 0
  readFrom(start)
  while (position.offset < end) {
    const record = nextOf(position)
    if (record === undefined) break
    if ("reason" in record) {
      const isLast = unreadable.length + 1 >= unreadableBatchesMax
      unreadable.push({ ...record, end: isLast ? end : Math.min(record.end, end) })
      readFrom(unreadable.at(-1)!.end)
    } else {
      records.push(record)
      bytes += contentBytesOf(record)
    }
    if (!isBackward && (records.length >= recordsMax || bytes >= chunkBytesMax)) end = Math.min(end, position.offset)
    while (isBackward && first < records.length - 1 && (records.length - first > recordsMax || bytes > chunkBytesMax)) {
      bytes -= contentBytesOf(records[first]!)
      start = Number(records[first]!.offset) + 1
      records[first++] = undefined
    }
    const pause = longWork.step()
    if (pause !== undefined) await pause
  }
  const kept = records.slice(first) as ConsumerRecord[]
  return { start, end, records: kept, unreadable: unreadable.filter((each) => each.end > start) }
}

function nextOf(position: Position): ConsumerRecord | Unreadable | undefined {
  try {
    return position.next()
  } catch (error) {
    if (!(error instanceof UnreadableError)) throw error
    const reason = error.cause instanceof Error ? error.cause.message : "the broker reports a damaged record batch"
    return { start: Number(error.offset), end: Number(error.nextOffset), reason }
  }
}
