/** A member of a streams group (KIP-1071), in which the broker creates the internal topics and assigns the tasks. */
import { knownTexts } from "../../core/protocol/known-texts.js"
import { type InternalTopic, inputTopicsOf, type SubtopologyTopics } from "../../core/assignment/streams-topology.js"
import { ConsumerMembership, type Heartbeat } from "../../client/consumer/group/consumer-membership.js"
import { type Outgoing, outgoing } from "../../client/consumer/group/membership.js"
import { Errors } from "../../core/protocol/errors.js"
import type { ResponseOf } from "../../core/protocol/message.js"
import { StreamsStatus, streamsGroupHeartbeat } from "../../core/protocol/messages/streams-group-heartbeat.js"
import { StreamsError } from "../errors.js"
import { type AssignedTask, type ProtocolParts, roleOfTopic, type TaskId, topicOfRole } from "./group-protocol.js"
import { creationAdvice, missingSources, wrongPartitions } from "./topics.js"

type Answer = ResponseOf<typeof streamsGroupHeartbeat>

/** How long the group may report a problem with topics. The coordinator may be behind, or be creating them. */
const problemMsMax = 30_000
/** A problem that lasts for this time causes a warning. */
const problemMsQuiet = 5_000
/** A member that waits for its first tasks sends heartbeats after a fifth of the time that it has waited. */
const waitingShare = 5
const waitingIntervalMsMin = 10

export function streamsMembership(parts: ProtocolParts): ConsumerMembership {
  const heartbeats = new Heartbeats(parts)
  return new ConsumerMembership({
    ...parts.options,
    memberId: parts.memberName,
    serverAssignor: null,
    topicNamed: (topic) => topic,
    heartbeat: (heartbeat) => heartbeats.request(heartbeat),
  })
}

const topicInfo = ({ configs, ...topic }: InternalTopic) => ({
  ...topic,
  topicConfigs: Object.entries(configs).map(([key, value]) => ({ key, value })),
})

function subtopologyOf(each: SubtopologyTopics) {
  const indexes = (group: readonly string[], names: readonly string[]) =>
    names.flatMap((name, index) => (group.includes(name) ? index : []))
  const repartitions = each.repartitionSourceTopics.map(({ name }) => name)
  return {
    subtopologyId: each.id,
    sourceTopics: [...each.sourceTopics],
    sourceTopicRegex: [],
    stateChangelogTopics: each.changelogTopics.map(topicInfo),
    repartitionSinkTopics: [...each.repartitionSinkTopics],
    repartitionSourceTopics: each.repartitionSourceTopics.map(topicInfo),
    copartitionGroups: each.copartitionGroups.map((group) => ({
      sourceTopics: indexes(group, each.sourceTopics),
      sourceTopicRegex: [],
      repartitionSourceTopics: indexes(group, repartitions),
    })),
  }
}

class Heartbeats {
  #endpointEpoch = 0
  /** When the member has joined. Undefined: it has got tasks since. */
  #waitsSinceMs: number | undefined
  #problemSinceMs: number | undefined
  #hasWarned = false
  #status: NonNullable<Answer["status"]> = []
  #taskCount = 0

  constructor(private readonly parts: ProtocolParts) {}

