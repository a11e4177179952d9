/**
 * One `run` of a consumer: takes records while there is room for them, passes them to `RecordWork`, and ends with a
 * commit of the finished ones.
 */
import type { Env } from "../../../core/env/env.js"
import { deferred } from "../../../core/env/waiting.js"
import { ClosedError, UnreadableError } from "../../errors.js"
import { beginsRun, type RecordHandler } from "../../handlers/call.js"
import { Handlers, type HandlersOptions, stopMsDefault } from "../../handlers/handlers.js"
import type { Producer } from "../../producer/producer.js"
import type { LoopTurn } from "../../progress/loop-turn.js"
import type { Fetcher } from "../fetcher.js"
import type { Position } from "../../positions/position.js"
import type { ConsumerRecord } from "../../record.js"
import type { Taken } from "../record-reader.js"
import type { Activity } from "./activity.js"
import type { Commits } from "./commits.js"
import { FailedRecords } from "./failed-records.js"
import { RecordWork } from "./record-work.js"
import type { CheckedRunOptions } from "./run-options.js"
import { type PartitionsHost, RunPartitions, type RunWithPartitions } from "./run-partitions.js"

export interface RunParts extends PartitionsHost {
  readonly env: Env
  readonly fetcher: Fetcher
  readonly commits: Commits
  readonly activity: Activity
  readonly calling: HandlersOptions & { readonly turn: LoopTurn }
  readonly topics: readonly string[]
  readonly maxPollIntervalMs: number
  /** Creates the producer for dead letters. */
  producer(): Producer
  /** Throws the error with which the group has refused the consumer permanently. */
  throwIfRefused(): void
  /** See `RecordReader`. */
  take(maxOf: (position: Position) => number, nowMs: number): Taken | undefined
  /** See `RecordReader`. */
  publishBatch(position: Position, records: readonly ConsumerRecord[]): void
  /** Resolves when `take` must look for records again. */
  woken(): Promise<void>
  isAtEnd(): boolean
  /** Resolves `woken`. */
  wakeUp(): void
}

export class ConsumerRun {
  readonly handlers: Handlers
  readonly #failures: FailedRecords
  readonly #work: RecordWork
  readonly #ofCalls: RunWithPartitions
  readonly #stopping = new AbortController()
  readonly #ended = deferred()
  /** What has ended the run, if it is an error. */
  #failure: { readonly error: unknown } | undefined

  /** Errors: ConfigError. */
  constructor(
    private readonly parts: RunParts,
    private readonly handler: RecordHandler<unknown>,
    private readonly options: CheckedRunOptions,
  ) {
    const { env, cluster, fetcher, calling, topics, producer } = parts
    const { concurrency, order, timeoutMs, onFailure } = options
    const { group, turn } = calling
    const failures = new FailedRecords({ env, cluster, groupId: group, topics, producer }, onFailure)
    const handlers = new Handlers(env, {
      ...calling,
      timeoutMs,
      onRegistryAway: (record, error) => failures.warn("a record waits for the schema registry", record, error, {}),
    })
    const run: RunWithPartitions = {
      group,
      partitions: new RunPartitions(parts, group),
      memberId: parts.memberId,
      readsCommitted: () => fetcher.isReadCommitted,
      fail: (error) => {
        this.#work.failure ??= { error }
        this.#halt()
      },
    }
    this.#ofCalls = run
    this.#failures = failures
    this.handlers = handlers
    const workOptions = { concurrency, order, failures, turn, handlers, run }
    this.#work = new RecordWork(env, handler, workOptions, this.#settled, () => fetcher.stir())
  }

  /** The error that ends the run. It is known before the last handlers have finished. */
  get failure(): { readonly error: unknown } | undefined {
    return this.#failure ?? this.#work.failure
  }

  get isStopping(): boolean {
    return this.#stopping.signal.aborted
  }

