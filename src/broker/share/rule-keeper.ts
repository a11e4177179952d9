/** Applies the unique keys, the priorities, the limit and the pause of a queue to one share partition. */
import { durationText } from "../../core/base/format.js"
import { isRetryTopic } from "../../core/config/letter-topics.js"
import { hasLimit, limitNeeds, type QueueRules } from "../../core/config/queue-rules.js"
import type { Allowance } from "./delivery-order.js"
import type { JobOrder } from "./job-order.js"
import { KeyScan, type ScanHost } from "./key-scan.js"
import type { LoadedPartition } from "./loaded-partition.js"
import { RateLimit, type Starts } from "./rate-limit.js"
import type { Lock } from "./runs.js"

export interface RulesHost extends Omit<ScanHost, "isAwaited"> {
  suitsLimit(): boolean
  hasWaitingFetch(): boolean
  /** Replaces the order of the window. Undefined: by the order of the log. */
  orderBy(jobs: JobOrder | undefined): void
  offerIn(ms: number): void
  /** Why no job can end now. */
  failure(): Error | undefined
}

export class RuleKeeper {
  readonly #rate: RateLimit
  readonly #starts = new WeakMap<Lock, Starts>()
  #scan: KeyScan | undefined
  #isStopped = false

  /** `isNew`: the group has had no job of this partition. */
  constructor(
    private readonly loaded: LoadedPartition,
    private readonly host: RulesHost,
    isNew: boolean,
  ) {
    this.#rate = new RateLimit(isNew ? Number.NEGATIVE_INFINITY : loaded.env.clock.monotonicMs())
  }

  /** Undefined: the rules need none. */
  get scan(): KeyScan | undefined {
    return this.#scan
  }

  /** Follows a change of the settings, and reads the keys of new records. Undefined: there are none. */
  catchUp(): Promise<void> | undefined {
    if (this.#isStopped) return undefined
    const { loaded, host } = this
    const { window } = loaded
    const { unique, hasPriorities = false } = window.rules().rules ?? {}
    const stays = !unique || isRetryTopic(loaded.groupId, loaded.partition.topic) ? undefined : unique
    if (stays !== this.#scan?.jobs?.stays || hasPriorities !== (this.#scan?.order !== undefined)) {
      const isAwaited = (): boolean => host.hasWaitingFetch() && window.order.hasReady && this.#room() > 0
      this.#scan?.stop()
      window.bringAllBack()
      this.#scan =
        stays || hasPriorities ? new KeyScan(loaded, { stays, hasPriorities }, { ...host, isAwaited }) : undefined
      host.orderBy(this.#scan?.order)
      host.offerIn(0)
    }
    return this.#scan?.catchUp()
  }

  /** Locks have ended. */
  follow(): void {
    this.#scan?.follow()
  }

  allowance(): Allowance {
    void this.catchUp()
    const scan = this.#scan
    return { jobs: scan?.mayDeliver === false ? 0 : this.#room(), end: scan?.offset ?? Number.POSITIVE_INFINITY }
  }

  #room(): number {
    const { env, window } = this.loaded
    const { rules, maxLocks } = window.rules()
    if (rules === undefined) return Number.POSITIVE_INFINITY
    if (rules.isPaused || this.#isRefused(rules) || this.host.failure() !== undefined) return 0
    const free = Math.min(maxLocks, rules.concurrency || maxLocks) - window.sizes.acquired
    if (rules.jobs === 0) return free
    const { room, waitMs } = this.#rate.roomAt(env.clock.monotonicMs(), rules)
    if (room <= 0) this.host.offerIn(waitMs)
    return Math.min(free, room)
  }

  #isRefused(rules: QueueRules | undefined): boolean {
    return hasLimit(rules) && !this.host.suitsLimit()
  }

  /** Call the result with the response. */
  acquired(count: number, lock: Lock, { jobs }: QueueRules): (() => void) | undefined {
    this.#scan?.delivered()
    if (jobs === 0 || count === 0) return undefined
    this.#rate.acquired(count)
    return () => void this.#starts.set(lock, this.#rate.sent(count, this.loaded.env.clock.monotonicMs()))
  }

  /** A job with this lock has started no handler. After a renewal it has another lock, and counts as started. */
  declined(lock: Lock): void {
    const starts = this.#starts.get(lock)
    if (starts !== undefined) this.#rate.giveBack(starts, 1)
  }

  get obstacle(): string | undefined {
    const { rules } = this.loaded.window.rules()
    const failure = this.host.failure()
    if (failure !== undefined) return failure.message
    if (this.#isRefused(rules)) return `no job is delivered, because ${limitNeeds}`
    const waitMs = rules?.jobs ? this.#rate.unknownForMs(this.loaded.env.clock.monotonicMs(), rules) : 0
    if (waitMs <= 0) return this.#scan?.obstacle
    return `the leader does not know the last jobs of the limit, so it waits for ${durationText(waitMs)} more`
  }

  stop(): void {
    this.#isStopped = true
    this.#scan?.stop()
    this.#scan = undefined
    this.host.orderBy(undefined)
  }
}
