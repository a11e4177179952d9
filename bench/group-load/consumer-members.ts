/**
 * Members of groups with the consumer protocol. They join, send heartbeats and leave, and they apply each assignment
 * immediately.
 *
 * The requests are those of Kafka's consumer: all fields when a member joins, then only changed fields. The caller
 * decides when a member sends a heartbeat. `groupStates` returns the states of groups.
 */
import { randomBytes } from "node:crypto"
import { Errors } from "../../src/core/protocol/errors.js"
import { consumerGroupDescribe } from "../../src/core/protocol/messages/consumer-group-describe.js"
import { consumerGroupHeartbeat } from "../../src/core/protocol/messages/consumer-group-heartbeat.js"
import { BrokerError, errorName, type WireClient } from "../../verify/harness/wire-client.js"
import { isEarly } from "./coordinator.js"

const versions = { heartbeat: 1, describe: 1 } as const
const rebalanceTimeoutMs = 300_000
const memberIdBytes = 16
const leavingEpoch = -1

type TopicPartitions = readonly { readonly topicId: string; readonly partitions: readonly number[] }[]

export class ConsumerMember {
  readonly memberId = randomBytes(memberIdBytes).toString("base64url")
  /** 0: the member has not joined. */
  epoch = 0
  #assigned: TopicPartitions = []
  #hasToReport = false

  constructor(
    readonly groupId: string,
    private readonly topic: string,
  ) {}

  get partitions(): number {
    return this.#assigned.reduce((sum, { partitions }) => sum + partitions.length, 0)
  }

  /** Returns false if the coordinator is not ready yet. The heartbeat then had no effect. */
  async beat(client: WireClient): Promise<boolean> {
    const { groupId, memberId, epoch } = this
    const isJoining = epoch === 0
    const response = await client.request(consumerGroupHeartbeat, versions.heartbeat, {
      groupId,
      memberId,
      memberEpoch: epoch,
      rebalanceTimeoutMs: isJoining ? rebalanceTimeoutMs : -1,
      subscribedTopicNames: isJoining ? [this.topic] : null,
      topicPartitions: isJoining || this.#hasToReport ? owned(this.#assigned) : null,
    })
    if (isEarly(response.errorCode)) return false
    if (response.errorCode !== Errors.NONE)
      throw new Error(`heartbeat of ${memberId}: ${errorName(response.errorCode)} ${response.errorMessage ?? ""}`)
    this.epoch = response.memberEpoch
    this.#hasToReport = response.assignment !== null
    if (response.assignment !== null) this.#assigned = response.assignment.topicPartitions
    return true
  }

  async leave(client: WireClient): Promise<void> {
    const { groupId, memberId } = this
    const request = { groupId, memberId, memberEpoch: leavingEpoch }
    const { errorCode } = await client.request(consumerGroupHeartbeat, versions.heartbeat, request)
    if (errorCode !== Errors.NONE) throw new BrokerError(`${memberId} cannot leave`, errorCode)
  }
}

const owned = (assigned: TopicPartitions) =>
  assigned.map(({ topicId, partitions }) => ({ topicId, partitions: [...partitions] }))

/** The states of the groups, as the broker returns them. */
export async function groupStates(client: WireClient, groupIds: readonly string[]): Promise<string[]> {
  const request = { groupIds: [...groupIds], includeAuthorizedOperations: false }
  const { groups } = await client.request(consumerGroupDescribe, versions.describe, request)
  return groups.map(({ groupState, errorCode }) => (errorCode === Errors.NONE ? groupState : errorName(errorCode)))
}
