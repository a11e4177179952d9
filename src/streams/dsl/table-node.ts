/**
 * Adds the nodes of tables to a graph.
 *
 * A table is stored only if it has the option `store`, if it is an aggregation, or if a later operator needs its rows
 * or its old values. So a later operator can change the nodes before it, as in Kafka Streams.
 */
import type { Message, Processor, Step } from "../engine/step.js"
import { message } from "../engine/step.js"
import { stored, storedCodecOf } from "../formats/stored-codec.js"
import { synchronous, type Mapper } from "../operators/functions.js"
import { withoutKey } from "../operators/missing-keys.js"
import type { Lookup } from "../operators/stream-table-join.js"
import { TableWriter } from "../operators/table-writer.js"
import type { Graph, GraphNode, StoreSettings, StoreSpec } from "../plan/graph.js"
import { keyValueSpec } from "../stores/key-value-store.js"
import type { LoggedStore } from "../stores/logged-store.js"
import type { AnyCodec } from "../stores/store-codec.js"
import { versionedSpec } from "../stores/versioned-store.js"
import { pathOf } from "./flow.js"
import { milliseconds, type StorageOptions, type TableOptions } from "./options.js"

/** How other operators read the rows of a table. */
export interface View {
  readonly stores: readonly StoreSpec[]
  open(step: Step): Lookup
}

export interface TableNode {
  readonly graph: Graph
  readonly node: GraphNode
  readonly path: string
  readonly key: AnyCodec | undefined
  readonly value: AnyCodec | undefined
  readonly isVersioned: boolean
  /**
   * The times of its records decide which row is the newest, so an older version is outdated. The result of a join can
   * be the present row although its time is earlier.
   */
  readonly isOrderedByTime?: boolean
  /** It keeps all versions that a waiting record of a stream can need. */
  readonly keepsHistory?: boolean
  /** For keys with windows: no update arrives when the stream time is this much after the end of the window. */
  readonly closesAfterMs: number | undefined
  /** The store that queries read. */
  readonly store: StoreSpec | undefined
  /** Makes updates contain old values. Without `force`, only if this needs no new store. Returns whether they do. */
  sendOld(force: boolean): boolean
  view(): View
}

export type AnyTableOptions = Omit<TableOptions<unknown, unknown>, "key" | "value"> & {
  readonly key?: AnyCodec | undefined
  readonly value?: AnyCodec | undefined
}

export const storeSettings = (name: string, { logged, storage, topicConfigs }: StorageOptions): StoreSettings => ({
  name,
  logged,
  storage,
  topicConfigs,
})

export function tableSpec(
  name: string,
  options: AnyTableOptions,
  codecs: { readonly key: AnyCodec | undefined; readonly value: AnyCodec | undefined },
): StoreSpec<LoggedStore> {
  const { versioned } = options
  const settings = storeSettings(options.store ?? name, options)
  const key = stored(settings.name, options.key, codecs.key)
  const value = stored(settings.name, options.value, codecs.value)
  return versioned === undefined
    ? keyValueSpec(settings, key, value)
    : versionedSpec(settings, key, value, milliseconds("versioned", versioned))
}

export const viewOf = (spec: StoreSpec<LoggedStore>): View => ({
  stores: [spec],
  open: (step) => {
    const store = step.task.store(spec)
    return step.node.joinsTables ? (key) => store.sentRow(key) : (key, asOf) => store.rowFor(key, asOf)
  },
})

export const isStoredBy = (options: AnyTableOptions): boolean =>
  options.store !== undefined || options.versioned !== undefined

type Upstream = Pick<TableNode, "graph" | "node" | "key" | "value">

