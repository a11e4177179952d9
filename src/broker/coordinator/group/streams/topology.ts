/** The topology of a streams group: checks it, and finds its tasks and missing topics in the cluster metadata. */
import {
  type ConfiguredTopics,
  configureTopics,
  inputTopicsOf,
  type InternalTopic,
  InvalidTopologyError,
  type SubtopologyTopics,
} from "../../../../core/assignment/streams-topology.js"
import type { MetadataImage } from "../../../metadata/image.js"
import type { MetadataHashes } from "../consumer/metadata-hash.js"
import type { GroupRecordOf } from "../group-records.js"

/** The same in a request and in a record. */
export type TopologyValue = NonNullable<GroupRecordOf<"StreamsGroupTopology">["value"]>
type Subtopology = TopologyValue["subtopologies"][number]
export type TopicInfo = Subtopology["stateChangelogTopics"][number]

/** Limit for the names of topics and the entries of co-partition groups in one topology. */
export const topologyTopicsMax = 20_000
/** Limit for one group. A member may get all tasks, and its records must fit into one batch. */
export const groupTasksMax = 50_000

export interface Configuration {
  readonly topics: ConfiguredTopics | { readonly status: "invalid"; readonly detail: string }
  readonly metadataHash: number
}

interface Named {
  readonly sourceTopics: readonly string[]
  readonly repartitionSinkTopics: readonly string[]
  readonly repartitionSourceTopics: readonly { readonly name: string }[]
  readonly stateChangelogTopics: readonly { readonly name: string }[]
}

/** Returns the topics of all kinds. A name can occur more than once. */
export const topicsOfTopology = (subtopologies: readonly Named[]): string[] =>
  subtopologies.flatMap((each) => [
    ...each.sourceTopics,
    ...each.repartitionSinkTopics,
    ...[...each.repartitionSourceTopics, ...each.stateChangelogTopics].map(({ name }) => name),
  ])

/** Returns why no cluster can run the topology. */
export function topologyProblem({ subtopologies }: TopologyValue): string | undefined {
  const ids = new Set<string>()
  let size = topicsOfTopology(subtopologies).length
  for (const subtopology of subtopologies) {
    const { subtopologyId: id, sourceTopics, repartitionSourceTopics } = subtopology
    if (ids.has(id)) return `Subtopology ${id} is defined more than once.`
    ids.add(id)
    if (sourceTopics.length + repartitionSourceTopics.length === 0)
      return `No source topics found for subtopology ${id}`
    const changelog = subtopology.stateChangelogTopics.find(({ partitions }) => partitions !== 0)
    if (changelog !== undefined) {
      const { name, partitions } = changelog
      return `Changelog topic ${name} must have an undefined partition count, but it is set to ${partitions}.`
    }
    const negative = repartitionSourceTopics.find(({ partitions }) => partitions < 0)
    if (negative !== undefined) return `Repartition topic ${negative.name} has a negative partition count.`
    for (const group of subtopology.copartitionGroups) {
      size += 1 + group.sourceTopics.length + group.repartitionSourceTopics.length
      if (
        group.sourceTopics.some((index) => sourceTopics[index] === undefined) ||
        group.repartitionSourceTopics.some((index) => repartitionSourceTopics[index] === undefined)
      )
        return `A copartition group of subtopology ${id} refers to a topic that the subtopology does not have.`
    }
  }
  if (size <= topologyTopicsMax) return undefined
  return `The topology names topics more than ${topologyTopicsMax} times. Split it into several applications.`
}

const internalTopic = ({ name, partitions, replicationFactor, topicConfigs }: TopicInfo): InternalTopic => ({
  name,
  partitions,
  replicationFactor,
  configs: Object.fromEntries(topicConfigs.map(({ key, value }) => [key, value])),
})

const subtopologyTopics = (each: Subtopology): SubtopologyTopics => ({
  id: each.subtopologyId,
  sourceTopics: each.sourceTopics,
  repartitionSourceTopics: each.repartitionSourceTopics.map(internalTopic),
  repartitionSinkTopics: each.repartitionSinkTopics,
  changelogTopics: each.stateChangelogTopics.map(internalTopic),
  copartitionGroups: each.copartitionGroups.map((group) => [
    ...group.sourceTopics.flatMap((index) => each.sourceTopics[index] ?? []),
    ...group.repartitionSourceTopics.flatMap((index) => each.repartitionSourceTopics[index]?.name ?? []),
  ]),
})

/** A text that is equal for equal topologies. The order of lists does not count. */
function identityOf(subtopologies: readonly SubtopologyTopics[]): string {
  const sorted = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map((each) => JSON.stringify(sorted(each))).sort()
    if (typeof value !== "object" || value === null) return value
    return Object.entries(value)
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([name, each]) => [name, sorted(each)])
  }
  return JSON.stringify(sorted(subtopologies))
}

export class Topology {
  readonly subtopologies: ReadonlyMap<string, SubtopologyTopics>
  /** The subtopology that reads each source or repartition topic. */
  readonly readers = new Map<string, string>()
  #known: { readonly of: MetadataImage["topics"]; readonly configuration: Configuration } | undefined

  constructor(readonly value: TopologyValue) {
    this.subtopologies = new Map(value.subtopologies.map((each) => [each.subtopologyId, subtopologyTopics(each)]))
    for (const [id, each] of this.subtopologies) for (const topic of inputTopicsOf(each)) this.readers.set(topic, id)
  }

  get epoch(): number {
    return this.value.epoch
  }

  equals(value: TopologyValue): boolean {
    const others = value.subtopologies.map(subtopologyTopics)
    return value.epoch === this.epoch && identityOf(others) === identityOf([...this.subtopologies.values()])
  }

  /** Computed once for each state of the topics. */
  configuredIn(image: MetadataImage, hashes: MetadataHashes): Configuration {
    if (this.#known?.of !== image.topics) {
      const metadataHash = hashes.of(image, new Set(topicsOfTopology(this.value.subtopologies)))
      this.#known = { of: image.topics, configuration: { topics: this.#configure(image), metadataHash } }
    }
    return this.#known.configuration
  }

  #configure({ topics }: MetadataImage): Configuration["topics"] {
    try {
      const configured = configureTopics(
        [...this.subtopologies.values()],
        (name) => topics.get(name)?.partitions.length,
      )
      const tasks = "taskCounts" in configured ? [...configured.taskCounts.values()].reduce((a, b) => a + b, 0) : 0
      if (tasks <= groupTasksMax) return configured
      const detail = `The topology has ${tasks} tasks, and the limit is ${groupTasksMax}. Use fewer partitions.`
      return { status: "incorrectlyPartitioned", detail }
    } catch (error) {
      if (error instanceof InvalidTopologyError) return { status: "invalid", detail: error.message }
      throw error
    }
  }

  /** Returns the partitions that these tasks read. */
  partitionsOf(
    tasks: readonly { readonly subtopologyId: string; readonly partitions: readonly number[] }[],
    image: MetadataImage,
  ): { topic: string; partitions: number[] }[] {
    return tasks.flatMap(({ subtopologyId, partitions }) => {
      const subtopology = this.subtopologies.get(subtopologyId)
      return (subtopology === undefined ? [] : inputTopicsOf(subtopology)).flatMap((topic) => {
        const existing = partitions.filter((each) => image.topics.get(topic)?.partitions[each] !== undefined)
        return existing.length === 0 ? [] : { topic, partitions: existing }
      })
    })
  }
}
