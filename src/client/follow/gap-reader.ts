/**
 * Reads the gaps of all subscriptions of a shared reader with one consumer.
 *
 * It works in short turns, each for one subscription and all others whose gaps begin later or not much earlier. The
 * turns alternate between the smallest gap and the subscription that has waited longest. So an old position does not
 * delay the others, and is not left behind by them.
 */
import type { Env, Timer } from "../../core/env/env.js"
import { inBackground } from "../background.js"
import type { Consumer } from "../consumer/consumer.js"
import { UnreadableError } from "../errors.js"
import { distance, type Offsets } from "./offsets.js"
import type { Run, Subscription } from "./subscription.js"
import type { Subscriptions } from "./subscriptions.js"

/** A consumer, and how to close it. */
export interface OpenConsumer {
  readonly consumer: Consumer
  close(): Promise<void>
}

export interface GapOwner {
  readonly topic: string
  readonly subscriptions: Subscriptions
  /** How long the consumer stays open for the next gap. */
  readonly idleMs: number
  open(partitions: readonly number[]): OpenConsumer
  /** Resolves when the consumer may poll. Undefined: at once. */
  room(): Promise<void> | undefined
  /** Whether a subscription is full, and so may need the consumer where it has stopped. */
  expectsGaps(): boolean
  /** The subscription has got all records of its gap. */
  closed(subscription: Subscription): void
  filled(subscription: Subscription): void
  /** Its turn has read nothing. */
  stalled(subscription: Subscription): void
  failed(subscription: Subscription, error: unknown): void
}

/** The length of a turn from its first records on. The wait for them does not count, or a slow broker got nowhere. */
const turnMs = 200
/** A turn that gets no records at all, as from a partition without a leader, ends after this time. */
const emptyTurnMs = 5_000
/** A poll does not return for the markers of transactions, with which a gap can end. */
const pollMs = 20

/** What a turn reads of one partition. */
interface Sweep {
  readonly start: number
  readonly end: number
  /** The next offset. */
  at: number
}

export class GapReader {
  /** In the order of their turns. */
  readonly #waiting = new Set<Subscription>()
  /**
   * The subscriptions of the present turn, and where their gaps have ended at its start. What a gap gains later is left
   * to the next turn, because this one may have passed it already.
   */
  #riders = new Map<Subscription, Offsets>()
  #sweeps = new Map<number, Sweep>()
  #opened: (OpenConsumer & { readonly partitions: readonly number[] }) | undefined
  #isWorking = false
  #isTurnOfSmallest = true
  #idleTimer: Timer | undefined

  constructor(
    private readonly env: Env,
    private readonly owner: GapOwner,
  ) {}

  get waiting(): ReadonlySet<Subscription> {
    return this.#waiting
  }

