/** The results of `groupBy`, `groupByKey`, `windowedBy` and `cogroup`, which offer the aggregations. */
import { long, type Windowed } from "../codecs.js"
import { defaultCodec } from "../default-codec.js"
import { TopologyError } from "../errors.js"
import type { Adder } from "../operators/functions.js"
import { type AggregateCall, aggregateGroups, type Grouping } from "./aggregations.js"
import type { TableOptions, WindowedTableOptions } from "./options.js"
import type { Regrouping } from "./regrouping.js"
import { Table } from "./table.js"
import type { Windows } from "./windows.js"

type Options = AggregateCall["options"]
/** An aggregate of null deletes the row. */
type Aggregated<K, A, Deleted = never> = Table<K, NonNullable<A>, Deleted | (null extends A ? null : never)>
export type Aggregator<K, V, A> = (aggregate: NonNullable<A>, value: V, key: K) => A
export type Merger<K, A> = (one: NonNullable<A>, other: NonNullable<A>, key: K) => A

const countCall = (options: object): AggregateCall => ({
  kind: "count",
  aggregation: {
    initial: () => 0,
    adders: [(count) => (count as number) + 1],
    merge: (one, other) => (one as number) + (other as number),
  },
  value: long,
  options: options as Options,
})

const reduceCall = (reducer: unknown, options: object): AggregateCall => ({
  kind: "reduce",
  aggregation: { initial: undefined, adders: [reducer as Adder], merge: reducer as Adder },
  value: undefined,
  options: options as Options,
})

function aggregateCall(
  initial: () => unknown,
  adders: readonly unknown[],
  merge: unknown,
  options: object,
): AggregateCall {
  if (typeof initial !== "function")
    throw new TopologyError(
      "the first argument of aggregate is a function that returns the first aggregate, such as () => 0",
    )
  return {
    kind: "aggregate",
    aggregation: { initial, adders: adders as Adder[], merge: merge as Adder | undefined },
    value: defaultCodec,
    options: options as Options,
  }
}

function checkedWindows(windows: Windows): Windows {
  if (typeof windows?.sizeMs === "number") return windows
  throw new TopologyError('windowedBy needs windows, such as tumbling("1m", { grace: "10s" })')
}

/** A record without a key fails. Records without a value are deletions and are not added, also in windows. */
export class GroupedStream<K, V> {
  constructor(readonly grouping: Grouping) {}

  /** Counts the records of each key. */
  count(options: TableOptions<K, number> = {}): Table<K, number, never> {
    return new Table(aggregateGroups([this.grouping], undefined, countCall(options)))
  }

  /** Combines the values of each key with `reducer`. The first value of a key is its first aggregate. */
  reduce(
    reducer: Aggregator<K, NonNullable<V>, NonNullable<V>>,
    options: TableOptions<K, V> = {},
  ): Table<K, NonNullable<V>, never> {
    return new Table(aggregateGroups([this.grouping], undefined, reduceCall(reducer, options)))
  }

  /** Keeps one aggregate for each key. It starts as `initial()`, and `add` adds each value. */
  aggregate<A>(
    initial: () => A,
    add: Aggregator<K, NonNullable<V>, A>,
    options: TableOptions<K, NoInfer<A>> = {},
  ): Aggregated<K, A> {
    return new Table(aggregateGroups([this.grouping], undefined, aggregateCall(initial, [add], undefined, options)))
  }

  /** Divides the records of each key into windows of time, which are aggregated separately. */
  windowedBy(windows: Windows<"session">): SessionStream<K, V>
  windowedBy(windows: Windows<"sliding">): WindowedStream<K, NonNullable<V>>
  windowedBy(windows: Windows<"tumbling" | "hopping" | "sliding" | "unlimited">): WindowedStream<K, V>
  windowedBy(windows: Windows): SessionStream<K, V> | WindowedStream<K, V> | WindowedStream<K, NonNullable<V>> {
    return new (checkedWindows(windows).kind === "session" ? SessionStream : WindowedStream)<K, V>(
      this.grouping,
      windows,
    )
  }

  /** Starts an aggregation of several streams into one aggregate per key. `initial` returns the first aggregate. */
  cogroup<A>(initial: () => A, add: Aggregator<K, NonNullable<V>, A>): Cogroup<K, A> {
    return new Cogroup(initial, [this.grouping], [add])
  }
}