/** The table of the records of a node: each one replaces the row of its key. */
export function tableOfRecords(from: Upstream, name: string, options: AnyTableOptions): TableNode {
  const spec = tableSpec(name, options, from)
  let isStored = isStoredBy(options)
  const output = { sendsOld: false }
  const node = from.graph.add({
    name: options.name ?? spec.name,
    kind: "table",
    parents: [from.node],
    stores: () => (isStored ? [spec] : []),
    create: (step) => {
      const writer = isStored ? new TableWriter(step, spec, output) : undefined
      return (record) => {
        if (record.key === null) withoutKey(step, record)
        else if (writer === undefined) step.forward(record)
        else writer.put(record, record.value)
      }
    },
  })
  if (spec.kind === "versioned") from.graph.meetings.push({ sides: [node] })
  return {
    graph: from.graph,
    node,
    path: spec.name,
    key: from.key ?? options.key,
    value: options.value ?? from.value,
    isVersioned: spec.kind === "versioned",
    isOrderedByTime: spec.kind === "versioned",
    closesAfterMs: undefined,
    store: isStored ? spec : undefined,
    sendOld: (force) => {
      isStored ||= force
      output.sendsOld ||= isStored
      return output.sendsOld
    },
    view: () => {
      isStored = true
      return viewOf(spec)
    },
  }
}

/** A table that is always stored: `create` writes its rows. */
export function aggregatedTable<Store extends LoggedStore>(
  table: Pick<TableNode, "graph" | "key" | "closesAfterMs">,
  node: Pick<GraphNode, "name" | "kind" | "parents">,
  spec: StoreSpec<Store>,
  isSilent: boolean,
  create: (step: Step, writer: TableWriter<Store>) => Processor | readonly Processor[],
): TableNode {
  const output = { sendsOld: false, isSilent }
  return {
    graph: table.graph,
    key: table.key,
    closesAfterMs: table.closesAfterMs,
    node: table.graph.add({
      ...node,
      stores: () => [spec],
      create: (step) => create(step, new TableWriter(step, spec, output)),
    }),
    path: spec.name,
    value: storedCodecOf(spec, "value").given,
    isVersioned: spec.kind === "versioned",
    store: spec,
    sendOld: () => (output.sendsOld = true),
    view: () => viewOf(spec),
  }
}

/** `filter` and `mapValues`. `compute` returns null for a row that the result does not have. */
export function derivedTable(
  parent: TableNode,
  kind: "filter" | "mapValues",
  call: Mapper,
  options: AnyTableOptions,
): TableNode {
  const name = options.name ?? options.store ?? pathOf(parent.path, kind)
  const value = options.value ?? (kind === "filter" ? parent.value : undefined)
  const spec = isStoredBy(options) ? tableSpec(name, options, { key: parent.key, value }) : undefined
  const checked = synchronous(name, call)
  const compute = (row: unknown, key: unknown): unknown => {
    if (row === null) return null
    return kind === "mapValues" ? checked(row, key) : checked(row, key) ? row : null
  }
  const output = { sendsOld: kind === "filter" && parent.sendOld(false) }

  const create = (step: Step): Processor => {
    const writer = spec && new TableWriter(step, spec, output)
    const skipsUnknown = kind === "filter" && output.sendsOld && !parent.isVersioned
    const skipsOlder = parent.isOrderedByTime && spec?.kind === "keyValue"
    return (update: Message) => {
      const { key, timestamp, headers, isLatest } = update
      if (skipsOlder && !isLatest) return step.counts.drop("older version")
      const result = compute(update.value, key)
      if (writer !== undefined) {
        if (!skipsUnknown || result !== null || writer.store.read(writer.store.idOf(key)) !== undefined)
          writer.put(update, result)
        return
      }
      const old = output.sendsOld ? compute(update.old, key) : null
      if (!skipsUnknown || result !== null || old !== null)
        step.forward(message(key, result, timestamp, headers, old, isLatest))
    }
  }
  return {
    ...parent,
    node: parent.graph.add({ name, kind, parents: [parent.node], stores: () => (spec ? [spec] : []), create }),
    path: spec?.name ?? options.name ?? parent.path,
    value,
    isVersioned: spec === undefined ? parent.isVersioned : spec.kind === "versioned",
    store: spec,
    sendOld: (force) => (output.sendsOld ||= spec !== undefined || parent.sendOld(force)),
    view: () => {
      if (spec !== undefined) return viewOf(spec)
      const view = parent.view()
      return {
        stores: view.stores,
        open: (step) => {
          const lookup = view.open(step)
          return (key, asOf) => {
            const row = lookup(key, asOf)
            const result = row === undefined ? null : compute(row.value, key)
            return result === null ? undefined : { value: result, timestamp: row!.timestamp }
          }
        },
      }
    },
  }
}
