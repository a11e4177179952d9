/** Declares the nodes and stores of a topology while it is built. */
import type { ConsumerRecord } from "../../client/record.js"
import type { Processor, Step } from "../engine/step.js"
import type { AtStop } from "../errors.js"
import type { StoredPart } from "../formats/stored-codec.js"
import type { ByteStore } from "../state/byte-store.js"
import type { StoreAccess } from "../stores/logged-store.js"
import type { AnyCodec } from "../stores/store-codec.js"
import type { Time } from "../../client/options/time.js"

export type StoreKind = "keyValue" | "versioned" | "window" | "session" | "internal"

/** Where reading starts in a partition without a committed offset. */
export type Start = "earliest" | "latest"

export interface StoreSettings {
  readonly name: string
  /** false: no changelog. */
  readonly logged?: boolean | undefined
  readonly storage?: "memory" | "disk" | undefined
  /** Settings of the changelog topic, which replace the defaults. */
  readonly topicConfigs?: Readonly<Record<string, string>> | undefined
}

/** Describes a store. Each task opens its own instance. */
export interface StoreSpec<Store = unknown> extends StoreSettings {
  /** "internal": the format of one operator, which cannot be queried. */
  readonly kind: StoreKind
  /** The codecs of keys, without a window, and of values. Undefined for internal stores. */
  readonly codecs: { readonly key: AnyCodec; readonly value: AnyCodec } | undefined
  /** @internal All codecs that have a part in its bytes. */
  readonly parts?: readonly StoredPart[]
  readonly topicConfigs: Readonly<Record<string, string>>
  /** @internal What its entries mean, if `kind` does not say enough. It is stored, so the text must not change. */
  readonly shape?: string
  /** Its entries are removed as the stream time advances. */
  readonly expires?: boolean
  /** @internal The application deletes the old records of its changelog, in place of `retention.ms`. */
  readonly isTrimmed?: boolean
  open(access: StoreAccess): Store
  restorer(bytes: ByteStore): (record: ConsumerRecord) => void
}

export interface TopicUse {
  /** For an internal topic: without the application id. */
  readonly name: string
  readonly isInternal: boolean
  readonly key: AnyCodec
  readonly value: AnyCodec
  /** Only for internal topics. Undefined: as many as the topics that feed it. */
  readonly partitions?: number | undefined
  /** Only for internal topics: a function chooses the partitions. */
  readonly hasPartitioner?: boolean
  /** @internal Only for repartition topics. */
  readonly parts?: readonly StoredPart[]
}

export interface SourceRecord<K, V> {
  readonly topic: string
  readonly key: K | null
  readonly value: V | null
  readonly timestamp: number
  readonly headers: ConsumerRecord["headers"]
}

export type TimestampExtractor<K = unknown, V = unknown> = (record: SourceRecord<K, V>, partitionTime: number) => Time

export interface GraphNode {
  /** Unique in the topology. */
  readonly name: string
  /** The operator, such as "filter". */
  readonly kind: string
  readonly parents: readonly GraphNode[]
  readonly source?: { readonly topics: readonly TopicUse[]; readonly timestamp?: TimestampExtractor | undefined }
  /** `topic` is undefined if a function chooses it. */
  readonly sink?: { readonly topic: TopicUse | undefined; readonly hasPartitioner?: boolean }
  /** It sends only the last update of each window. */
  readonly isFinal?: boolean
  /**
   * It joins tables, so its lookups must not find updates that it has not received yet. Otherwise two rows that change
   * between two flushes of the caches would be joined twice, or their result would not be deleted.
   */
  readonly joinsTables?: boolean
  /** It can see the stream time of its task, which the records of all topics advance. */
  readonly readsStreamTime?: boolean
  /** See `Graph.dropsNullKeys`. */
  readonly dropsNullKeys?: boolean
  /** The stores that it reads or writes. Operators that are added later can add stores. */
  stores?(): readonly StoreSpec[]
  /** Returns one processor for all parents, or one for each. */
  create(step: Step): Processor | readonly Processor[]
}

/** The result of an operator depends on the order in which the records of these nodes arrive. */
export interface Meeting {
  /** The two sides of a join, or one table that keeps versions. */
  readonly sides: readonly GraphNode[]
  /** The second side keeps a history, and is read ahead. Otherwise the times of the records decide the order. */
  readonly isSecondFirst?: boolean | undefined
  /** The records of the first side look up the rows of the second. */
  readonly isLookup?: boolean
  /** The lookup finds the row of a record's time, so later rows do not change its result. */
  readonly isByTime?: boolean
  /** The name of a join that must know the first row of a key, also if that is later than the record. */
  readonly needsFirstRows?: string | undefined
}

/** Another application that writes a source topic. */
export interface Writer {
  readonly applicationId: string
  readonly sourceTopics: readonly string[]
  /** Whether it is going to run, although it has no members. */
  readonly isExpected?: (() => Promise<boolean>) | undefined
}

export class Graph {
  /** In the order of their creation, so each node is after its parents. */
  readonly nodes: GraphNode[] = []
  readonly globalTables: { readonly source: GraphNode; readonly store: StoreSpec }[] = []
  /** Nodes whose records with the same key must be in the same task. */
  readonly copartitioned: (readonly GraphNode[])[] = []
  readonly meetings: Meeting[] = []
  /** By topic. */
  writers: ReadonlyMap<string, Writer> = new Map()
  atStop: AtStop | undefined
  /** The option `from` of sources, by topic. */
  readonly starts = new Map<string, Start>()
  /** Source topics that are read as tables. */
  readonly tableTopics = new Set<string>()
  /** Nodes of `toStream` whose later operators need only the last update of each key. */
  readonly mergedStreams = new Set<GraphNode>()
  /** Of the option `retry`. */
  readonly deadLetterTopics = new Set<string>()
  /** In the nodes that are added from now on, a record that lacks a key is dropped and does not fail. */
  dropsNullKeys = false
  readonly #names = new Set<string>()

  /** A name that is in use gets a number. No state depends on the name of a node. */
  add(node: GraphNode): GraphNode {
    const named = this.named(node)
    this.nodes.push(named)
    return named
  }

  named(node: GraphNode): GraphNode {
    let name = node.name
    for (let number = 2; this.#names.has(name); number++) name = `${node.name}-${number}`
    this.#names.add(name)
    return { ...node, name, dropsNullKeys: this.dropsNullKeys }
  }
}

/** The topics that these nodes and the nodes before them read. */
export function sourcesOf(
  nodes: readonly GraphNode[],
  parentsOf?: (child: GraphNode) => readonly GraphNode[],
): TopicUse[] {
  return [...withUpstream(nodes, parentsOf)].flatMap((node) => node.source?.topics ?? [])
}

export function withUpstream(
  nodes: readonly GraphNode[],
  parentsOf = (child: GraphNode): readonly GraphNode[] => child.parents,
): Set<GraphNode> {
  const upstream = new Set(nodes)
  for (const node of upstream) for (const parent of parentsOf(node)) upstream.add(parent)
  return upstream
}

/** Returns a function that finds the parents of a node, also across internal topics. */
export function parentsIn(nodes: readonly GraphNode[]): (child: GraphNode) => readonly GraphNode[] {
  const sinks = Map.groupBy(nodes, ({ sink }) => sink?.topic)
  return ({ source, parents }) => source?.topics.flatMap((topic) => sinks.get(topic) ?? []) ?? parents
}

export const internalName = (applicationId: string, { name, isInternal }: TopicUse): string =>
  isInternal ? `${applicationId}-${name}` : name
