/** Adds the nodes that aggregate grouped streams, with or without windows. */
import { windowedCodec } from "../codecs.js"
import { TopologyError } from "../errors.js"
import { type StoredCodec, stored, storedCodecOf } from "../formats/stored-codec.js"
import { aggregateStreams } from "../operators/aggregate.js"
import { type Adder, type Aggregation, synchronous } from "../operators/functions.js"
import { aggregateSessions } from "../operators/session-windows.js"
import { aggregateSlidingWindows } from "../operators/sliding-windows.js"
import { aggregateTimeWindows } from "../operators/time-windows.js"
import type { AnyCodec } from "../stores/store-codec.js"
import { sessionSpec, windowSpec } from "../stores/window-store.js"
import { byKey, copartition, type Flow, pathOf, sameTopology } from "./flow.js"
import {
  checkOptions,
  milliseconds,
  tableOptionNames,
  type WindowedTableOptions,
  windowedTableOptionNames,
} from "./options.js"
import { type AnyTableOptions, aggregatedTable, storeSettings, type TableNode, tableSpec } from "./table-node.js"
import type { Windows } from "./windows.js"

export interface GroupingOptions {
  readonly name?: string | undefined
  readonly key?: AnyCodec | undefined
  readonly value?: AnyCodec | undefined
}

/** A grouping with a name has one repartition topic. Without, each aggregation has its own, named after its store. */
export class Grouping {
  #shared: Flow | undefined

  constructor(
    readonly flow: Flow,
    private readonly options: GroupingOptions,
  ) {}

  get path(): string {
    return this.options.name ?? this.flow.path
  }

  /** `key`: the codec of the other streams of a cogroup. */
  flowFor(store: string, otherKey: AnyCodec | undefined): Flow {
    const { name, key = this.flow.key ?? otherKey, value = this.flow.value } = this.options
    const flow = this.#shared ?? byKey({ ...this.flow, key, value }, name ?? store, { value: this.options.value })
    if (name !== undefined) this.#shared = flow
    return flow
  }
}

export interface AggregateCall {
  readonly kind: "count" | "reduce" | "aggregate"
  readonly aggregation: Aggregation
  /** The default codec of the result. Undefined for `reduce`, which keeps that of the values. */
  readonly value: AnyCodec | undefined
  readonly options: AnyTableOptions & Pick<WindowedTableOptions<unknown, unknown>, "retention">
}

export const checkedAggregation = (name: string, { initial, adders, merge }: Aggregation): Aggregation => ({
  initial: initial && synchronous(name, initial),
  adders: adders.map((add) => synchronous(name, add)),
  merge: merge && synchronous(name, merge),
})

/**
 * The input of `reduce` has the type of its entries. Its result may not show a misread entry: "100" + 5 is a string.
 */
function checkingTypes(aggregation: Aggregation, codec: StoredCodec): Aggregation {
  if (aggregation.initial !== undefined || !codec.mayBeJson) return aggregation
  const add: Adder = (aggregate, value, key) => {
    if (value !== null) codec.checkType(value)
    return aggregation.adders[0]!(aggregate, value, key)
  }
  return { ...aggregation, adders: [add] }
}

/** Other windows get another store, because the old state would be wrong for them. */
function windowName(windows: Windows | undefined): string[] {
  if (windows === undefined || windows.kind === "unlimited") return windows ? [windows.kind] : []
  return [windows.kind, String(windows.sizeMs), ...(windows.kind === "hopping" ? [String(windows.advanceMs)] : [])]
}

/** In a cogroup one stream may be ahead of the others. Its windows stay at least this much longer for them. */
const cogroupSlackMs = 60_000

export function aggregateGroups(
  groupings: readonly Grouping[],
  windows: Windows | undefined,
  call: AggregateCall,
): TableNode {
  const { kind, options } = call
  checkOptions(kind, options, windows === undefined ? tableOptionNames : windowedTableOptionNames)
  const name =
    options.store ?? options.name ?? pathOf(...groupings.map(({ path }) => path), ...windowName(windows), kind)
  const settledKey = groupings.find(({ flow }) => !flow.isRekeyed)?.flow.key ?? options.key
  const flows = groupings.map((grouping, index) =>
    grouping.flowFor(index === 0 ? name : `${name}-${index + 1}`, settledKey),
  )
  const [first] = flows as [Flow]
  const { graph } = first
  for (const flow of flows) sameTopology(first, flow)
  copartition(name, flows)
  const node = { name: options.name ?? name, kind, parents: flows.map(({ node }) => node) }
  const aggregation = checkedAggregation(node.name, call.aggregation)
  const codecs = { key: first.key, value: call.value ?? first.value }
  if (windows === undefined) {
    const spec = tableSpec(name, options, codecs)
    return aggregatedTable({ graph, key: first.key, closesAfterMs: undefined }, node, spec, false, (step, writer) =>
      aggregateStreams(step, writer, checkingTypes(aggregation, storedCodecOf(spec, "value"))),
    )
  }

  const { sizeMs, graceMs, isFinal } = windows
  const neededMs = (windows.kind === "sliding" ? 2 * sizeMs : sizeMs) + graceMs
  const retentionMs = options.retention === undefined ? neededMs : milliseconds("retention", options.retention)
  if (retentionMs < neededMs)
    throw new TopologyError(
      `the retention of ${name} is ${retentionMs} ms, but its windows and their grace need ${neededMs} ms`,
    )
  const key = stored(name, options.key, codecs.key)
  const value = stored(name, options.value, codecs.value)
  const isSession = windows.kind === "session"
  // A session is still open in the last millisecond of its retention. Java keeps that one for final results too.
  const slackMs = flows.length > 1 ? Math.max(neededMs, cogroupSlackMs) : isSession || isFinal ? 1 : 0
  const settings = { ...storeSettings(name, options), key, value, retentionMs, slackMs }
  const includesEnd = isSession || windows.kind === "sliding" ? 1 : 0
  const closing = {
    storeName: name,
    graceMs: isSession ? graceMs + sizeMs : graceMs,
    closedAfterMs: (isSession ? 0 : sizeMs) + includesEnd,
    isFinal,
  }
  const table = {
    graph,
    key: windowedCodec(key as never, isSession ? "session" : sizeMs) as AnyCodec,
    closesAfterMs: windows.kind === "unlimited" ? undefined : closing.graceMs + includesEnd,
  }
  if (isSession) {
    if (aggregation.merge === undefined)
      throw new TopologyError(`${name} aggregates sessions, so it needs a function that merges two aggregates`)
    return aggregatedTable(table, node, sessionSpec(settings), isFinal, (step, writer) =>
      aggregateSessions(step, writer, sizeMs, closing, checkingTypes(aggregation, value)),
    )
  }
  const isAligned = windows.kind !== "sliding"
  const shape = isAligned ? `windows of ${sizeMs} ms every ${windows.advanceMs} ms` : `sliding windows of ${sizeMs} ms`
  return aggregatedTable(table, node, { ...windowSpec(settings, sizeMs, isAligned), shape }, isFinal, (step, writer) =>
    windows.kind === "sliding"
      ? aggregateSlidingWindows(step, writer, sizeMs, closing, checkingTypes(aggregation, value))
      : aggregateTimeWindows(step, writer, windows, closing, checkingTypes(aggregation, value)),
  )
}
