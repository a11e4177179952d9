/** Defines what one run of a link's task works with, and reads the topics of both clusters. */
import { zeroUuid } from "../../../core/base/ids.js"
import type { Admin } from "../../../client/admin/admin.js"
import { changeMirror, type TopicChange } from "../../../client/admin/mirror-requests.js"
import { accept, outcome, type Result, type Routing } from "../../../client/cluster/routing.js"
import type { MirrorSettings } from "../../../core/config/mirror-configs.js"
import type { Env } from "../../../core/env/env.js"
import type { MetadataImage, TopicImage } from "../../../broker/metadata/image.js"
import {
  type MirrorState,
  mirrorByName,
  mirroredTopics,
  partitionMirror,
  type TopicMirror,
} from "../../../broker/metadata/mirrors.js"
import { Errors } from "../../../core/protocol/errors.js"
import { chunks } from "../chunks.js"

export interface Site {
  readonly admin: Admin
  readonly routing: Routing
}

/** The broker that runs a link. */
export interface LinkHome {
  readonly env: Env
  readonly nodeId: number
  /** Writes a file into a log directory. Returns its path when it is durable. */
  readonly saveFile: (name: string, content: Uint8Array) => Promise<string>
}

export interface LinkRun extends LinkHome {
  readonly name: string
  readonly settings: MirrorSettings
  readonly source: Site
  readonly destination: Site
  /** The newest metadata. It changes during a run. */
  image(): MetadataImage
  nowMs(): number
  /** Reports what this run does not copy. */
  skip(kind: "topic" | "group" | "setting", name: string, reason: string): void
}

export interface LinkedTopic extends TopicImage {
  readonly entry: TopicMirror
  readonly states: readonly MirrorState[]
}

/** The topics of the mirror that are not stopped or stopping. */
export function activeTopics(image: MetadataImage, mirror: string): LinkedTopic[] {
  return [...mirroredTopics(image, mirror)].flatMap(([topic, entry]) => {
    const states = topic.partitions.map((_, index) => partitionMirror(image, topic.topicId, index)?.state ?? "STOPPED")
    return states.some((state) => state.startsWith("STOP")) ? [] : [{ ...topic, entry, states }]
  })
}

export const isPaused = ({ states }: LinkedTopic): boolean => states.some((state) => state.startsWith("PAUS"))

export interface SourceTopic {
  readonly name: string
  /** Zero before Apache Kafka 2.8. */
  readonly topicId: string
  readonly partitions: number
  readonly replicationFactor: number
  readonly errorCode: number
}

export interface SourceTopics {
  readonly clusterId: string
  readonly topics: ReadonlyMap<string, SourceTopic>
}

/** Without names: all topics that the link's user may see. */
export function readSourceTopics({ source: { routing } }: LinkRun, names?: readonly string[]): Promise<SourceTopics> {
  return routing.one(routing.begin(), async (call) => {
    const { errorCode, clusterId, brokers, topics } = await routing.topics(names, call)
    accept(errorCode, "the topics of the source")
    const found = topics.map((topic) => ({
      ...topic,
      name: topic.name ?? "",
      partitions: topic.partitions.length,
      replicationFactor: topic.partitions[0]?.replicaNodes.length ?? 0,
    }))
    const value = { clusterId: clusterId ?? "", topics: new Map(found.map((topic) => [topic.name, topic])) }
    // A broker with ZooKeeper knows neither brokers nor topics for a moment after its start.
    return outcome(brokers.length === 0 ? Errors.LEADER_NOT_AVAILABLE : Errors.NONE, "the topics of the source", value)
  })
}

export const hasOtherId = ({ entry }: LinkedTopic, { topicId }: SourceTopic): boolean =>
  entry.sourceTopicId !== zeroUuid && topicId !== zeroUuid && topicId !== entry.sourceTopicId

/** Whether the source still has the topic that this one is a copy of. */
export function isAtSource(topic: LinkedTopic, { clusterId, topics }: SourceTopics): boolean {
  const found = topics.get(topic.name)
  const { chain, atSource } = topic.entry
  return (
    found?.errorCode === Errors.NONE && chain[0] === clusterId && atSource === "present" && !hasOtherId(topic, found)
  )
}

export function checkSourceCluster(topics: readonly LinkedTopic[], clusterId: string): void {
  const other = topics.find(({ entry }) => entry.chain[0] !== clusterId)
  if (other !== undefined)
    throw new Error(
      `bootstrap.servers leads to the cluster ${clusterId}, but ${other.name} is a copy of ${other.entry.chain[0]}. Correct the address, or stop the mirror`,
    )
}

const topicsPerChangeMax = 100

/** Each part of the topics has its own time limit, because creating thousands of them takes long. */
export async function change(
  { name, destination: { routing } }: LinkRun,
  action: Parameters<typeof changeMirror>[3],
  topics: readonly TopicChange[],
): Promise<Result<{ readonly name: string }>[]> {
  const results: Result<{ readonly name: string }>[] = []
  for (const part of chunks(topics, topicsPerChangeMax))
    results.push(...(await changeMirror(routing, routing.begin(), name, action, { topics: part })))
  return results
}

const valuesPerRequestMax = 1000

/** Stores values in the metadata, for the next owner of the link too. Null removes a value. */
export async function remember(run: LinkRun, values: readonly (readonly [string, string | null])[]): Promise<void> {
  const { routing } = run.destination
  for (const part of chunks(values, valuesPerRequestMax))
    await changeMirror(routing, routing.begin(), run.name, "alter", { values: Object.fromEntries(part) })
}

export const remembered = (run: LinkRun) => mirrorByName(run.image(), run.name)?.values ?? new Map<string, string>()

/** While this value exists, the source's offsets replace all offsets that groups have for the topic. */
export const failBackKey = (topic: string): string => `fail-back:${topic}`
