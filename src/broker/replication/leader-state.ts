/**
 * What a leader knows about its followers during one leadership, and what follows from this.
 *
 * It has the in-sync set, as committed and as proposed, and the followers' positions. Below its position, a follower's
 * records are as safe as the flush policy requires. This class decides how far the high watermark may move, and which
 * followers may join or must leave. Positions that were reported to another leader or in another epoch do not count.
 */
import { invariant } from "../../core/base/assert.js"
import {
  type BrokerEpoch,
  type BrokerId,
  type LeaderEpoch,
  type Offset,
  type Uuid,
  zeroUuid,
} from "../../core/base/ids.js"
import { backoffMs } from "../../core/env/waiting.js"
import type { PartitionImage } from "../metadata/image.js"
import { copiesWithoutSlowReplica, effectiveMinIsr } from "../../core/base/min-isr.js"

/** The time, and the state of the brokers with replicas. */
export interface ReplicaBrokers {
  /** Monotonic time. */
  nowMs(): number
  /** `replica.lag.time.max.ms` */
  readonly lagTimeMaxMs: number
  /**
   * Epoch of a broker that may be in sync: it is registered, unfenced and not shutting down (KIP-841). Undefined: it
   * may not.
   */
  eligibleEpoch(brokerId: BrokerId): BrokerEpoch | undefined
  /** Whether the broker is registered and unfenced. */
  isAlive(brokerId: BrokerId): boolean
  /** The controller keeps them out of in-sync sets that have enough other members. */
  readonly slowBrokers?: ReadonlySet<BrokerId>
}

/** What a follower reports with each fetch. */
export interface FollowerFetch {
  readonly replicaId: BrokerId
  /** -1: not reported. */
  readonly brokerEpoch: BrokerEpoch
  /** The follower's records below it are as safe as the topic's flush policy requires. */
  readonly safeOffset: Offset
  readonly logStartOffset: Offset
  /** The log directory of the replica. The zero UUID: not reported. */
  readonly directoryId: Uuid
}

const longAgo = Number.NEGATIVE_INFINITY
/**
 * Pause before a refused follower is proposed again, because followers fetch more often than the controller's decision
 * can change. It doubles with each refusal.
 */
export const refusedPauseMs = 100
const refusedPauseMsMax = 5000
/** How far behind a follower outside the in-sync set may be for commits to wait for it, and after a refusal. */
const joiningLagMsMax = 5000
export const refusedLagMsMax = 500

export class Follower {
  brokerEpoch: BrokerEpoch = -1
  /** -1: the follower has not fetched in this leadership. */
  safeOffset: Offset = -1
  logStartOffset: Offset = -1
  directoryId: Uuid = zeroUuid
  /** When the follower last had all records. */
  caughtUpMs = longAgo
  /**
   * Time of the last fetch, and the log's end at that time. A follower that reaches this end later was caught up at
   * that time.
   */
  lastFetchMs = longAgo
  lastFetchLogEndOffset: Offset = Number.POSITIVE_INFINITY
  /** When it last reported a higher position, or the first one after it had all records. */
  advancedMs = longAgo
  /** The last offset from which this leader could not read its own log for it. */
  unreadableOffset: Offset = -1
  /** How often the controller has refused it since it was in sync, and when it may be proposed again. */
  refusals = 0
  refusedUntilMs = longAgo

  constructor(readonly brokerId: BrokerId) {}

  /** At the start of a leadership, an in-sync follower has the whole lag time to catch up. */
  startInSync(nowMs: number): this {
    this.caughtUpMs = nowMs
    return this
  }

  /**
   * The follower is out of sync. The high watermark does not wait for it, because it may have been stopped and be far
   * behind.
   */
  fallOut(): void {
    this.caughtUpMs = longAgo
    this.lastFetchMs = longAgo
    this.advancedMs = longAgo
    this.lastFetchLogEndOffset = Number.POSITIVE_INFINITY
  }

