/**
 * Refuses a new application whose source topics have equal keys in different partitions.
 *
 * A task has one partition of each topic, so an aggregation, a join or a table would see only a part of the records of
 * a key. Producers with different partitioners cause this, and so do added partitions and other bytes for equal keys.
 */
import { jsonCodecs } from "../../client/typed/codec-origins.js"
import { StreamsError } from "../errors.js"
import { type GraphNode, internalName, sourcesOf, type TopicUse } from "../plan/graph.js"
import type { Plan, Subtopology } from "../plan/plan.js"
import type { AnyCodec } from "../stores/store-codec.js"
import type { EarlierRun } from "./earlier-run.js"
import { separatedKeys } from "./equal-keys.js"
import { builtInNames } from "./formats.js"
import { type SampledKey, sampleKeys } from "./key-samples.js"

/** With a store, these operators need all records of a key. A processor may keep its state by partition on purpose. */
const keyedKinds = [
  ...["count", "reduce", "aggregate", "join", "leftJoin", "outerJoin"],
  ...["table", "filter", "mapValues", "suppress"],
]

const orderedTable = 'toTable({ versioned: "1h" })'

/** For the messages that advise a repartition. */
export const tableRemedy = `For a table, write stream(topic, { from: "earliest" }).repartition().${orderedTable}`

/** Another partitioner agrees with murmur2 on the sampled keys with a chance below 2 to the power of minus this. */
const evidenceBitsMin = 30

/** Topics whose equal keys must be in partitions with the same number. */
interface Group {
  readonly sources: readonly TopicUse[]
  /** A repartition topic that places its keys by murmur2. */
  readonly hashedTopic: string | undefined
  /** Of the operators that need this. */
  readonly changelogs: string[]
  /** Of their stores. */
  readonly keyCodecs: AnyCodec[]
}

function groupsOf({ applicationId }: Plan, { nodes, stores, copartitionGroups }: Subtopology): Group[] {
  const nameOf = (use: TopicUse): string => internalName(applicationId, use)
  // The store of a global table is not among `stores`.
  const storesOf = (node: GraphNode) => stores.filter(({ spec }) => node.stores?.().includes(spec))
  const inputs = sourcesOf(nodes)
  const groups = new Map<string, Group>()
  for (const node of nodes.filter((each) => keyedKinds.includes(each.kind) && storesOf(each).length > 0)) {
    const own = sourcesOf([node]).map(nameOf)
    const names = [...own, ...copartitionGroups.filter((group) => own.some((name) => group.includes(name))).flat()]
    const uses = inputs.filter((use) => names.includes(nameOf(use)))
    const hashed = uses.find(({ isInternal, hasPartitioner }) => isInternal && !hasPartitioner)
    const sources = uses.filter(({ isInternal }) => !isInternal)
    const id = uses.map(nameOf).join()
    if (!groups.has(id))
      groups.set(id, { sources, hashedTopic: hashed && nameOf(hashed), changelogs: [], keyCodecs: [] })
    groups.get(id)!.changelogs.push(...storesOf(node).flatMap(({ changelog }) => changelog ?? []))
    const parts = storesOf(node).flatMap(({ spec }) => spec.parts ?? [])
    groups.get(id)!.keyCodecs.push(...parts.flatMap(({ part, codec }) => (part === "key" ? [codec.given] : [])))
  }
  return [...groups.values()]
}

/**
 * A source can be without an offset because it had no records. The changelogs then tell that the operators are not new:
 * they are created after this check, so a refused start leaves none.
 */
async function hasRun(run: EarlierRun, { sources, changelogs }: Group): Promise<boolean> {
  const processed = await Promise.all(sources.map(({ name }) => run.hasProcessed(name)))
  return !processed.includes(false) || (processed.includes(true) && changelogs.every((name) => run.topics.has(name)))
}

/** Members of an earlier version without these operators have not created their changelogs. */
async function runsElsewhere(run: EarlierRun, { changelogs }: Group): Promise<boolean> {
  if (!(await run.hasMembers())) return false
  const topics = new Set((await run.admin.listTopics()).map(({ name }) => name))
  return changelogs.every((name) => topics.has(name))
}

const placeOf = ({ topic, partition, offset }: SampledKey): string => `offset ${offset} of ${topic}-${partition}`

