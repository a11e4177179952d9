/**
 * What a leader of the quorum knows about the other nodes: how far each has fetched, and when.
 *
 * From this the leader computes the high watermark, and whether a majority still follows it. Only members of the newest
 * voter set count for a majority. All other nodes are observers; they are forgotten if they do not fetch for a while.
 * Source: KIP-595, KIP-853; Kafka's LeaderState.
 */
import { type BrokerId, type Offset, zeroUuid } from "../../core/base/ids.js"
import { ReplicaProcesses } from "./replica-processes.js"
import { type ReplicaKey, sameReplica, type VoterSet } from "./voter-set.js"

export interface ReplicaProgress extends ReplicaKey {
  /** End of the node's log on its disk. -1: it has not fetched in this epoch. */
  readonly endOffset: Offset
  /** Monotonic time. -1: never. */
  readonly lastFetchMs: number
  /** When the node last had all records that the leader had at that time. -1: never. */
  readonly lastCaughtUpMs: number
  /** The end of the leader's log at the node's last fetch. */
  readonly leaderEndAtFetch: Offset
}

/** An observer that has not fetched for this long is forgotten. */
export const observerSessionMs = 300_000
/** Remembered observers. The limit protects against invented ids. */
export const observersMax = 10_000

const unknownProgress = { endOffset: -1, lastFetchMs: -1, lastCaughtUpMs: -1, leaderEndAtFetch: -1 }

export class LeaderState {
  /**
   * A leader commits only from the start of its epoch on. Earlier records are committed together with these (Raft
   * §5.4.2).
   */
  epochStartOffset: Offset = Number.POSITIVE_INFINITY
  readonly processes = new ReplicaProcesses()
  readonly #replicas = new Map<string, ReplicaProgress>()
  /** Voters that have fetched since the last time when a majority was complete. */
  readonly #fetchedVoters = new Set<BrokerId>()
  checkQuorumDeadlineMs: number

  constructor(
    private readonly self: ReplicaKey,
    readonly grantingVoters: readonly BrokerId[],
    private readonly checkQuorumMs: number,
    nowMs: number,
  ) {
    this.checkQuorumDeadlineMs = nowMs + checkQuorumMs
  }

  progressOf(key: ReplicaKey): ReplicaProgress {
    const exact = this.#replicas.get(nameOf(key))
    if (exact !== undefined && key.directoryId !== zeroUuid) return exact
    // Static voters have no directory in the voter set, but send one when they fetch. The latest one counts.
    let latest = exact
    for (const each of this.#replicas.values())
      if (sameReplica(each, key) && (latest === undefined || each.lastFetchMs > latest.lastFetchMs)) latest = each
    return latest ?? { ...key, ...unknownProgress }
  }

  /** A replica has all records below `endOffset` on its disk, because this is what a fetch position means here. */
  fetched(key: ReplicaKey, endOffset: Offset, leaderEndOffset: Offset, voters: VoterSet, nowMs: number): void {
    const before = this.progressOf(key)
    const lastCaughtUpMs =
      endOffset >= leaderEndOffset
        ? nowMs
        : before.leaderEndAtFetch >= 0 && endOffset >= before.leaderEndAtFetch
          ? Math.max(before.lastCaughtUpMs, before.lastFetchMs)
          : before.lastCaughtUpMs
    if (!this.#replicas.has(nameOf(key)) && this.#replicas.size >= observersMax && !voters.has(key)) return
    this.#replicas.set(nameOf(key), {
      ...key,
      endOffset,
      lastFetchMs: nowMs,
      lastCaughtUpMs,
      leaderEndAtFetch: leaderEndOffset,
    })
    this.heardFrom(key, voters, nowMs)
  }

  /**
   * A voter follows this leader, however many records it has. The leader stays if a majority does so within the time
   * (KIP-595, "check quorum").
   */
  heardFrom(key: ReplicaKey, voters: VoterSet, nowMs: number): void {
    if (!voters.has(key)) return
    this.#fetchedVoters.add(key.id)
    const others = voters.majority - (voters.has(this.self) ? 1 : 0)
    if ([...this.#fetchedVoters].filter((id) => voters.get(id) !== undefined).length < others) return
    this.#fetchedVoters.clear()
    this.checkQuorumDeadlineMs = nowMs + this.checkQuorumMs
  }

  /** The voters have changed: the time to hear from a majority starts again. */
  votersChanged(nowMs: number): void {
    this.checkQuorumDeadlineMs = nowMs + this.checkQuorumMs
  }

  /**
   * The offset below which a majority of voters has all records on the disk. -1: too few are known.
   *
   * The leader itself counts only while it is a voter: it may commit its own removal (§4.2.2 of the Raft thesis). But
   * only records on its own disk can be committed, because it could still lose the others if its disk is full.
   */
  majorityOffset(voters: VoterSet, flushedOffset: Offset): Offset {
    const offsets = voters.voters
      .map((voter) => (sameReplica(voter, this.self) ? flushedOffset : this.progressOf(voter).endOffset))
      .sort((a, b) => b - a)
    return Math.min(flushedOffset, offsets[voters.majority - 1] ?? -1)
  }

  /**
   * What a majority of voters without this node has on the disk, and could be committed by another leader. -1: the
   * others are no majority, or have not fetched yet.
   */
  othersOffset(voters: VoterSet): Offset {
    const offsets = voters.voters
      .filter((voter) => !sameReplica(voter, this.self))
      .map((voter) => this.progressOf(voter).endOffset)
      .sort((a, b) => b - a)
    return offsets[voters.majority - 1] ?? -1
  }

  /** All nodes that fetch and are no voters. */
  observers(voters: VoterSet, nowMs: number): ReplicaProgress[] {
    for (const [name, each] of this.#replicas)
      if (nowMs - each.lastFetchMs >= observerSessionMs && !voters.has(each)) this.#replicas.delete(name)
    return [...this.#replicas.values()].filter((each) => !voters.has(each))
  }

  /** The other voters, with the longest log first. They should lead next in this order. */
  successors(voters: VoterSet): ReplicaKey[] {
    return voters.voters
      .filter((voter) => !sameReplica(voter, this.self))
      .map((voter) => ({ voter, endOffset: this.progressOf(voter).endOffset }))
      .sort((a, b) => b.endOffset - a.endOffset || a.voter.id - b.voter.id)
      .map(({ voter }) => ({ id: voter.id, directoryId: voter.directoryId }))
  }
}

const nameOf = ({ id, directoryId }: ReplicaKey): string => `${id}/${directoryId}`
