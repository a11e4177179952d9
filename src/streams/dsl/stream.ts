/** A stream of records, and the operators on it. */
import type { Codec } from "../../client/typed/codecs.js"
import type { Duration } from "../../client/options/duration.js"
import { type CallSettings, OrderedCalls } from "../engine/ordered-calls.js"
import { type Message, message, type Step } from "../engine/step.js"
import { TopologyError } from "../errors.js"
import { type Joiner, type Mapper, synchronous } from "../operators/functions.js"
import {
  type MaybePromise,
  type Output,
  type ProcessorFactory,
  runProcessor,
  type StreamRecord,
} from "../operators/processor.js"
import type { SinkSettings } from "../operators/sink.js"
import type { StoreSpec, TopicUse } from "../plan/graph.js"
import { Grouping, type GroupingOptions } from "./aggregations.js"
import {
  addNode,
  addSink,
  byKey,
  type Flow,
  pathOf,
  repartitioned,
  sameTopology,
  type TopicLike,
  topicUse,
  withValue,
} from "./flow.js"
import { GroupedStream } from "./grouped.js"
import { checkRowOrder, type RowOrder } from "./row-order.js"
import {
  type CallOptions,
  type Codecs,
  callOptionNames,
  callSettings,
  checkOptions,
  type Named,
  type StorageOptions,
  type TableOptions,
  tableOptionNames,
  wholeNumber,
} from "./options.js"
import { type DebounceOptions, type DeduplicateOptions, debounced, deduplicated } from "./repeats.js"
import { joinWithGlobalTable, joinWithTable } from "./lookup-joins.js"
import { type AnyJoinOptions, type JoinWindow, joinWithStream } from "./stream-joins.js"
import { GlobalTable, Table, type TableOf } from "./table.js"
import type { JoinKind } from "./table-joins.js"
import { type AnyTableOptions, tableOfRecords } from "./table-node.js"

/** A `Topic` whose codecs accept these keys and values. */
export interface SinkTopic<K, V> {
  readonly name: string
  readonly codecs: {
    readonly key: { readonly encode: (key: NonNullable<K>) => unknown }
    readonly value: { readonly encode: (value: NonNullable<V>) => unknown }
  }
}

export interface SinkOptions<K, V> extends Named {
  /** Default: by the key, as Kafka's Java client does. `partitions` is undefined if a function chooses the topic. */
  readonly partition?: ((value: V, key: K, partitions: number | undefined) => number | undefined) | undefined
}

export type RecordFunction<K, V, R> = (value: V, key: K, record: StreamRecord<K, V>) => MaybePromise<R>
export type StreamJoinOptions<K, V, W> = JoinWindow &
  Named &
  StorageOptions &
  Codecs<K, V> & { readonly otherValue?: Codec<NonNullable<W>> }
export type TableJoinOptions<K, V> = Named &
  StorageOptions &
  Codecs<K, V> & {
    /** Holds each record for this time, so that it meets updates of a versioned table that arrive late. */
    readonly grace?: Duration | undefined
    /**
     * A record meets the row that the table has when it is processed, which can be later than the record. Required
     * unless the table is `versioned`.
     */
    readonly row?: "current" | undefined
    /**
     * For a record that is older than the first version of its row. "first": it meets that version, as for a table that
     * was loaded late. "none": it has no partner, as in Kafka Streams. Default: the record fails.
     */
    readonly beforeFirstRow?: "first" | "none" | undefined
  }
export interface GlobalJoinOptions<K, V, OtherK> extends Named {
  /** Returns the key to look up. Default: the key of the record. */
  readonly on?: (value: NonNullable<V>, key: K) => OtherK | null | undefined
}
export interface ProcessOptions extends CallOptions {
  readonly stores?: readonly StoreSpec[] | undefined
}

/** A stream as an argument. Unlike `Stream`, it also matches a stream of narrower types. */
export interface StreamOf<K, V> {
  readonly types?: { readonly key: K; readonly value: V }
  readonly flow: Flow
}

/** Undefined is passed on as null. */
type Defined<T> = T extends undefined ? null : T
type Present<T> = NonNullable<T>
type Emit = (step: Step, record: Message, result: unknown) => void
type Changes = Partial<Pick<Flow, "key" | "value" | "isRekeyed">>

const newValues: Changes = { value: undefined }
const newKeys: Changes = { key: undefined, isRekeyed: true }
const defaultConcurrency = 16

