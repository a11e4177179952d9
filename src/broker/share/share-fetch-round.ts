/**
 * Acquires records for one ShareFetch request, and waits for them if there are none.
 *
 * Partitions take turns in being first. A waiting fetch is woken alone and then wakes the next one, so a new record
 * costs the same with any number of members.
 */
import type { Timer } from "../../core/env/env.js"
import { Errors } from "../../core/protocol/errors.js"
import type { RequestOf } from "../../core/protocol/message.js"
import type { shareFetch } from "../../core/protocol/messages/share-fetch.js"
import type { Access } from "../requests/access/access.js"
import type { Services } from "../requests/services.js"
import type { ShareSettings } from "../requests/share-settings.js"
import { keptChunkBytesMax } from "./chunk-reader.js"
import type { Refusal } from "./delivery-window.js"
import type { Delivery, SharePartition, Waiter } from "./share-partition.js"
import type { SessionPartition } from "./session-partitions.js"
import type { ShareSession } from "./share-sessions.js"

export interface FetchTarget {
  readonly entry: SessionPartition
  readonly shared: SharePartition | undefined
  refusal: Refusal | undefined
  delivery: Delivery | undefined
}

const recordLimitMode = 1
/** The pause of a fetch that does not take the records that exist: they are too few, or cannot be read now. */
const lookAgainMs = 50
/** Partitions that one fetch reads at the same time. */
const readsMax = 32

export class ShareFetchRound implements Waiter {
  readonly #targets: FetchTarget[] = []
  /** Those with a share partition. */
  readonly #served: FetchTarget[] = []
  readonly #maxBytes: number
  readonly #minBytes: number
  /** Partitions where a read has found nothing. The fetch does not rely on their records. */
  readonly #unreadable = new Set<FetchTarget>()
  #isInterrupted = false
  /** It waits for the records of all its partitions. */
  #isWatching = false
  #wake: (() => void) | undefined

  constructor(
    private readonly services: Services,
    private readonly request: RequestOf<typeof shareFetch>,
    private readonly session: ShareSession,
    access: Access,
  ) {
    const { shares } = services
    this.#maxBytes = Math.min(request.maxBytes, services.limits.fetchBytesMax)
    this.#minBytes = Math.min(request.minBytes, this.#maxBytes)
    const settings = services.shareSettings(session.groupId)
    const entries = [...session.partitions.awake]
    const turn = session.fetches++
    for (const index of entries.keys()) {
      const entry = entries[(index + turn) % entries.length]!
      const partition = shares.locate(access, entry.topicId, entry.partition)
      if ("errorCode" in partition) {
        this.#targets.push({ entry, shared: undefined, refusal: partition, delivery: undefined })
        continue
      }
      const shared = shares.load(session.groupId, partition)
      if (entry.mustReport) shared.verify()
      if (entry.mustReport || shared.unseen(settings) > 0) this.#serve(entry, shared)
      else entry.rest(shared)
    }
  }

  readonly #serve = (entry: SessionPartition, shared: SharePartition): void => {
    const target: FetchTarget = { entry, shared, refusal: undefined, delivery: undefined }
    this.#targets.push(target)
    this.#served.push(target)
    if (this.#isWatching) shared.waiters.add(this)
  }