  readonly #halt = (): void => {
    this.#work.halt()
    this.#stopping.abort()
    this.parts.wakeUp()
  }

  readonly #settled = (wantsRecords: boolean): void => {
    if (this.#work.failure !== undefined) this.#halt()
    this.parts.activity.handlerEnded()
    if (wantsRecords) this.parts.wakeUp()
  }

  /** Resolves when the run has ended, with or without a `failure`. */
  async run(): Promise<void> {
    const { processed, commits, activity, maxPollIntervalMs } = this.parts
    const { signal, stopMs } = this.options
    const work = this.#work
    if (signal?.aborted === true) this.#halt()
    signal?.addEventListener("abort", this.#halt, { once: true })
    processed.work = work
    Object(this.handler)[beginsRun]?.(this.#ofCalls)
    try {
      await this.#takeRecords()
    } catch (error) {
      this.#failure = { error }
    }
    activity.restart()
    signal?.removeEventListener("abort", this.#halt)
    this.#halt()
    if (stopMs === undefined) work.abort()
    await this.handlers.stop(work.idle(), stopMs ?? maxPollIntervalMs)
    work.abort()
    this.handlers.end()
    this.#ofCalls.partitions.end()
    await commits.byItself()
    await this.#failures.close()
    this.#takeBack()
    this.#ended.resolve()
  }

  async #takeRecords(): Promise<void> {
    const { isAtEnd } = this.parts
    const { signal } = this.#stopping
    const work = this.#work
    while (!signal.aborted) {
      await work.room()
      if (signal.aborted) return
      try {
        await this.#passOnNext()
        if (!isAtEnd()) continue
        await work.finished()
        if (!signal.aborted) await this.#ofCalls.partitions.watcher?.look()
        // A rebalance in the meantime may have brought unfinished records back.
        if (isAtEnd()) return
      } catch (error) {
        if (error instanceof ClosedError) return
        // Otherwise a program that seeks past the unreadable records would skip records whose handlers have not
        // started.
        if (error instanceof UnreadableError) await work.finished()
        throw error
      }
    }
  }

  /** Waits for the next records and passes them on. Resolves without any if the run stops or is at its end. */
  async #passOnNext(): Promise<void> {
    const { env, calling, commits, throwIfRefused, take, isAtEnd, woken } = this.parts
    throwIfRefused()
    for (;;) {
      const nowMs = env.clock.monotonicMs()
      const pause = calling.turn.pause(nowMs)
      if (pause !== undefined) await pause
      // No `await` may come between these two lines. A commit would include the records, and a seek or a rebalance
      // would not drop them.
      const taken = take(this.#wantedOf, nowMs)
      if (taken !== undefined) return this.#passOn(taken)
      if (!this.#work.hasRunning) commits.idle()
      if (this.isStopping || isAtEnd()) return
      await woken()
    }
  }

  readonly #wantedOf = (position: Position): number => this.#work.wantedOf(position)

  #passOn({ position, fromOffset, records }: Taken): void {
    const { activity, processed, commits, publishBatch } = this.parts
    activity.stuck.watch()
    processed.taken(position, fromOffset)
    this.#work.add(position, records)
    commits.busy()
    // A subscriber may commit or seek, so it comes after the work has the records.
    publishBatch(position, records)
  }

  /** Moves the positions back to the first unfinished record of each partition. */
  #takeBack(): void {
    const { processed, fetcher } = this.parts
    const work = this.#work
    for (const position of work.positions) {
      const offset = processed.processedOffset(position)
      if (work.unfinished(position).length > 0) position.rewind(offset, processed.finishedAfter(position, offset))
      work.forget(position)
    }
    processed.work = undefined
    fetcher.stir()
  }

  /** Ends the run, because its consumer is closed. */
  async close(): Promise<void> {
    this.#halt()
    if (this.options.stopMs === undefined) await this.handlers.stop(this.#ended.promise, stopMsDefault)
    await this.#ended.promise
  }
}
