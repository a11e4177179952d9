/**
 * Sends proposed in-sync sets to the controller.
 *
 * One request is in flight at a time, with all waiting proposals. An accepted set applies when it arrives with new
 * metadata. The response only shows whether a proposal was refused or must be sent again. Source: KIP-497; Kafka's
 * AlterPartitionManager.
 */
import { groupBy } from "../../core/base/group-by.js"
import type { Env, Timer } from "../../core/env/env.js"
import { Errors, type ErrorCode, errorName } from "../../core/protocol/errors.js"
import type { RequestInputOf, ResponseOf } from "../../core/protocol/message.js"
import type { alterPartition } from "../../core/protocol/messages/alter-partition.js"
import type { Partition } from "./partition.js"

export type AlterPartition = (
  request: RequestInputOf<typeof alterPartition>,
) => Promise<ResponseOf<typeof alterPartition>>

/** Pause before a request that failed as a whole is repeated. */
export const isrRetryMs = 50
/** Proposals in one request. The others are sent with the next one. */
export const isrProposalsMax = 10_000

export interface IsrChangesOptions {
  readonly env: Env
  readonly brokerId: number
  readonly brokerEpoch: () => number
  readonly alterPartition: AlterPartition
  readonly onRefused: (partition: Partition) => void
}

interface Proposal {
  readonly partition: Partition
  readonly leaderEpoch: number
  readonly partitionEpoch: number
}

export class IsrChanges {
  #waiting: Partition[] = []
  #isAsking = false
  #isComing = false
  /** The last proposal of each partition whose request has failed. That request may still reach a controller. */
  readonly #failed = new WeakMap<Partition, Proposal>()
  #retry: Timer | undefined
  #stopped = false

  constructor(private readonly options: IsrChangesOptions) {}

  /** The proposals of one turn of the event loop are sent together. */
  propose(partition: Partition): void {
    this.#waiting.push(partition)
    if (this.#isComing || this.#isAsking || this.#retry !== undefined || this.#stopped) return
    this.#isComing = true
    this.options.env.timers.soon(() => {
      this.#isComing = false
      void this.#ask()
    })
  }

  stop(): void {
    this.#stopped = true
    this.#retry?.cancel()
  }

  async #ask(): Promise<void> {
    if (this.#stopped || this.#isAsking) return
    const proposals = this.#take()
    if (proposals.length === 0) return
    this.#isAsking = true
    const again = await this.options.alterPartition(this.#request(proposals)).then(
      (response) => this.#conclude(proposals, response),
      (error: unknown) => {
        this.options.env.log.log("debug", "the controller could not be asked to change an in-sync set", {
          error: String(error),
        })
        return proposals
      },
    )
    this.#isAsking = false
    if (this.#stopped) return
    if (again.length === 0) return this.#ask()
    for (const proposal of again) {
      this.#failed.set(proposal.partition, proposal)
      this.#waiting.push(proposal.partition)
    }
    this.#retry = this.options.env.timers.after(isrRetryMs, () => {
      this.#retry = undefined
      void this.#ask()
    })
  }

  /** Returns the proposals that are still open. Newer metadata has decided the others. */
  #take(): Proposal[] {
    const unique = new Set(this.#waiting)
    const proposals: Proposal[] = []
    this.#waiting = []
    for (const partition of unique) {
      if (partition.leadership?.proposedIsr === undefined) continue
      if (proposals.length >= isrProposalsMax) this.#waiting.push(partition)
      else {
        const { leaderEpoch, partitionEpoch } = partition.state
        proposals.push({ partition, leaderEpoch, partitionEpoch })
      }
    }
    return proposals
  }

  #request(proposals: readonly Proposal[]): RequestInputOf<typeof alterPartition> {
    const { brokerId } = this.options
    const brokerEpoch = this.options.brokerEpoch()
    const byTopic = groupBy(proposals, ({ partition }) => partition.topicId)
    return {
      brokerId,
      brokerEpoch,
      isRepeated: proposals.some(({ partition }) => {
        const failed = this.#failed.get(partition)
        return failed !== undefined && stands(failed)
      }),
      topics: [...byTopic].map(([topicId, partitions]) => ({
        topicId,
        partitions: partitions.map(({ partition, leaderEpoch, partitionEpoch }) => {
          const leadership = partition.leadership!
          return {
            partitionIndex: partition.partition,
            leaderEpoch,
            newIsr: [],
            newIsrWithEpochs: leadership.isrWithEpochs(leadership.proposedIsr!, brokerEpoch),
            // A leader that serves requests has finished its recovery.
            leaderRecoveryState: 0,
            partitionEpoch,
          }
        }),
      })),
    }
  }

  /** Returns the proposals that must be repeated. */
  #conclude(proposals: readonly Proposal[], response: ResponseOf<typeof alterPartition>): Proposal[] {
    if (response.errorCode !== Errors.NONE) return [...proposals]
    const answers = new Map(
      response.topics.flatMap(({ topicId, partitions }) =>
        partitions.map((answer) => [`${topicId}:${answer.partitionIndex}`, answer] as const),
      ),
    )
    return proposals.filter((proposal) => {
      const { partition } = proposal
      const answer = answers.get(`${partition.topicId}:${partition.partition}`)
      if (answer === undefined) return true
      const fate = fateOf(answer.errorCode as ErrorCode, answer.partitionEpoch === proposal.partitionEpoch)
      if (fate === "refused" && stands(proposal)) {
        partition.leadership!.proposalRefused(this.options.env.clock.monotonicMs())
        this.options.onRefused(partition)
      }
      if (fate !== "decided" && answer.errorCode !== Errors.NONE)
        this.options.env.log.log(
          fate === "refused" ? "debug" : "info",
          "the controller refused a proposed in-sync set",
          {
            partition: partition.name,
            error: errorName(answer.errorCode),
          },
        )
      return fate === "ask again"
    })
  }
}

const stands = ({ partition, leaderEpoch, partitionEpoch }: Proposal): boolean =>
  partition.leadership?.leaderEpoch === leaderEpoch && partition.state.partitionEpoch === partitionEpoch

/**
 * The result of a proposal. `decided`: it was accepted, or this broker's metadata is too old to tell. Both sets count
 * until newer metadata arrives. `refused`: the broker's epochs are current and the proposal was not accepted, so no
 * controller has accepted or will accept it.
 */
function fateOf(errorCode: ErrorCode, isUnchanged: boolean): "decided" | "refused" | "ask again" {
  switch (errorCode) {
    case Errors.NONE:
      // The proposed set is the current one, so no new metadata will arrive.
      return isUnchanged ? "refused" : "decided"
    case Errors.INELIGIBLE_REPLICA:
    case Errors.OPERATION_NOT_ATTEMPTED:
      return "refused"
    case Errors.UNKNOWN_TOPIC_OR_PARTITION:
    case Errors.UNKNOWN_TOPIC_ID:
    case Errors.FENCED_LEADER_EPOCH:
    case Errors.INVALID_UPDATE_VERSION:
    case Errors.INVALID_REQUEST:
    case Errors.NEW_LEADER_ELECTED:
      return "decided"
    default:
      return "ask again"
  }
}
