/**
 * Metadata: returns brokers, topics and leaders.
 *
 * Behaviour: null topics (in v0 an empty list) selects all. A missing topic is created if the request and
 *            `auto.create.topics.enable` allow it; the response waits until it is ready, so that it has a leader. A
 *            leader that was lost just now is returned only after the controller had time to elect another one. The
 *            returned controller is a live broker, which forwards admin requests (KRaft). An entry with an id asks for
 *            that id, whatever its name is. A repeated topic is returned once.
 * Versions: v0 lists only replicas on running brokers, v4+ allowAutoTopicCreation, v10+ topic ids in the response, v12+
 *           topic ids in the request, v13+ an error at the top (never set here).
 */
import { type BrokerId, isValidTopicName, type Uuid, zeroUuid } from "../../../core/base/ids.js"
import { isAlive, type MetadataImage, type TopicImage, topicById } from "../../metadata/image.js"
import { Errors, type ErrorCode } from "../../../core/protocol/errors.js"
import type { ResponseInputOf } from "../../../core/protocol/message.js"
import { metadata } from "../../../core/protocol/messages/metadata.js"
import { accessOf } from "../access/access.js"
import { clusterMetadataTopic, isInternalTopic } from "../internal-topics.js"
import { endpointFor, handler, type RequestContext, type Services } from "../services.js"
import { subjectResource } from "../../../core/security/acl.js"

type TopicAnswer = ResponseInputOf<typeof metadata>["topics"][number]

/** An entry of the request. With `byId`, its name only appears in errors of versions that need a name. */
interface Wanted {
  readonly byId: boolean
  readonly name: string
  readonly topicId: Uuid
}

export const metadataHandler = handler(metadata, (services, request, context) => {
  const { version, listenerName } = context
  const access = accessOf(services, context)
  const sees = (name: string) => access.allows("describe", "topic", name)
  // The registry asks for the rights of subjects, also to filter a list. It reports its refusals itself.
  const mayDescribe = (name: string): boolean =>
    request.includeTopicAuthorizedOperations && name.startsWith(subjectResource(""))
      ? sees(name)
      : access.may("describe", "topic", name)
  const all = request.topics === null || (version === 0 && request.topics.length === 0)
  const requested = wantedOf(request.topics ?? [])
  const answer = (failures: ReadonlyMap<string, ErrorCode>): ResponseInputOf<typeof metadata> => {
    const image = services.image()
    const described = new Set<TopicImage>()
    const topics = all
      ? [...image.topics.values()]
          .filter(({ name }) => sees(name))
          .map((topic) => describe(services, image, topic, context))
      : requested.flatMap((wanted) => {
          const { byId, name, topicId } = wanted
          const topic = topicOf(image, wanted)
          const knownName = byId ? topic?.name : name
          // The response repeats only what the request has: the name or the id.
          if (knownName !== undefined && !mayDescribe(knownName))
            return missing(Errors.TOPIC_AUTHORIZATION_FAILED, byId && version >= 12 ? null : name, topicId)
          if (topic !== undefined) {
            // The request may have both its name and its id.
            if (described.has(topic)) return []
            described.add(topic)
            return describe(services, image, topic, context)
          }
          // Before version 12 topics are requested by name only, so the response needs a name.
          if (byId)
            return version < 12
              ? missing(Errors.INVALID_REQUEST, name, topicId)
              : missing(Errors.UNKNOWN_TOPIC_ID, null, topicId)
          return missing(failures.get(name) ?? unknownTopic(name), name, zeroUuid)
        })
    if (request.includeTopicAuthorizedOperations) {
      for (const topic of topics)
        if (topic.name !== null && topic.errorCode !== Errors.TOPIC_AUTHORIZATION_FAILED)
          topic.topicAuthorizedOperations = access.authorizedOperations("topic", topic.name)
    }
    const brokers = [...image.brokers.values()]
    const areAllFenced = brokers.every(({ fenced }) => fenced)
    return {
      // The last broker names itself while it stops. After an empty list, librdkafka may never connect again.
      brokers: brokers
        .filter(({ fenced, brokerId }) => !fenced || (areAllFenced && brokerId === services.nodeId))
        .flatMap((broker) => {
          const endpoint = endpointFor(image, broker.brokerId, listenerName)
          return endpoint === undefined
            ? []
            : [{ nodeId: broker.brokerId, host: endpoint.host, port: endpoint.port, rack: broker.rack }]
        }),
      clusterId: services.clusterId,
      controllerId: forwarderOf(services, image, listenerName),
      topics,
      ...(request.includeClusterAuthorizedOperations && {
        clusterAuthorizedOperations: access.clusterAuthorizedOperations(),
      }),
      errorCode: Errors.NONE,
    }
  }
  const complete = (): ResponseInputOf<typeof metadata> | Promise<ResponseInputOf<typeof metadata>> => {
    if (all || !request.allowAutoTopicCreation || !services.limits.autoCreateTopicsEnable) return answer(new Map())
    const image = services.image()
    const failures = new Map<string, ErrorCode>()
    const wanted = new Set<string>()
    for (const { byId, name } of requested) {
      if (byId || image.topics.has(name) || !sees(name)) continue
      if (!access.allowsCluster("create") && !access.may("create", "topic", name))
        failures.set(name, Errors.TOPIC_AUTHORIZATION_FAILED)
      // The owner of an internal topic creates it with the settings that it needs.
      else if (isValidTopicName(name) && !isReserved(name)) wanted.add(name)
    }
    if (wanted.size === 0) return answer(failures)
    const byDefaults = { numPartitions: -1, replicationFactor: -1, assignments: [], configs: [] }
    const topics = [...wanted].map((name) => ({ name, ...byDefaults }))
    return services.topics.create(topics, context).then((failed) => {
      // Clients do not expect the error of a quota here. They ask again for a topic that is unknown.
      for (const [name, { errorCode }] of failed)
        if (errorCode !== Errors.THROTTLING_QUOTA_EXCEEDED) failures.set(name, errorCode)
      return answer(failures)
    })
  }
  const asked = () => {
    const image = services.image()
    return all ? image.topics.values() : requested.flatMap((wanted) => topicOf(image, wanted) ?? [])
  }
  if (services.outdatedMetadata.isOutdated)
    return services.outdatedMetadata.catchesUp(context).then(async (isCurrent) => (isCurrent ? complete() : "close"))
  const settled = services.doubtfulLeaders.settled(asked)
  // Later requests of the connection do not have to wait.
  if (settled !== undefined) return { accepted: true, reply: settled.then(() => complete()) }
  return complete()
})

