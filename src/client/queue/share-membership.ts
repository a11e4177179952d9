/**
 * The membership of a queue in its share group: sends heartbeats and knows the assigned partitions.
 *
 * The rules are those of the consumer protocol. A partition is given up at once, because locks do not depend on the
 * assignment.
 */
import type { Uuid } from "../../core/base/ids.js"
import type { Env } from "../../core/env/env.js"
import { Errors } from "../../core/protocol/errors.js"
import { shareGroupHeartbeat } from "../../core/protocol/messages/share-group-heartbeat.js"
import type { Cluster } from "../cluster/cluster.js"
import { ConsumerMembership } from "../consumer/group/consumer-membership.js"
import { outgoing, partitionKey } from "../consumer/group/membership.js"
import { MembershipLoop } from "../consumer/group/membership-loop.js"
import type { TopicPartition } from "../consumer/record-reader.js"
import { Coordinator } from "../cluster/coordinator.js"
import { BrokerError, type ClientError, GroupError } from "../errors.js"

export interface MembershipEvents {
  assigned(): void
  /** `isFinal`: the membership has ended. */
  failed(error: ClientError, isFinal: boolean): void
}

/** Kafka's defaults. The coordinator decides both; they only set the time limit and the first pause of heartbeats. */
const sessionTimeoutMs = 45_000
const heartbeatIntervalMs = 5_000

export const noShareGroups = (group: string, detail: string | null): BrokerError =>
  new BrokerError(
    Errors.UNSUPPORTED_VERSION,
    `group ${group}`,
    `the brokers do not serve share groups${detail ? ` (${detail})` : ""}. A queue needs Ottla or Apache Kafka 4.2 or later, with the feature share.version=1`,
  )

export class ShareMembership {
  readonly assigned = new Map<string, TopicPartition>()
  readonly #coordinator: Coordinator
  readonly #loop: MembershipLoop

  constructor(
    env: Env,
    cluster: Cluster,
    { group: groupId, topics }: { readonly group: string; readonly topics: readonly string[] },
    memberId: string,
    retryTopics: ReadonlySet<string>,
    events: MembershipEvents,
  ) {
    const { requestTimeoutMs, retryBackoffMs } = cluster.options
    let idleHeartbeats = 0
    const assignedRetryTopics = new Set<string>()
    const topicNamed = (topicId: Uuid): string | undefined => {
      const hasId = (topic: string): boolean => cluster.topic(topic)?.topicId === topicId
      const known = topics.find(hasId) ?? [...assignedRetryTopics].find(hasId)
      if (known !== undefined || topics.some((topic) => cluster.topic(topic) === undefined)) return known
      // Most retry topics do not exist, and each look at a missing topic requests the metadata again.
      const found = [...retryTopics].find(hasId)
      if (found !== undefined) assignedRetryTopics.add(found)
      return found
    }
    this.#coordinator = new Coordinator(env, cluster, groupId)
    const membership = new ConsumerMembership({
      ...{ groupId, topics, memberId, instanceId: null, rackId: "", serverAssignor: null, rebalanceTimeoutMs: 0 },
      ...{ sessionTimeoutMs, heartbeatIntervalMs, requestTimeoutMs, retryBackoffMs },
      topicNamed,
      heartbeat: ({ memberEpoch, sendsAll, timeoutMs, answered }) => {
        const subscribedTopicNames = sendsAll ? [...topics, ...retryTopics] : null
        const request = { groupId, memberId, memberEpoch, subscribedTopicNames }
        return outgoing(shareGroupHeartbeat, request, timeoutMs, (answer, nowMs) => {
          // The coordinator assigns a partition only when its state is stored, which is soon after the first heartbeat.
          const hasPartitions = (answer.assignment?.topicPartitions.length ?? this.assigned.size) > 0
          idleHeartbeats = hasPartitions ? 0 : idleHeartbeats + 1
          const soonMs = hasPartitions ? Number.POSITIVE_INFINITY : retryBackoffMs * 1.3 ** idleHeartbeats
          return answered({ ...answer, heartbeatIntervalMs: Math.min(answer.heartbeatIntervalMs, soonMs) }, nowMs)
        })
      },
    })
    const host = {
      revoke: async (partitions: readonly TopicPartition[]) => {
        for (const { topic, partition } of partitions) this.assigned.delete(partitionKey(topic, partition))
        events.assigned()
      },
      assign: async (partitions: readonly TopicPartition[]) => {
        for (const { topic, partition } of partitions)
          this.assigned.set(partitionKey(topic, partition), { topic, partition })
        events.assigned()
      },
      deadlineMs: () => Number.POSITIVE_INFINITY,
      pollTimedOut: () => {},
      joined: () => {},
      failed: (error: ClientError) => events.failed(forQueues(error, groupId), true),
      denied: (error: ClientError) => events.failed(error, false),
    }
    this.#loop = new MembershipLoop(env, cluster, this.#coordinator, membership, host, topics)
  }

  join(): void {
    this.#loop.stir()
  }

  async leave(withinMs: number): Promise<void> {
    this.#loop.end()
    await this.#loop.leave(withinMs, "the queue was closed")
    this.#coordinator.close()
  }
}

/** Replaces advice that is meant for consumers. */
function forQueues(error: ClientError, group: string): ClientError {
  if (!(error instanceof GroupError)) return error
  if (error.errorCode === Errors.UNSUPPORTED_VERSION) return noShareGroups(group, null)
  if (error.errorCode !== Errors.GROUP_ID_NOT_FOUND) return error
  const detail = "the name belongs to a group of another kind, such as a consumer group. Give the queue another name"
  return new BrokerError(error.errorCode, `group ${group}`, detail)
}