function splitKey(keys: readonly SampledKey[]): string | undefined {
  const seen = new Map<string, SampledKey>()
  for (const key of keys) {
    const first = seen.get(key.id) ?? key
    if (first.partition !== key.partition)
      return `the records at ${placeOf(first)} and at ${placeOf(key)} have the same key`
    seen.set(key.id, first)
  }
  return undefined
}

function problemOf(run: EarlierRun, group: Group, samples: ReadonlyMap<string, SampledKey[]>): string | undefined {
  const topics = group.sources.map(({ name }) => name)
  const isHashed = (topic: string): boolean => {
    const keys = samples.get(topic)!
    // The windows of one key are in one partition, so they count once.
    const bits = new Set(keys.map(({ hash }) => hash)).size * Math.log2(run.topics.get(topic)!)
    return bits >= evidenceBitsMin && keys.every((key) => key.isHashed)
  }
  const keys = topics.flatMap((topic) => samples.get(topic)!)
  const [hashedTopic, misplaced] = [group.hashedTopic ?? topics.find(isHashed), keys.find((key) => !key.isHashed)]
  if (hashedTopic === undefined || misplaced === undefined) return splitKey(keys)
  return (
    splitKey(keys) ??
    `the key at ${placeOf(misplaced)} is not in the partition that murmur2 chooses, unlike the keys of the topic ${hashedTopic}`
  )
}

/** A built-in codec has only one form for each key. */
const mayHaveOtherBytes = ({ sources }: Group): boolean =>
  sources.length > 1 && sources.some(({ key }) => key !== sources[0]!.key || !builtInNames.has(key))

const namesOf = ({ sources }: Group): string => sources.map(({ name }) => name).join(" and ")

function bytesRefusal(run: EarlierRun, group: Group, samples: ReadonlyMap<string, SampledKey[]>): string | undefined {
  if (!mayHaveOtherBytes(group)) return undefined
  const { sources, keyCodecs } = group
  const pair = separatedKeys({
    samples: sources.map(({ name }) => samples.get(name)!),
    partitions: run.topics.get(sources[0]!.name)!,
    keepsOrder: keyCodecs.length > 0 && keyCodecs.every((codec) => jsonCodecs.has(codec)),
  })
  if (pair === undefined) return undefined
  return (
    `the records at ${placeOf(pair[0])} and at ${placeOf(pair[1])} have equal keys with other bytes, so a join or an ` +
    "aggregation would not bring them together. Schema ids, spaces in JSON or the order of fields cause this. " +
    `Read ${namesOf(group)} with stream(topic).selectKey(fn), and ${orderedTable} for a table. ` +
    "Use one function that builds the key again, such as (_, { shop, id }) => ({ shop, id })"
  )
}

function placesRefusal(run: EarlierRun, group: Group, samples: ReadonlyMap<string, SampledKey[]>): string | undefined {
  const problem = problemOf(run, group, samples)
  if (problem === undefined) return undefined
  return (
    `${problem}. An aggregation, a join or a table would miss records, because it needs equal keys in partitions ` +
    "with the same number. Producers with different partitioners, or added partitions, cause this. " +
    `Read ${namesOf(group)} with stream(topic).repartition(). ${tableRemedy}. ` +
    "In SQL, read a copy from CREATE ... AS SELECT"
  )
}

/** An application that has run is not checked. Errors: StreamsError; those of the client. */
export async function checkPlacedKeys(run: EarlierRun, plan: Plan): Promise<void> {
  const groups: Group[] = []
  for (const group of plan.subtopologies.flatMap((each) => groupsOf(plan, each))) {
    const isAtRisk = mayHaveOtherBytes(group) || group.sources.some(({ name }) => run.topics.get(name)! > 1)
    if (isAtRisk && !(await hasRun(run, group))) groups.push(group)
  }
  if (groups.length === 0) return
  const sources = groups.flatMap((group) => group.sources)
  const decoded = groups.filter(mayHaveOtherBytes).flatMap((group) => group.sources)
  const samples = await sampleKeys(run, plan, sources, decoded)
  for (const group of groups) {
    // The remedy for other bytes also places the keys, so it comes first.
    const text = bytesRefusal(run, group, samples) ?? placesRefusal(run, group, samples)
    if (text === undefined) continue
    // Another process has read an earlier sample and runs. A refusal would leave it alone until the next start.
    if (!(await runsElsewhere(run, group))) throw new StreamsError("INCOMPATIBLE_KEYS", text)
    run.client.cluster.env.log.log("warn", `${text}. Then run: ottla streams reset ${plan.applicationId}`)
  }
}