  request({ memberEpoch, sendsAll, owned, timeoutMs, answered }: Heartbeat): Outgoing {
    const { env, options, memberName, processId, settings, topics } = this.parts
    if (memberEpoch === 0) {
      this.#waitsSinceMs = env.clock.monotonicMs()
      this.#endpointEpoch = -1
    }
    const withRole = (wanted: AssignedTask["role"]) =>
      (owned ?? []).flatMap(({ topicId, partitions }) => {
        const { role, subtopology } = roleOfTopic(topicId)
        return role === wanted ? { subtopologyId: subtopology, partitions } : []
      })
    const request = {
      ...{ groupId: options.groupId, memberId: memberName, memberEpoch, endpointInformationEpoch: this.#endpointEpoch },
      ...(memberEpoch === 0 && { topology: { epoch: 0, subtopologies: topics.subtopologies.map(subtopologyOf) } }),
      ...(sendsAll && { rebalanceTimeoutMs: options.rebalanceTimeoutMs, processId, clientTags: [] }),
      userEndpoint: settings.endpoint ?? null,
      ...(owned && { activeTasks: withRole("active"), standbyTasks: withRole("standby"), warmupTasks: [] }),
    }
    return outgoing(streamsGroupHeartbeat, request, timeoutMs, (answer, nowMs) => {
      const isTaken = answer.errorCode === Errors.NONE && memberEpoch >= 0
      return answered({ ...answer, assignment: null, ...(isTaken && this.#take(answer, nowMs)) }, nowMs)
    })
  }

  #take(answer: Answer, nowMs: number) {
    const { activeTasks, standbyTasks, warmupTasks, partitionsByUserEndpoint } = answer
    const named = (role: AssignedTask["role"], tasks: Answer["activeTasks"]) =>
      (tasks ?? []).map(({ subtopologyId, partitions }) => ({ topicId: topicOfRole(role, subtopologyId), partitions }))
    const topicPartitions = [...named("active", activeTasks), ...named("standby", standbyTasks)]
    const isChanged = activeTasks !== null || standbyTasks !== null || warmupTasks !== null
    if (isChanged) this.#taskCount = topicPartitions.reduce((sum, { partitions }) => sum + partitions.length, 0)
    this.#status = answer.status ?? this.#status
    this.#checkStatus(nowMs)
    if (this.#status.length === 0) this.parts.assigned(this.#taskCount)
    this.#endpointEpoch = answer.endpointInformationEpoch
    if (partitionsByUserEndpoint !== null)
      this.parts.owners(
        partitionsByUserEndpoint.map(({ userEndpoint, activePartitions, standbyPartitions }) => ({
          endpoint: { ...userEndpoint },
          active: this.#tasksOf(activePartitions),
          standby: this.#tasksOf(standbyPartitions),
        })),
      )
    if (activeTasks !== null && activeTasks.length > 0) this.#waitsSinceMs = undefined
    const waitedMs = nowMs - (this.#waitsSinceMs ?? Number.NEGATIVE_INFINITY)
    const waitingMs = Math.max(waitingIntervalMsMin, Math.ceil(waitedMs / waitingShare))
    return {
      heartbeatIntervalMs: Math.min(answer.heartbeatIntervalMs, waitingMs),
      assignment: isChanged ? { topicPartitions } : null,
    }
  }

  #tasksOf(read: readonly { readonly topic: string; readonly partitions: readonly number[] }[]): TaskId[] {
    return this.parts.topics.subtopologies.flatMap((each) => {
      const inputs = inputTopicsOf(each)
      const partitions = new Set(read.flatMap(({ topic, partitions }) => (inputs.includes(topic) ? partitions : [])))
      return [...partitions].map((partition) => ({ subtopology: each.id, partition }))
    })
  }

  #checkStatus(nowMs: number): void {
    const problem = this.#status.find(({ statusCode }) => statusCode < StreamsStatus.ASSIGNMENT_DELAYED)
    if (problem === undefined) {
      this.#problemSinceMs = undefined
      this.#hasWarned = false
      return
    }
    const { statusCode, statusDetail } = problem
    this.#problemSinceMs ??= nowMs
    const isFinal = statusCode === StreamsStatus.SHUTDOWN_APPLICATION || statusCode === StreamsStatus.STALE_TOPOLOGY
    const lastedMs = nowMs - this.#problemSinceMs
    if (isFinal || lastedMs >= problemMsMax) this.parts.failed(errorOf(statusCode, statusDetail))
    else if (!this.#hasWarned && (lastedMs >= problemMsQuiet || statusDetail.includes(knownTexts.creationIsDenied))) {
      this.#hasWarned = true
      const { message } = errorOf(statusCode, statusDetail)
      this.parts.env.log.log("warn", `${message}. The application waits for at most ${problemMsMax} ms`)
    }
  }
}

function errorOf(statusCode: number, detail: string): StreamsError {
  switch (statusCode) {
    case StreamsStatus.MISSING_SOURCE_TOPICS:
      return missingSources(detail)
    case StreamsStatus.INCORRECTLY_PARTITIONED_TOPICS:
      return wrongPartitions(detail)
    case StreamsStatus.MISSING_INTERNAL_TOPICS:
      return new StreamsError(
        "MISSING_INTERNAL_TOPICS",
        `internal topics were not created: ${detail} ${creationAdvice}`,
      )
    case StreamsStatus.STALE_TOPOLOGY:
      return new StreamsError("TOPOLOGY_CHANGED", `the group runs a newer topology: ${detail}`)
    default:
      return new StreamsError("SHUTDOWN_APPLICATION", `a member has stopped the whole application: ${detail}`)
  }
}
