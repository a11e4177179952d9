/** A topology: the sources of an application, and through them all its operators. */
import type { Env } from "../../core/env/env.js"
import { type AtStop, TopologyError } from "../errors.js"
import { compile } from "../plan/compile.js"
import { describe, type TopologyDescription } from "../plan/describe.js"
import { Graph, type Start, type TimestampExtractor, type Writer } from "../plan/graph.js"
import type { Plan } from "../plan/plan.js"
import { StreamsCore } from "../runtime/core.js"
import type { StreamsConfig } from "../runtime/options.js"
import { type Flow, pathOf, sourceNode, type TopicLike, topicUse } from "./flow.js"
import { checkOptions, type Named, type TableOptions, tableOptionNames } from "./options.js"
import { Stream } from "./stream.js"
import { GlobalTable, Table } from "./table.js"
import { type AnyTableOptions, tableOfRecords, tableSpec } from "./table-node.js"
import type { Renewable } from "../../client/options/renewable.js"

/** A `Topic` whose codecs return these keys and values. */
export interface SourceTopic<K, V> {
  readonly name: string
  readonly codecs: {
    readonly key: { decode(bytes: Buffer): K | Promise<K> }
    readonly value: { decode(bytes: Buffer): V | Promise<V> }
  }
}

export interface SourceOptions<K, V> extends Named {
  /** Returns the time of a record in milliseconds. A negative time drops the record. Default: its timestamp. */
  readonly timestamp?: TimestampExtractor<K, V> | undefined
  /** The start without a committed offset. Default: "earliest" for a table, otherwise `from` of the application. */
  readonly from?: Start | undefined
}

export class Topology {
  readonly #graph = new Graph()
  readonly #sources = new Map<string, Flow>()

  #startAt(topic: string, from: Start | undefined): void {
    if (from === undefined) return
    if (from !== "earliest" && from !== "latest")
      throw new TopologyError(`from: "${String(from)}" is not one of earliest, latest`)
    if ((this.#graph.starts.get(topic) ?? from) !== from)
      throw new TopologyError(`the topic ${topic} is read once, so its sources need the same option \`from\``)
    this.#graph.starts.set(topic, from)
  }

  #source(given: unknown, options: SourceOptions<never, never>): Flow {
    const topics = ([given].flat() as TopicLike[]).map(topicUse)
    const [first] = topics
    if (first === undefined) throw new TopologyError("stream needs at least one topic")
    for (const { name } of topics) this.#startAt(name, options.from)
    const timestamp = options.timestamp as TimestampExtractor | undefined
    const names = pathOf(...topics.map(({ name }) => name))
    const path = options.name ?? names
    const known = this.#sources.get(names)
    const source = known?.node.source
    if (
      source?.timestamp === timestamp &&
      source?.topics.every(({ key, value }, index) => key === topics[index]?.key && value === topics[index].value)
    )
      return { ...known!, path }
    const hasOneKeyCodec = topics.every(({ key }) => key === first.key)
    const flow = {
      graph: this.#graph,
      node: this.#graph.add(sourceNode(pathOf(path, "source"), topics, timestamp)),
      path,
      key: hasOneKeyCodec ? first.key : undefined,
      value: topics.every(({ value }) => value === first.value) ? first.value : undefined,
      isRekeyed: !hasOneKeyCodec,
    }
    this.#sources.set(names, flow)
    return flow
  }

  /** The records of one topic or of several. Key and value can be null, as in the topic. */
  stream<K, V>(
    topic: SourceTopic<K, V> | readonly SourceTopic<K, V>[],
    options: SourceOptions<NoInfer<K>, NoInfer<V>> = {},
  ): Stream<K | null, V | null> {
    checkOptions("stream", options, ["name", "timestamp", "from"])
    return new Stream(this.#source(topic, options as SourceOptions<never, never>))
  }

  /** The last value of each key of a topic. Each task has the rows of its partition. */
  table<K, V>(
    topic: SourceTopic<K, V>,
    options: SourceOptions<NoInfer<K>, NoInfer<V>> & TableOptions<NoInfer<K>, NoInfer<V>> = {},
  ): Table<K, V> {
    checkOptions("table", options, [...tableOptionNames, "timestamp", "from"])
    const flow = this.#source(topic, options as SourceOptions<never, never>)
    this.#graph.tableTopics.add(topic.name)
    return new Table(tableOfRecords(flow, options.name ?? pathOf(flow.path, "table"), options as AnyTableOptions))
  }

  /** The last value of each key of a topic. Each process reads all partitions before it processes other records. */
  globalTable<K, V>(
    topic: SourceTopic<K, V>,
    options: Pick<TableOptions<NoInfer<K>, NoInfer<V>>, "name" | "store" | "key" | "value" | "storage"> = {},
  ): GlobalTable<K, V> {
    checkOptions("globalTable", options, ["name", "store", "key", "value", "storage"])
    const use = topicUse(topic as TopicLike)
    const store = tableSpec(options.name ?? pathOf(use.name, "global"), options as AnyTableOptions, use)
    this.#graph.globalTables.push({ source: this.#graph.named(sourceNode(options.name ?? store.name, [use])), store })
    return new GlobalTable(this.#graph, store)
  }

  /** Describes the operators, topics and stores, as text and as a Mermaid diagram. Errors: TopologyError. */
  describe(applicationId = "app"): TopologyDescription {
    return describe(this.plan(applicationId))
  }

  /** @internal By topic: joins wait until these applications have processed the earlier records. */
  waitFor(writers: ReadonlyMap<string, Writer>): void {
    this.#graph.writers = writers
  }

  /** @internal For SQL, where a row whose key is NULL belongs to no group and to no table. */
  dropNullKeys(): void {
    this.#graph.dropsNullKeys = true
  }

  /** @internal */
  replaceStop(atStop: AtStop): void {
    this.#graph.atStop = atStop
  }

  /** @internal Errors: TopologyError. */
  plan(applicationId: string): Plan {
    return compile(this.#graph, applicationId)
  }

  /** @internal For `ottla/testing`, which does not load this code itself. Errors: ConfigError; TopologyError. */
  application(env: Env, options: Renewable<StreamsConfig>): StreamsCore {
    return new StreamsCore(env, this, options)
  }
}

export const topology = (): Topology => new Topology()