  /** Resolves when the acquisitions are stored. */
  async run(): Promise<readonly FetchTarget[]> {
    const { session, request } = this
    const interrupt = (): void => {
      this.#isInterrupted = true
      this.wake()
    }
    session.interrupt = interrupt
    session.partitions.onWoken = this.#serve
    try {
      const hasPartitions = session.partitions.size > this.#targets.length - this.#served.length
      if (hasPartitions && request.maxRecords > 0 && this.#maxBytes > 0) await this.#acquireOrWait()
    } finally {
      if (session.interrupt === interrupt) session.interrupt = session.partitions.onWoken = undefined
      this.#offer()
    }
    for (const target of this.#targets) {
      if (target.delivery === undefined) continue
      target.refusal = await target.delivery.stored
      if (target.refusal !== undefined) target.delivery = undefined
    }
    return this.#targets
  }

  /** To be called with the response, so that the wait for one coordinator uses up no locks in other partitions. */
  startLocks(): void {
    for (const { delivery } of this.#targets) delivery?.startLock()
  }

  wake(): void {
    if (this.#wake === undefined) return
    for (const { shared } of this.#targets) shared?.waiters.delete(this)
    this.#wake()
    this.#wake = undefined
    this.#isWatching = false
  }

  async #acquireOrWait(): Promise<void> {
    const { clock, timers } = this.services.env
    const deadlineMs = clock.monotonicMs() + this.request.maxWaitMs
    const served = this.#served
    for (;;) {
      const settings = this.services.shareSettings(this.session.groupId)
      const reads = this.#prepare(served, settings)
      const readsWork = reads.length === 0 || (await Promise.all(reads)).every(Boolean)
      if (this.#isInterrupted) return
      const leftMs = deadlineMs - clock.monotonicMs()
      const mustWait = leftMs > 0 && this.#minBytes > 1 && this.#preparedBytes(served, settings) < this.#minBytes
      const outcome = mustWait ? "none" : this.#acquire(served, settings)
      let hasFailed = false
      for (const target of served) {
        target.refusal ??= target.shared!.droppedFor
        hasFailed ||= target.refusal !== undefined
      }
      if (outcome === "acquired" || hasFailed || leftMs <= 0) return
      if (served.every(({ shared }) => shared!.unseen(settings) === 0)) await this.#wait(leftMs, true)
      else if (outcome === "skipped" || (readsWork && !mustWait)) await new Promise<void>((go) => timers.soon(go))
      else {
        this.#offer()
        await this.#wait(Math.min(leftMs, lookAgainMs), false)
      }
      if (this.#isInterrupted) return
    }
  }

  /** Starts the reads that the request needs. Each resolves with false if it has found nothing. */
  #prepare(served: readonly FetchTarget[], settings: ShareSettings): Promise<boolean>[] {
    const wanted = new Map<FetchTarget, number>()
    let records = this.request.maxRecords
    for (const target of served) {
      const unseen = target.shared!.unseen(settings)
      if (unseen === 0) continue
      wanted.set(target, records)
      if (!this.#unreadable.has(target)) records -= unseen
      if ((records <= 0 && this.#minBytes <= 1) || wanted.size >= readsMax) break
      records = Math.max(records, 1)
    }
    // More would not stay in memory until it is acquired.
    const maxBytes = Math.ceil(Math.min(this.#maxBytes, keptChunkBytesMax) / wanted.size)
    return [...wanted].flatMap(
      ([target, maxRecords]) =>
        target.shared!.prepare({ maxRecords, maxBytes, minBytes: this.#minBytes }, settings)?.then((errorCode) => {
          if (errorCode === Errors.NONE) this.#unreadable.add(target)
          else if (errorCode !== undefined) target.refusal = { errorCode, errorMessage: null }
          return errorCode === undefined
        }) ?? [],
    )
  }

  /** Infinite: there are more records than the fetch has read. */
  #preparedBytes(served: readonly FetchTarget[], settings: ShareSettings): number {
    if (served.filter(({ shared }) => shared!.unseen(settings) > 0).length > readsMax) return Number.POSITIVE_INFINITY
    return served.reduce((sum, { shared }) => sum + shared!.preparedBytes(settings), 0)
  }

  /** `skipped`: there were only records that are not delivered, such as aborted or delayed ones. */
  #acquire(served: readonly FetchTarget[], settings: ShareSettings): "acquired" | "skipped" | "none" {
    const { batchSize, shareAcquireMode } = this.request
    let { maxRecords } = this.request
    let maxBytes = this.#maxBytes
    let outcome: "acquired" | "skipped" | "none" = "none"
    for (const target of served) {
      if (maxRecords <= 0 || maxBytes <= 0) break
      if (target.refusal !== undefined) continue
      const demand = { maxRecords, batchSize, isStrict: shareAcquireMode === recordLimitMode }
      const room = { maxBytes, isFirst: outcome !== "acquired" }
      const delivery = target.shared!.acquire(this.session, demand, room, settings)
      if (delivery === undefined) continue
      if (outcome !== "acquired") outcome = delivery.count > 0 ? "acquired" : "skipped"
      if (delivery.count > 0) target.delivery = delivery
      maxRecords -= delivery.count
      maxBytes -= delivery.records.length
    }
    return outcome
  }

  #offer(): void {
    for (const { shared } of this.#targets) shared?.offer()
  }

  async #wait(ms: number, isWatching: boolean): Promise<void> {
    let timer: Timer | undefined
    await new Promise<void>((resolve) => {
      this.#wake = resolve
      timer = this.services.env.timers.after(ms, () => this.wake())
      this.#isWatching = isWatching
      if (isWatching) for (const { shared } of this.#served) shared!.waiters.add(this)
    })
    timer?.cancel()
  }
}
