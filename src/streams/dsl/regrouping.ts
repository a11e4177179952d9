/** Adds the nodes that group the rows of a table by a new key and aggregate them. */
import { Reader } from "../../core/base/reader.js"
import { Writer } from "../../core/base/writer.js"
import { binaryOfBytes, bytesOf } from "../binary.js"
import { type BinaryCodec, directCodec } from "../codecs.js"
import { defaultCodec } from "../default-codec.js"
import { message, type Processor, type Step } from "../engine/step.js"
import { keyAndValue, StoredCodec, type StoredPart, stored } from "../formats/stored-codec.js"
import { aggregateTable, type GroupChange } from "../operators/aggregate.js"
import { type Adder, type Mapper, synchronous } from "../operators/functions.js"
import type { GraphNode } from "../plan/graph.js"
import { type AnyCodec, binaryCodec, inherited } from "../stores/store-codec.js"
import { type AggregateCall, checkedAggregation, type GroupingOptions } from "./aggregations.js"
import { pathOf, through } from "./flow.js"
import { checkOptions, tableOptionNames } from "./options.js"
import { aggregatedTable, type TableNode, tableSpec } from "./table-node.js"

/** Java's format: the last byte says whether the value before it is removed (0), added (1), or both follow (2). */
const changeCodec = (values: BinaryCodec): AnyCodec =>
  directCodec<GroupChange>({
    encode: ({ added, removed }) => {
      if (added === null) return `${values.encode(removed)}\0`
      const first = values.encode(added)
      if (removed === null) return `${first}\x01`
      const length = new Writer(5)
      length.varint(first.length)
      return `${binaryOfBytes(length.finishBuffer())}${first}${values.encode(removed)}\x02`
    },
    decode: (binary) => {
      const [parts, flag] = [binary.slice(0, -1), binary.at(-1)]
      if (flag === "\0") return { added: null, removed: values.decode(parts) }
      if (flag === "\x01") return { added: values.decode(parts), removed: null }
      if (flag !== "\x02") throw new Error("the record is not a change of a regrouped table")
      const reader = new Reader(bytesOf(parts))
      const length = reader.varint()
      const at = parts.length - reader.remaining
      return { added: values.decode(parts.slice(at, at + length)), removed: values.decode(parts.slice(at + length)) }
    },
  })

const singleValueIn: StoredPart["bytesIn"] = ({ value }) => (value?.at(-1) === 2 ? undefined : value?.subarray(0, -1))

interface Member {
  readonly key: unknown
  readonly value: unknown
}

const isInGroup = ({ key, value }: Member): boolean => key !== null && value !== null

function regroup(step: Step, select: Mapper, keys: BinaryCodec): Processor {
  const memberOf = (row: unknown, key: unknown): Member => {
    const { key: group = null, value = null } = (row === null ? {} : (select(row, key) ?? {})) as Partial<Member>
    return { key: group, value }
  }
  return ({ key, value, old, timestamp, headers, isLatest }) => {
    if (!isLatest) return step.counts.drop("older version")
    const [after, before] = [memberOf(value, key), memberOf(old, key)]
    const [joins, leaves] = [isInGroup(after), isInGroup(before)]
    const send = (group: unknown, change: GroupChange): void => step.forward(message(group, change, timestamp, headers))
    if (joins && leaves && (after.key === before.key || keys.encode(after.key) === keys.encode(before.key)))
      return send(after.key, { added: after.value, removed: before.value })
    // The table has replaced the old row, so that leaves its group also if the new one fails and is skipped.
    if (leaves) send(before.key, { added: null, removed: before.value })
    if (joins) send(after.key, { added: after.value, removed: null })
    else if (value !== null && !step.node.dropsNullKeys)
      throw new Error(
        `the function of groupBy has returned no ${after.key === null ? "key" : "value"}. Return { key, value } ` +
          "with both, or remove such rows with filter",
      )
  }
}

export class Regrouping {
  readonly #node: GraphNode
  readonly #key: AnyCodec
  readonly #value: AnyCodec
  #shared: GraphNode | undefined

  /** `select` returns the key and the value in the group. */
  constructor(
    private readonly table: TableNode,
    select: Mapper,
    private readonly options: GroupingOptions,
  ) {
    const name = options.name ?? pathOf(table.path, "groupBy")
    this.#key = options.key ?? defaultCodec
    this.#value = options.value ?? defaultCodec
    table.sendOld(true)
    const checked = synchronous(name, select)
    const keys = binaryCodec(inherited(this.#key), name)
    this.#node = table.graph.add({
      name,
      kind: "groupBy",
      parents: [table.node],
      create: (step) => regroup(step, checked, keys),
    })
  }

  aggregate({ kind, aggregation, value = this.#value, options }: AggregateCall, subtract: Adder): TableNode {
    checkOptions(kind, options, tableOptionNames)
    const { graph, path } = this.table
    const key = this.#key
    const store = options.store ?? options.name ?? pathOf(this.options.name ?? path, kind)
    const name = options.name ?? store
    const topic = `${this.options.name ?? store}-repartition`
    const values = stored(topic, this.options.value, undefined)
    const [keyPart, valuePart] = keyAndValue(new StoredCodec(topic, key, "fixed"), values)
    const parts = [keyPart, { ...valuePart, bytesIn: singleValueIn }]
    const source =
      this.#shared ??
      through(graph, this.#node, { name: topic, key: keyPart.codec.ofTopic, value: changeCodec(values.binary), parts })
    if (this.options.name !== undefined) this.#shared = source
    const [checked, checkedSubtract] = [checkedAggregation(name, aggregation), synchronous(name, subtract)]
    return aggregatedTable(
      { graph, key, closesAfterMs: undefined },
      { name, kind, parents: [source] },
      tableSpec(store, options, { key, value }),
      false,
      (_step, writer) => aggregateTable(writer, checked, checkedSubtract),
    )
  }
}