  add(subscription: Subscription): void {
    this.#waiting.add(subscription)
    if (this.#isWorking) return
    this.#isWorking = true
    inBackground(this.env, "reading the gaps of followers", this.#work(), (error) => {
      this.#isWorking = false
      for (const each of this.#waiting) this.owner.failed(each, error)
    })
  }

  remove(subscription: Subscription): void {
    this.#waiting.delete(subscription)
    this.#settle(subscription)
  }

  /** The subscriptions of the present turn that need some of these offsets. */
  needing(partition: number, from: number, to: number): Subscription[] {
    return [...this.#riders.keys()].filter((each) => {
      const [start, end] = [each.searched[partition] ?? 0, this.#riders.get(each)![partition] ?? 0]
      return Math.max(start, from) < Math.min(end, to)
    })
  }

  /** Closes the consumer after `idleMs`, unless it is needed. */
  rest(): void {
    if (this.#opened === undefined || this.#isWorking || this.#idleTimer !== undefined) return
    if (this.owner.expectsGaps()) return
    if (this.owner.idleMs === 0) this.close()
    else this.#idleTimer = this.env.timers.after(this.owner.idleMs, () => this.close())
  }

  close(): void {
    this.#cancelIdleTimer()
    if (this.#opened !== undefined) inBackground(this.env, "closing the reader of gaps", this.#opened.close())
    this.#opened = undefined
  }

  #cancelIdleTimer(): void {
    this.#idleTimer?.cancel()
    this.#idleTimer = undefined
  }

  async #work(): Promise<void> {
    this.#cancelIdleTimer()
    while (this.#waiting.size > 0) {
      // Subscriptions that arrive in the same turn of the event loop are read together.
      await new Promise<void>((resolve) => this.env.timers.soon(resolve))
      if (this.#waiting.size > 0) await this.#turn()
    }
    this.#isWorking = false
    this.rest()
  }

  async #turn(): Promise<void> {
    const leader = this.#nextLeader()
    const reach = distance(leader.searched, leader.gapEnd)
    const riders = [...this.#waiting].filter(({ searched }) => distance(searched, leader.searched) <= reach)
    this.#riders = new Map(riders.map((each) => [each, each.gapEnd]))
    this.#sweeps = sweepsFor(riders)
    try {
      await this.#sweep(leader)
    } catch (error) {
      const failed =
        error instanceof UnreadableError
          ? this.needing(error.partition, Number(error.offset), Number(error.nextOffset))
          : [...this.#riders.keys()]
      // A consumer repeats its error until it seeks, and the next turn may begin where it is.
      this.close()
      for (const each of failed) this.owner.failed(each, error)
    }
    for (const each of this.#riders.keys()) {
      this.#settle(each)
      if (distance(each.searched, each.gapEnd) === 0) this.owner.closed(each)
    }
  }

  #nextLeader(): Subscription {
    let [leader] = this.#waiting
    let smallest = Number.POSITIVE_INFINITY
    for (const each of this.#isTurnOfSmallest ? this.#waiting : []) {
      const size = distance(each.searched, each.gapEnd)
      if (size < smallest) [leader, smallest] = [each, size]
    }
    this.#isTurnOfSmallest = !this.#isTurnOfSmallest
    this.#waiting.delete(leader!)
    this.#waiting.add(leader!)
    return leader!
  }

  async #sweep(leader: Subscription): Promise<void> {
    const { topic } = this.owner
    const { clock } = this.env
    const unfinished = new Map(this.#sweeps)
    if (unfinished.size === 0) return
    const consumer = this.#consumerAtStarts()
    let endMs = clock.monotonicMs() + emptyTurnMs
    while (unfinished.size > 0 && this.#riders.has(leader) && clock.monotonicMs() < endMs) {
      const room = this.owner.room()
      if (room !== undefined) {
        const leftMs = endMs - clock.monotonicMs()
        await room
        if (consumer !== this.#opened?.consumer) return
        endMs = clock.monotonicMs() + leftMs
      }
      const records = await consumer.poll({ timeout: pollMs })
      if (consumer !== this.#opened?.consumer) return
      const filled = this.#handOut(records)
      for (const partition of records.length > 0 ? [records[0]!.partition] : unfinished.keys()) {
        const sweep = unfinished.get(partition)
        const at = Number(consumer.position(topic, partition) ?? -1)
        if (sweep === undefined || at <= sweep.at) continue
        sweep.at = at
        endMs = Math.min(endMs, clock.monotonicMs() + turnMs)
        if (at < sweep.end) continue
        unfinished.delete(partition)
        consumer.setPaused({ topic, partition }, true)
      }
      for (const each of filled) this.owner.filled(each)
    }
    for (const partition of unfinished.keys()) consumer.setPaused({ topic, partition }, true)
    const hasRead = [...this.#sweeps.values()].some(({ start, at }) => at > start)
    if (!hasRead && this.#riders.has(leader)) this.owner.stalled(leader)
  }

  /** Returns the subscriptions that are full now. */
  #handOut(records: Run): Subscription[] {
    const filled: Subscription[] = []
    this.owner.subscriptions.match(records, (subscription, wanted) => {
      const gapEnd = this.#riders.get(subscription)
      if (gapEnd === undefined) return
      subscription.add(wanted, gapEnd[wanted[0]!.partition] ?? 0)
      if (subscription.isFull) filled.push(subscription)
    })
    return filled
  }

  /** Takes the subscription out of the present turn, and notes how far that has searched for it. */
  #settle(subscription: Subscription): void {
    const { searched } = subscription
    const gapEnd = this.#riders.get(subscription)
    if (gapEnd === undefined) return
    this.#riders.delete(subscription)
    for (const [partition, { at }] of this.#sweeps)
      searched[partition] = Math.max(searched[partition] ?? 0, Math.min(at, gapEnd[partition] ?? 0))
  }

  #consumerAtStarts(): Consumer {
    const { topic } = this.owner
    const known = this.#opened?.partitions ?? []
    const partitions = [...new Set([...known, ...this.#sweeps.keys()])]
    if (partitions.length > known.length) {
      this.close()
      const { consumer, close } = this.owner.open(partitions)
      this.#opened = { consumer, close, partitions }
    }
    const { consumer } = this.#opened!
    for (const partition of partitions) {
      const start = this.#sweeps.get(partition)?.start
      // Without a seek, a turn that continues the last one keeps the records that were read ahead.
      if (start !== undefined && consumer.position(topic, partition) !== BigInt(start))
        consumer.seek(topic, partition, BigInt(start))
      consumer.setPaused({ topic, partition }, start === undefined)
    }
    return consumer
  }
}

function sweepsFor(subscriptions: Iterable<Subscription>): Map<number, Sweep> {
  const starts: number[] = []
  const ends: number[] = []
  for (const { searched, gapEnd } of subscriptions)
    for (let partition = 0; partition < gapEnd.length; partition++) {
      const [start, end] = [searched[partition] ?? 0, gapEnd[partition] ?? 0]
      if (start >= end) continue
      starts[partition] = Math.min(starts[partition] ?? start, start)
      ends[partition] = Math.max(ends[partition] ?? end, end)
    }
  const sweeps = new Map<number, Sweep>()
  starts.forEach((start, partition) => void sweeps.set(partition, { start, end: ends[partition]!, at: start }))
  return sweeps
}
