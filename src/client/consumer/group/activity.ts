/**
 * Watches whether the program of a group's member makes progress. It names stuck records, keeps the deadline of
 * `maxPollInterval`, and limits the size of batches that would miss it.
 */
import type { Env } from "../../../core/env/env.js"
import { BatchLimit } from "../../progress/batch-limit.js"
import { CallSizes } from "../../progress/call-sizes.js"
import { placeText, type RecordInWork, StuckRecords } from "../../progress/stuck-records.js"
import type { Position } from "../../positions/position.js"
import type { Processed } from "./processed.js"

export interface ActivityOptions {
  readonly groupId: string
  readonly sessionTimeoutMs: number
  readonly maxPollIntervalMs: number
  /** The HTTP API has its own membership. Its callers come and go, and get their problems in responses. */
  readonly servesCallers: boolean
}

export interface ActivityHost {
  /** A call is waiting for records. */
  isWaiting(): boolean
  /** The member may be in its group. */
  active(): void
  /** Stuck records have given up memory. */
  freed(): void
}

export class Activity {
  /** Set by a reader that polls again before its batches are finished. Each has the time of its last progress. */
  batchesInWork: (() => RecordInWork[]) | undefined
  /** Undefined: the time of a batch does not limit the next one. */
  sizes: CallSizes | undefined
  readonly stuck: StuckRecords
  readonly #batchLimit: BatchLimit
  /** When the program last asked for records or a handler ended. */
  #activeMs: number
  /** The last deadline for a poll that was logged as missed. */
  #missedDeadlineMs: number | undefined

  constructor(
    private readonly env: Env,
    private readonly processed: Processed,
    readonly options: ActivityOptions,
    private readonly host: ActivityHost,
  ) {
    this.#activeMs = env.clock.monotonicMs()
    const inWork = (): RecordInWork[] => this.#inWork()
    this.stuck = new StuckRecords(env, options.groupId, inWork, (records) => this.#freeMemoryOf(records))
    this.#batchLimit = new BatchLimit(env, options.sessionTimeoutMs, () => inWork().length > 0)
  }

  /** The member has left its group, because the program has missed its deadline. */
  get hasMissed(): boolean {
    return this.#missedDeadlineMs !== undefined
  }

  /** When the program must have asked for more records. Infinite: it has no unprocessed records. */
  get deadlineMs(): number {
    const { work } = this.processed
    const isAsking = work !== undefined || this.host.isWaiting()
    const sinceMs = this.#oldestInWork()?.sinceMs ?? (isAsking ? Number.POSITIVE_INFINITY : this.#activeMs)
    return sinceMs + this.options.maxPollIntervalMs
  }

  /** The time of `maxPollInterval` starts again. */
  restart(): void {
    this.#activeMs = this.env.clock.monotonicMs()
  }

  /** The program has shown progress. A member that has left its group joins it again. */
  progressed(): void {
    this.restart()
    // The progress of other handlers must not bring back a member that has left because of one that still hangs.
    if (this.hasMissed && this.#activeMs >= this.deadlineMs) return
    this.#missedDeadlineMs = undefined
    this.host.active()
  }

  /** The program has finished its last batch. */
  asked(): void {
    this.progressed()
    this.sizes?.ended(this.#activeMs)
  }

  handlerEnded(): void {
    this.stuck.watch()
    if (this.hasMissed) this.progressed()
  }

  /** A poll returns records. `position` is undefined for a batch across partitions. */
  handedOut(position: Position | undefined, records: number): void {
    this.#batchLimit.handedOut(records)
    this.sizes?.began(position, records, this.env.clock.monotonicMs())
    this.stuck.watch()
  }

  /** The largest number of records of this partition that a poll returns. */
  recordsMax(position: Position | undefined, nowMs: number): number {
    return Math.min(this.#batchLimit.recordsMax(nowMs), this.sizes?.of(position) ?? Number.POSITIVE_INFINITY)
  }

  missed(deadlineMs: number): void {
    const { groupId, maxPollIntervalMs } = this.options
    const hasHandlers = this.processed.work !== undefined || this.batchesInWork !== undefined
    const why = hasHandlers ? "a handler has been processing one record" : "the program has not polled"
    const oldest = this.#oldestInWork()
    const where = oldest === undefined ? "" : `, at ${placeText(oldest)}`
    const place = oldest && { topic: oldest.topic, partition: oldest.partition, offset: Number(oldest.offset) }
    const message = `${why} for longer than maxPollInterval${where}. The consumer leaves its group, and joins it again afterwards`
    if (deadlineMs !== this.#missedDeadlineMs)
      this.env.log.log("warn", message, { groupId, maxPollIntervalMs, ...place })
    this.#missedDeadlineMs = deadlineMs
    // The same batch would come again, and miss each deadline.
    if (!hasHandlers && oldest !== undefined) this.sizes ??= new CallSizes(maxPollIntervalMs)
    // The records are not processed, but the rebalance must not wait for them any longer.
    this.processed.endWaits()
  }

  #inWork(): RecordInWork[] {
    const { work, pending } = this.processed
    if (work !== undefined) return work.inWork
    if (this.batchesInWork !== undefined) return this.batchesInWork()
    if (pending === undefined || this.options.servesCallers) return []
    const { topic, partition } = pending
    return [{ topic, partition, offset: BigInt(pending.pendingFrom!), sinceMs: this.#activeMs }]
  }

  #oldestInWork(): RecordInWork | undefined {
    const { work } = this.processed
    return work === undefined ? this.#inWork().sort((a, b) => a.sinceMs - b.sinceMs)[0] : work.oldest
  }

  #freeMemoryOf(stuck: readonly RecordInWork[]): void {
    for (const { topic, partition, offset } of stuck) {
      const position = this.processed.of(topic, partition)?.position
      if (position !== undefined) this.processed.work?.hangs(position, Number(offset))
    }
    this.host.freed()
  }

  end(): void {
    this.stuck.end()
    this.#batchLimit.end()
  }
}
