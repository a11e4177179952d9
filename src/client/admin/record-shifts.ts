/**
 * Finds the offsets that are a number of records away from others.
 *
 * Transaction markers, aborted records and the gaps of compaction have offsets too, so it reads the batches in between.
 * It decodes only a batch with gaps in which a count begins or ends.
 */
import { MalformedError } from "../../core/base/reader.js"
import { AbortedTransactions } from "../../core/protocol/aborted-transactions.js"
import {
  batchBaseOffset,
  batchLastOffset,
  batchRecordCount,
  isControlBatch,
  isOldFormat,
} from "../../core/protocol/batch-header.js"
import { Errors } from "../../core/protocol/errors.js"
import { batchesIn, hasValidChecksum, recordsOf } from "../../core/protocol/record-batch.js"
import { type ReadBatches, readInRounds } from "../cluster/batch-reads.js"
import { nameOf, type Routing, type TopicPartition } from "../cluster/routing.js"
import { BrokerError, type ClientError } from "../errors.js"
import { listOffsets } from "./records.js"

export interface Shift extends TopicPartition {
  readonly start: number
  /** For committed records, it is not behind an open transaction. */
  readonly end: number
  readonly from: number
  /** A negative number goes back. */
  readonly records: number
}

export interface Shifted {
  /** Back: that of the last counted record. Forward: the one after it. With too few records: the start or the end. */
  readonly offset: number
  /** How many were passed. Not negative. */
  readonly records: number
}

export interface CountRules {
  readonly readCommitted: boolean
  readonly recordBytesMax?: number | undefined
}

/** It yields an offset, and gets the batches there. */
type Reading<Result> = Generator<number, Result, ReadBatches>

interface Tally extends Shifted {
  /** A measure of the work: the records with the aborted ones and the markers. */
  readonly stored: number
}

/** What one step back may read in addition to the missing records and to the work of the steps before. */
const spareRecordsMax = 1000

/** Counts up to `max` records of a batch in `[from, to)`. The offset is that after the last one, if there are `max`. */
function countIn(batch: Buffer, from: number, to: number, max: number, { recordBytesMax }: CountRules): Shifted {
  if (!isOldFormat(batch)) {
    const [base, next, count] = [batchBaseOffset(batch), batchLastOffset(batch) + 1, batchRecordCount(batch)]
    if (count === next - base) {
      const first = Math.max(base, from)
      const records = Math.max(0, Math.min(Math.min(next, to) - first, max))
      return { offset: first + records, records }
    }
    if (base >= to) return { offset: to, records: 0 }
    if (base >= from && next <= to && count < max) return { offset: next, records: count }
  }
  let records = 0
  for (const { offset } of recordsOf(batch, 0, undefined, undefined, recordBytesMax))
    if (offset >= from && offset < to && ++records === max) return { offset: offset + 1, records }
  return { offset: to, records }
}

/** Counts from `from` to `to`. It ends earlier after `max` records, and when it has read more than `storedMax`. */
function* tally(
  from: number,
  to: number,
  rules: CountRules,
  { max = Number.POSITIVE_INFINITY, storedMax = Number.POSITIVE_INFINITY },
): Reading<Tally> {
  let [offset, records, stored] = [from, 0, 0]
  while (offset < to && records < max && stored <= storedMax) {
    const { bytes, aborted, endOffset } = yield offset
    if (endOffset <= offset) return { offset: to, records, stored }
    const transactions = new AbortedTransactions(rules.readCommitted ? aborted : [])
    for (const { start, end } of batchesIn(bytes)) {
      if (!hasValidChecksum(bytes, start, end)) throw new MalformedError(`the batch at offset ${offset} is damaged`)
      const isAborted = transactions.passes(bytes, start, end)
      const next = Math.min(to, batchLastOffset(bytes, start) + 1)
      if (next <= offset) continue
      if (!isAborted && !isControlBatch(bytes, start)) {
        const counted = countIn(bytes.subarray(start, end), offset, to, max - records, rules)
        records += counted.records
        if (records === max) return { offset: counted.offset, records, stored }
      }
      stored += Math.min(next - offset, isOldFormat(bytes, start) ? 1 : batchRecordCount(bytes, start))
      offset = next
      if (offset === to) break
    }
  }
  return { offset, records, stored }
}

