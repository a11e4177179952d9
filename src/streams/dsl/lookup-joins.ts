/** Adds the nodes that join a stream with a table or a global table. */
import { TopologyError } from "../errors.js"
import { stored } from "../formats/stored-codec.js"
import { type Joiner, synchronous } from "../operators/functions.js"
import { joinTable, type TableJoin } from "../operators/stream-table-join.js"
import type { StoreSpec } from "../plan/graph.js"
import { heldValueIn } from "../stores/held-record.js"
import { rawSpec } from "../stores/key-value-store.js"
import type { LoggedStore } from "../stores/logged-store.js"
import { byKey, copartition, type Flow, pathOf, sameTopology } from "./flow.js"
import { checkOptions, milliseconds } from "./options.js"
import { type AnyJoinOptions, sharedNames } from "./stream-joins.js"
import type { JoinKind } from "./table-joins.js"
import { storeSettings, type TableNode, viewOf } from "./table-node.js"

export function joinWithTable(
  kind: JoinKind,
  flow: Flow,
  table: TableNode,
  joiner: Joiner,
  options: AnyJoinOptions,
): Flow {
  checkOptions(kind, options, sharedNames)
  sameTopology(flow, table)
  const { graph } = flow
  const name = options.name ?? pathOf(flow.path, kind, table.path)
  if (options.grace !== undefined && !table.isVersioned)
    throw new TopologyError(
      `the join ${name} has the option \`grace\`, so the table ${table.path} needs the option \`versioned\``,
    )
  const isLeft = kind === "leftJoin"
  const key = options.key ?? table.key ?? flow.key
  const stream = byKey(flow, name, { key, value: options.value, keepsNullKeys: isLeft })
  const view = table.view()
  const keys = stored(name, undefined, key)
  const values = stored(name, options.value, stream.value)
  const grace: TableJoin["grace"] =
    options.grace === undefined
      ? undefined
      : {
          ms: milliseconds("grace", options.grace),
          store: rawSpec(storeSettings(`${name}-Buffer`, options), [
            { part: "key", codec: keys },
            { part: "value", codec: values, bytesIn: heldValueIn },
          ]),
          keys: keys.binary,
          values: values.binary,
        }
  const join = { keyOf: (_value: unknown, key: unknown) => key, joiner: synchronous(name, joiner), isLeft, grace }
  copartition(name, [stream, table])
  const node = graph.add({
    name,
    kind,
    parents: [stream.node],
    stores: () => [...view.stores, ...(grace ? [grace.store] : [])],
    create: (step) => joinTable(step, view.open(step), join),
  })
  graph.meetings.push({ sides: [stream.node, table.node], isSecondFirst: table.keepsHistory })
  return { ...stream, node, path: options.name ?? flow.path, key, value: undefined }
}

export function joinWithGlobalTable(
  kind: JoinKind,
  flow: Flow,
  store: StoreSpec<LoggedStore>,
  joiner: Joiner,
  options: AnyJoinOptions,
): Flow {
  checkOptions(kind, options, ["name", "on"])
  const name = options.name ?? pathOf(flow.path, kind, store.name)
  const { on = (_value, key) => key } = options
  const join = { keyOf: synchronous(name, on), joiner: synchronous(name, joiner), isLeft: kind === "leftJoin" }
  const node = flow.graph.add({
    name,
    kind,
    parents: [flow.node],
    stores: () => [store],
    create: (step) => joinTable(step, viewOf(store).open(step), join),
  })
  return { ...flow, node, path: options.name ?? flow.path, value: undefined }
}
