/**
 * Returns the committed records of one key from a position on.
 *
 * Invariant: `position` is after each record that was returned and before each other one, also after an error.
 */
import { deferred } from "../../core/env/waiting.js"
import { ClosedError, ConfigError, UnreadableError } from "../errors.js"
import { limitOption } from "../options/options.js"
import type { ConsumerRecord } from "../consumer/record.js"
import type { Followers, Located } from "./followers.js"
import { distance, type Offsets } from "./offsets.js"
import { type FollowConfig, type FollowedKey, followedKey, maxGapDefault } from "./options.js"
import { PositionError } from "./position-error.js"
import type { Subscription } from "./subscription.js"

export class Follower<R = ConsumerRecord> implements AsyncIterable<R>, AsyncDisposable {
  readonly #followed: FollowedKey
  readonly #gapMax: number
  readonly #signal: AbortSignal | undefined
  readonly #closed = deferred()
  readonly #started: Promise<void>
  #start: (Located & { readonly from: Offsets }) | undefined
  #failure: { readonly error: unknown } | undefined
  /** It begins with the first call for a record, so nothing is read for a follower that is never used. */
  #subscription: Subscription | undefined
  #isTaking = false
  #isClosed = false

  /** @internal */
  constructor(
    /** @internal */
    readonly followers: Followers,
    config: FollowConfig,
  ) {
    this.#followed = followedKey(config)
    this.#gapMax = limitOption("maxGap", config.maxGap, maxGapDefault, 0, Number.POSITIVE_INFINITY)
    this.#signal = config.signal
    this.#signal?.addEventListener("abort", this.#close, { once: true })
    followers.open.add(this)
    const found = this.#findStart(config.from ?? "").catch((error: unknown) => {
      this.#failure = { error }
    })
    this.#started = Promise.race([found, this.#closed.promise])
    if (this.#signal?.aborted || followers.isClosed) this.#close()
  }

  async #findStart(position: unknown): Promise<void> {
    const located = await this.followers.locate(this.#followed)
    const { topic, texts, end } = located
    const from = position === "" ? end.offsets : texts.offsetsOf(position)
    // A broker that does not know a new partition yet cannot tell its end.
    if (distance(end.offsets, from.slice(0, end.offsets.length)) > 0) throw new PositionError("lost", topic)
    if (distance(from, end.offsets) > this.#gapMax) throw new PositionError("too-old", topic)
    this.#start = { ...located, from }
  }

  /**
   * Where a later follower of this key continues with the next record, in any process. It also advances while the key
   * has no records. Undefined: the follower has not started yet.
   */
  get position(): string | undefined {
    return this.#start?.texts.textOf(this.#subscription?.offsets ?? this.#start.from)
  }

  /** @internal */
  get topic(): string {
    return this.#followed.name
  }

  /** @internal */
  get isClosed(): boolean {
    return this.#isClosed
  }

  /** @internal */
  get closed(): Promise<void> {
    return this.#closed.promise
  }

  /**
   * Resolves when `position` is known, or the follower is closed. Errors: as the iteration.
   * @internal
   */
  async start(): Promise<void> {
    await this.#started
    if (this.#failure !== undefined && !this.#isClosed) throw this.#failure.error
  }

  /**
   * Returns the next record. Undefined: the time is over, or the follower is closed. Errors: as the iteration.
   * @internal
   */
  async take(timeoutMs?: number): Promise<R | undefined> {
    if (this.#isTaking) throw new ConfigError("follow: another iteration is already reading this follower")
    this.#isTaking = true
    try {
      if (this.#subscription === undefined) await this.start()
      if (this.#isClosed) return undefined
      const subscription = (this.#subscription ??= this.followers.subscribe(
        this.#start!,
        this.#start!.from,
        this.#gapMax,
      ))
      while (subscription.first === undefined && subscription.state !== "over")
        if (!(await subscription.wait(timeoutMs))) return undefined
      if (this.#isClosed) return undefined
      if (subscription.first === undefined) throw this.#errorFor(subscription.failure!.error)
      const { topic } = this.#followed
      const [raw] = subscription.first
      const record = typeof topic === "string" ? raw : await topic.decode(raw!)
      if (this.#isClosed) return undefined
      subscription.shift()
      return record as R
    } finally {
      this.#isTaking = false
    }
  }

  #errorFor(error: unknown): unknown {
    return error instanceof UnreadableError ? new PositionError("unreadable", this.topic, error) : error
  }

  /**
   * Ends when `signal` aborts, or the follower or its client is closed. Leaving the loop closes the follower.
   * Errors: PositionError; CodecError and SchemaRegistryError for a typed topic; those of a consumer.
   */
  async *[Symbol.asyncIterator](): AsyncGenerator<R> {
    try {
      for (let record = await this.take(); record !== undefined; record = await this.take()) yield record
    } catch (error) {
      if (!(error instanceof ClosedError)) throw error
    } finally {
      this.#close()
    }
  }

  readonly #close = (): void => {
    this.#isClosed = true
    this.#signal?.removeEventListener("abort", this.#close)
    this.followers.open.delete(this)
    this.#subscription?.close()
    this.#closed.resolve()
  }

  /** Ends the iteration. `position` keeps its last value. */
  async close(): Promise<void> {
    this.#close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}
