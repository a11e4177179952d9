/**
 * Decides the partitions of the internal topics of a stream application, and the number of its tasks (KIP-1071).
 *
 * The rules and texts are those of Kafka, except that a fixed number of partitions counts only in its own co-partition
 * group.
 */
import { knownTexts } from "../protocol/known-texts.js"
import { compareText } from "./assignor.js"

export interface InternalTopic {
  readonly name: string
  /** 0: derived from the topics that feed it. Changelogs always have 0. */
  readonly partitions: number
  /** 0: the default of the broker. */
  readonly replicationFactor: number
  readonly configs: Readonly<Record<string, string>>
}

/** A part of a topology that runs as one task per partition of its largest source topic. */
export interface SubtopologyTopics {
  /** "0", "1", ... */
  readonly id: string
  /** Without repartition topics. */
  readonly sourceTopics: readonly string[]
  readonly repartitionSourceTopics: readonly InternalTopic[]
  readonly repartitionSinkTopics: readonly string[]
  readonly changelogTopics: readonly InternalTopic[]
  /** Source topics of both kinds that must have the same number of partitions. */
  readonly copartitionGroups: readonly (readonly string[])[]
}

export type ConfiguredTopics =
  | {
      readonly status: "ready" | "missingInternalTopics"
      /** By subtopology id. */
      readonly taskCounts: ReadonlyMap<string, number>
      /** Of all source, repartition and changelog topics. */
      readonly partitions: ReadonlyMap<string, number>
      /** The topics to create, with their numbers of partitions. */
      readonly missing: readonly InternalTopic[]
    }
  | { readonly status: "missingSourceTopics" | "incorrectlyPartitioned"; readonly detail: string }

/** The topology cannot run, whatever topics exist. */
export class InvalidTopologyError extends Error {}

type PartitionsOf = (topic: string) => number | undefined

/** Returns the source topics of both kinds. */
export const inputTopicsOf = (subtopology: SubtopologyTopics): string[] => [
  ...subtopology.sourceTopics,
  ...subtopology.repartitionSourceTopics.map(({ name }) => name),
]

/** `partitionsOf` returns undefined for a topic that does not exist. Errors: `InvalidTopologyError`. */
export function configureTopics(
  subtopologies: readonly SubtopologyTopics[],
  partitionsOf: PartitionsOf,
): ConfiguredTopics {
  const sources = new Set(subtopologies.flatMap(({ sourceTopics }) => sourceTopics))
  const absent = [...sources].filter((topic) => partitionsOf(topic) === undefined).sort(compareText)
  if (absent.length > 0) {
    return { status: "missingSourceTopics", detail: `Source topics ${summaryOfTopics(absent)} are missing.` }
  }

  const repartitions = subtopologies.flatMap(({ repartitionSourceTopics }) => repartitionSourceTopics)
  const internal = new Map(repartitions.map((topic) => [topic.name, topic]))
  const partitions = repartitionCounts(subtopologies, partitionsOf)
  for (const topic of sources) partitions.set(topic, partitionsOf(topic)!)
  const countOf = (topic: string): number => partitionsOf(topic) ?? partitions.get(topic)!
  for (const group of subtopologies.flatMap(({ copartitionGroups }) => copartitionGroups)) {
    const count = commonCount(group, internal, countOf)
    if (typeof count === "string") return { status: "incorrectlyPartitioned", detail: count }
    for (const topic of group) if (internal.get(topic)?.partitions === 0) partitions.set(topic, count)
  }

  const taskCounts = new Map<string, number>()
  for (const subtopology of subtopologies) {
    const count = largest(inputTopicsOf(subtopology).map(countOf))
    if (count === 0) throw new InvalidTopologyError(`No source topics found for subtopology ${subtopology.id}`)
    taskCounts.set(subtopology.id, count)
    for (const topic of subtopology.changelogTopics) {
      // A table can use its source topic as its changelog.
      if (sources.has(topic.name)) continue
      partitions.set(topic.name, Math.max(count, partitions.get(topic.name) ?? 0))
      internal.set(topic.name, topic)
    }
  }

  const missing: InternalTopic[] = []
  for (const topic of internal.values()) {
    const expected = partitions.get(topic.name)!
    const found = partitionsOf(topic.name)
    if (found === undefined) missing.push({ ...topic, partitions: expected })
    else if (found !== expected) {
      const numbers = `expected ${expected}, found ${found}`
      const detail = `${knownTexts.existingTopicDiffers} ${topic.name} has different number of partitions: ${numbers}`
      return { status: "incorrectlyPartitioned", detail }
    }
  }
  return { status: missing.length > 0 ? "missingInternalTopics" : "ready", taskCounts, partitions, missing }
}

