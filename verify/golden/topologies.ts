/** Builds the topology that a case describes, with the public functions of `ottla/streams`. */
import { Cogroup, GroupedTable, SessionStream } from "../../src/streams/dsl/grouped.js"
import { Stream } from "../../src/streams/dsl/stream.js"
import { GlobalTable, Table } from "../../src/streams/dsl/table.js"
import * as streams from "../../src/streams/index.js"
import { type Expression, evaluate, type StepDescription, withKey } from "./cases.js"
import { processed } from "./processors.js"

type AnyCodec = streams.Codec<NonNullable<unknown>>
type AnyStream = Stream<string, unknown>
type AnyTable = Table<string, unknown>
type Grouped = streams.GroupedStream<string, unknown>
export type AnyTopic = streams.Topic<unknown, unknown>

/** The result of a step, and how its keys and values are written. */
interface Flow {
  readonly node: unknown
  readonly key: AnyCodec
  readonly value: AnyCodec
  /** For a cogroup, whose first aggregate is known only in a later step. */
  readonly windows?: streams.Windows
}

const text = streams.string as AnyCodec
const long = streams.long as AnyCodec
const typeOf = ({ type }: StepDescription, otherwise = text): AnyCodec =>
  type === undefined ? otherwise : type === "long" ? long : text
const ofRecord = (expression: Expression | undefined) => (value: unknown, key: unknown) =>
  evaluate(expression, withKey(key, { value }))
const test = (expression: Expression | undefined) => (value: unknown, key: unknown) =>
  ofRecord(expression)(value, key) === true
const adder = (expression: Expression | undefined) => (aggregate: unknown, value: unknown, key: unknown) =>
  evaluate(expression, withKey(key, { value, aggregate }))

function windowsOf({ kind, size = 0, advance, grace = 0, emit }: StepDescription): streams.Windows {
  const options = { grace, emit: emit === "close" ? "final" : "changes" } as const
  if (kind === "unlimited") return streams.unlimited()
  if (kind === "sliding" || kind === "session")
    return (kind === "sliding" ? streams.sliding : streams.session)(size, options)
  return advance === undefined ? streams.tumbling(size, options) : streams.hopping(size, advance, options)
}

export class CaseTopology {
  readonly topology = streams.topology()
  readonly inputs = new Map<string, AnyTopic>()
  readonly outputs = new Map<string, AnyTopic>()
  readonly #flows = new Map<string | undefined, Flow>()
  /** Steps without a name get one, because default names must not be ambiguous. */
  #name = ""

  /** `isAsynchronous`: the functions of streams return promises. */
  constructor(
    steps: readonly StepDescription[],
    private readonly isAsynchronous: boolean,
  ) {
    let previous: Flow | undefined
    for (const [index, step] of steps.entries()) {
      this.#name = step.name ?? `unnamed-${index}`
      previous = this.#step(step, step.from === undefined ? previous! : this.#flows.get(step.from)!)
      this.#flows.set(step.id, previous)
    }
  }

