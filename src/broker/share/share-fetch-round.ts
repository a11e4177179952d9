/**
 * Acquires records for one ShareFetch request, and waits for them if there are none.
 *
 * Partitions take turns in being first. With priorities, `job-choice.ts` chooses among the jobs of all partitions. A
 * waiting fetch is woken alone and then wakes the next one, so a new record costs the same with any number of members.
 */
import type { Offset } from "../../core/base/ids.js"
import type { Timer } from "../../core/env/env.js"
import { Errors } from "../../core/protocol/errors.js"
import type { RequestOf } from "../../core/protocol/message.js"
import type { shareFetch, TenantReport } from "../../core/protocol/messages/share-fetch.js"
import type { Access } from "../requests/access/access.js"
import type { Services } from "../requests/services.js"
import type { ShareSettings } from "../requests/share-settings.js"
import { keptChunkBytesMax } from "./chunk-reader.js"
import type { Refusal } from "./delivery-window.js"
import { chooseJobs, type JobSource, reportTenants } from "./job-choice.js"
import type { Delivery, SharePartition, Waiter } from "./share-partition.js"
import type { SessionPartition } from "./session-partitions.js"
import type { ShareSession } from "./share-sessions.js"

export interface FetchTarget {
  readonly entry: SessionPartition
  readonly shared: SharePartition | undefined
  refusal: Refusal | undefined
  delivery: Delivery | undefined
}

/** The partitions that a fetch uses, with their chosen jobs. */
type Chosen = Map<FetchTarget, Offset[]>

const recordLimitMode = 1
/** The pause of a fetch that does not take the records that exist: they are too few, or cannot be read now. */
const lookAgainMs = 50
/** The wait of a fetch that leaves all its places free. Its worker may ask again at once. */
const yieldedMs = 2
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
      if (entry.mustReport || shared.unseen(settings) > 0 || shared.resumesSoon) this.#serve(entry, shared)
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

  /** For the response. Empty unless the worker asks for it in a queue with priorities. */
  tenants(): TenantReport[] {
    const settings = this.services.shareSettings(this.session.groupId)
    if (!this.request.wantsTenants || !settings.rules?.hasPriorities) return []
    const running = this.services.shares.tenantsOf(this.session.groupId)
    return reportTenants(this.#sources(settings), running, this.request.otherTenants)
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
      let settings = this.services.shareSettings(this.session.groupId)
      let chosen = this.#choose(settings)
      const reads = this.#prepare(chosen?.keys() ?? served, chosen, settings)
      const readsWork = reads.length === 0 || (await Promise.all(reads)).every(Boolean)
      if (this.#isInterrupted) return
      // A partition that cannot be read would be chosen by each fetch, and keep all others out.
      if (chosen !== undefined && !readsWork) continue
      if (reads.length > 0) {
        settings = this.services.shareSettings(this.session.groupId)
        chosen = this.#choose(settings)
      }
      const leftMs = deadlineMs - clock.monotonicMs()
      const mustWait = leftMs > 0 && this.#minBytes > 1 && this.#preparedBytes(served, settings) < this.#minBytes
      const outcome = mustWait ? "none" : this.#acquire(chosen?.keys() ?? served, chosen, settings)
      let hasFailed = false
      for (const target of served) {
        target.refusal ??= target.shared!.droppedFor
        hasFailed ||= target.refusal !== undefined
      }
      if (outcome === "acquired" || hasFailed || leftMs <= 0) return
      if (served.every(({ shared }) => shared!.unseen(settings) === 0)) await this.#wait(leftMs, true)
      else if (chosen?.size === 0) {
        // The places are due to jobs that this fetch cannot get, or no partition can be read.
        this.#offer()
        return this.#wait(Math.min(leftMs, this.#unreadable.size > 0 ? lookAgainMs : yieldedMs), false)
      } else if (outcome === "skipped" || (readsWork && !mustWait)) await new Promise<void>((go) => timers.soon(go))
      else {
        this.#offer()
        await this.#wait(Math.min(leftMs, lookAgainMs), false)
      }
      if (this.#isInterrupted) return
    }
  }

  #sources(settings: ShareSettings): JobSource<FetchTarget>[] {
    return this.#served.flatMap((owner) => {
      if (owner.refusal !== undefined || this.#unreadable.has(owner)) return []
      const shared = owner.shared!
      const jobsMax = shared.unseen(settings)
      const levels = jobsMax > 0 || shared.resumesSoon ? shared.levels() : undefined
      return levels === undefined ? [] : { owner, jobsMax, levels }
    })
  }

  /** The partition with the first job comes first. Undefined: the group has no priorities. */
  #choose(settings: ShareSettings): Chosen | undefined {
    if (!settings.rules?.hasPriorities) return undefined
    const { maxRecords, otherTenants } = this.request
    const running = this.services.shares.tenantsOf(this.session.groupId)
    const chosen: Chosen = new Map()
    for (const { owner, offset } of chooseJobs(this.#sources(settings), maxRecords, running, otherTenants))
      chosen.getOrInsert(owner, []).push(offset)
    return chosen
  }

  /** Starts the reads that the request needs. Each resolves with false if it has found nothing. */
  #prepare(targets: Iterable<FetchTarget>, chosen: Chosen | undefined, settings: ShareSettings): Promise<boolean>[] {
    const wanted = new Map<FetchTarget, number>()
    let records = this.request.maxRecords
    for (const target of targets) {
      const unseen = chosen?.get(target)?.length ?? target.shared!.unseen(settings)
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
        target
          .shared!.prepare({ maxRecords, maxBytes, minBytes: this.#minBytes, chosen: chosen?.get(target) }, settings)
          ?.then((errorCode) => {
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
  #acquire(
    targets: Iterable<FetchTarget>,
    chosen: Chosen | undefined,
    settings: ShareSettings,
  ): "acquired" | "skipped" | "none" {
    const { batchSize, shareAcquireMode } = this.request
    let { maxRecords } = this.request
    let maxBytes = this.#maxBytes
    let outcome: "acquired" | "skipped" | "none" = "none"
    for (const target of targets) {
      if (maxRecords <= 0 || maxBytes <= 0) break
      if (target.refusal !== undefined) continue
      const demand = {
        maxRecords,
        batchSize,
        isStrict: shareAcquireMode === recordLimitMode,
        chosen: chosen?.get(target),
      }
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
