/**
 * Measures, on a leader, for which brokers its commits wait. The controller judges the result (`rules/slow-brokers`).
 *
 * A commit waits for a replica while that lacks records that enough others have. A wait ends with each progress, so a
 * queue in front of a busy replica is no long wait. Only a sample of the partitions with new records is watched.
 * Commits also wait for this broker while its process stands still.
 */
import type { BrokerEpoch, BrokerId, Offset } from "../../core/base/ids.js"
import { copiesWithoutSlowReplica } from "../../core/base/min-isr.js"
import { slowWaitMsMin } from "../../core/base/thresholds.js"
import type { Env, Timer } from "../../core/env/env.js"
import type { Follower, LeaderState, ReplicaBrokers } from "./leader-state.js"
import { RecentWaits, recentMs, rememberedMs, waitStepMs } from "./recent-waits.js"

export const watchedPartitionsMax = 64
/** A broker is reported when commits have waited for it for this much of `recentMs`. */
export const reportedFromMs = 600
/** Its waits must be this many times as long as those that commits have without it. */
const usualFactor = 3
/** Which of those count: a few recent ones, or more that go back further, as on an overloaded machine. */
const usualSpans = [
  { totalMs: 200, withinMs: recentMs },
  { totalMs: 400, withinMs: rememberedMs },
] as const
/** If enough replicas make no progress for this time, the leader reports itself: all its followers seem slow. */
export const blockedMs = 1000
/** A wait also ends when the follower has been sent this much of other partitions, which take turns in a backlog. */
const turnBytes = 8 * 1024 * 1024
/** A step that is this late shows that this process stood still. */
const stallMsMin = 100
/** A replica outside the in-sync set that has not advanced for this time is offline or cannot, and is not measured. */
const absentMs = 5000

export interface CommitWait {
  readonly brokerId: BrokerId
  readonly brokerEpoch: BrokerEpoch
  /** The usual length of the waits. */
  readonly waitMs: number
}

/** The parts of a partition that are measured. */
export interface LedPartition {
  readonly leadership: LeaderState | undefined
  readonly servesAsLeader: boolean
  readonly locallySafeOffset: Offset
  readonly log: { readonly logEndOffset: Offset; readonly config: { readonly minInsyncReplicas: number } }
}

interface Wait {
  /** The position that does not move. */
  readonly offset: Offset
  readonly sinceMs: number
  /** What its broker had been sent at that time. */
  readonly sentBytes: number
}

/** The running waits of a partition, by broker. */
type Waits = Map<BrokerId, Wait>

/** Stands for the replicas that are enough for a commit. */
const enough: BrokerId = -1

export interface CommitWaitsOptions<Led> {
  readonly env: Pick<Env, "clock" | "timers">
  readonly nodeId: BrokerId
  readonly brokers: Pick<ReplicaBrokers, "eligibleEpoch" | "slowBrokers">
  /** Whether the broker's replica is new, or a throttle may delay it while it is not in sync. */
  readonly isHeldBack: (partition: Led, brokerId: BrokerId) => boolean
  /** The lengths of the times in which this process has stood still, within this time. */
  readonly stallsMs: (withinMs: number) => readonly number[]
}

export class CommitWaits<Led extends LedPartition = LedPartition> {
  /** Called when `report` has a further broker, or a much longer wait. */
  onNews: () => void = () => {}
  readonly #watched = new Map<Led, Waits | undefined>()
  readonly #recent = new Map<BrokerId, { readonly brokerEpoch: BrokerEpoch; readonly waits: RecentWaits }>()
  #usual = new RecentWaits()
  #blockedMs = 0
  #hasAppended = false
  #appendedMs = Number.NEGATIVE_INFINITY
  readonly #sent = new Map<BrokerId, { bytes: number }>()
  #announced: readonly CommitWait[] = []
  #timer: Timer | undefined
  #steppedMs = 0
  #isStopped = false

