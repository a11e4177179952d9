/**
 * Arithmetic of the sequence numbers of idempotent producers.
 *
 * They count records from 0 to the largest int32 and then start again at 0 (`DefaultRecordBatch.incrementSequence` of
 * Kafka).
 */
import { batchBaseSequence, batchHeaderBytes, batchMagic, batchProducerId } from "./batch-header.js"

const sequenceMax = 0x7fffffff
const magicWithSequences = 2

/** `records` may be negative. */
export const sequencePlus = (sequence: number, records: number): number => (sequence + records) & sequenceMax

/** Half of all numbers are after any given number, because they start again at 0. */
export const isLaterSequence = (sequence: number, than: number): boolean => {
  const ahead = sequencePlus(sequence, -than)
  return ahead > 0 && ahead < 2 ** 30
}

/** Whether the number is at or after `first` and before `end`. */
export const isSequenceBetween = (sequence: number, first: number, end: number): boolean =>
  sequencePlus(sequence, -first) < sequencePlus(end, -first)

/** Whether the bytes of a client start with the batch header of an idempotent producer. Nothing else is checked. */
export const hasSequence = (records: Uint8Array | null): records is Uint8Array =>
  records !== null &&
  records.length >= batchHeaderBytes &&
  batchMagic(records) === magicWithSequences &&
  batchProducerId(records) >= 0 &&
  batchBaseSequence(records) >= 0