function itemsOf(result: unknown): Iterable<unknown> {
  if (typeof result === "object" && result !== null && Symbol.iterator in result) return result as Iterable<unknown>
  throw new TypeError(
    `the function must return an array or another iterable, not ${result === null ? "null" : `a ${typeof result}`}`,
  )
}

function forwardPair(step: Step, { timestamp, headers }: Message, pair: unknown): void {
  if (typeof pair !== "object" || pair === null || !("key" in pair || "value" in pair))
    throw new TypeError("the function must return { key, value }")
  const { key, value } = pair as Partial<Output<unknown, unknown>>
  step.forward(message(key, value, timestamp, headers))
}

/**
 * The functions of `filter`, `map`, `flatMap`, their variants, `selectKey`, `peek`, `forEach` and of processors may be
 * asynchronous. Their results keep the order of the records.
 */
export class Stream<K, V> {
  /** Only for the type checker. */
  declare readonly types?: { readonly key: K; readonly value: V }

  constructor(readonly flow: Flow) {}

  #callSettings(options: CallOptions, concurrency: number): CallSettings {
    const settings = callSettings(options, concurrency)
    const topic = settings.retry?.deadLetterTopic
    if (topic !== undefined) this.flow.graph.deadLetterTopics.add(topic)
    return settings
  }

  #each<NewK, NewV>(
    kind: string,
    call: RecordFunction<K, V, unknown>,
    options: CallOptions,
    changes: Changes,
    emit: Emit,
  ): Stream<NewK, NewV> {
    checkOptions(kind, options, callOptionNames)
    if (typeof call !== "function") throw new TopologyError(`${kind} needs a function`)
    const settings = this.#callSettings(options, defaultConcurrency)
    const run = (record: Message): unknown => call(record.value as V, record.key as K, record as StreamRecord<K, V>)
    const node = addNode(
      this.flow,
      kind,
      options.name,
      (step) => new OrderedCalls(step, settings, run, (record, result) => emit(step, record, result)).process,
    )
    return new Stream({ ...this.flow, ...changes, node, path: options.name ?? this.flow.path })
  }

  /** Keeps the records for which `predicate` returns true. */
  filter<Narrow extends V>(
    predicate: (value: V, key: K, record: StreamRecord<K, V>) => value is Narrow,
    options?: CallOptions,
  ): Stream<K, Narrow>
  filter(predicate: RecordFunction<K, V, boolean>, options?: CallOptions): Stream<K, V>
  filter(predicate: RecordFunction<K, V, boolean>, options: CallOptions = {}): Stream<K, V> {
    return this.#each("filter", predicate, options, {}, (step, record, matches) => matches && step.forward(record))
  }

  /** Drops the records for which `predicate` returns true. */
  filterNot(predicate: RecordFunction<K, V, boolean>, options: CallOptions = {}): Stream<K, V> {
    return this.#each("filterNot", predicate, options, {}, (step, record, matches) => matches || step.forward(record))
  }

  /** Drops the records without a value, so that later functions need not check for null. */
  dropNullValues(): Stream<K, Present<V>> {
    return this.#each(
      "dropNullValues",
      () => {},
      {},
      {},
      (step, record) => (record.value === null ? step.counts.drop("null value") : step.forward(record)),
    )
  }

  /** Replaces the value of each record. The key stays. */
  mapValues<R>(mapper: RecordFunction<K, V, R>, options: CallOptions = {}): Stream<K, Defined<R>> {
    return this.#each("mapValues", mapper, options, newValues, (step, record, value) =>
      step.forward(withValue(record, value)),
    )
  }

  /** Replaces each record with one record for each value that `mapper` returns. The key stays. */
  flatMapValues<R>(
    mapper: RecordFunction<K, V, Iterable<R> & object>,
    options: CallOptions = {},
  ): Stream<K, Defined<R>> {
    return this.#each("flatMapValues", mapper, options, newValues, (step, record, values) => {
      for (const value of itemsOf(values)) step.forward(withValue(record, value))
    })
  }

  /**
   * Replaces the key and value of each record. The next join or grouping repartitions the result. If the keys stay, use
   * `mapValues`.
   */
  map<NewK, NewV>(
    mapper: RecordFunction<K, V, { readonly key: NewK; readonly value: NewV }>,
    options: CallOptions = {},
  ): Stream<Defined<NewK>, Defined<NewV>> {
    return this.#each("map", mapper, options, { ...newKeys, ...newValues }, forwardPair)
  }

  /** Replaces each record with the records that `mapper` returns. */
  flatMap<NewK, NewV>(
    mapper: RecordFunction<K, V, Iterable<{ readonly key: NewK; readonly value: NewV }>>,
    options: CallOptions = {},
  ): Stream<Defined<NewK>, Defined<NewV>> {
    return this.#each("flatMap", mapper, options, { ...newKeys, ...newValues }, (step, record, pairs) => {
      for (const pair of itemsOf(pairs)) forwardPair(step, record, pair)
    })
  }

  /** Replaces the key of each record. */
  selectKey<NewK>(selector: RecordFunction<K, V, NewK>, options: CallOptions = {}): Stream<Defined<NewK>, V> {
    return this.#each("selectKey", selector, options, newKeys, (step, { value, timestamp, headers }, key) =>
      step.forward(message(key, value, timestamp, headers)),
    )
  }

  /**
   * Calls `action` for each record, and passes the record on. After a failure the action may run again for a record.
   * Exactly-once covers only topics and stores.
   */
  peek(action: RecordFunction<K, V, unknown>, options: CallOptions = {}): Stream<K, V> {
    return this.#each("peek", action, options, {}, (step, record) => step.forward(record))
  }

  /** Calls `action` for each record, and passes nothing on. */
  forEach(action: RecordFunction<K, V, unknown>, options: CallOptions = {}): void {
    this.#each("forEach", action, options, {}, () => {})
  }

  /** Returns one stream with the records of both. */
  merge<OtherK, W>(other: Stream<OtherK, W>, options: Named = {}): Stream<K | OtherK, V | W> {
    checkOptions("merge", options, ["name"])
    const [one, two] = [this.flow, other.flow]
    sameTopology(one, two)
    const path = options.name ?? (one.path === two.path ? one.path : pathOf(one.path, two.path))
    const { graph } = one
    return new Stream({
      graph,
      node: graph.add({
        name: options.name ?? pathOf(path, "merge"),
        kind: "merge",
        parents: [one.node, two.node],
        create: (step) => (record) => step.forward(record),
      }),
      path,
      key: one.key === two.key ? one.key : undefined,
      value: one.value === two.value ? one.value : undefined,
      // With different codecs, equal keys may be in different partitions.
      isRekeyed: one.isRekeyed || two.isRekeyed || one.key !== two.key,
    })
  }

  /** Sends each record to the first branch whose condition is true, or to `otherwise`. */
  split<Name extends string>(
    branches: Readonly<Record<Name, (value: V, key: K) => boolean>>,
    options: Named = {},
  ): Record<Name | "otherwise", Stream<K, V>> {
    checkOptions("split", options, ["name"])
    const { flow } = this
    const name = options.name ?? pathOf(flow.path, "split")
    if ("otherwise" in branches)
      throw new TopologyError(`${name}: the branch "otherwise" always exists, and has no condition`)
    const conditions = Object.values(branches).map((condition) => synchronous(name, condition as Mapper))
    const node = addNode(flow, "split", name, (step) => (record) => {
      const index = conditions.findIndex((condition) => condition(record.value, record.key))
      step.forward(record, index < 0 ? conditions.length : index)
    })
    const streams = [...Object.keys(branches), "otherwise"].map((branch) => {
      const path = pathOf(flow.path, branch)
      const start = addNode({ ...flow, node }, "branch", path, (step) => (record) => step.forward(record))
      return [branch, new Stream({ ...flow, node: start, path })]
    })
    return Object.fromEntries(streams)
  }

  /** Writes the records to an internal topic and reads them again, so that each is in the task of its key. */
  repartition(
    options: SinkOptions<K, V> & Codecs<K, V> & { readonly partitions?: number } = {},
  ): Stream<Present<K>, V> {
    checkOptions("repartition", options, ["name", "key", "value", "partitions", "partition"])
    const { name = this.flow.path, partitions } = options
    const { key, value } = options as GroupingOptions
    const settings = {
      key,
      value,
      partitions: partitions === undefined ? undefined : wholeNumber("partitions", partitions, 1),
    }
    return new Stream({
      ...repartitioned(this.flow, name, { ...settings, partitionOf: partitioner(name, options) }),
      path: name,
    })
  }

  /** Writes the records to a topic, or to the topic that a function chooses. The topics must exist. */
  to(topic: SinkTopic<K, V> | ((value: V, key: K) => SinkTopic<K, V>), options: SinkOptions<K, V> = {}): void {
    checkOptions("to", options, ["name", "partition"])
    const { graph, node, path } = this.flow
    const fixed = typeof topic === "function" ? undefined : topicUse(topic as unknown as TopicLike)
    const name = options.name ?? pathOf(fixed?.name ?? path, "sink")
    const uses = new WeakMap<TopicLike, TopicUse>()
    const chosen = ({ value, key }: Message): TopicUse => {
      const each = (topic as Mapper)(value, key) as TopicLike
      if (!uses.has(each)) uses.set(each, topicUse(each))
      return uses.get(each)!
    }
    addSink(graph, node, name, fixed, {
      topicOf: fixed === undefined ? chosen : () => fixed,
      partitionOf: partitioner(name, options),
    })
  }

  /**
   * Each record replaces the row of its key. A record without a value deletes it. After a new key or a repartition, it
   * needs the option `versioned` or `order`.
   */
  toTable(options: TableOptions<K, V> & RowOrder = {}): Table<Present<K>, Present<V>> {
    checkOptions("toTable", options, [...tableOptionNames, "order"])
    const name = options.name ?? options.store ?? pathOf(this.flow.path, "table")
    const { key, value } = options as AnyTableOptions
    const flow = byKey(this.flow, name, { key, value })
    checkRowOrder(name, flow.node, options)
    return new Table(tableOfRecords(flow, name, options as AnyTableOptions))
  }

  /** Groups the records by their keys, for an aggregation. */
  groupByKey(options: Named & Codecs<K, V> = {}): GroupedStream<Present<K>, V> {
    checkOptions("groupByKey", options, ["name", "key", "value"])
    return new GroupedStream(new Grouping(this.flow, options as GroupingOptions))
  }

  /** Groups the records by the key that `selector` returns, for an aggregation. */
  groupBy<NewK>(
    selector: RecordFunction<K, V, NewK>,
    options: Named & Codecs<NoInfer<NewK>, V> = {},
  ): GroupedStream<Present<NewK>, V> {
    checkOptions("groupBy", options, ["name", "key", "value"])
    return new GroupedStream(new Grouping(this.selectKey(selector).flow, options as GroupingOptions))
  }

  /**
   * Combines each record with its partners in a stream, a table or a global table. Records without a value are dropped.
   * A stream or a table needs the same number of partitions as this stream. A table needs the option `versioned`, or
   * the join the option `row`.
   */
  join<W, R>(
    other: StreamOf<K | null, W | null>,
    joiner: (left: Present<V>, right: Present<W>, key: Present<K>) => R,
    options: StreamJoinOptions<K, V, W>,
  ): Stream<Present<K>, Defined<R>>
  join<W, R>(
    other: TableOf<K, W>,
    joiner: (left: Present<V>, right: W, key: Present<K>) => R,
    options?: TableJoinOptions<K, V>,
  ): Stream<Present<K>, Defined<R>>
  join<OtherK, W, R>(
    other: GlobalTable<OtherK, W>,
    joiner: (left: Present<V>, right: W, key: K) => R,
    options?: GlobalJoinOptions<K, V, NoInfer<OtherK>>,
  ): Stream<K, Defined<R>>
  join(other: unknown, joiner: unknown, options: object = {}): unknown {
    return this.#join("join", other, joiner, options)
  }

  /** Like `join`, but a record of this stream without a partner also has a result. */
  leftJoin<W, R>(
    other: StreamOf<K | null, W | null>,
    joiner: (left: Present<V>, right: W | null, key: K) => R,
    options: StreamJoinOptions<K, V, W>,
  ): Stream<K, Defined<R>>
  leftJoin<W, R>(
    other: TableOf<K, W>,
    joiner: (left: Present<V>, right: W | null, key: K) => R,
    options?: TableJoinOptions<K, V>,
  ): Stream<K, Defined<R>>
  leftJoin<OtherK, W, R>(
    other: GlobalTable<OtherK, W>,
    joiner: (left: Present<V>, right: W | null, key: K) => R,
    options?: GlobalJoinOptions<K, V, NoInfer<OtherK>>,
  ): Stream<K, Defined<R>>
  leftJoin(other: unknown, joiner: unknown, options: object = {}): unknown {
    return this.#join("leftJoin", other, joiner, options)
  }

  /** Like `join` with a stream, but a record of either stream without a partner also has a result. */
  outerJoin<W, R>(
    other: StreamOf<K | null, W | null>,
    joiner: (left: V | null, right: W | null, key: K | null) => R,
    options: StreamJoinOptions<K, V, W>,
  ): Stream<K | null, Defined<R>> {
    return this.#join("outerJoin", other, joiner, options)
  }

  #join<NewK, R>(kind: JoinKind, other: unknown, joiner: unknown, given: object = {}): Stream<NewK, R> {
    const [flow, join, options] = [this.flow, joiner as Joiner, given as AnyJoinOptions]
    if (other instanceof Stream) return new Stream(joinWithStream(kind, flow, other.flow, join, options))
    if (other instanceof Table && kind !== "outerJoin")
      return new Stream(joinWithTable(kind, flow, other.table, join, options))
    if (!(other instanceof GlobalTable) || kind === "outerJoin")
      throw new TopologyError(
        `${pathOf(flow.path, kind)} needs a stream${kind === "outerJoin" ? "" : ", a table or a global table"}`,
      )
    sameTopology(flow, other)
    return new Stream(joinWithGlobalTable(kind, flow, other.store, join, options))
  }

  /** Runs a processor in each task. It returns the records to pass on. It does not repartition its input. */
  process<NewK = never, NewV = never>(
    factory: ProcessorFactory<K, V, Output<NewK, NewV>>,
    options: ProcessOptions = {},
  ): Stream<Defined<NewK>, Defined<NewV>> {
    return this.#process("process", factory, options, { ...newKeys, ...newValues })
  }

  /** Like `process`, but the results keep the key of their record. Those of a schedule have none. */
  processValues<NewV = never>(
    factory: ProcessorFactory<K, V, Omit<Output<K, NewV>, "key">>,
    options: ProcessOptions = {},
  ): Stream<K, Defined<NewV>> {
    return this.#process("processValues", factory, options, newValues)
  }

  #process<NewK, NewV>(kind: string, factory: unknown, options: ProcessOptions, changes: Changes): Stream<NewK, NewV> {
    checkOptions(kind, options, [...callOptionNames, "stores"])
    if (typeof factory !== "function") throw new TopologyError(`${kind} needs a function that returns { process }`)
    if (options.retry !== undefined && (options.stores?.length ?? 0) > 0)
      throw new TopologyError(
        `${kind} cannot have both \`retry\` and \`stores\`: each attempt would change the stores again. ` +
          "Move the call that can fail to mapValues",
      )
    const { flow } = this
    const settings = {
      ...this.#callSettings(options, 1),
      stores: options.stores ?? [],
      keepsKey: kind === "processValues",
    }
    const node = flow.graph.add({
      name: options.name ?? pathOf(flow.path, kind),
      kind,
      parents: [flow.node],
      readsStreamTime: true,
      stores: () => settings.stores,
      create: (step) => runProcessor(step, factory as Parameters<typeof runProcessor>[1], settings),
    })
    return new Stream({ ...flow, ...changes, node, path: options.name ?? flow.path })
  }

  /** Drops a record if one with the same key, and the same result of `by`, was passed on `within` this time of it. */
  deduplicate(within: Duration, options: DeduplicateOptions<K, V> = {}): Stream<K, V> {
    return new Stream(deduplicated(this.flow, within, options as DeduplicateOptions<unknown, unknown>))
  }

  /** Passes on the last record of a key when no other one has followed for the time `wait`. */
  debounce(wait: Duration, options: DebounceOptions<K, V> = {}): Stream<K, V> {
    return new Stream(debounced(this.flow, wait, options as DebounceOptions<unknown, unknown>))
  }
}

function partitioner<K, V>(name: string, { partition }: SinkOptions<K, V>): SinkSettings["partitionOf"] {
  if (partition === undefined) return undefined
  return ({ value, key }, partitions) => {
    const chosen = partition(value as V, key as K, partitions)
    if (chosen === undefined || (Number.isInteger(chosen) && chosen >= 0 && chosen < (partitions ?? 2 ** 31)))
      return chosen
    throw new RangeError(
      `the option \`partition\` of ${name} has returned ${String(chosen)}, which is no partition of the topic`,
    )
  }
}
