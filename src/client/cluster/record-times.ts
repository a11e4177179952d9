/**
 * Turns a broker's answer for a time into the first record that is not older.
 *
 * ListOffsets also finds the markers of transactions, which have the time of their commit. Behind such a marker, the
 * records of an import or a backlog can be much older. So the log is read from there, up to the first record that is
 * new enough. That is at most what was stored since the time. A search for committed records also passes aborted ones.
 */
import { MalformedError } from "../../core/base/reader.js"
import { AbortedTransactions } from "../../core/protocol/aborted-transactions.js"
import {
  batchBaseOffset,
  batchLastOffset,
  batchLeaderEpoch,
  batchMaxTimestamp,
  isControlBatch,
} from "../../core/protocol/batch-header.js"
import { Errors } from "../../core/protocol/errors.js"
import { batchesIn, hasValidChecksum, recordsOf } from "../../core/protocol/record-batch.js"
import { BrokerError, type ClientError } from "../errors.js"
import { type ReadBatches, readInRounds } from "./batch-reads.js"
import type { CallOptions, ItemOutcome, Routing, TopicPartition } from "./routing.js"

export interface TimedOffset {
  /** -1: no record is that new. */
  readonly offset: number
  readonly timestamp: number
  readonly leaderEpoch: number
}

export interface TimeSearch extends TopicPartition {
  readonly sinceMs: number
  /** The answer of ListOffsets. */
  readonly listed: TimedOffset
}

interface Scan extends TimeSearch {
  /** No record before it is new enough. */
  offset: number
  /** That of the first response, so that a busy partition does not extend the search. */
  endOffset: number
  result?: ItemOutcome<TimedOffset>
}

const noRecord: TimedOffset = { offset: -1, timestamp: -1, leaderEpoch: -1 }

/** The search ends where it is: without the permission to read, behind a deletion, and at a damaged batch. */
const endingCodes: ReadonlySet<number> = new Set([
  Errors.TOPIC_AUTHORIZATION_FAILED,
  Errors.OFFSET_OUT_OF_RANGE,
  Errors.CORRUPT_MESSAGE,
])

const placeOf = ({ listed, offset }: Scan): TimedOffset => (offset === listed.offset ? listed : { ...noRecord, offset })

const resultOfError = (scan: Scan, error: ClientError): ItemOutcome<TimedOffset> =>
  error instanceof BrokerError && endingCodes.has(error.errorCode) ? { value: placeOf(scan) } : { error }

/** Passes the batches without such a record. Undefined: the search goes on. */
function search(
  scan: Scan,
  { bytes, endOffset, aborted }: ReadBatches,
  recordBytesMax?: number,
): TimedOffset | undefined {
  scan.endOffset = Math.min(scan.endOffset, endOffset)
  const transactions = new AbortedTransactions(aborted)
  try {
    for (const { start, end } of batchesIn(bytes)) {
      if (!hasValidChecksum(bytes, start, end)) return placeOf(scan)
      const isAborted = transactions.passes(bytes, start, end)
      if (!isAborted && !isControlBatch(bytes, start) && batchMaxTimestamp(bytes, start) >= scan.sinceMs) {
        if (batchBaseOffset(bytes, start) <= scan.listed.offset) return scan.listed
        for (const { offset, timestamp } of recordsOf(bytes, start, undefined, undefined, recordBytesMax))
          if (timestamp >= scan.sinceMs) return { offset, timestamp, leaderEpoch: batchLeaderEpoch(bytes, start) }
      }
      scan.offset = Math.max(scan.offset, batchLastOffset(bytes, start) + 1)
    }
  } catch (error) {
    if (error instanceof MalformedError) return placeOf(scan)
    throw error
  }
  return scan.offset >= scan.endOffset ? noRecord : undefined
}

export interface SearchOptions extends CallOptions {
  /** Passes aborted records, and ends before an open transaction. */
  readonly readCommitted?: boolean
  /** Passes aborted records up to an open transaction, and then goes on among all records. */
  readonly passesAborted?: boolean
}

/** The `timeout` is for each request, because the length of a search is not known. Errors: as `Routing.each`. */
export async function firstRecordsSince(
  routing: Routing,
  searches: readonly TimeSearch[],
  { readCommitted = false, passesAborted = false, ...options }: SearchOptions = {},
): Promise<ItemOutcome<TimedOffset>[]> {
  const scans = searches.map(
    (each): Scan => ({
      ...each,
      offset: each.listed.offset,
      endOffset: Number.POSITIVE_INFINITY,
      ...(each.listed.offset < 0 && { result: { value: each.listed } }),
    }),
  )
  await finish(routing, scans, readCommitted || passesAborted, options)
  if (passesAborted && !readCommitted) {
    for (const scan of scans.filter(({ result }) => result!.value === noRecord))
      Object.assign(scan, { result: undefined, endOffset: Number.POSITIVE_INFINITY })
    await finish(routing, scans, false, options)
  }
  return scans.map(({ result }) => result!)
}

/** Reads until each scan has a result. */
function finish(routing: Routing, scans: Scan[], readCommitted: boolean, options: CallOptions): Promise<void> {
  return readInRounds(routing, {
    ...options,
    readCommitted,
    open: () => scans.filter(({ result }) => result === undefined),
    got(scan, { value, error }) {
      const found = value && search(scan, value, routing.cluster.env.recordBytesMax)
      if (error !== undefined) scan.result = resultOfError(scan, error)
      else if (found !== undefined) scan.result = { value: found }
      return scan.result === undefined ? scan.offset : undefined
    },
  })
}
