/**
 * Keeps the segment lists of this broker's replicas up to date, and changes them for leaders.
 *
 * Calls for the same coordinator share a request. Each coordinator has at most one request in flight.
 */
import type { BrokerId } from "../../../core/base/ids.js"
import { Errors } from "../../../core/protocol/errors.js"
import type { RemotePartition, RemoteSegment } from "../../storage/tiered/remote-segment.js"
import { MetadataError } from "./tier-context.js"
import type { SegmentList, TieredReplica } from "./tiered-replica.js"

/** See the fields of SyncRemoteSegments. */
export interface SegmentChange {
  readonly fromState: number
  readonly segment: RemoteSegment
}

export interface SyncRequest extends RemotePartition {
  readonly leaderEpoch: number
  readonly knownVersion: number
  readonly changes: readonly SegmentChange[]
}

export interface SyncAnswer extends SegmentList {
  readonly errorCode: number
  readonly errorMessage: string | null
}

export interface SegmentCoordinators {
  /** Creates `__remote_log_metadata` if it is missing. -1: the partition of it has no leader. */
  find(partition: RemotePartition): Promise<BrokerId>
  /** Resolves with the reason if there is no response. */
  send(brokerId: BrokerId, partitions: SyncRequest[]): Promise<readonly SyncAnswer[] | string>
}

interface Call {
  readonly replica: TieredReplica
  readonly leaderEpoch: number
  readonly changes: SegmentChange[]
  readonly done: (problem: string | undefined) => void
}

const partitionsPerRequestMax = 500

export class SegmentLists {
  readonly #waiting = new Map<BrokerId, Call[]>()

  constructor(private readonly coordinators: SegmentCoordinators) {}

  /**
   * Resolves when the replica has the list as it was after the call began, with the changes that were accepted. They
   * need the epoch in which the leader has decided them. Rejects with MetadataError, and then they may still happen.
   */
  async sync(replica: TieredReplica, change?: { leaderEpoch: number; changes: SegmentChange[] }): Promise<void> {
    const { partition } = replica
    const { leaderEpoch = partition.isLeader ? partition.leaderEpoch : -1, changes = [] } = change ?? {}
    const brokerId = await this.coordinators.find(partition)
    const problem = await new Promise<string | undefined>((done) => {
      if (brokerId < 0) return done("its partition has no leader")
      const call = { replica, leaderEpoch, changes, done }
      const calls = this.#waiting.get(brokerId)
      if (calls === undefined) void this.#serve(brokerId, [call])
      else calls.push(call)
    })
    if (problem !== undefined) throw new MetadataError(`__remote_log_metadata: ${problem}`)
    replica.problems.delete("metadata")
  }

  async #serve(brokerId: BrokerId, waiting: Call[]): Promise<void> {
    this.#waiting.set(brokerId, waiting)
    while (waiting.length > 0) {
      const calls = waiting.splice(0, partitionsPerRequestMax)
      const answers = await this.coordinators.send(
        brokerId,
        calls.map(({ replica: { partition, version }, leaderEpoch, changes }) => ({
          topicId: partition.topicId,
          partition: partition.partition,
          leaderEpoch,
          knownVersion: version,
          changes,
        })),
      )
      if (typeof answers === "string") for (const { done } of [...calls, ...waiting.splice(0)]) done(answers)
      else for (const [slot, call] of calls.entries()) call.done(takeIn(call, answers[slot]))
    }
    this.#waiting.delete(brokerId)
  }
}

function takeIn({ replica, leaderEpoch }: Call, answer: SyncAnswer | undefined): string | undefined {
  if (answer === undefined) return "the response is incomplete"
  if (answer.errorCode !== Errors.NONE)
    return (
      answer.errorMessage ??
      Object.entries(Errors).find(([, code]) => code === answer.errorCode)?.[0] ??
      "an unknown error"
    )
  replica.takeIn(answer)
  replica.ledEpoch = Math.max(replica.ledEpoch, leaderEpoch)
  return undefined
}