  /** Without new records no follower falls behind, however long ago it fetched. */
  isCaughtUp(logEndOffset: Offset, nowMs: number, lagTimeMaxMs: number): boolean {
    return this.safeOffset >= logEndOffset || nowMs - this.caughtUpMs <= lagTimeMaxMs
  }
}

export class LeaderState {
  /** The high watermark at the last `Partition.refuseIfBlocked` that found waiting records, and at two in a row. */
  waitingAt: Offset = -1
  blockedAt: Offset = -1
  #followers: readonly Follower[] = []
  #state: PartitionImage
  /** Proposed to the controller and not known to be decided. */
  #proposed: readonly BrokerId[] | undefined

  constructor(
    readonly nodeId: BrokerId,
    state: PartitionImage,
    /** The log's end when this leadership began. */
    readonly epochStartOffset: Offset,
    readonly sinceMs: number,
    private readonly minInsyncReplicas: () => number = () => 1,
  ) {
    invariant(state.leader === nodeId, "only the leader in the metadata may lead")
    this.#state = state
    this.#assign(sinceMs)
  }

  get leaderEpoch(): LeaderEpoch {
    return this.#state.leaderEpoch
  }

  get partitionEpoch(): number {
    return this.#state.partitionEpoch
  }

  get followers(): readonly Follower[] {
    return this.#followers
  }

  /** The open proposal. Undefined: there is none. */
  get proposedIsr(): readonly BrokerId[] | undefined {
    return this.#proposed
  }

