/**
 * Assigns the partitions that this broker follows to fetchers, by their leaders and epochs in the metadata.
 *
 * Each leader has at most two fetchers: one for replicas that are in sync, and one for replicas that must catch up. So
 * catching up does not delay records that producers wait for. A replica that has caught up moves to the in-sync fetcher
 * before the leader learns of it, because producers wait for this replica from then on.
 */
import type { BrokerId } from "../../core/base/ids.js"
import { FollowerState } from "./follower-state.js"
import type { Partition } from "./partition.js"
import type { FetcherOptions } from "./fetcher-options.js"
import { catchUpPace, inSyncPace } from "./read-ahead.js"
import { type FetcherOwner, ReplicaFetcher } from "./replica-fetcher.js"

export class ReplicaFetchers implements FetcherOwner {
  readonly #states = new Map<Partition, FollowerState>()
  readonly #inSync = new Map<BrokerId, ReplicaFetcher>()
  readonly #behind = new Map<BrokerId, ReplicaFetcher>()
  #stopped = false

  constructor(private readonly options: FetcherOptions) {}

  /** Applies the current metadata of the partition. */
  follow(partition: Partition): void {
    const { leader, leaderEpoch, isr } = partition.state
    const { nodeId } = this.options
    const follows = !partition.isStopped && leader >= 0 && leader !== nodeId
    let state = this.#states.get(partition)
    if (!follows || this.#stopped) {
      if (state === undefined) return
      this.#release(state)
      // The state of a partition that is being truncated is kept until the end, in case the broker follows it again.
      if (!state.isTruncating) this.#states.delete(partition)
      return
    }
    if (state === undefined) this.#states.set(partition, (state = new FollowerState(partition)))
    const isMember = isr.includes(nodeId)
    if (state.leaderEpoch !== leaderEpoch || (state.isMember && !isMember)) {
      state.hasCaughtUp = false
      // The high watermark of another leader or an earlier time does not show how many records are missing now.
      state.leaderHighWatermark = -1
    }
    state.isMember = isMember
    const isInSync = state.isAwaited
    const fetchers = isInSync ? this.#inSync : this.#behind
    if (state.leaderEpoch === leaderEpoch) {
      const fetcher = state.fetcher as ReplicaFetcher | undefined
      if (state.isHandedOver || (fetcher !== undefined && fetcher === fetchers.get(leader))) return
      if (fetcher !== undefined) {
        this.#handOver(partition, state, fetcher)
        return
      }
    }
    state.isHandedOver = false
    this.#release(state)
    state.leaderEpoch = leaderEpoch
    state.blockedUntilMs = 0
    state.backoffMs = 0
    let fetcher = fetchers.get(leader)
    if (fetcher === undefined) {
      fetcher = new ReplicaFetcher(leader, isInSync ? inSyncPace : catchUpPace, this.options, this)
      fetchers.set(leader, fetcher)
    }
    fetcher.add(state)
  }

  caughtUp(state: FollowerState): void {
    state.hasCaughtUp = true
    this.follow(state.partition)
  }

  #handOver(partition: Partition, state: FollowerState, from: ReplicaFetcher): void {
    const { leaderEpoch } = state
    state.isHandedOver = true
    from.handOver(state, () => {
      // Another epoch may have begun meanwhile.
      if (!state.isHandedOver || state.leaderEpoch !== leaderEpoch) return
      state.isHandedOver = false
      this.follow(partition)
    })
  }

  #release(state: FollowerState): void {
    const fetcher = state.fetcher as ReplicaFetcher | undefined
    fetcher?.remove(state)
  }

  *#all(): Generator<ReplicaFetcher> {
    yield* this.#inSync.values()
    yield* this.#behind.values()
  }

  /** Closes the connections to leaders without followed partitions. */
  tidy(): void {
    for (const fetchers of [this.#inSync, this.#behind])
      for (const [leaderId, fetcher] of fetchers) {
        if (!fetcher.isIdle) continue
        fetcher.stop()
        fetchers.delete(leaderId)
      }
  }

  advanced(partition: Partition): void {
    const state = this.#states.get(partition)
    if (state === undefined) return
    const fetcher = state.fetcher as ReplicaFetcher | undefined
    fetcher?.advanced(state)
  }

  /** Leaders that cannot be reached, each with the monotonic time since when. */
  unreachable(): Map<BrokerId, number> {
    const found = new Map<BrokerId, number>()
    for (const { leaderId, unreachableSinceMs } of this.#all())
      if (unreachableSinceMs !== undefined)
        found.set(leaderId, Math.max(unreachableSinceMs, found.get(leaderId) ?? unreachableSinceMs))
    return found
  }

  /** Leaders whose response is overdue for this long. */
  *silent(overdueMs: number): Iterable<BrokerId> {
    const nowMs = this.options.env.clock.monotonicMs()
    for (const { leaderId, answerDueMs } of this.#all()) if (nowMs - answerDueMs >= overdueMs) yield leaderId
  }

  /** The broker has restarted or has another address. */
  leaderChanged(leaderId: BrokerId): void {
    this.#inSync.get(leaderId)?.leaderChanged()
    this.#behind.get(leaderId)?.leaderChanged()
  }

  stop(): void {
    this.#stopped = true
    for (const fetcher of this.#all()) fetcher.stop()
    this.#inSync.clear()
    this.#behind.clear()
    this.#states.clear()
  }
}
