/** Finds a record whose delay has not ended. Only a queue can wait for it, so a consumer would handle it too early. */
import { notBeforeHeader, parseNotBefore } from "../../../core/protocol/not-before.js"
import { UnreadableError } from "../../errors.js"
import type { ConsumerRecord } from "../../record.js"

/** A record that was due when it was sent, as with `delay: 0`, looks early to a clock that is behind by up to this. */
const clockSkewMsMax = 60_000
/** A producer rounds the time of the header up. */
const roundingMs = 1

const isNotBefore = ({ key }: { readonly key: string }): boolean => key === notBeforeHeader

/** Returns the error for a record that is not due. */
export function refusalOf(record: ConsumerRecord, clock: { wallMs(): number }): UnreadableError | undefined {
  const dueMs = parseNotBefore(record.headers.findLast(isNotBefore)?.value)
  if (dueMs === undefined) return undefined
  const toleranceMs = dueMs <= record.timestamp + roundingMs ? clockSkewMsMax : 0
  if (dueMs <= clock.wallMs() + toleranceMs) return undefined
  const why = `the record is delayed until ${new Date(dueMs).toISOString()}, and a consumer does not wait for that. Read the topic with client.queue, or pass ignoreDelays: true to take such records at once`
  return new UnreadableError("DELAY_NOT_ENDED", record, record.offset, record.offset + 1n, why)
}
