/** Checks ShareFetch and ShareAcknowledge requests, and applies their acknowledgements. Source: Kafka's KafkaApis. */
import type { Uuid } from "../../core/base/ids.js"
import { topicById } from "../metadata/image.js"
import { Errors } from "../../core/protocol/errors.js"
import type { Access } from "../requests/access/access.js"
import { endpointFor, type RequestContext, type Services } from "../requests/services.js"
import { type AcknowledgedRange, acknowledgeTypes, type Refusal } from "./delivery-window.js"
import { partitionKey } from "./session-partitions.js"
import type { ShareSession } from "./share-sessions.js"

export interface MemberRequest {
  readonly groupId: string | null
  readonly memberId: string | null
  readonly isRenewAck: boolean
  readonly topics: readonly {
    readonly topicId: Uuid
    readonly partitions: readonly {
      readonly partitionIndex: number
      readonly acknowledgementBatches: readonly AcknowledgedRange[]
    }[]
  }[]
}

export interface Acknowledged {
  readonly topicId: Uuid
  readonly partition: number
  readonly refusal: Refusal | undefined
}

const memberIdLengthMax = 36

export const invalidRequest = (errorMessage: string): Refusal => ({ errorCode: Errors.INVALID_REQUEST, errorMessage })

export function memberOf(
  services: Services,
  { groupId, memberId }: MemberRequest,
): { groupId: string; memberId: string } | Refusal {
  if ((services.image().features.get("share.version") ?? 0) < 1)
    return { errorCode: Errors.UNSUPPORTED_VERSION, errorMessage: "Share groups need the feature share.version 1." }
  if (groupId === null) return invalidRequest("Invalid group id in the request.")
  if (memberId === null || memberId === "" || memberId.length > memberIdLengthMax)
    return invalidRequest("Invalid member id in the request.")
  return { groupId, memberId }
}

function problemOf(ranges: readonly AcknowledgedRange[], mayRenew: boolean): string | undefined {
  let previousLast = -1
  for (const { firstOffset, lastOffset, acknowledgeTypes: types } of ranges) {
    if (firstOffset > lastOffset || firstOffset < previousLast) return "The offsets are not in ascending order."
    if (types.length !== 1 && types.length !== lastOffset - firstOffset + 1)
      return "A batch needs one acknowledge type, or one for each offset."
    if (types.some((type) => type < 0 || type > acknowledgeTypes.renew)) return "An acknowledge type is unknown."
    if (!mayRenew && types.includes(acknowledgeTypes.renew)) return "A renewal needs IsRenewAck."
    previousLast = lastOffset
  }
  return undefined
}

/**
 * Applies the acknowledgements at once. Resolves with a result for each named partition when they are stored. As in
 * Kafka, only the last entry of a repeated partition counts.
 */
export function acknowledge(
  { shares, shareSettings }: Services,
  request: MemberRequest,
  session: ShareSession,
  access: Access,
): Promise<Acknowledged[]> {
  const apply = (topicId: Uuid, index: number, ranges: readonly AcknowledgedRange[]) => {
    const problem = problemOf(ranges, request.isRenewAck)
    if (problem !== undefined) return invalidRequest(problem)
    const partition = shares.locate(access, topicId, index)
    if ("errorCode" in partition) return partition
    if (ranges.length === 0) return undefined
    const loaded = shares.loaded(session.groupId, partition)
    if (loaded === undefined) return { errorCode: Errors.UNKNOWN_TOPIC_OR_PARTITION, errorMessage: null }
    return loaded.acknowledge(session, ranges, shareSettings(session.groupId))
  }
  const named = new Map<string, { topicId: Uuid; partition: number; ranges: readonly AcknowledgedRange[] }>()
  for (const { topicId, partitions } of request.topics)
    for (const { partitionIndex: partition, acknowledgementBatches: ranges } of partitions)
      named.set(partitionKey(topicId, partition), { topicId, partition, ranges })
  return Promise.all(
    [...named.values()].map(async ({ topicId, partition, ranges }) => ({
      topicId,
      partition,
      refusal: await apply(topicId, partition, ranges),
    })),
  )
}

interface Leader {
  readonly leaderId: number
  readonly leaderEpoch: number
}

/** Collects the partitions of a response by topic, and the leaders of those that this broker does not lead. */
export class PartitionAnswers<Answer extends { currentLeader?: Leader }> {
  readonly #answers = new Map<string, Answer>()
  readonly #topics = new Map<Uuid, Answer[]>()
  readonly #leaders = new Set<number>()

  constructor(
    private readonly services: Services,
    private readonly context: RequestContext,
    private readonly create: (partitionIndex: number) => Answer,
  ) {}

  /** Adds the partition if it is new. */
  of(topicId: Uuid, partition: number, refusal: Refusal | undefined): Answer {
    const key = partitionKey(topicId, partition)
    let answer = this.#answers.get(key)
    if (answer === undefined) {
      this.#answers.set(key, (answer = this.create(partition)))
      const known = this.#topics.get(topicId)
      if (known === undefined) this.#topics.set(topicId, [answer])
      else known.push(answer)
    }
    if (refusal?.errorCode !== Errors.NOT_LEADER_OR_FOLLOWER) return answer
    const topic = topicById(this.services.image(), topicId)
    const replica = topic && this.services.replicas.partition(topic.name, partition)
    const isStale = replica !== undefined && replica.leaderHint === undefined
    const { leader = -1, leaderEpoch = -1 } = (isStale ? undefined : topic?.partitions[partition]) ?? {}
    answer.currentLeader = { leaderId: leader, leaderEpoch }
    this.#leaders.add(leader)
    return answer
  }

  /** The fields that both responses have. */
  fields(groupId: string) {
    const image = this.services.image()
    return {
      throttleTimeMs: 0,
      errorCode: Errors.NONE,
      acquisitionLockTimeoutMs: this.services.shareSettings(groupId).lockMs,
      responses: [...this.#topics].map(([topicId, partitions]) => ({ topicId, partitions })),
      nodeEndpoints: [...this.#leaders].flatMap((nodeId) => {
        const endpoint = endpointFor(image, nodeId, this.context.listenerName)
        if (endpoint === undefined) return []
        return [{ nodeId, host: endpoint.host, port: endpoint.port, rack: image.brokers.get(nodeId)!.rack }]
      }),
    }
  }
}
