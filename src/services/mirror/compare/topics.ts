/** Pairs the topics and partitions of two clusters, and reports those that only one has. */
import type { Admin } from "../../../client/admin/admin.js"
import { schemasTopic } from "../../../client/admin/mirror-gate.js"
import { matching, patternsOf, topicFilter } from "../../../client/admin/mirror-rules.js"
import { nameOf, type TopicPartition } from "../../../client/cluster/routing.js"
import { ClientError } from "../../../client/errors.js"
import { mirrorText } from "../../../core/config/mirror-configs.js"
import { counted } from "./findings.js"
import type { Comparing, TopicPair } from "./subject.js"

export async function pairTopics({ subject, request, isFailBack, found }: Comparing): Promise<TopicPair[]> {
  const sources = await subject.source.listTopics()
  const own = new Map((await subject.destination.listTopics()).map((topic) => [topic.name, topic]))
  const isSelected = matching(request.topics)
  const isEligible = topicFilter(request.topics, patternsOf(mirrorText(subject.settings, "mirror.topics.exclude")))
  const pairs: TopicPair[] = []
  for (const source of sources) {
    const name = subject.nameHere(source.name)
    const here = own.get(name)
    own.delete(name)
    if (!(subject.isCopying(name) ? isSelected : isEligible)(source.name)) continue
    const copy = here && subject.copyOf(source, here)
    if (here === undefined || copy === undefined) {
      if (source.name === schemasTopic) continue
      const absent = isFailBack ? "it is new here" : "only the source has it"
      const isWanted = !isFailBack && subject.wants(source.name)
      found.add("topic", name, here === undefined ? absent : "the topic here is no copy of the source's", isWanted)
    } else if (request.purpose === "compare" || isFailBack === (copy.state === "apart")) {
      pairs.push({ ...copy, source, here })
      const counts = `it has ${counted(here.partitions, "partition")} here and ${source.partitions} in the source`
      if (here.partitions !== source.partitions)
        found.add("topic", name, `${counts}, so keys go to other partitions`, !isFailBack)
      if (here.replicationFactor < source.replicationFactor)
        found.note(
          "topic",
          name,
          `it has ${counted(here.replicationFactor, "replica")} here and ${source.replicationFactor} in the source`,
        )
    }
  }
  for (const name of own.keys())
    if (subject.isCopying(name) && isSelected(name))
      found.harm("unread", `topic ${name}`, "the source has deleted it, or hides it from the mirror's user")
    else if (isEligible(name) && name !== schemasTopic) found.note("topic", name, "the source lacks it. It stays here")
  found.compared.push(`topics: ${pairs.length} of those that the mirror's user can see, with their settings`)
  return pairs
}

export interface LogRange extends TopicPartition {
  readonly start: number
  /** Where the first open transaction begins, or the end. */
  readonly stable: number
  readonly end: number
}

export interface PartitionPair {
  readonly name: string
  readonly topic: TopicPair
  readonly source: LogRange
  readonly here: LogRange
  readonly isExact: boolean
  /** Offsets of the source: its records below the first were copied, and those below the second can be read in both. */
  readonly copiedEnd: number
  readonly readableEnd: number
  /** Where a consumer here gets what it would get at this offset of the source. Undefined: unknown. */
  offsetHere(offset: number): number | undefined
  /** The offset of the copy of a record. Undefined: unknown, for example because MirrorMaker 2 has copied it. */
  locate(offset: number): number | undefined
}

export async function readRanges(
  admin: Admin,
  partitions: readonly TopicPartition[],
): Promise<(LogRange | ClientError)[]> {
  const starts = await admin.listOffsets(partitions.map((each) => ({ ...each, at: "earliest" })))
  const stables = await admin.listOffsets(partitions, { readCommitted: true })
  return (await admin.listOffsets(partitions)).map((end, index) => {
    const [start, stable] = [starts[index]!, stables[index]!]
    if (start.error || stable.error || end.error) return (start.error ?? stable.error ?? end.error)!
    return {
      ...partitions[index]!,
      start: Number(start.offset),
      stable: Number(stable.offset),
      end: Number(end.offset),
    }
  })
}

export async function pairPartitions(
  { subject, found }: Comparing,
  topics: readonly TopicPair[],
): Promise<PartitionPair[]> {
  const all = topics.flatMap((topic) =>
    Array.from({ length: Math.min(topic.source.partitions, topic.here.partitions) }, (_, partition) => ({
      topic,
      source: { topic: topic.source.name, partition },
      here: { topic: topic.here.name, partition },
      copy: topic.partition(partition),
    })),
  )
  await subject.committed?.()
  // The copy is read first, so that it is never ahead only because time has passed.
  const own = await readRanges(
    subject.destination,
    all.map(({ here }) => here),
  )
  const sources = await readRanges(
    subject.source,
    all.map(({ source }) => source),
  )
  return all.flatMap(({ topic, copy, here: place }, index): PartitionPair[] => {
    const [name, source, here] = [nameOf(place), sources[index]!, own[index]!]
    if (source instanceof ClientError) found.harm("unread", name, `in the source: ${source.message}`)
    else if (here instanceof ClientError) found.harm("unread", name, here.message)
    else if (copy === undefined)
      found.harm(
        "records",
        name,
        `it is unknown which of the ${counted(here.end - here.start, "offset")} here the source has`,
      )
    else {
      const { runs } = copy
      const isExact = runs === undefined
      const copiedEnd = Math.min(copy.copiedEnd, source.end, isExact ? here.end : Infinity)
      const readableEnd = Math.min(copiedEnd, source.stable, isExact ? here.stable : Infinity)
      const offsetHere = (offset: number): number | undefined => (isExact ? offset : runs.translate(offset, here.start))
      const locate = (offset: number): number | undefined => (isExact ? offset : runs.locate(offset))
      return [{ name, topic, source, here, isExact, copiedEnd, readableEnd, offsetHere, locate }]
    }
    return []
  })
}