  #stored({ store, versioned, retention, logged }: StepDescription, value: AnyCodec): object {
    return {
      name: store ?? this.#name,
      store,
      value,
      logged,
      ...(versioned !== undefined && { versioned }),
      ...(retention !== undefined && { retention }),
    }
  }

  #step(step: StepDescription, from: Flow): Flow {
    const { op } = step
    if (op === "stream" || op === "table" || op === "globalTable") return this.#source(step)
    if (op === "cogroup") return { ...this.#flows.get(step.groups![0]!.from)!, node: step.groups }
    if (from.node instanceof Stream) return this.#onStream(step, from, from.node as AnyStream)
    if (from.node instanceof Table) return this.#onTable(step, from, from.node as AnyTable)
    if (op !== "window") return this.#aggregation(step, from)
    const windows = windowsOf(step)
    const node = Array.isArray(from.node)
      ? from.node
      : (from.node as Grouped).windowedBy(windows as streams.Windows<"session">)
    return { ...from, node, windows, key: streams.windowed(text, windows) as AnyCodec }
  }

  #source(step: StepDescription): Flow {
    const codecs = { key: text, value: typeOf(step) }
    const topics = (step.topics ?? [step.topic!]).map((name) => streams.topic(name, codecs))
    for (const topic of topics) this.inputs.set(topic.name, topic)
    const options =
      step.timestamp === undefined
        ? {}
        : {
            timestamp: (record: object, partitionTime: number) =>
              evaluate(step.timestamp, { ...record, partitionTime }) as number,
          }
    if (step.op === "stream") return { ...codecs, node: this.topology.stream(topics, options) }
    if (step.op === "globalTable")
      return { ...codecs, node: this.topology.globalTable(topics[0]!, { store: step.store }) }
    return { ...codecs, node: this.topology.table(topics[0]!, { ...options, ...this.#stored(step, codecs.value) }) }
  }

  #onStream(step: StepDescription, from: Flow, stream: AnyStream): Flow {
    const later = <T>(call: (value: unknown, key: unknown) => T) =>
      this.isAsynchronous ? async (value: unknown, key: unknown) => call(value, key) : call
    const pair = (value: unknown, key: unknown, [newKey, newValue]: readonly (Expression | undefined)[]) => ({
      key: ofRecord(newKey)(value, key),
      value: ofRecord(newValue)(value, key),
    })
    const next = (node: unknown, value = from.value, key = from.key): Flow => ({ node, key, value })
    const other = this.#flows.get(step.with)!
    switch (step.op) {
      case "filter":
      case "filterNot":
        return next(stream[step.op](later(test(step.if))))
      case "map":
        return next(stream.map(later((value, key) => pair(value, key, [step.key, step.value]))), typeOf(step), text)
      case "mapValues":
        return next(stream.mapValues(later(ofRecord(step.value))), typeOf(step))
      case "flatMap":
        return next(
          stream.flatMap(later((value, key) => step.records!.map((each) => pair(value, key, each)))),
          typeOf(step),
          text,
        )
      case "flatMapValues":
        // Java's split removes empty texts at the end.
        return next(
          stream.flatMapValues(
            later((value) => {
              const parts = String(value ?? "").split(step.split!)
              return parts.slice(0, parts.findLastIndex((part) => part !== "") + 1)
            }),
          ),
        )
      case "selectKey":
        return next(stream.selectKey(later(ofRecord(step.key))), from.value, text)
      case "merge":
        return next(stream.merge(other.node as AnyStream))
      case "split": {
        const tests = step.branches!.flatMap((branch) =>
          branch.if === undefined ? [] : [[`if-${branch.id}`, test(branch.if)] as const],
        )
        const branches = stream.split(Object.fromEntries(tests))
        for (const branch of step.branches!)
          this.#flows.set(branch.id, next(branches[`if-${branch.id}`] ?? branches.otherwise))
        return from
      }
      case "repartition":
        return next(stream.repartition({ name: this.#name, value: from.value }))
      case "toTable":
        return next(
          stream.toTable({
            ...this.#stored(step, from.value),
            ...(step.versioned === undefined && { order: "arrival" }),
          }),
        )
      case "process":
      case "processValues":
        return next(processed(stream as Stream<string, string | null>, step), text)
      case "groupByKey":
        return next(stream.groupByKey({ name: step.name, value: from.value }))
      case "groupBy":
        return next(stream.groupBy(later(ofRecord(step.key)), { name: step.name, value: from.value }), from.value, text)
      case "to": {
        for (const name of step.topics ?? [step.topic!])
          this.outputs.set(name, streams.topic(name, { key: from.key, value: from.value }))
        const chosen = (value: unknown, key: unknown) =>
          this.outputs.get(ofRecord(step.topicFrom)(value, key) as string)!
        stream.to(step.topicFrom === undefined ? this.outputs.get(step.topic!)! : chosen)
        return from
      }
      default: {
        const joiner = (left: unknown, right: unknown, key: unknown) =>
          evaluate(step.value, withKey(key, { left, right }))
        const options: object =
          other.node instanceof GlobalTable
            ? { on: ofRecord(step.on) }
            : {
                name: this.#name,
                value: from.value,
                ...(step.window
                  ? { grace: 0, ...step.window, otherValue: other.value }
                  : {
                      grace: step.grace,
                      ...((other.node as AnyTable).table.isVersioned ? { beforeFirstRow: "none" } : { row: "current" }),
                    }),
              }
        return next(stream[step.op as "join"](other.node as AnyTable, joiner, options), typeOf(step))
      }
    }
  }

  #onTable(step: StepDescription, from: Flow, table: AnyTable): Flow {
    const next = (node: unknown, value = from.value, key = from.key): Flow => ({ node, key, value })
    switch (step.op) {
      case "filter":
      case "filterNot":
        return next(table[step.op](test(step.if), this.#stored(step, from.value)))
      case "mapValues":
        return next(table.mapValues(ofRecord(step.value), this.#stored(step, typeOf(step))), typeOf(step))
      case "toStream":
        return step.key === undefined
          ? next(table.toStream())
          : next(table.toStream().selectKey(ofRecord(step.key)), from.value, text)
      case "suppress":
        return next(
          table.suppress(step.until!, {
            name: this.#name,
            maxRecords: step.maxRecords,
            whenFull: step.until === "close" ? "stop" : step.full,
          }),
        )
      case "groupBy": {
        const value = typeOf(step, from.value)
        const select = (row: unknown, key: unknown) => ({
          key: ofRecord(step.key)(row, key),
          value: "value" in step ? ofRecord(step.value)(row, key) : row,
        })
        return next(table.groupBy(select, { name: step.name, value }), value, text)
      }
      default: {
        const joiner = (left: unknown, right: unknown) => evaluate(step.value, { left, right })
        const on: object =
          step.foreignKey === undefined ? {} : { on: (value: unknown) => evaluate(step.foreignKey, { value }) }
        const other = this.#flows.get(step.with)!.node as AnyTable
        return next(
          table[step.op as "outerJoin"](other, joiner, { ...this.#stored(step, typeOf(step)), ...on }),
          typeOf(step),
        )
      }
    }
  }

  #aggregation(step: StepDescription, from: Flow): Flow {
    const value = step.op === "count" ? long : step.op === "reduce" ? from.value : typeOf(step)
    const options = this.#stored(step, value)
    const initial = () => evaluate(step.init, {})
    const merge = (one: unknown, two: unknown, key: unknown) => evaluate(step.merge, { key, one, two })
    const [add, subtract] = [adder(step.add), adder(step.subtract)]
    const { node, key, windows } = from
    const result = (table: unknown): Flow => ({ node: table, key, value })
    if (Array.isArray(node)) {
      let cogroup: Cogroup<string, unknown> | undefined
      for (const group of node as NonNullable<StepDescription["groups"]>) {
        const grouped = this.#flows.get(group.from)!.node as Grouped
        cogroup =
          cogroup instanceof Cogroup
            ? cogroup.cogroup(grouped, adder(group.add))
            : grouped.cogroup(initial, adder(group.add))
      }
      return result((windows === undefined ? cogroup! : cogroup!.windowedBy(windows, merge)).aggregate(options))
    }
    if (step.op === "count") return result((node as Grouped).count(options))
    if (node instanceof GroupedTable)
      return result(
        step.op === "reduce" ? node.reduce(add, subtract, options) : node.aggregate(initial, add, subtract, options),
      )
    if (step.op === "reduce") return result((node as streams.WindowedStream<string, unknown>).reduce(add, options))
    return result(
      node instanceof SessionStream
        ? node.aggregate(initial, add, merge, options)
        : (node as Grouped).aggregate(initial, add, options),
    )
  }
}
