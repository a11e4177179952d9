/**
 * Returns the committed records of one key from a position on.
 *
 * Invariant: `position` is after each record that was returned and before each other one, also after an error.
 */
import { type Deferred, deferred } from "../../core/env/waiting.js"
import type { StreamShare } from "../../core/http/stream-memory.js"
import { inBackground } from "../background.js"
import { ClosedError, ConfigError, UnreadableError } from "../errors.js"
import { limitOption } from "../options/options.js"
import type { ConsumerRecord } from "../record.js"
import type { Followers, Located } from "./followers.js"
import { distance, type Offsets } from "./offsets.js"
import { type FollowConfig, type FollowedKey, followedKey, maxGapDefault } from "./options.js"
import { PositionError } from "./position-error.js"
import type { PositionTexts } from "./position-text.js"
import { ownCopyOf, type Subscription } from "./subscription.js"

const ended = { done: true, value: undefined } as const

/** Converts a record that other followers have too, and must not change it. */
type Convert<T> = (shared: ConsumerRecord) => Promise<T>

export class Follower<R = ConsumerRecord> implements AsyncIterable<R>, AsyncDisposable {
  /** @internal */
  onClosed: (() => void) | undefined
  /**
   * To be set before the first call for a record.
   * @internal
   */
  share: StreamShare | undefined
  readonly #followed: FollowedKey
  readonly #gapMax: number
  readonly #signal: AbortSignal | undefined
  /** Undefined: it has started, failed or is closed. */
  #starting: Deferred | undefined = deferred()
  #texts: PositionTexts | undefined
  /** Set from its start until it has a subscription. */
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
    this.#signal?.addEventListener("abort", this.end, { once: true })
    followers.open.add(this)
    const found = this.#findStart(config.from ?? "").catch((error: unknown) => {
      this.#failure = { error }
    })
    inBackground(
      followers.env,
      "starting a follower",
      found.then(() => this.#endStart()),
    )
    if (this.#signal?.aborted || followers.isClosed) this.end()
  }

  async #findStart(position: unknown): Promise<void> {
    const located = await this.followers.locate(this.#followed)
    const { topic, texts } = located
    const from = position === "" ? located.end.offsets : texts.offsetsOf(position)
    const end = await this.followers.ends.notBefore(topic, located.end, from)
    if (end === undefined) throw new PositionError("lost", topic)
    if (distance(from, end.offsets) > this.#gapMax) throw new PositionError("too-old", topic)
    this.#texts = texts
    this.#start = { ...located, end, from }
  }

  #endStart(): void {
    // The client keeps only a follower that is waited for. A framework can drop a response without cancelling its body.
    if (!this.#isTaking && this.onClosed === undefined) this.followers.open.delete(this)
    this.#starting?.resolve()
    this.#starting = undefined
  }

  /**
   * Where a later follower of this key continues with the next record, in any process. It also advances while the key
   * has no records. Undefined: the follower has not started yet.
   */
  get position(): string | undefined {
    return this.#texts?.textOf(this.offsets)
  }

  /**
   * Those of `position`, after the start.
   * @internal
   */
  get offsets(): Offsets {
    return this.#subscription?.offsets ?? this.#start!.from
  }

  /** @internal */
  get topic(): string {
    return this.#followed.name
  }

  /**
   * Followers with the same decoder return equal records.
   * @internal
   */
  get decoder(): unknown {
    return this.#followed.topic
  }

  /**
   * `next` would not wait.
   * @internal
   */
  get hasRecord(): boolean {
    return this.#subscription?.first !== undefined
  }

  /**
   * The record for a program, which may change it. Errors: those of the topic's codecs.
   * @internal
   */
  recordOf(shared: ConsumerRecord): R | Promise<R> {
    const { topic } = this.#followed
    const own = ownCopyOf(shared)
    return (typeof topic === "string" ? own : topic.decode(own)) as R | Promise<R>
  }

  /** @internal */
  get isClosed(): boolean {
    return this.#isClosed || this.followers.isClosed
  }

  /**
   * Resolves when `position` is known, or the follower is closed. Errors: as the iteration.
   * @internal
   */
  async start(): Promise<void> {
    await this.#starting?.promise
    if (this.#failure !== undefined && !this.isClosed) throw this.#failure.error
  }

  /**
   * The iteration ends when `signal` aborts, or the follower or its client is closed. Leaving the loop closes the
   * follower. Errors: PositionError; CodecError and SchemaRegistryError for a typed topic; those of a consumer.
   */
  [Symbol.asyncIterator](): AsyncIterableIterator<R> {
    return this as AsyncIterableIterator<R>
  }

  /**
   * The value is undefined if the time is over. This is no generator and no async function: thousands of followers wait
   * at the same time, and their suspended calls would need most of the memory.
   * @internal
   */
  next<T = R>(timeoutMs?: number, convert?: Convert<T>): Promise<IteratorResult<T | undefined, undefined>> {
    if (this.#isTaking) return Promise.reject(new ConfigError("follow: another iteration is reading this follower"))
    this.#isTaking = true
    if (this.#starting === undefined) return this.#next(timeoutMs, convert)
    return this.#starting.promise.then(() => this.#next(timeoutMs, convert))
  }

  /** @internal */
  async return(): Promise<IteratorResult<R, undefined>> {
    this.end()
    return ended
  }

  #next<T>(timeoutMs: number | undefined, convert?: Convert<T>): Promise<IteratorResult<T | undefined, undefined>> {
    if (this.followers.isClosed) this.end()
    if (this.#isClosed || this.#texts === undefined) return this.#result(convert)
    if (this.#subscription === undefined) this.followers.open.add(this)
    const subscription = (this.#subscription ??= this.followers.subscribe(
      this.#start!,
      this.#start!.from,
      this.#gapMax,
      this.share,
    ))
    this.#start = undefined
    if (subscription.first !== undefined || subscription.state === "over") return this.#result(convert)
    return new Promise((resolve) => subscription.whenReady(timeoutMs, () => resolve(this.#result(convert))))
  }

  async #result<T>(convert?: Convert<T>): Promise<IteratorResult<T | undefined, undefined>> {
    // The shared reader may be in the middle of handing out records.
    await undefined
    try {
      if (this.#isClosed) return ended
      const raw = this.#subscription?.firstRecord
      const failure = this.#failure ?? this.#subscription!.failure
      if (raw === undefined && failure !== undefined) throw failure.error
      if (raw === undefined) return { done: false, value: undefined }
      const converted = convert === undefined ? this.recordOf(raw) : convert(raw)
      const record = converted instanceof Promise ? await converted : converted
      if (this.#isClosed) return ended
      this.#subscription!.shiftRecord()
      return { done: false, value: record as T }
    } catch (error) {
      this.end()
      if (error instanceof ClosedError) return ended
      throw error instanceof UnreadableError ? new PositionError("unreadable", this.topic, error) : error
    } finally {
      this.#isTaking = false
    }
  }

  /** @internal */
  readonly end = (): void => {
    this.#isClosed = true
    this.#signal?.removeEventListener("abort", this.end)
    this.followers.open.delete(this)
    this.#subscription?.close()
    this.#endStart()
    this.onClosed?.()
  }

  /** Ends the iteration. `position` keeps its last value. */
  async close(): Promise<void> {
    this.end()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}
