/** A table: the newest value of each key, and the operators on it. */
import type { Duration } from "../../client/options/duration.js"
import type { Windowed } from "../codecs.js"
import { message } from "../engine/step.js"
import { TopologyError } from "../errors.js"
import { type Joiner, type Mapper, synchronous } from "../operators/functions.js"
import type { Graph, StoreSpec } from "../plan/graph.js"
import type { LoggedStore } from "../stores/logged-store.js"
import type { GroupingOptions } from "./aggregations.js"
import { addNode, pathOf } from "./flow.js"
import { GroupedTable } from "./grouped.js"
import { type Codecs, checkOptions, type Named, type TableOptions, tableOptionNames } from "./options.js"
import { Regrouping } from "./regrouping.js"
import { type SinkOptions, type SinkTopic, Stream } from "./stream.js"
import { type SuppressOptions, suppressed } from "./suppression.js"
import { type JoinKind, joinByForeignKey, joinByKey } from "./table-joins.js"
import { type AnyTableOptions, derivedTable, type TableNode } from "./table-node.js"

export interface ForeignKey<K, V, OtherK> {
  /** Returns the key of the row of the other table. Null: there is none. */
  readonly on: (value: V, key: K) => OtherK | null | undefined
}

/** A table as an argument. Unlike `Table`, it also matches a table of narrower types. */
export interface TableOf<K, V> {
  readonly types?: { readonly key: K; readonly value: V }
  readonly table: TableNode
}

type NullIf<R> = null extends R ? null : undefined extends R ? null : never

/**
 * `Deleted` is null if rows can be deleted, and then the values of `toStream` can be null. Functions of tables never
 * get a deleted row, and must be synchronous.
 */
export class Table<K, V, Deleted = null> {
  /** Only for the type checker. */
  declare readonly types?: { readonly key: K; readonly value: V; readonly deleted: Deleted }

  constructor(readonly table: TableNode) {}

  /** Keeps the rows for which `predicate` returns true. A row that does not match is deleted in the result. */
  filter<Narrow extends V>(
    predicate: (value: V, key: K) => value is Narrow,
    options?: TableOptions<K, Narrow>,
  ): Table<K, Narrow>
  filter(predicate: (value: V, key: K) => boolean, options?: TableOptions<K, V>): Table<K, V>
  filter(predicate: (value: V, key: K) => boolean, options: object = {}): unknown {
    checkOptions("filter", options, tableOptionNames)
    return new Table(derivedTable(this.table, "filter", predicate as Mapper, options))
  }

  /** Removes the rows for which `predicate` returns true. */
  filterNot(predicate: (value: V, key: K) => boolean, options?: TableOptions<K, V>): Table<K, V> {
    const checked = synchronous("filterNot", predicate)
    return this.filter((value, key) => !checked(value, key), options)
  }

  /**
   * Replaces the value of each row. The function may be called again for a row that has not changed, unless the result
   * has the option `store`.
   */
  mapValues<R>(
    mapper: (value: V, key: K) => R,
    options: TableOptions<K, NoInfer<R>> = {},
  ): Table<K, NonNullable<R>, Deleted | NullIf<R>> {
    checkOptions("mapValues", options, tableOptionNames)
    return new Table(derivedTable(this.table, "mapValues", mapper as Mapper, options as AnyTableOptions))
  }

  /** A record for each update. */
  toStream(options: Named = {}): Stream<K, V | Deleted> {
    checkOptions("toStream", options, ["name"])
    return this.#updates(options, false)
  }

