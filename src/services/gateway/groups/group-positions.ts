/**
 * Reads for a consumer from the position that its caller names.
 *
 * Invariant: where a partition continues depends only on that position and on the committed offset. So a request can be
 * repeated at any gateway, and an old position never moves a commit back.
 *
 * A gap is a range of offsets without a record for the group. A poll commits one that begins at the committed offset.
 */
import type { Uuid } from "../../../core/base/ids.js"
import { ClientError } from "../../../client/errors.js"
import type { ConsumerRecord } from "../../../client/record.js"
import { notRead } from "./group-problems.js"
import type { GroupSession } from "./group-session.js"
import { noteText, parseNote } from "./offset-notes.js"
import { nameOf, type Offset, type Partition } from "./partitions.js"
import { type PollOptions, takeRecords } from "./poll-turns.js"
import { parsePosition, positionText, type Progress } from "./position-token.js"
import type { Services } from "../services.js"

/** An assigned partition. */
export interface Place extends Partition {
  readonly topicId: Uuid
  /** -1: nothing is committed. */
  committed: number
  /** `committed` without the gaps that polls have added. A seek back is valid until this changes. */
  readonly beforeGap: number
  /** Of the next record. -1: the consumer's `from` decides. */
  offset: number
  /** A gap, which may be empty, reaches from here to `offset`. */
  gapFrom: number
  /** `offset` is that of the position. */
  readonly isNamed: boolean
}

export interface Polled {
  readonly records: readonly ConsumerRecord[]
  readonly position: string
  /** The assignment has changed, so the consumer may be elsewhere than `position`. */
  readonly isInterrupted: boolean
}

/** Errors: Problem 400; those of `GroupConsumer.renew`. */
export async function placesAt({ consumer, subscription }: GroupSession, text: string): Promise<Place[]> {
  const position = parsePosition(subscription.consumerId, text)
  return (await consumer.renew()).map((each) => {
    const named = position.get(each.topicId)?.get(each.partition)
    const beforeGap = parseNote(each.metadata).beforeGap ?? each.committed
    const isSoughtBack = named?.other === beforeGap && named.offset < beforeGap
    if (named === undefined || (named.offset < each.committed && !isSoughtBack))
      return { ...each, beforeGap, isNamed: false, offset: each.committed, gapFrom: each.committed }
    const { offset, other } = named
    return { ...each, beforeGap, isNamed: true, offset, gapFrom: other < 0 ? offset : Math.min(other, offset) }
  })
}

export function positionOf({ subscription }: GroupSession, places: readonly Place[]): string {
  const position = new Map<Uuid, Map<number, Progress>>()
  for (const { topicId, partition, offset, committed, beforeGap, gapFrom } of places) {
    if (offset === committed) continue
    const partitions = position.get(topicId) ?? new Map<number, Progress>()
    const other = offset < beforeGap ? beforeGap : gapFrom < offset ? Math.max(0, gapFrom) : -1
    position.set(topicId, partitions.set(partition, { offset, other }))
  }
  return positionText(subscription.consumerId, position)
}

export const toCommit = ({ topic, partition, offset }: Offset): Partition & { readonly offset: bigint } => ({
  topic,
  partition,
  offset: BigInt(offset),
})

/** Without `wanted`, it commits what the caller has received. Errors: Problem 400; those of the consumer. */
export async function commitAt({ consumer }: GroupSession, places: Place[], wanted?: Offset[]): Promise<Offset[]> {
  const received = new Map(places.map((place) => [nameOf(place), Math.max(0, place.offset, place.committed)]))
  const unread = wanted?.find((each) => each.offset > (received.get(nameOf(each)) ?? 0))
  if (unread !== undefined) throw notRead(unread, received.get(nameOf(unread)) ?? 0)
  const offsets = wanted ?? places.filter(({ isNamed }) => isNamed)
  if (offsets.length > 0) await consumer.commit(offsets.map(toCommit))
  return offsets
}

/** Ends an earlier poll, whose caller has given it up. Errors: as `placesAt`; those of the consumer. */
export async function pollAt(
  services: Services,
  session: GroupSession,
  position: string,
  options: PollOptions,
): Promise<Polled> {
  const { clock } = services.env
  const endMs = clock.monotonicMs() + options.timeoutMs
  while (!session.turns.isIdle) await session.turns.endAll()
  const result = await session.turns.run(options, async ({ signal }) => {
    do {
      const timeoutMs = Math.max(0, endMs - clock.monotonicMs())
      const polled = await pollOnce(session, position, { max: options.max, timeoutMs, signal })
      if (polled !== undefined) return polled
    } while (!signal.aborted && clock.monotonicMs() < endMs)
    return undefined
  })
  return result ?? { records: [], position, isInterrupted: true }
}

/** Undefined: the assignment has changed in the meantime. */
async function pollOnce(session: GroupSession, position: string, options: PollOptions): Promise<Polled | undefined> {
  const { consumer, standsAt, skipped } = session
  session.assignmentEnd = new AbortController()
  const { signal: changed } = session.assignmentEnd
  const places = await placesAt(session, position)
  if (changed.aborted || places.length !== consumer.assignment.length) return undefined
  for (const place of places) {
    const { topic, partition, offset } = place
    if (standsAt.get(nameOf(place)) === offset) continue
    standsAt.set(nameOf(place), offset)
    skipped.delete(nameOf(place))
    // With "latest", the consumer commits its start, and a repeated poll begins there.
    if (offset >= 0) consumer.skipTo(topic, partition, BigInt(offset))
    else if (session.subscription.from === "earliest") consumer.seek(topic, partition, "earliest")
  }
  const records = await takeRecords(consumer, { ...options, signal: AbortSignal.any([options.signal, changed]) })
  if (changed.aborted) return undefined
  const lasts = new Map(records.map((record) => [nameOf(record), record.offset]))
  for (const place of places) {
    const [name, last] = [nameOf(place), lasts.get(nameOf(place))]
    const beginsWithGap = skipped.has(name) && session.subscription.from === "earliest"
    if (place.offset < 0 && last === undefined && !beginsWithGap) continue
    if (last !== undefined) place.gapFrom = Number(last) + 1
    place.offset = Number(consumer.position(place.topic, place.partition) ?? place.offset)
    standsAt.set(name, place.offset)
  }
  await commitGaps(session, places, changed)
  if (changed.aborted) return undefined
  return { records, position: positionOf(session, places), isInterrupted: false }
}

/** A failure does not concern the caller. Its position then has the gap, so the next poll tries again. */
async function commitGaps({ consumer }: GroupSession, places: readonly Place[], changed: AbortSignal): Promise<void> {
  const gaps = places.filter(
    ({ gapFrom, committed, offset }) => gapFrom <= Math.max(0, committed) && Math.max(0, committed) < offset,
  )
  if (gaps.length === 0) return
  try {
    // The caller may have committed while the poll waited.
    const stored = new Map((await consumer.renew()).map((each) => [nameOf(each), each.committed]))
    const unchanged = gaps.filter((place) => stored.get(nameOf(place)) === place.committed)
    if (changed.aborted || unchanged.length === 0) return
    const noteOf = ({ beforeGap }: Place): string => noteText({ beforeGap: Math.max(0, beforeGap) })
    await consumer.commit(unchanged.map((place) => ({ ...toCommit(place), metadata: noteOf(place) })))
    for (const place of unchanged) place.committed = place.offset
  } catch (error) {
    if (!(error instanceof ClientError)) throw error
  }
}
