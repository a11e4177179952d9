/**
 * Remembers the polls whose lease has ended, and sizes further polls by the speed that a late commit shows.
 *
 * It outlives the member, because that ends when all its workers are busy for longer than the lease.
 */
import type { Clock } from "../../../core/env/env.js"
import { nameOf, type Offset, type Partition } from "./partitions.js"
import type { Poll } from "./poll-ledger.js"

type Timed = Pick<Poll, "records" | "sinceMs" | "leaseMs">

interface Span {
  readonly from: number
  readonly end: number
  readonly topicId: string | undefined
}

const latePollsMax = 100
/** A poll aims at this share of the lease. */
const leaseShare = 0.5
const growthMax = 4

export class SlowPolls {
  recordsMax: number = Number.POSITIVE_INFINITY
  #late: (Timed & { readonly spans: Map<string, Span> })[] = []

  constructor(private readonly clock: Clock) {}

  get isEmpty(): boolean {
    return this.#late.length === 0 && this.recordsMax === Number.POSITIVE_INFINITY
  }

  add({ records, sinceMs, leaseMs, partitions }: Poll): void {
    const kept = [...partitions].filter(({ state }) => state === "open" || state === "held")
    const spans = new Map(
      kept.map((each) => [nameOf(each), { from: each.from, end: each.end, topicId: each.life?.topicId }]),
    )
    if (spans.size > 0) this.#late = [...this.#late.slice(1 - latePollsMax), { records, sinceMs, leaseMs, spans }]
  }

  /** Whether a late poll has had all records from `next` up to the offset. -1: the group has not begun. */
  has(given: Offset, next: number): boolean {
    const spans = this.#late.flatMap(({ spans }) => spans.get(nameOf(given)) ?? [])
    return next < given.offset && spans.some(({ from, end }) => (next < 0 || from <= next) && given.offset <= end)
  }

  forget(partition: Partition): void {
    for (const { spans } of this.#late) spans.delete(nameOf(partition))
  }

  /** The partition is one of the topic with this id. The records of other topics with its name are forgotten. */
  forgetOthers(partition: Partition, topicId: string | undefined): void {
    const name = nameOf(partition)
    for (const { spans } of this.#late) if (spans.get(name)?.topicId !== topicId) spans.delete(name)
  }

  /** No offsets mean the last poll. `endsNewerPoll`: the worker has polled again meanwhile, so it is not slow. */
  committed(offsets: readonly Offset[], endsNewerPoll: boolean): void {
    const poll = this.#late.findLast(
      ({ spans }) => offsets.length === 0 || offsets.some((each) => spans.get(nameOf(each))?.end === each.offset),
    )
    if (poll === undefined) return
    if (!endsNewerPoll) this.recordsMax = this.#fitting(poll)
    if (offsets.length === 0) poll.spans.clear()
    for (const each of offsets) poll.spans.delete(nameOf(each))
    this.#late = this.#late.filter(({ spans }) => spans.size > 0)
  }

  /** The poll is committed within its lease. */
  finished(poll: Timed): void {
    this.recordsMax = Math.max(this.recordsMax, Math.min(growthMax * this.recordsMax, this.#fitting(poll)))
  }

  #fitting({ records, sinceMs, leaseMs }: Timed): number {
    return Math.max(1, Math.floor((records * leaseShare * leaseMs) / Math.max(1, this.clock.monotonicMs() - sinceMs)))
  }
}
