/** Computes the parts of a heartbeat response that do not change the group: status, interval and endpoints. */
import { summaryOfTopics } from "../../../../core/assignment/streams-topology.js"
import type { MetadataImage } from "../../../metadata/image.js"
import { StreamsStatus } from "../../../../core/protocol/messages/streams-group-heartbeat.js"
import type { GroupSettings, Now } from "../contract.js"
import type { HeartbeatResponse } from "./heartbeat-request.js"
import type { LiveGroup } from "./membership.js"
import type { StreamsGroup, StreamsMember } from "./streams-group.js"
import type { Target } from "./target-assignment.js"
import { taskListsOf } from "./tasks.js"
import type { Configuration, Topology } from "./topology.js"

type Topics = Configuration["topics"]

interface Status {
  readonly statusCode: number
  readonly statusDetail: string
}

/** Undefined: the topics are ready. */
export function topicStatus(topics: Topics): Status | undefined {
  switch (topics.status) {
    case "ready":
      return undefined
    case "missingInternalTopics": {
      const names = summaryOfTopics(topics.missing.map(({ name }) => name).sort())
      return {
        statusCode: StreamsStatus.MISSING_INTERNAL_TOPICS,
        statusDetail: `Internal topics are missing: ${names}`,
      }
    }
    case "missingSourceTopics":
      return { statusCode: StreamsStatus.MISSING_SOURCE_TOPICS, statusDetail: topics.detail }
    default:
      return { statusCode: StreamsStatus.INCORRECTLY_PARTITIONED_TOPICS, statusDetail: topics.detail }
  }
}

export function statusOf(
  { epoch }: Topology,
  { metadata: { topologyEpoch } }: StreamsMember,
  topics: Topics,
  { delay }: Target,
  { shutdownBy }: LiveGroup,
): Status[] {
  const status: Status[] = []
  const add = (statusCode: number, statusDetail: string) => status.push({ statusCode, statusDetail })
  if (topologyEpoch < epoch)
    add(
      StreamsStatus.STALE_TOPOLOGY,
      `The member's topology epoch ${topologyEpoch} is behind the group's topology epoch ${epoch}.`,
    )
  if (delay !== undefined)
    add(StreamsStatus.ASSIGNMENT_DELAYED, `Assignment delayed due to the configured ${delay.setting}.`)
  const ofTopics = topicStatus(topics)
  if (ofTopics !== undefined) status.push(ofTopics)
  if (shutdownBy !== undefined)
    add(
      StreamsStatus.SHUTDOWN_APPLICATION,
      `Streams group member ${shutdownBy} encountered a fatal error and requested a shutdown for the entire application.`,
    )
  return status
}

/** How often members report the offsets of their tasks, and the lag that counts as caught up. Kafka's values. */
export const offsetReports = { taskOffsetIntervalMs: 60_000, acceptableRecoveryLag: 10_000 } as const

/** The shortest heartbeat interval. A group with more members than this gets one millisecond for each. */
export const shortIntervalMinMs = 50
/** The short interval is this part of the time since the last change, so a group that is stuck causes little load. */
const shortIntervalShare = 0.25

/**
 * Returns a short interval while the group changes, because members learn of changes only by heartbeats. Java's client
 * waits two intervals for missing source topics and then stops, so it gets the normal interval for that.
 */
export function heartbeatIntervalMs(
  group: StreamsGroup,
  topics: Topics,
  { delay }: Target,
  live: LiveGroup,
  settings: GroupSettings,
  now: Now,
): number {
  const normalMs = settings.streamsHeartbeatIntervalMs(group.groupId)
  if ("detail" in topics || group.state() === "Stable") return normalMs
  const waitMs = delay?.ms ?? (now.monotonicMs - live.changedMs) * shortIntervalShare
  return Math.min(normalMs, Math.ceil(Math.max(shortIntervalMinMs, group.members.size, waitMs)))
}

type EndpointList = NonNullable<HeartbeatResponse["partitionsByUserEndpoint"]>

/** Lists which partitions the members with an endpoint have, for queries of their stores. */
export class Endpoints {
  readonly #known = new WeakMap<StreamsGroup, { readonly epoch: number; readonly list: EndpointList }>()

  of(group: StreamsGroup, image: MetadataImage): EndpointList {
    const known = this.#known.get(group)
    if (known?.epoch === group.endpointsEpoch) return known.list
    const { topology } = group
    const list = [...group.members.values()].flatMap(({ metadata: { userEndpoint }, assigned }) => {
      if (userEndpoint === null || topology === undefined) return []
      const { activeTasks, standbyTasks } = taskListsOf(assigned)
      return {
        userEndpoint,
        activePartitions: topology.partitionsOf(activeTasks, image),
        standbyPartitions: topology.partitionsOf(standbyTasks, image),
      }
    })
    this.#known.set(group, { epoch: group.endpointsEpoch, list })
    return list
  }
}
