/**
 * Reads records of a partition for each kind of reader: where a read may begin, and where it ends.
 *
 * `partition.ts` decides who may read.
 */
import type { BrokerId, LeaderEpoch, Offset } from "../../core/base/ids.js"
import { Errors, type ErrorCode } from "../../core/protocol/errors.js"
import type { EpochEndOffset } from "../storage/log/leader-epoch-cache.js"
import type { Log, ReadResult } from "../storage/log/log.js"
import type { AbortedTransaction } from "../storage/producers/transaction-index.js"

/** The result of a read: the records, and the offsets of the partition. */
export interface PartitionRead {
  readonly errorCode: ErrorCode
  readonly highWatermark: Offset
  readonly lastStableOffset: Offset
  readonly logStartOffset: Offset
  /** Where the readable records end for this reader now. */
  readonly readableOffset: Offset
  /**
   * Undefined: there is nothing to return. `release` must be called when the payloads have been sent.
   *
   * Call it exactly once: a second call violates an invariant, and without a call the memory leaks.
   */
  readonly records: (ReadResult & { ok: true }) | undefined
  /** The aborted transactions in the records, in the order of their markers. Only for `read_committed`. */
  readonly aborted?: readonly AbortedTransaction[] | undefined
  /** The records are only in the object store. Then there are none here. */
  readonly isRemote?: boolean
  /** A replica in the reader's rack that it should read from instead (KIP-392). Then there are no records. */
  readonly preferredReadReplica?: BrokerId
  /** Where the reader's log diverges from this one (KIP-595). Then there are no records. */
  readonly divergingEpoch?: { readonly epoch: LeaderEpoch; readonly endOffset: Offset }
}

export interface ReadRequest {
  readonly fetchOffset: Offset
  readonly maxBytes: number
  readonly minOneMessage: boolean
  /** -1: the reader does not send it. */
  readonly currentLeaderEpoch: LeaderEpoch
  /** -1: the reader does not send it. */
  readonly lastFetchedEpoch: LeaderEpoch
  /** See `ReadOptions`. */
  readonly checksAlways?: boolean
}

/** How far a reader may read. `written` is for followers: everything in the leader's file. */
export type Isolation = "read_uncommitted" | "read_committed" | "written"

export type LogEnds = Pick<Log, "logEndOffset" | "writtenOffset" | "highWatermark" | "lastStableOffset">

/** Where the records end for a reader. */
export function readableOffsetOf(log: LogEnds, isolation: Isolation): Offset {
  if (isolation === "written") return log.writtenOffset
  return isolation === "read_committed" ? log.lastStableOffset : log.highWatermark
}

export const failedRead = (errorCode: ErrorCode): PartitionRead => ({
  errorCode,
  highWatermark: -1,
  lastStableOffset: -1,
  logStartOffset: -1,
  readableOffset: -1,
  records: undefined,
})

/** The parts of a partition that a read needs. */
interface Readable {
  readonly log: Log
  readonly highWatermark: Offset
  readonly lastStableOffset: Offset
  readonly logStartOffset: Offset
  endOffsetForEpoch(leaderEpoch: LeaderEpoch): EpochEndOffset
}

/** Checks the position of a reader. Undefined: its log agrees with this one up to there. */
export function checkPosition(partition: Readable, request: ReadRequest): PartitionRead | undefined {
  const { log, logStartOffset } = partition
  if (request.lastFetchedEpoch >= 0) {
    const end = partition.endOffsetForEpoch(request.lastFetchedEpoch)
    if (end.endOffset < 0 || request.fetchOffset < logStartOffset) return failedRead(Errors.OFFSET_OUT_OF_RANGE)
    if (end.leaderEpoch < request.lastFetchedEpoch || end.endOffset < request.fetchOffset) {
      return {
        errorCode: Errors.NONE,
        highWatermark: partition.highWatermark,
        lastStableOffset: partition.lastStableOffset,
        logStartOffset,
        readableOffset: -1,
        records: undefined,
        divergingEpoch: { epoch: end.leaderEpoch, endOffset: end.endOffset },
      }
    }
  }
  const isInside = request.fetchOffset >= logStartOffset && request.fetchOffset <= log.logEndOffset
  return isInside ? undefined : failedRead(Errors.OFFSET_OUT_OF_RANGE)
}

export function readRecords(
  partition: Readable,
  request: ReadRequest,
  isolation: Isolation,
): PartitionRead | Promise<PartitionRead> {
  const { log, highWatermark, lastStableOffset, logStartOffset } = partition
  const readableOffset = readableOffsetOf(log, isolation)
  const read: Draft = {
    errorCode: Errors.NONE,
    highWatermark,
    lastStableOffset,
    logStartOffset,
    readableOffset,
    records: undefined,
    aborted: undefined,
  }
  const { fetchOffset, maxBytes, minOneMessage, checksAlways } = request
  if (fetchOffset >= readableOffset) return read
  const result = log.read(fetchOffset, { maxBytes, maxOffset: readableOffset, minOneMessage, checksAlways })
  if (result instanceof Promise) return result.then(complete.bind(undefined, read, log, fetchOffset, isolation))
  return complete(read, log, fetchOffset, isolation, result)
}

type Draft = { -readonly [Field in keyof PartitionRead]: PartitionRead[Field] }

/** Adds the result of the log to the offsets that the partition had before the read. */
function complete(
  read: Draft,
  log: Log,
  fetchOffset: Offset,
  isolation: Isolation,
  result: ReadResult,
): PartitionRead | Promise<PartitionRead> {
  if (!result.ok) {
    const isRemote = result.error === Errors.OFFSET_MOVED_TO_TIERED_STORAGE && isolation !== "written"
    return isRemote ? { ...read, isRemote } : failedRead(result.error as ErrorCode)
  }
  read.records = result
  if (isolation !== "read_committed") return read
  const aborted = log.abortedTransactions(fetchOffset, result.nextOffset)
  if (aborted instanceof Promise) return aborted.then(addAborted.bind(undefined, read, log, fetchOffset))
  return addAborted(read, log, fetchOffset, aborted)
}

function addAborted(read: Draft, log: Log, fetchOffset: Offset, aborted: readonly AbortedTransaction[]): PartitionRead {
  if (fetchOffset >= log.localStartOffset) {
    read.aborted = aborted
    return read
  }
  // The segment was removed meanwhile, and its aborted transactions with it.
  read.records!.release()
  read.records = undefined
  return fetchOffset < log.logStartOffset ? failedRead(Errors.OFFSET_OUT_OF_RANGE) : read
}