abstract class InWindows<K, V, Deleted> {
  constructor(
    private readonly grouping: Grouping,
    private readonly windows: Windows,
  ) {}

  protected table<A, Gone>(call: AggregateCall): Table<Windowed<K>, A, Gone> {
    return new Table(aggregateGroups([this.grouping], this.windows, call))
  }

  /** Counts the records of each key and window. */
  count(options: WindowedTableOptions<K, number> = {}): Table<Windowed<K>, number, Deleted> {
    return this.table(countCall(options))
  }

  /** Combines the values of each key and window with `reducer`. */
  reduce(reducer: Aggregator<K, V, V>, options: WindowedTableOptions<K, V> = {}): Aggregated<Windowed<K>, V, Deleted> {
    return this.table(reduceCall(reducer, options))
  }
}

export class WindowedStream<K, V> extends InWindows<K, V, never> {
  /** Keeps one aggregate for each key and window. It starts as `initial()`, and `add` adds each value. */
  aggregate<A>(
    initial: () => A,
    add: Aggregator<K, V, A>,
    options: WindowedTableOptions<K, NoInfer<A>> = {},
  ): Aggregated<Windowed<K>, A> {
    return this.table(aggregateCall(initial, [add], undefined, options))
  }
}

/** When sessions are merged, the old ones are deleted. */
export class SessionStream<K, V> extends InWindows<K, V, null> {
  /** Keeps one aggregate for each key and session. `merge` combines those of sessions that become one. */
  aggregate<A>(
    initial: () => A,
    add: Aggregator<K, V, A>,
    merge: Merger<K, A>,
    options: WindowedTableOptions<K, NoInfer<A>> = {},
  ): Aggregated<Windowed<K>, A, null> {
    return this.table(aggregateCall(initial, [add], merge, options))
  }
}

export class Cogroup<K, A> {
  constructor(
    private readonly initial: () => A,
    private readonly groupings: readonly Grouping[],
    private readonly adders: readonly unknown[],
  ) {}

  /** Adds another grouped stream, whose values change the same aggregate with `add`. */
  cogroup<V>(grouped: GroupedStream<K, V>, add: Aggregator<K, NonNullable<V>, A>): Cogroup<K, A> {
    return new Cogroup(this.initial, [...this.groupings, grouped.grouping], [...this.adders, add])
  }

  /** Returns the table with the aggregate of each key. */
  aggregate(options: TableOptions<K, A> = {}): Aggregated<K, A> {
    return new Table(
      aggregateGroups(this.groupings, undefined, aggregateCall(this.initial, this.adders, undefined, options)),
    )
  }

  /** Sessions need `merge`. Records without a value are not added. */
  windowedBy(
    windows: Windows,
    merge?: Merger<K, A>,
  ): { aggregate(options?: WindowedTableOptions<K, A>): Aggregated<Windowed<K>, A, null> } {
    checkedWindows(windows)
    return {
      aggregate: (options = {}) =>
        new Table(aggregateGroups(this.groupings, windows, aggregateCall(this.initial, this.adders, merge, options))),
    }
  }
}

/** When a row changes, its old value is subtracted from its group, and the new one is added to its group. */
export class GroupedTable<K, V> {
  constructor(private readonly regrouping: Regrouping) {}

  /** Counts the rows of each group. */
  count(options: TableOptions<K, number> = {}): Table<K, number, never> {
    return new Table(this.regrouping.aggregate(countCall(options), (count) => (count as number) - 1))
  }

  /** Combines the values of each group. When a row changes, its old value is subtracted and its new one is added. */
  reduce(
    add: Aggregator<K, V, V>,
    subtract: Aggregator<K, V, V | null>,
    options: TableOptions<K, V> = {},
  ): Table<K, V> {
    return new Table(this.regrouping.aggregate(reduceCall(add, options), subtract as Adder))
  }

  /** Like `reduce`, but the aggregate starts as `initial()` and can have another type. */
  aggregate<A>(
    initial: () => A,
    add: Aggregator<K, V, A>,
    subtract: Aggregator<K, V, A>,
    options: TableOptions<K, NoInfer<A>> = {},
  ): Aggregated<K, A> {
    return new Table(this.regrouping.aggregate(aggregateCall(initial, [add], undefined, options), subtract as Adder))
  }
}