  #updates(options: Named, skipsOlder: boolean): Stream<K, V | Deleted> {
    const { graph, node, path, key, value } = this.table
    const flow = { graph, node, path, key, value, isRekeyed: false }
    const updates = addNode(flow, "toStream", options.name, (step) => (update) => {
      if (update.old === null && update.isLatest) step.forward(update)
      else if (skipsOlder && !update.isLatest) step.counts.drop("older version")
      else step.forward(message(update.key, update.value, update.timestamp, update.headers))
    })
    return new Stream({ ...flow, node: updates, path: options.name ?? path })
  }

  /** Writes each update to a topic. A deleted row is a record without a value. */
  to(topic: SinkTopic<K, V>, options?: SinkOptions<K, V | Deleted>): void {
    // Readers of the topic take the last record of a key for its row.
    this.#updates({}, this.table.isOrderedByTime === true).to(topic as SinkTopic<K, V | Deleted>, options)
  }

  /**
   * Sends only the last update of each key: when its window closes, or `until` after its first update. Both are in
   * stream time.
   */
  suppress(this: TableOf<Windowed<unknown>, V>, until: "close", options?: SuppressOptions): Table<K, V, never>
  suppress(until: Duration, options?: SuppressOptions): Table<K, V, Deleted>
  suppress(until: Duration, options: SuppressOptions = {}): unknown {
    return new Table(suppressed(this.table, until, options))
  }

  /** Groups the rows by a new key, for an aggregation. A row fails if its new key or value is null. */
  groupBy<NewK, NewV>(
    selector: (value: V, key: K) => { readonly key: NewK; readonly value: NewV },
    options: Named & Codecs<NoInfer<NewK>, NoInfer<NewV>> = {},
  ): GroupedTable<NonNullable<NewK>, NonNullable<NewV>> {
    checkOptions("groupBy", options, ["name", "key", "value"])
    return new GroupedTable(new Regrouping(this.table, selector as Mapper, options as GroupingOptions))
  }

  /**
   * Combines each row with its partner in another table. With the option `on`, a join by foreign key. Without, both
   * tables need the same number of partitions.
   */
  join<OtherK, W, R>(
    other: TableOf<OtherK, W>,
    joiner: (left: V, right: W, key: K) => R,
    options: ForeignKey<K, V, NoInfer<OtherK>> & TableOptions<K, NoInfer<R>>,
  ): Table<K, NonNullable<R>>
  join<W, R>(
    other: TableOf<K, W>,
    joiner: (left: V, right: W, key: K) => R,
    options?: TableOptions<K, NoInfer<R>>,
  ): Table<K, NonNullable<R>>
  join(other: TableOf<unknown, unknown>, joiner: unknown, options: object = {}): unknown {
    return this.#join("join", other, joiner, options)
  }

  /** Like `join`, but a row of this table without a partner also has a result. */
  leftJoin<OtherK, W, R>(
    other: TableOf<OtherK, W>,
    joiner: (left: V, right: W | null, key: K) => R,
    options: ForeignKey<K, V, NoInfer<OtherK>> & TableOptions<K, NoInfer<R>>,
  ): Table<K, NonNullable<R>>
  leftJoin<W, R>(
    other: TableOf<K, W>,
    joiner: (left: V, right: W | null, key: K) => R,
    options?: TableOptions<K, NoInfer<R>>,
  ): Table<K, NonNullable<R>>
  leftJoin(other: TableOf<unknown, unknown>, joiner: unknown, options: object = {}): unknown {
    return this.#join("leftJoin", other, joiner, options)
  }

  /** Like `join` by key, but a row of either table without a partner also has a result. */
  outerJoin<W, R>(
    other: TableOf<K, W>,
    joiner: (left: V | null, right: W | null, key: K) => R,
    options: TableOptions<K, NoInfer<R>> = {},
  ): Table<K, NonNullable<R>> {
    return this.#join("outerJoin", other, joiner, options)
  }

  #join<R>(kind: JoinKind, other: TableOf<unknown, unknown>, joiner: unknown, given: object): Table<K, R> {
    checkOptions(kind, given, kind === "outerJoin" ? tableOptionNames : [...tableOptionNames, "on"])
    if (!(other instanceof Table))
      throw new TopologyError(
        `${pathOf(this.table.path, kind)}: a table can be joined only with another table. Use toStream() or toTable()`,
      )
    const { on, ...options } = given as AnyTableOptions & { readonly on?: Mapper }
    return new Table(
      on === undefined
        ? joinByKey(kind, this.table, other.table, joiner as Joiner, options)
        : joinByForeignKey(kind, this.table, other.table, on, joiner as Joiner, options),
    )
  }
}

/** A table of which each process has all rows, so a stream can look up any key in it. */
export class GlobalTable<K, V> {
  /** Only for the type checker. */
  declare readonly types?: { readonly key: K; readonly value: V }

  constructor(
    readonly graph: Graph,
    readonly store: StoreSpec<LoggedStore>,
  ) {}
}
