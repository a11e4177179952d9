/**
 * Takes records from a consumer for a poll, and remembers them for a caller that names no position.
 *
 * Invariant: records whose response is known to be lost are returned again, and cannot be committed before that.
 */
import type { ConsumerRecord } from "../../client/consumer/record.js"
import { ClientError } from "../../client/errors.js"
import { deferred } from "../../core/env/waiting.js"
import { Problem } from "../../core/http/problem.js"
import type { GroupConsumer, GroupSession } from "./group-sessions.js"

export interface PollOptions {
  readonly max: number
  readonly timeoutMs: number
  readonly signal: AbortSignal
}

export interface Partition {
  readonly topic: string
  readonly partition: number
}

export const nameOf = ({ topic, partition }: Partition): string => `${topic}-${partition}`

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
  const [stop, ended] = [new AbortController(), deferred()]
  session.poll = {
    end() {
      stop.abort()
      return ended.promise
    },
  }
  try {
    return await work(AbortSignal.any([signal, stop.signal]))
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

/** Returns the texts of the next records. Errors: Problem 409; those of the consumer and of `textsOf`. */
export function pollNext(
  session: GroupSession,
  options: PollOptions,
  textsOf: (records: readonly ConsumerRecord[]) => string[] | Promise<string[]>,
): Promise<string[]> {
  return asOnlyPoll(session, options.signal, async (signal) => {
    const records = await takeRecords(session.consumer, { ...options, signal })
    const spans = spansOf(records)
    let isDelivered = false
    try {
      const texts = await textsOf(records)
      isDelivered = !signal.aborted
      return isDelivered ? texts : []
    } finally {
      if (isDelivered) noteDelivered(session, spans, options.signal)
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

/** `lost` aborts if the connection ends before the whole response is written. */
function noteDelivered(session: GroupSession, spans: ReadonlyMap<string, Span>, lost: AbortSignal): void {
  if (spans.size === 0) return
  const assigned = new Set(session.consumer.assignment.map(nameOf))
  for (const [name, { topic, partition, end }] of spans) {
    if (assigned.has(name)) session.polled.set(name, { topic, partition, offset: end })
    if (end > (session.readUpTo.get(name) ?? 0n)) session.readUpTo.set(name, end)
  }
  lost.addEventListener("abort", () => {
    // A poll in progress may have taken later records.
    void session.poll?.end()
    giveBack(session, spans)
  })
}

function giveBack({ consumer, polled, readUpTo }: GroupSession, spans: ReadonlyMap<string, Span>): void {
  const assigned = new Set(consumer.assignment.map(nameOf))
  for (const [name, { topic, partition, first }] of spans) {
    if (first < (readUpTo.get(name) ?? 0n)) readUpTo.set(name, first)
    if (first < (polled.get(name)?.offset ?? 0n)) polled.set(name, { topic, partition, offset: first })
    if (assigned.has(name) && first < (consumer.position(topic, partition) ?? 0n))
      consumer.seek(topic, partition, first)
  }
}
