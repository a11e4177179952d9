/**
 * Takes records from a consumer for a poll, and remembers them for a single worker that names no position.
 *
 * Invariant: records whose response is known to be lost are returned again, and cannot be committed before that.
 */
import type { ConsumerRecord } from "../../../client/consumer/record.js"
import { ClientError } from "../../../client/errors.js"
import type { Clock } from "../../../core/env/env.js"
import { deferred } from "../../../core/env/waiting.js"
import { Problem } from "../../../core/http/problem.js"
import type { GroupConsumer, GroupSession, Partition } from "./group-session.js"

export interface PollOptions {
  readonly max: number
  readonly timeoutMs: number
  readonly signal: AbortSignal
}

export interface PlainPollOptions<T> extends PollOptions {
  /** The header Host. */
  readonly host: string
  /** Converts the records for the response. */
  convert(records: readonly ConsumerRecord[]): T | Promise<T>
}

export const nameOf = ({ topic, partition }: Partition): string => `${topic}-${partition}`

/** Returns a controller that also aborts with the signal of a request. */
export function abortedWith(signal: AbortSignal): AbortController {
  const controller = new AbortController()
  if (signal.aborted) controller.abort()
  else signal.addEventListener("abort", () => controller.abort())
  return controller
}

/** Runs the only poll of a consumer. Its signal also aborts at `session.poll.end`. Errors: Problem 409. */
export async function asOnlyPoll<T>(
  session: GroupSession,
  signal: AbortSignal,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  if (session.poll !== undefined)
    throw new Problem({
      status: 409,
      slug: "being-polled",
      title: "Another request polls this consumer",
      detail: "another request waits for the records of this consumer",
      remedy: "wait for its response, or subscribe one consumer for each client that polls",
      retriable: true,
    })
  const [stop, ended] = [abortedWith(signal), deferred()]
  session.poll = {
    signal: stop.signal,
    end() {
      stop.abort()
      return ended.promise
    },
  }
  try {
    return await work(session.poll.signal)
  } finally {
    session.poll = undefined
    ended.resolve()
  }
}

/** Waits for records, and adds those of other partitions that are in memory. After an error it has taken none. */
export async function takeRecords(consumer: GroupConsumer, options: PollOptions): Promise<ConsumerRecord[]> {
  const records = await consumer.poll(options)
  try {
    while (records.length > 0 && records.length < options.max) {
      const more = await consumer.poll({ max: options.max - records.length, signal: AbortSignal.abort() })
      if (more.length === 0) break
      records.push(...more)
    }
  } catch (error) {
    // A later poll reports an error that lasts.
    if (!(error instanceof ClientError)) throw error
  }
  return records
}

/** Returns the next records. Errors: Problem 409; those of the consumer and of `convert`. */
export function pollNext<T>(clock: Clock, session: GroupSession, options: PlainPollOptions<T>): Promise<T> {
  return asOnlyPoll(session, options.signal, async (signal) => {
    session.polledBy = session.subscriptions.keys().next().value
    const records = await takeRecords(session.consumer, { ...options, signal })
    const spans = spansOf(records)
    let isDelivered = false
    try {
      const texts = await options.convert(records)
      isDelivered = !signal.aborted
      return isDelivered ? texts : options.convert([])
    } finally {
      if (isDelivered) noteDelivered(session, spans, clock.monotonicMs(), options)
      else giveBack(session, spans)
    }
  })
}

interface Span extends Partition {
  readonly first: bigint
  end: bigint
}

function spansOf(records: readonly ConsumerRecord[]): Map<string, Span> {
  const spans = new Map<string, Span>()
  for (const record of records) {
    const { topic, partition, offset } = record
    const span = spans.get(nameOf(record))
    if (span === undefined) spans.set(nameOf(record), { topic, partition, first: offset, end: offset + 1n })
    else span.end = offset + 1n
  }
  return spans
}

/** `signal` aborts if the connection ends before the whole response is written. */
function noteDelivered(
  session: GroupSession,
  spans: ReadonlyMap<string, Span>,
  polledMs: number,
  { signal, host }: PlainPollOptions<unknown>,
): void {
  if (spans.size === 0) return
  const assigned = new Set(session.consumer.assignment.map(nameOf))
  const { polled } = session
  for (const [name, { topic, partition, first, end }] of spans) {
    if (assigned.has(name))
      polled.set(name, { topic, partition, first: polled.get(name)?.first ?? first, offset: end, polledMs, host })
    session.sought.delete(name)
    if (end > (session.readUpTo.get(name) ?? 0n)) session.readUpTo.set(name, end)
  }
  session.lostResponses.on(signal, () => {
    // The records have become holds, which end with their lease.
    if (session.polled !== polled) return
    // A poll in progress may have taken later records.
    void session.poll?.end()
    giveBack(session, spans)
  })
}

function giveBack({ consumer, polled, readUpTo, readElsewhere }: GroupSession, spans: ReadonlyMap<string, Span>): void {
  const assigned = new Set(consumer.assignment.map(nameOf))
  for (const [name, { topic, partition, first }] of spans) {
    if (first < (readUpTo.get(name) ?? 0n)) readUpTo.set(name, first)
    readElsewhere.delete(name)
    const earlier = polled.get(name)
    if (earlier !== undefined && first < earlier.offset) polled.set(name, { ...earlier, offset: first })
    if (assigned.has(name) && first < (consumer.position(topic, partition) ?? 0n))
      consumer.seek(topic, partition, first)
  }
}

export function noteCommitted(
  { consumer, polled, readUpTo, readElsewhere }: GroupSession,
  offsets: readonly (Partition & { readonly offset: bigint })[],
): void {
  const assigned = new Set(consumer.assignment.map(nameOf))
  for (const { topic, partition, offset } of offsets) {
    const name = nameOf({ topic, partition })
    const open = polled.get(name)
    // A poll may have returned more records in the meantime.
    if (open !== undefined && offset < open.offset) polled.set(name, { ...open, first: offset })
    else polled.delete(name)
    if (readElsewhere.has(name) && assigned.has(name) && offset > (readUpTo.get(name) ?? 0n))
      consumer.skipTo(topic, partition, offset)
  }
}
