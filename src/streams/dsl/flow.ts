/** Adds the nodes of streams to a graph: sources, sinks and repartition topics. */
import { createHash } from "node:crypto"
import { string } from "../../client/typed/codecs.js"
import type { WindowedCodec } from "../codecs.js"
import { type Message, message, type Processor, type Step } from "../engine/step.js"
import { TopologyError } from "../errors.js"
import { keyAndValue, StoredCodec, stored } from "../formats/stored-codec.js"
import { withoutKey } from "../operators/missing-keys.js"
import { type SinkSettings, sink } from "../operators/sink.js"
import type { Graph, GraphNode, TimestampExtractor, TopicUse } from "../plan/graph.js"
import { defaultCodec } from "../default-codec.js"
import { type AnyCodec, isSynchronous } from "../stores/store-codec.js"

/** A node, and what is known about its records. */
export interface Flow {
  readonly graph: Graph
  readonly node: GraphNode
  /** The start of default names. Operators without state or name do not change it, so adding one renames nothing. */
  readonly path: string
  /** Undefined: a function has made the keys or values. */
  readonly key: AnyCodec | undefined
  readonly value: AnyCodec | undefined
  /** A record may be in another partition than its key belongs to. */
  readonly isRekeyed: boolean
}

/** What the operators need of a `Topic` of the client. */
export interface TopicLike {
  readonly name: string
  readonly codecs: { readonly key: AnyCodec; readonly value: AnyCodec }
}

const pathCharactersMax = 100

/** A long path is cut and gets a hash, so that it fits into the name of a topic. */
export function pathOf(...parts: readonly string[]): string {
  const path = parts.join("-")
  if (path.length <= pathCharactersMax) return path
  return `${path.slice(0, pathCharactersMax - 9)}-${createHash("sha256").update(path).digest("hex").slice(0, 8)}`
}

export function topicUse(topic: TopicLike): TopicUse {
  if (typeof topic?.name !== "string" || typeof topic.codecs?.key?.decode !== "function" || !topic.codecs.value)
    throw new TopologyError('a topic needs its codecs. Create it with topic("name", { key: string, value: json() })')
  return { name: topic.name, isInternal: false, ...topic.codecs }
}

export const sourceNode = (name: string, topics: readonly TopicUse[], timestamp?: TimestampExtractor): GraphNode => ({
  name,
  kind: "source",
  parents: [],
  source: { topics, timestamp },
  create: () => [],
})

export const addNode = (flow: Flow, kind: string, name: string | undefined, create: GraphNode["create"]): GraphNode =>
  flow.graph.add({ name: name ?? pathOf(flow.path, kind), kind, parents: [flow.node], create })

export function addSink(
  graph: Graph,
  parent: GraphNode,
  name: string,
  topic: TopicUse | undefined,
  settings: SinkSettings,
): void {
  const target = { topic, hasPartitioner: settings.partitionOf !== undefined }
  graph.add({ name, kind: "sink", parents: [parent], sink: target, create: (step) => sink(step, settings) })
}

/** Writes the records of `parent` to an internal topic, and returns the node that reads them. */
export function through(
  graph: Graph,
  parent: GraphNode,
  topic: Omit<TopicUse, "isInternal">,
  partitionOf?: SinkSettings["partitionOf"],
): GraphNode {
  const use = { ...topic, isInternal: true, hasPartitioner: partitionOf !== undefined }
  addSink(graph, parent, `${topic.name}-sink`, use, { topicOf: () => use, partitionOf })
  return graph.add(sourceNode(`${topic.name}-source`, [use]))
}

export interface Repartitioning {
  readonly key?: AnyCodec | undefined
  readonly value?: AnyCodec | undefined
  readonly partitions?: number | undefined
  readonly partitionOf?: SinkSettings["partitionOf"]
  /** For records without a key. A join drops them if only a partner would give them a result. Default: they fail. */
  readonly nullKeys?: "pass" | "drop"
}

export function repartitioned(flow: Flow, name: string, options: Repartitioning = {}): Flow {
  const { key = flow.key ?? defaultCodec, partitions, nullKeys } = options
  const topic = `${name}-repartition`
  const waits = options.value !== undefined && !isSynchronous(options.value)
  const values = waits ? new StoredCodec(topic, options.value!, "fixed") : stored(topic, options.value, flow.value)
  const parts = keyAndValue(new StoredCodec(topic, key, "fixed"), values)
  const use = { name: topic, key: parts[0].codec.ofTopic, value: waits ? values.ofTopic : values, partitions, parts }
  const withKey =
    (step: Step): Processor =>
    (record) => {
      if (record.key !== null) step.forward(record)
      else if (nullKeys === "drop") step.counts.drop("null key")
      else withoutKey(step, record)
    }
  const parent = nullKeys === "pass" ? flow.node : addNode(flow, "filter", `${name}-repartition-filter`, withKey)
  const node = through(flow.graph, parent, use, options.partitionOf)
  return { ...flow, node, key, value: values.given, isRekeyed: false }
}

/** Returns a flow whose records are in the partitions of their keys. */
export const byKey = (flow: Flow, name: string, options?: Repartitioning): Flow =>
  flow.isRekeyed ? repartitioned(flow, name, options) : flow

/**
 * Requires that the records of these nodes with the same key are in the same task. Errors: TopologyError if their keys
 * would have different bytes, and so different partitions.
 */
export function copartition(name: string, sides: readonly Pick<Flow, "graph" | "node" | "key">[]): void {
  const codecs = sides
    .map(({ key }) => (key as Partial<WindowedCodec<unknown>> | undefined)?.inner ?? key)
    .map((key) => (key instanceof StoredCodec ? key.unrecorded : key))
  if (
    codecs.includes(defaultCodec) &&
    codecs.some((codec) => ![defaultCodec, string, undefined].includes(codec as never))
  )
    throw new TopologyError(
      `${name} would not find equal keys: one side has the default codec for its keys, and another has its own. ` +
        "Give the operator that has repartitioned the first side the same codec, with the option `key`",
    )
  sides[0]!.graph.copartitioned.push(sides.map(({ node }) => node))
}

export function sameTopology(one: { readonly graph: Graph }, other: { readonly graph: Graph }): void {
  if (one.graph !== other.graph)
    throw new TopologyError("streams and tables of different topologies cannot be combined")
}

export const withValue = ({ key, timestamp, headers }: Message, value: unknown): Message =>
  message(key, value, timestamp, headers)