const maxNamedTopics = 3

/** Returns the first names, and the number of the others. */
export function summaryOfTopics(names: readonly string[]): string {
  const named = names.slice(0, maxNamedTopics).join(", ")
  return names.length > maxNamedTopics ? `${named} and ${names.length - maxNamedTopics} additional topics` : named
}

const largest = (counts: readonly number[]): number => counts.reduce((a, b) => Math.max(a, b), 0)

/** A repartition topic without a fixed number gets that of the largest known input of its first writer. */
function repartitionCounts(
  subtopologies: readonly SubtopologyTopics[],
  partitionsOf: PartitionsOf,
): Map<string, number> {
  const counts = new Map<string, number>()
  const readers = new Map<string, SubtopologyTopics[]>()
  for (const subtopology of subtopologies) {
    for (const { name, partitions } of subtopology.repartitionSourceTopics) {
      if (partitions > 0) counts.set(name, partitions)
      if (!readers.has(name)) readers.set(name, [])
      readers.get(name)!.push(subtopology)
    }
  }
  // A subtopology without a known input is added again when one becomes known.
  const waiting = new Set(subtopologies)
  const finished = new Set<SubtopologyTopics>()
  for (const subtopology of waiting) {
    waiting.delete(subtopology)
    const count = largest([
      ...subtopology.sourceTopics.map((topic) => partitionsOf(topic)!),
      ...subtopology.repartitionSourceTopics.map(({ name }) => counts.get(name) ?? 0),
    ])
    if (count === 0) continue
    finished.add(subtopology)
    for (const sink of subtopology.repartitionSinkTopics) {
      if (counts.has(sink)) continue
      counts.set(sink, count)
      for (const reader of readers.get(sink) ?? []) if (!finished.has(reader)) waiting.add(reader)
    }
  }
  const failure = "Failed to compute number of partitions for all repartition topics"
  if (subtopologies.some(({ repartitionSinkTopics }) => repartitionSinkTopics.some((sink) => !counts.has(sink)))) {
    throw new InvalidTopologyError(`${failure}. There may be loops in the topology that cannot be resolved.`)
  }
  if ([...readers.keys()].some((topic) => !counts.has(topic))) {
    throw new InvalidTopologyError(`${failure}, because a repartition source topic is never used as a sink topic.`)
  }
  return counts
}

/** Returns the number of partitions of a co-partition group, or the reason why there is none. */
function commonCount(
  group: readonly string[],
  repartitions: ReadonlyMap<string, InternalTopic>,
  countOf: (topic: string) => number,
): number | string {
  const external = group.filter((topic) => !repartitions.has(topic))
  const fixed = group.filter((topic) => (repartitions.get(topic)?.partitions ?? 0) > 0)
  const deciding = external.length > 0 ? external : fixed
  if (deciding.length === 0) return largest(group.map(countOf))
  const count = countOf(deciding[0]!)
  if (deciding.some((topic) => countOf(topic) !== count)) {
    const named = [...new Set(external.length > 0 ? external : group)].sort(compareText)
    const counts = named.map((topic) => `${topic}=${countOf(topic)}`).join(", ")
    return `Following topics do not have the same number of partitions: [{${counts}}]`
  }
  const other = fixed.find((topic) => countOf(topic) !== count)
  if (other === undefined) return count
  return (
    `Number of partitions [${countOf(other)}] of repartition topic [${other}] ` +
    `doesn't match number of partitions [${count}] of the source topic.`
  )
}