/**
 * A log can only be read forward, so it counts growing ranges before `from`. A range that has crossed a long gap of
 * compaction can have far more records than are needed. It is given up for a shorter one.
 */
function* back(from: number, start: number, wanted: number, rules: CountRules): Reading<Shifted> {
  let [upper, missing, stored, span] = [from, wanted, 0, wanted]
  while (upper > start) {
    const lower = Math.max(start, upper - span)
    const range = yield* tally(lower, upper, rules, { storedMax: missing + stored + spareRecordsMax })
    if (range.offset < upper) span = Math.ceil((upper - range.offset) / 2)
    else if (range.records === upper - lower && range.records >= missing)
      return { offset: upper - missing, records: wanted }
    else if (range.records >= missing) {
      const { offset } = yield* tally(lower, upper, rules, { max: range.records - missing + 1 })
      return { offset: offset - 1, records: wanted }
    } else [upper, missing, stored, span] = [lower, missing - range.records, stored + range.stored, 2 * span]
  }
  return { offset: start, records: wanted - missing }
}

/** The reads of one shift. Errors: BrokerError for a damaged batch. */
export function* walk(shift: Shift, rules: CountRules): Reading<Shifted> {
  const from = Math.max(shift.start, shift.from)
  try {
    if (shift.records < 0) return yield* back(from, shift.start, -shift.records, rules)
    const { offset, records } = yield* tally(from, shift.end, rules, { max: shift.records })
    return { offset, records }
  } catch (error) {
    if (!(error instanceof MalformedError)) throw error
    const detail = `its records cannot be counted: ${error.message}`
    throw new BrokerError(Errors.CORRUPT_MESSAGE, `partition ${nameOf(shift)}`, detail)
  }
}

interface Walk {
  readonly shift: Shift
  readonly steps: Reading<Shifted>
  step: IteratorResult<number, Shifted>
}

function begin(shift: Shift, rules: CountRules): Walk {
  const steps = walk(shift, rules)
  return { shift, steps, step: steps.next() }
}

/** Returns the shift with the new start of its partition, if a deletion has caused the error. Otherwise it throws. */
async function afterError(routing: Routing, shift: Shift, error: ClientError): Promise<Shift> {
  const { topic, partition } = shift
  if (error.code === "TOPIC_AUTHORIZATION_FAILED") {
    const detail = "counting its records needs Read on the topic. An offset or a time needs no count"
    throw new BrokerError(Errors.TOPIC_AUTHORIZATION_FAILED, `partition ${nameOf(shift)}`, detail)
  }
  if (error.code !== "OFFSET_OUT_OF_RANGE") throw error
  const [first] = await listOffsets(routing, [{ topic, partition, at: "earliest" }])
  if (first!.error !== undefined || first!.offset <= shift.start) throw error
  return { ...shift, start: Number(first!.offset) }
}

/**
 * The time limit of the admin client is for each request, because the length of the way is not known. Errors: those of
 * the client, also without the permission to read.
 */
export async function shiftByRecords(
  routing: Routing,
  shifts: readonly Shift[],
  { readCommitted }: Pick<CountRules, "readCommitted">,
): Promise<Shifted[]> {
  const rules = { readCommitted, recordBytesMax: routing.cluster.env.recordBytesMax }
  const walks = shifts.map((shift) => begin(shift, rules))
  await readInRounds(routing, {
    readCommitted,
    open: () =>
      walks.flatMap(({ shift: { topic, partition }, step }, index) =>
        step.done === true ? [] : { topic, partition, offset: step.value, index },
      ),
    async got({ index }, { value, error }) {
      if (error !== undefined) walks[index] = begin(await afterError(routing, walks[index]!.shift, error), rules)
      else walks[index]!.step = walks[index]!.steps.next(value)
      const { step } = walks[index]!
      return step.done === true ? undefined : step.value
    },
  })
  return walks.map(({ step }) => step.value as Shifted)
}