  /** Newer metadata of the same leadership. It decides every proposal that was based on an older state. */
  update(state: PartitionImage, nowMs: number): void {
    invariant(state.leaderEpoch === this.leaderEpoch, "positions of followers count only in their leader epoch")
    if (state.partitionEpoch > this.#state.partitionEpoch) this.#proposed = undefined
    for (const follower of this.#followers) {
      if (state.isr.includes(follower.brokerId)) follower.refusals = 0
      else if (this.isInSync(follower.brokerId)) follower.fallOut()
    }
    this.#state = state
    this.#assign(nowMs)
  }

  #assign(nowMs: number): void {
    const { replicas, isr } = this.#state
    if (replicas.length === this.#followers.length + 1 && this.#followers.every((f) => replicas.includes(f.brokerId)))
      return
    this.#followers = [...new Set(replicas)]
      .filter((brokerId) => brokerId !== this.nodeId)
      .map(
        (brokerId) =>
          this.follower(brokerId) ??
          (isr.includes(brokerId) ? new Follower(brokerId).startInSync(nowMs) : new Follower(brokerId)),
      )
  }

  follower(brokerId: BrokerId): Follower | undefined {
    for (const follower of this.#followers) if (follower.brokerId === brokerId) return follower
    return undefined
  }

  get hasRefusedFollower(): boolean {
    return this.#followers.some(({ refusals }) => refusals > 0)
  }

  isInSync(brokerId: BrokerId): boolean {
    return this.#state.isr.includes(brokerId)
  }

  /**
   * Whether the broker is in the current or the proposed in-sync set. A record is committed only when all brokers of
   * both sets have it (KIP-497).
   */
  #isInMaximalIsr(brokerId: BrokerId): boolean {
    return this.#state.isr.includes(brokerId) || this.#proposed?.includes(brokerId) === true
  }

  isUnderMinIsr(minInsyncReplicas: number): boolean {
    const { isr, replicas, addingReplicas } = this.#state
    return isr.length < effectiveMinIsr(minInsyncReplicas, replicas, addingReplicas)
  }

  /**
   * Stores what a follower reported. Its log agrees with this one up to its position.
   *
   * A lower position than before is stored too: the follower has lost records with a failed disk, and must not count
   * for them.
   */
  onFetch(follower: Follower, fetch: FollowerFetch, logEndOffset: Offset, nowMs: number): void {
    // The follower has restarted. That it had all records before does not show how far it is behind now, and the high
    // watermark must not wait for it.
    if (fetch.brokerEpoch !== follower.brokerEpoch && !this.isInSync(follower.brokerId)) follower.fallOut()
    if (fetch.safeOffset > follower.safeOffset || follower.safeOffset >= follower.lastFetchLogEndOffset)
      follower.advancedMs = nowMs
    if (fetch.safeOffset >= logEndOffset) follower.caughtUpMs = Math.max(follower.caughtUpMs, nowMs)
    else if (fetch.safeOffset >= follower.lastFetchLogEndOffset)
      follower.caughtUpMs = Math.max(follower.caughtUpMs, follower.lastFetchMs)
    follower.safeOffset = fetch.safeOffset
    follower.logStartOffset = fetch.logStartOffset
    follower.brokerEpoch = fetch.brokerEpoch
    follower.directoryId = fetch.directoryId
    follower.lastFetchMs = nowMs
    follower.lastFetchLogEndOffset = logEndOffset
  }

  /**
   * The highest possible high watermark: the smallest safe offset of all current and proposed in-sync replicas,
   * including this one (`ownSafeOffset`).
   *
   * Only positions of this leadership count. An in-sync follower that has not fetched in it keeps the high watermark
   * where it is, because its log may still be truncated. A follower that is about to join counts too, otherwise it
   * could never reach the high watermark. The caller does not move the high watermark below min ISR (KIP-966). So
   * replicas that are removed then may still lead, because nothing was committed without them.
   */
  committableOffset(ownSafeOffset: Offset, logEndOffset: Offset, brokers: ReplicaBrokers): Offset {
    let offset = ownSafeOffset
    for (const follower of this.#followers)
      if (follower.safeOffset < offset && this.waitsFor(follower, logEndOffset, brokers)) offset = follower.safeOffset
    return offset
  }

  /** Whether all followers of the current and the proposed in-sync set have reported at least this position. */
  isOnAllInSync(offset: Offset): boolean {
    for (const { brokerId, safeOffset } of this.#followers)
      if (safeOffset < offset && (this.isInSync(brokerId) || this.#proposed?.includes(brokerId) === true)) return false
    return true
  }

  /** Whether commits wait for the follower, because it is in sync or about to join. */
  waitsFor(follower: Follower, logEndOffset: Offset, brokers: ReplicaBrokers): boolean {
    if (this.#isInMaximalIsr(follower.brokerId)) return true
    const lagMsMax = follower.refusals > 0 ? refusedLagMsMax : Math.min(joiningLagMsMax, brokers.lagTimeMaxMs)
    return follower.isCaughtUp(logEndOffset, brokers.nowMs(), lagMsMax) && this.#isEligible(follower, brokers)
  }

  #isEligible(follower: Follower, brokers: ReplicaBrokers): boolean {
    if (brokers.nowMs() < follower.refusedUntilMs || this.#isKeptOut(follower, brokers)) return false
    const brokerEpoch = brokers.eligibleEpoch(follower.brokerId)
    // KIP-903: before a restart, the broker may have reported a position that its disk no longer has.
    return brokerEpoch !== undefined && (follower.brokerEpoch === -1 || follower.brokerEpoch === brokerEpoch)
  }

  #isKeptOut({ brokerId }: Follower, { slowBrokers }: ReplicaBrokers): boolean {
    if (slowBrokers?.has(brokerId) !== true) return false
    let copies = 0
    for (const id of this.#state.isr) if (!slowBrokers.has(id)) copies++
    return copies >= copiesWithoutSlowReplica(this.minInsyncReplicas())
  }

  /**
   * Whether the follower's last report is about its current replica. If a directory failed or a log was damaged, the
   * replica starts again empty in the directory that the metadata names, and must report first. If the metadata or the
   * follower names no directory, they cannot be compared, and the report counts.
   */
  #hasReportedItsReplica({ brokerId, directoryId }: Follower): boolean {
    const assigned = this.#state.directories[this.#state.replicas.indexOf(brokerId)] ?? zeroUuid
    return directoryId === zeroUuid || assigned === zeroUuid || assigned === directoryId
  }

  /**
   * Proposes an in-sync set with all followers that may join. Undefined: there is none, or a proposal is open.
   *
   * Reaching the high watermark is not enough, because this leader may not know all committed records yet. A follower
   * must have reached the start of the leader's epoch, which is behind all of them. It must also have deleted all
   * records below `ownLogStartOffset`, because otherwise it would restore them as a leader.
   */
  proposeExpansion(
    highWatermark: Offset,
    ownLogStartOffset: Offset,
    brokers: ReplicaBrokers,
  ): readonly BrokerId[] | undefined {
    if (this.#proposed !== undefined) return undefined
    let proposed: BrokerId[] | undefined
    for (const follower of this.#followers) {
      const { brokerId, safeOffset, logStartOffset } = follower
      if (this.isInSync(brokerId) || safeOffset < highWatermark || safeOffset < this.epochStartOffset) continue
      if (logStartOffset < ownLogStartOffset) continue
      if (!this.#isEligible(follower, brokers) || !this.#hasReportedItsReplica(follower)) continue
      // The controller refuses a whole set, so a refused follower is proposed alone.
      if (follower.refusals > 0 && proposed !== undefined) continue
      proposed ??= [...this.#state.isr]
      proposed.push(brokerId)
      if (follower.refusals > 0) break
    }
    return (this.#proposed = proposed)
  }

  /**
   * Proposes an in-sync set without the followers that were behind for longer than `lagTimeMaxMs`. This is safe,
   * because the old set counts until the controller has decided. To be called several times within `lagTimeMaxMs`, so
   * that followers that are caught up are noticed.
   */
  proposeShrink(logEndOffset: Offset, brokers: ReplicaBrokers): readonly BrokerId[] | undefined {
    const { lagTimeMaxMs } = brokers
    const nowMs = brokers.nowMs()
    let late = 0
    for (const follower of this.#followers) {
      if (follower.safeOffset >= logEndOffset) follower.caughtUpMs = nowMs
      else if (this.isInSync(follower.brokerId) && nowMs - follower.caughtUpMs > lagTimeMaxMs) late++
    }
    if (late === 0 || this.#proposed !== undefined) return undefined
    this.#proposed = this.#state.isr.filter(
      (brokerId) => this.follower(brokerId)?.isCaughtUp(logEndOffset, nowMs, lagTimeMaxMs) !== false,
    )
    invariant(this.#proposed.length < this.#state.isr.length, "a shrinking in-sync set must lose a member")
    return this.#proposed
  }

  /** The controller has not accepted the proposal, and never will. */
  proposalRefused(nowMs: number): void {
    for (const follower of this.#followers) {
      if (this.isInSync(follower.brokerId) || !this.#isInMaximalIsr(follower.brokerId)) continue
      follower.refusals++
      follower.refusedUntilMs = nowMs + backoffMs(follower.refusals, refusedPauseMs, refusedPauseMsMax)
    }
    this.#proposed = undefined
  }

  /**
   * The members with their broker epochs. They let the controller notice a broker that has restarted since it reported
   * its position. -1: not reported.
   */
  isrWithEpochs(isr: readonly BrokerId[], ownEpoch: BrokerEpoch): { brokerId: BrokerId; brokerEpoch: BrokerEpoch }[] {
    return isr.map((brokerId) => {
      if (brokerId === this.nodeId) return { brokerId, brokerEpoch: ownEpoch }
      return { brokerId, brokerEpoch: this.follower(brokerId)?.brokerEpoch ?? -1 }
    })
  }

  /** No live replica has records below it (KIP-107). -1: a replica has not reported its log start offset yet. */
  lowWatermark(ownLogStartOffset: Offset, brokers: ReplicaBrokers): Offset {
    let lowest = ownLogStartOffset
    for (const { brokerId, logStartOffset } of this.#followers)
      if (logStartOffset < lowest && brokers.isAlive(brokerId)) lowest = logStartOffset
    return lowest
  }
}