const isReserved = (name: string): boolean => isInternalTopic(name) || name === clusterMetadataTopic

/** Decides whether each entry is a name or an id, and drops repeated ones. Java clients send ids with the name "". */
function wantedOf(entries: readonly { readonly name: string | null; readonly topicId: Uuid }[]): Wanted[] {
  const wanted = new Map<string, Wanted>()
  for (const { name, topicId } of entries) {
    const byId = name === null || topicId !== zeroUuid
    wanted.set(byId ? `id ${topicId}` : `name ${name}`, { byId, name: name ?? "", topicId })
  }
  return [...wanted.values()]
}

const topicOf = (image: MetadataImage, { byId, name, topicId }: Wanted): TopicImage | undefined =>
  byId ? topicById(image, topicId) : image.topics.get(name)

const unknownTopic = (name: string): ErrorCode =>
  isValidTopicName(name) ? Errors.UNKNOWN_TOPIC_OR_PARTITION : Errors.INVALID_TOPIC_EXCEPTION

const missing = (
  errorCode: ErrorCode,
  name: string | null,
  topicId: string,
): TopicAnswer & { topicAuthorizedOperations?: number } => ({
  errorCode,
  name,
  topicId,
  isInternal: false,
  partitions: [],
})

function describe(
  services: Services,
  image: MetadataImage,
  topic: TopicImage,
  { listenerName, version }: RequestContext,
): TopicAnswer & { topicAuthorizedOperations?: number } {
  return {
    errorCode: Errors.NONE,
    name: topic.name,
    topicId: topic.topicId,
    isInternal: isInternalTopic(topic.name),
    partitions: topic.partitions.map((partition, partitionIndex) => {
      const { leader } = partition
      const hasLeader = leader !== -1 && isAlive(image, leader)
      const offline = services.replicas.offlineReplicas(topic.name, partitionIndex, partition.replicas)
      const listed = (ids: readonly number[]) => (version === 0 ? ids.filter((id) => isAlive(image, id)) : [...ids])
      const replicaNodes = listed(partition.replicas)
      const replicasError = replicaNodes.length < partition.replicas.length ? Errors.REPLICA_NOT_AVAILABLE : Errors.NONE
      return {
        errorCode: !hasLeader
          ? Errors.LEADER_NOT_AVAILABLE
          : endpointFor(image, leader, listenerName) === undefined
            ? Errors.LISTENER_NOT_FOUND
            : replicasError,
        partitionIndex,
        leaderId: hasLeader ? leader : -1,
        leaderEpoch: partition.leaderEpoch,
        replicaNodes,
        isrNodes: listed(partition.isr),
        offlineReplicas: partition.replicas.filter((id) => !isAlive(image, id) || offline.includes(id)),
      }
    }),
  }
}

/** This broker, unless it is slow: it responds to an admin request only when it has stored the result. */
function forwarderOf(
  { nodeId, replicas: { slowBrokers } }: Services,
  image: MetadataImage,
  listenerName: string,
): BrokerId {
  if (!slowBrokers.has(nodeId)) return nodeId
  const serves = (id: BrokerId): boolean => isAlive(image, id) && endpointFor(image, id, listenerName) !== undefined
  return [...image.brokers.keys()].find((id) => !slowBrokers.has(id) && serves(id)) ?? nodeId
}
