/**
 * Finds the records that a call has appended to their own topics before it could close their letters.
 *
 * A transaction would not help, because most consumers also read aborted records. So a call stores where it will
 * append, and the next call reads from there. Invariant: no record is sent later than `appendMsMax` after that.
 */
import { groupBy } from "../../../core/base/group-by.js"
import { pause } from "../../../core/env/waiting.js"
import { isNotFound } from "../../cluster/routing.js"
import { headerPrefix } from "../../consumer/group/failed-records.js"
import { untraced } from "../../options/options.js"
import { type DeadLetter, letterHeader, type LetterTopic, resultOf } from "./letters.js"
import { skewMsMax } from "./sent-jobs.js"

interface Place {
  readonly topic: string
  readonly partition: number
}

/** A part of the progress. */
export interface Appends {
  /** Wall-clock time. */
  readonly timeMs: number
  /** Of the letters. */
  readonly partition: number
  readonly count: number
  /** The ends of the partitions before the first record. */
  readonly starts: readonly (Place & { readonly offset: number })[]
}

/** A call stores its `Appends` again if it does not send within this time after it has begun to store them. */
export const beginMsMax = 10_000
/** The `deliveryTimeoutMs` of its producer. */
export const deliveryMsMax = 30_000
/** With time for the last request. */
const appendMsMax = beginMsMax + deliveryMsMax + 5_000
const readPauseMs = 200

export const appendedHeader = `${headerPrefix}letter`

export const appendedHeaderOf = ({ record }: DeadLetter, { topicId }: LetterTopic): { key: string; value: string } => ({
  key: appendedHeader,
  value: `${record.partition}:${record.offset}@${topicId}`,
})

/** 0 for a partition that does not exist. */
async function offsetsOf(
  { admin }: LetterTopic,
  places: readonly Place[],
  at: "earliest" | "latest",
): Promise<number[]> {
  const found = await admin.listOffsets(places.map(({ topic, partition }) => ({ topic, partition, at })))
  return found.map((each) => (isNotFound(each.error) ? 0 : Number(resultOf(each).offset)))
}

/** `found`: letters of one partition. Errors: those of the admin client. */
export async function appendsOf(letters: LetterTopic, found: readonly DeadLetter[]): Promise<Appends> {
  const places = [...groupBy(found, ({ origin }) => `${origin.topic} ${origin.partition}`).values()].map(
    ([first]) => first!.origin,
  )
  const ends = await offsetsOf(letters, places, "latest")
  return {
    timeMs: letters.client.cluster.env.clock.wallMs(),
    partition: found[0]!.record.partition,
    count: found.length,
    starts: places.map(({ topic, partition }, index) => ({ topic, partition, offset: ends[index]! })),
  }
}

/** Whether records after the starts are deleted. Errors: those of the admin client. */
export async function isTrimmed(letters: LetterTopic, { starts }: Appends): Promise<boolean> {
  return (await offsetsOf(letters, starts, "earliest")).some((first, index) => first > starts[index]!.offset)
}

/**
 * Returns the offsets of the letters whose records are stored, when all are or no more can be. `seenMs`: the monotonic
 * time at which `appends` was first read. Undefined: it was aborted. Errors: those of the admin client and a consumer.
 */
export async function appendedLetters(
  letters: LetterTopic,
  { timeMs, partition, count, starts }: Appends,
  seenMs: number,
  signal: AbortSignal | undefined,
  warn: (line: string) => void,
): Promise<number[] | undefined> {
  const { client, group, topicId } = letters
  const { clock, timers } = client.cluster.env
  const own = new RegExp(`^${partition}:(\\d+)@(.*)$`)
  const found = new Set<number>()
  for (let next = starts.map(({ offset }) => offset); ; await pause(timers, readPauseMs, signal)) {
    const isOver = clock.monotonicMs() >= seenMs + appendMsMax || clock.wallMs() >= timeMs + appendMsMax + skewMsMax
    const ends = await offsetsOf(letters, starts, "latest")
    const unread = starts.map((start, at) => ({ ...start, offset: next[at]! })).filter((_, at) => next[at]! < ends[at]!)
    next = ends
    if (unread.length > 0) {
      const partitions = unread.map(({ topic, partition }) => ({ topic, partition }))
      await using consumer = client.consumer(
        untraced({ partitions, from: "earliest", until: "latest", isolationLevel: "read_uncommitted" }),
      )
      for (const place of unread) consumer.seek(place.topic, place.partition, BigInt(place.offset))
      for await (const records of consumer.batches(signal === undefined ? {} : { signal })) {
        for (const record of records) {
          const [, offset, ofTopic] = own.exec(letterHeader(record, "letter") ?? "") ?? []
          if (ofTopic === topicId && letterHeader(record, "group") === group) found.add(Number(offset))
        }
        if (found.size >= count) break
      }
    }
    if (signal?.aborted === true) return undefined
    if (isOver || found.size >= count) return [...found]
    warn(`another redrive has not finished. To send nothing twice, this one waits up to ${appendMsMax / 1000} s for it`)
  }
}
