/**
 * Reads a topic once for many subscriptions: with a live consumer, and with a `GapReader` for those that are behind it.
 *
 * The live consumer reads while at least one subscription waits for records. A subscription that is full is left out,
 * and joins again when it has taken its records, so it delays no other. The reader closes with its last subscription.
 * For event streams, both consumers also wait while the memory of all streams is full.
 */
import type { Env } from "../../core/env/env.js"
import type { StreamShare } from "../../core/http/stream-memory.js"
import { inBackground } from "../background.js"
import type { Consumer } from "../consumer/consumer.js"
import type { Jump } from "../positions/position.js"
import type { TopicIds, TopicLife } from "../positions/topic-life.js"
import { UnreadableError } from "../errors.js"
import { GapReader, type OpenConsumer } from "./gap-reader.js"
import { advance, distance, type Offsets } from "./offsets.js"
import { PositionError } from "./position-error.js"
import { type Run, Subscription, type SubscriptionOptions, type SubscriptionOwner } from "./subscription.js"
import { Subscriptions } from "./subscriptions.js"
import { Wakeups } from "./wakeups.js"

export type ReaderRole = "live" | "gaps"

export interface SharingRules {
  /** Subscriptions also fail at a hole that compaction has left, and when their topic is in another cluster. */
  readonly isStrict: boolean
  /** The live consumer jumps to a subscription that is ahead by more offsets than this, so that it need not wait. */
  readonly leadMax: number
  /** A live subscription that becomes full keeps this much of its waiting records. The others become its gap. */
  readonly keptBytesMax: number
  /** See `GapOwner.idleMs`. */
  readonly gapIdleMs: number
}

export interface SharedReaderOptions extends SharingRules {
  readonly topic: string
  /** The topic that the offsets belong to. Undefined: the one that has the name now. */
  readonly ids: TopicIds | undefined
  readonly partitions: readonly number[]
  /** Where the live consumer begins. */
  readonly start: Offsets
  /** The consumer has no typed topics, and continues at the oldest record if its offset does not exist. */
  open(partitions: readonly number[], role: ReaderRole): OpenConsumer
  closed(): void
}

/** Ends the subscriptions of a topic that was created again. */
export class TopicReplaced extends PositionError {
  constructor(
    topic: string,
    /** @internal */
    readonly successor: TopicIds & { readonly partitions: number },
  ) {
    super("recreated", topic)
  }
}

/** Ends the subscriptions for which a consumer would skip records or go back. */
export class Jumped extends PositionError {
  constructor(
    topic: string,
    /** @internal */
    readonly jump: Jump,
  ) {
    super(jump.why, topic)
  }
}

export class SharedReader implements SubscriptionOwner {
  readonly offsets: number[]
  readonly life: TopicLife
  readonly env: Env
  readonly wakeups: Wakeups
  readonly #subscriptions = new Subscriptions()
  /** The live subscriptions without waiting records, and those whose gap has stalled. */
  readonly #hungry = new Set<Subscription>()
  readonly #full = new Set<Subscription>()
  readonly #live: OpenConsumer
  readonly #gaps: GapReader
  /** A copy of `offsets` for the ends of gaps. Undefined: they have changed since. */
  #snapshot: Offsets | undefined
  /** That of its event streams. */
  #memory: StreamShare["memory"] | undefined
  #isReading = false
  #isClosed = false

