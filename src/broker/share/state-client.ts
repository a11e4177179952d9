/**
 * Brings the calls for the state of share partitions to their share coordinator, on this broker or another one.
 *
 * It creates `__share_group_state` when it is first needed, and repeats a call while its coordinator is missing or
 * moves. Source: Kafka's PersisterStateManager.
 */
import type { BrokerId, LeaderEpoch, Offset } from "../../core/base/ids.js"
import { coordinatorPartition } from "../../core/base/coordinator-key.js"
import {
  coordinatorKeyOf,
  failure,
  type ShareKey,
  type ShareStates,
  shareStateTopic,
  type StateRead,
  type StateResult,
  type StateSummary,
  type StateWrite,
} from "../coordinator/share/contract.js"
import type { Env } from "../../core/env/env.js"
import { backoffMs } from "../../core/env/waiting.js"
import { topicById } from "../metadata/image.js"
import { type ErrorCode, Errors } from "../../core/protocol/errors.js"
import type { InternalTopicCreation } from "../requests/internal-topic-creation.js"
import type { PublishedMetadata } from "../requests/published-metadata.js"
import { type StateOperation, stateOperations } from "./state-operations.js"
import { StateRequests, type StateRequestsOptions } from "./state-requests.js"

export type { ShareKey, StateBatch, StateRead, StateResult } from "../coordinator/share/contract.js"
export type { StateSummary, StateWrite } from "../coordinator/share/contract.js"

/** The errors of a missing coordinator are returned only after `stateCallDeadlineMs`, or when the broker stops. */
export type ShareStateClient = ShareStates

export interface StateClientOptions extends Omit<StateRequestsOptions, "coordinatorOf"> {
  readonly env: Env
  readonly nodeId: BrokerId
  readonly metadata: Pick<PublishedMetadata, "image" | "until">
  readonly local: ShareStates
  readonly internalTopics: Pick<InternalTopicCreation, "ensure">
}

/** No attempt begins later than this. It is longer than the controller needs to replace a silent broker. */
export const stateCallDeadlineMs = 15_000
/** The pause between attempts doubles. New metadata ends it. */
const retryPauseMsMin = 5
const retryPauseMsMax = 100

const noCoordinator = failure(
  Errors.COORDINATOR_NOT_AVAILABLE,
  `The topic ${shareStateTopic} does not exist or lacks a leader. The log of the broker has the reason.`,
)

export class RoutingStateClient implements ShareStateClient {
  readonly #requests: StateRequests
  #isStopped = false

  constructor(private readonly options: StateClientOptions) {
    this.#requests = new StateRequests({ ...options, coordinatorOf: (key) => this.#coordinatorOf(key) })
  }

  read(key: ShareKey, leaderEpoch: LeaderEpoch, pageFrom: Offset = -1): Promise<StateRead> {
    return this.#call(stateOperations.read, key, { leaderEpoch, pageFrom })
  }

  write(key: ShareKey, { batches, ...write }: StateWrite): Promise<StateResult> {
    return this.#call(stateOperations.write, key, { ...write, stateBatches: batches })
  }

  initialize(key: ShareKey, stateEpoch: number, startOffset: Offset): Promise<StateResult> {
    return this.#call(stateOperations.initialize, key, { stateEpoch, startOffset })
  }

  delete(key: ShareKey): Promise<StateResult> {
    return this.#call(stateOperations.delete, key, {})
  }

  summary(key: ShareKey): Promise<StateSummary> {
    return this.#call(stateOperations.summary, key, { leaderEpoch: -1 })
  }

  /** Calls do not wait any longer for a broker that is no longer their coordinator. */
  onMetadata(): void {
    this.#requests.abandonMoved()
  }

  stop(): void {
    this.#isStopped = true
    this.#requests.stop()
  }

  async #call<Fields extends object, Result extends StateResult>(
    operation: StateOperation<Fields, Result>,
    key: ShareKey,
    fields: Fields,
  ): Promise<Result> {
    const { env, metadata, nodeId, local, internalTopics } = this.options
    const deadlineMs = env.clock.monotonicMs() + stateCallDeadlineMs
    for (let failures = 1; !this.#isStopped;) {
      const { image } = metadata
      const coordinator = this.#coordinatorOf(key)
      let result: Result
      if (coordinator === nodeId) result = await operation.run(local, key, fields)
      else if (coordinator !== -1) result = await this.#requests.send(coordinator, operation, key, fields)
      else {
        void internalTopics.ensure(shareStateTopic)
        result = operation.failed(noCoordinator)
      }
      if (this.#isStopped || !this.#mayPass(result.errorCode, key) || env.clock.monotonicMs() >= deadlineMs)
        return result
      const isNewer = await metadata.until(
        (newest) => newest !== image,
        backoffMs(failures, retryPauseMsMin, retryPauseMsMax),
      )
      failures = isNewer ? 1 : failures + 1
    }
    return operation.failed(failure(Errors.NOT_COORDINATOR, "The broker is stopping."))
  }

  #mayPass(errorCode: ErrorCode, { topicId, partition }: ShareKey): boolean {
    switch (errorCode) {
      case Errors.COORDINATOR_NOT_AVAILABLE:
      case Errors.COORDINATOR_LOAD_IN_PROGRESS:
      case Errors.NOT_COORDINATOR:
        return true
      // The coordinator may not know a new topic yet.
      case Errors.UNKNOWN_TOPIC_OR_PARTITION:
        return topicById(this.options.metadata.image, topicId)?.partitions[partition] !== undefined
      default:
        return false
    }
  }

  /** -1: there is none. */
  #coordinatorOf(key: ShareKey): BrokerId {
    const partitions = this.options.metadata.image.topics.get(shareStateTopic)?.partitions ?? []
    return partitions[coordinatorPartition(coordinatorKeyOf(key), partitions.length)]?.leader ?? -1
  }
}