  constructor(private readonly options: CommitWaitsOptions<Led>) {}

  /** The replica has appended records, as a leader or a follower. */
  watch(partition: Led): void {
    const watched = this.#watched
    this.#hasAppended = true
    if (watched.size >= watchedPartitionsMax || (partition.leadership?.followers.length ?? 0) < 2) return
    if (watched.has(partition) || this.#isStopped) return
    watched.set(partition, undefined)
    if (this.#timer === undefined) this.#stepLater()
  }

  sent(brokerId: BrokerId, bytes: number): void {
    const sent = this.#sent.get(brokerId)
    if (sent === undefined) this.#sent.set(brokerId, { bytes })
    else sent.bytes += bytes
  }

  /** The brokers for which commits have waited in the last seconds. This one can be among them. */
  report(): CommitWait[] {
    const { env, nodeId, brokers, stallsMs } = this.options
    const nowMs = env.clock.monotonicMs()
    if (this.#hasAppended) this.#appendedMs = nowMs
    this.#hasAppended = false
    const usualMs = Math.max(
      ...usualSpans.flatMap(({ totalMs, withinMs }) => [
        this.#usual.lengthMs(nowMs, totalMs, withinMs),
        stallLengthMs(stallsMs(withinMs), totalMs),
      ]),
    )
    const found = new Map<BrokerId, number>()
    for (const [brokerId, { brokerEpoch, waits }] of this.#recent) {
      const waitMs = brokerEpoch === brokers.eligibleEpoch(brokerId) ? waits.lengthMs(nowMs, reportedFromMs) : 0
      if (waitMs >= Math.max(slowWaitMsMin, usualFactor * usualMs)) found.set(brokerId, waitMs)
    }
    const blocked = this.#blockedMs >= blockedMs ? Math.round(this.#blockedMs) : 0
    const stalledMs = nowMs - this.#appendedMs < recentMs ? stallLengthMs(stallsMs(recentMs), reportedFromMs) : 0
    const ownMs = Math.max(found.get(nodeId) ?? 0, blocked, stalledMs)
    if (ownMs > 0) found.set(nodeId, ownMs)
    return [...found].map(([id, waitMs]) => ({ brokerId: id, brokerEpoch: brokers.eligibleEpoch(id) ?? -1, waitMs }))
  }

  /** The waits so far do not count. */
  forget(): void {
    this.#watched.clear()
    this.#recent.clear()
    this.#usual = new RecentWaits()
    this.#blockedMs = 0
    this.#announced = []
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
  }

  #sentTo(brokerId: BrokerId): number {
    if (brokerId !== enough) return this.#sent.get(brokerId)?.bytes ?? 0
    let bytes = 0
    for (const sent of this.#sent.values()) bytes += sent.bytes
    return bytes
  }

  #stepLater(): void {
    const { clock, timers } = this.options.env
    this.#steppedMs = clock.monotonicMs()
    this.#timer = timers.after(waitStepMs, this.#step)
  }

  readonly #step = (): void => {
    const nowMs = this.options.env.clock.monotonicMs()
    const hasStalled = nowMs - this.#steppedMs - waitStepMs >= stallMsMin
    const longest = new Map<BrokerId, number>()
    const isCrowded = this.#watched.size >= watchedPartitionsMax
    for (const [partition, before] of this.#watched) {
      // After a stall, the reports of the followers may not have been read yet.
      const waits = this.#waitsOf(partition, hasStalled ? undefined : before, nowMs)
      let goesOn = before === undefined || !isCrowded
      for (const [brokerId, wait] of waits) {
        goesOn ||= wait === before!.get(brokerId)
        longest.set(brokerId, Math.max(longest.get(brokerId) ?? 0, nowMs - wait.sinceMs + waitStepMs))
      }
      if (waits.size > 0 && goesOn) this.#watched.set(partition, waits)
      else this.#watched.delete(partition)
    }
    this.#blockedMs = longest.get(enough) ?? 0
    let isLong = false
    for (const [brokerId, waitMs] of longest) {
      if (waitMs < 2 * waitStepMs) continue
      this.#recentOf(brokerId).add(nowMs, waitMs)
      isLong ||= waitMs >= slowWaitMsMin
    }
    if (this.#watched.size > 0) this.#stepLater()
    else this.#timer = undefined
    if (isLong) this.#announce()
  }

  #waitsOf(partition: Led, before: Waits | undefined, nowMs: number): Waits {
    const { leadership, locallySafeOffset, log } = partition
    const waits: Waits = new Map()
    if (!partition.servesAsLeader) return waits
    const followers = leadership!.followers.filter((follower) => this.#isMeasured(partition, follower, nowMs))
    const needed = copiesWithoutSlowReplica(log.config.minInsyncReplicas)
    if (followers.length < needed) return waits
    const offsets = [locallySafeOffset, ...followers.map(({ safeOffset }) => safeOffset)].sort((a, b) => b - a)
    const enoughOffset = offsets[needed - 1]!
    const waitFor = (brokerId: BrokerId, offset: Offset, wantedOffset: Offset): void => {
      if (offset >= wantedOffset) return
      const [wait, sentBytes] = [before?.get(brokerId), this.#sentTo(brokerId)]
      const goesOn = wait?.offset === offset && sentBytes - wait.sentBytes < turnBytes
      waits.set(brokerId, goesOn ? wait : { offset, sinceMs: nowMs, sentBytes })
    }
    waitFor(enough, enoughOffset, log.logEndOffset)
    waitFor(this.options.nodeId, locallySafeOffset, enoughOffset)
    for (const { brokerId, safeOffset } of followers) waitFor(brokerId, safeOffset, enoughOffset)
    return waits
  }

  /**
   * A follower is measured only where it could have advanced. One that has not fetched in this leadership may still be
   * creating its log. A broker that was taken out is measured further, so that it returns only when it is well.
   */
  #isMeasured(partition: Led, follower: Follower, nowMs: number): boolean {
    const { brokerId, safeOffset, unreadableOffset, advancedMs } = follower
    const { brokers, isHeldBack } = this.options
    if (safeOffset < 0 || safeOffset === unreadableOffset) return false
    if (partition.leadership!.isInSync(brokerId)) return true
    if (brokers.slowBrokers?.has(brokerId) !== true) return false
    return nowMs - advancedMs < absentMs && !isHeldBack(partition, brokerId)
  }

  /** Those of an earlier process of the broker are dropped. */
  #recentOf(brokerId: BrokerId): RecentWaits {
    if (brokerId === enough) return this.#usual
    const brokerEpoch = this.options.brokers.eligibleEpoch(brokerId) ?? -1
    let recent = this.#recent.get(brokerId)
    if (recent?.brokerEpoch !== brokerEpoch)
      this.#recent.set(brokerId, (recent = { brokerEpoch, waits: new RecentWaits() }))
    return recent.waits
  }

  #announce(): void {
    const report = this.report()
    const isKnown = ({ brokerId, waitMs }: CommitWait): boolean =>
      this.#announced.some((known) => known.brokerId === brokerId && waitMs < 1.5 * known.waitMs)
    if (report.length < this.#announced.length) this.#announced = report
    if (report.every(isKnown)) return
    this.#announced = report
    this.onNews()
  }
}

/** As `RecentWaits.lengthMs`. One stall is not enough for a report, because it is over. */
function stallLengthMs(stallsMs: readonly number[], totalMs: number): number {
  let sumMs = 0
  for (const ms of [...stallsMs].sort((a, b) => b - a)) {
    sumMs += Math.min(ms, reportedFromMs / 2)
    if (sumMs >= totalMs) return Math.round(ms)
  }
  return 0
}
