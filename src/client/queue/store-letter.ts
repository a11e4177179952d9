/**
 * Stores the dead letter of a delivery.
 *
 * It has no content if the record is damaged, or if it is too large for the topic and its broker would not keep it.
 * A redrive then reads the large record at its offset.
 */
import { Buffer } from "node:buffer"
import { type FailedRecords, isTooLarge } from "../consumer/group/failed-records.js"
import { thrownText } from "../thrown-text.js"
import { unreadableHeader } from "./dead-letters.js"
import type { Delivery } from "./delivery.js"
import type { Lock } from "./lock.js"
import { contentDigestOf } from "./redrive/omitted-content.js"

export interface FailedDelivery extends Pick<Delivery, "record" | "deliveryCount" | "error"> {
  /** Undefined: only the broker of a queue holds the lock. */
  readonly lock?: Lock
}

/** Errors: as `FailedRecords.setAside`. */
export async function storeLetter(
  failures: FailedRecords,
  { record, deliveryCount, error, lock }: FailedDelivery,
  reason: unknown,
  signal: AbortSignal,
): Promise<void> {
  const empty = { ...record, key: null, value: null, headers: [{ key: unreadableHeader, value: null }] }
  const isUnreadable = error !== undefined && error.code !== "DELAY_TOO_LONG"
  try {
    await failures.setAside(isUnreadable ? empty : record, reason, deliveryCount, signal)
  } catch (failure) {
    if (isUnreadable || !isTooLarge(failure) || (lock?.partition.isQueue ?? true)) throw failure
    // Otherwise the record would end one run after another, and the broker would then give it up without a letter.
    const note = "This dead letter has no content, because the record is too large for max.message.bytes of this topic"
    const headers = [{ key: unreadableHeader, value: Buffer.from(contentDigestOf(record)) }]
    await failures.setAside({ ...empty, headers }, `${note}. ${thrownText(reason)}`, deliveryCount, signal)
  }
}