  constructor(private readonly options: SharedReaderOptions) {
    const { topic, ids, partitions, start, gapIdleMs } = options
    this.offsets = Array.from(start, (offset) => offset ?? 0)
    this.#live = this.#open(partitions, "live", ids)
    this.env = this.#live.consumer.env
    this.wakeups = new Wakeups(this.env.timers)
    this.life = this.#live.consumer.lives.of(topic)
    for (const partition of partitions) this.#seek(partition, start[partition] ?? 0)
    this.#gaps = new GapReader(this.env, {
      topic,
      subscriptions: this.#subscriptions,
      idleMs: gapIdleMs,
      open: (needed) => this.#open(needed, "gaps", this.life),
      room: () => this.#room(),
      expectsGaps: () => this.#full.size > 0,
      closed: (subscription) => this.#goLive(subscription),
      filled: (subscription) => this.#leaveOut(subscription),
      // Only the live consumer reports a topic that stays deleted.
      stalled: (subscription) => this.#feed(subscription),
      failed: (subscription, error) => this.#fail([subscription], error),
    })
  }

  subscribe(options: SubscriptionOptions): Subscription {
    const subscription = new Subscription(this, options)
    this.#memory ??= options.share?.memory
    this.#subscriptions.add(subscription)
    this.#join(subscription)
    return subscription
  }

  drained(subscription: Subscription): void {
    if (subscription.state === "full") this.#join(subscription)
    else if (subscription.state === "live") this.#feed(subscription)
  }

  leave(subscription: Subscription): void {
    if (subscription.state === "over") return
    this.#detach(subscription)
    this.#full.delete(subscription)
    this.#subscriptions.delete(subscription)
    subscription.state = "over"
    subscription.wakeUp()
    if (this.#subscriptions.isEmpty) this.#close()
    else this.#gaps.rest()
  }

  #close(): void {
    this.#isClosed = true
    this.#gaps.close()
    inBackground(this.env, "closing the reader of followers", this.#live.close())
    this.options.closed()
  }

  #open(partitions: readonly number[], role: ReaderRole, ids: TopicIds | undefined): OpenConsumer {
    const { topic, isStrict } = this.options
    const opened = this.options.open(partitions, role)
    const { consumer } = opened
    if (ids !== undefined) consumer.lives.continues(topic, ids)
    // The consumer is in the middle of its work, and must not be closed now. The reaction still comes before the
    // records of its poll.
    const later = (react: () => void): void =>
      inBackground(this.env, "following a change of a topic", Promise.resolve().then(react))
    consumer.watcher = {
      passed: (partition, offset) => role === "live" && later(() => this.#moveTo(partition, offset)),
      jumped: (jump) => (isStrict || jump.why !== "compacted") && later(() => this.#jumped(jump, role)),
      moved: () => isStrict && later(() => this.#failAll(new PositionError("recreated", topic))),
      recreated: (partitions) => {
        const error = new TopicReplaced(topic, { ...consumer.lives.of(topic), partitions })
        later(() => this.#failAll(error))
      },
    }
    return opened
  }

  /** Starts to give records to a subscription that has none. */
  #join(subscription: Subscription): void {
    const { searched, options, wasFull } = subscription
    const gap = distance(searched, this.offsets)
    if (gap > options.gapMax) {
      this.#fail([subscription], new PositionError(wasFull ? "too-slow" : "too-old", this.options.topic))
      return
    }
    this.#full.delete(subscription)
    if (distance(this.offsets, searched) > this.options.leadMax)
      this.#moveLive(() => {
        for (const [partition, offset] of searched.entries())
          if (offset > (this.offsets[partition] ?? 0)) this.#seek(partition, offset)
      })
    if (gap === 0) this.#goLive(subscription)
    else this.#goToGap(subscription)
  }

  #goToGap(subscription: Subscription): void {
    subscription.state = "gap"
    subscription.gapEnd = this.#snapshot ??= [...this.offsets]
    this.#gaps.add(subscription)
  }

  #goLive(subscription: Subscription): void {
    this.#gaps.remove(subscription)
    this.#hungry.delete(subscription)
    subscription.state = "live"
    subscription.gapEnd = []
    subscription.release()
    if (subscription.first === undefined) this.#feed(subscription)
    else if (subscription.isFull) this.#leaveOut(subscription)
    this.#gaps.rest()
  }

  #leaveOut(subscription: Subscription): void {
    subscription.wasFull = true
    this.#detach(subscription)
  }

  /** Stops giving records to the subscription. Afterwards `searched` tells where it continues. */
  #detach(subscription: Subscription): void {
    if (subscription.state === "live") advance(subscription.searched, this.offsets)
    this.#gaps.remove(subscription)
    this.#hungry.delete(subscription)
    this.#full.add(subscription)
    subscription.dropHeld()
    subscription.state = "full"
  }

  /** Calls `move`, which seeks. The subscriptions stay where they are, and so may get a gap. */
  #moveLive(move: () => void): void {
    const attached = this.#attached()
    for (const each of attached) this.#detach(each)
    move()
    for (const each of attached) if (each.first === undefined) this.#join(each)
  }

  #attached(): Subscription[] {
    return this.#subscriptions.all().filter(({ state }) => state !== "full")
  }

  #seek(partition: number, offset: number): void {
    const { topic } = this.options
    const { consumer } = this.#live
    this.offsets[partition] = offset
    this.#snapshot = undefined
    // A partition that the consumer finds later is read from its start, and `#handOut` drops the earlier records.
    if (consumer.reads(topic, partition)) consumer.seek(topic, partition, BigInt(offset))
  }

  #moveTo(partition: number, offset: number): void {
    this.offsets[partition] = Math.max(this.offsets[partition] ?? 0, offset)
    this.#snapshot = undefined
  }

  #feed(subscription: Subscription): void {
    this.#hungry.add(subscription)
    if (this.#isReading) return
    this.#isReading = true
    inBackground(this.env, "reading for followers", this.#read(), (error) => this.#failAll(error))
  }

  async #read(): Promise<void> {
    const { consumer } = this.#live
    // Other subscriptions that take their last records in this turn of the event loop do not fall behind.
    await new Promise<void>((resolve) => this.env.timers.soon(resolve))
    while (this.#hungry.size > 0) {
      const room = this.#room()
      if (room !== undefined) await room
      if (this.#isClosed) break
      let records: Run
      try {
        records = await consumer.poll()
      } catch (error) {
        if (error instanceof UnreadableError) this.#skipUnreadable(error)
        else this.#failAll(error)
        continue
      }
      if (!this.#isClosed) this.#handOut(records, consumer)
    }
    this.#isReading = false
  }

  /** Resolves when a consumer may poll. Undefined: at once. */
  #room(): Promise<void> | undefined {
    const room = this.#memory?.roomToRead()
    // Held records could fill the memory, and no client can take them before its gap is read.
    if (room !== undefined) for (const each of this.#gaps.waiting) if (each.holdsRecords) this.#widenGap(each)
    return room
  }

  /** The held records become a part of its gap. */
  #widenGap(subscription: Subscription): void {
    subscription.dropHeld()
    this.#goToGap(subscription)
  }

  #handOut(polled: Run, consumer: Consumer): void {
    const { partition, offset } = polled[0]!
    const start = this.offsets[partition] ?? 0
    const records = offset >= start ? polled : polled.filter((record) => record.offset >= start)
    const position = Number(consumer.position(this.options.topic, partition) ?? 0)
    this.#moveTo(partition, Math.max(position, Number(polled.at(-1)!.offset) + 1))
    this.#subscriptions.match(records, (subscription, wanted) => {
      if (subscription.state === "live") {
        subscription.add(wanted)
        if (subscription.first !== undefined) this.#hungry.delete(subscription)
        if (!subscription.isFull) return
        this.#leaveOut(subscription)
        subscription.keepOnly(this.options.keptBytesMax)
      } else if (subscription.state === "gap") {
        subscription.hold(wanted)
        if (!subscription.holdsTooMuch) return
        this.#widenGap(subscription)
      }
    })
  }

  /** Fails the subscriptions that need the record now. Those that have a gap meet it in the gap reader. */
  #skipUnreadable(error: UnreadableError): void {
    const { partition } = error
    const nextOffset = Number(error.nextOffset)
    this.#fail(
      this.#needing(partition, nextOffset).filter(({ state }) => state === "live"),
      error,
    )
    if (!this.#isClosed) this.#moveLive(() => this.#seek(partition, Math.max(nextOffset, this.offsets[partition] ?? 0)))
  }

  /** The subscriptions that expect the records before this offset from the live consumer. */
  #needing(partition: number, endOffset: number): Subscription[] {
    if ((this.offsets[partition] ?? 0) >= endOffset) return []
    return this.#attached().filter(({ searched }) => (searched[partition] ?? 0) < endOffset)
  }

  #jumped(jump: Jump, role: ReaderRole): void {
    const { partition, from, to, why } = jump
    const { topic } = this.options
    if (this.#isClosed) return
    if (why !== "lost") {
      const failed = role === "live" ? this.#needing(partition, to) : this.#gaps.needing(partition, from, to)
      if (failed.length > 0) this.#fail(failed, new Jumped(topic, jump))
      // The jump is reported only once. A subscription that joins later must meet the hole in its gap.
      if (role === "live") this.#moveTo(partition, to)
    } else this.#failAll(new Jumped(topic, jump))
  }

  #failAll(error: unknown): void {
    this.#fail(this.#subscriptions.all(), error)
  }

  #fail(subscriptions: readonly Subscription[], error: unknown): void {
    for (const each of subscriptions) {
      if (each.state !== "over") each.failure = { error }
      this.leave(each)
    }
  }
}
