/** Adds the nodes that join a stream with a table or a global table. */
import { beforeFirstRowProperty } from "../before-first-row.js"
import { TopologyError } from "../errors.js"
import { stored } from "../formats/stored-codec.js"
import { type Joiner, synchronous } from "../operators/functions.js"
import { joinTable, type Lookup, type TableJoin } from "../operators/stream-table-join.js"
import { type GraphNode, parentsIn, type StoreSpec, withUpstream } from "../plan/graph.js"
import { heldValueIn } from "../stores/held-record.js"
import { rawSpec } from "../stores/key-value-store.js"
import type { LoggedStore } from "../stores/logged-store.js"
import { byKey, copartition, type Flow, pathOf, sameTopology } from "./flow.js"
import { checkOptions, milliseconds, oneOf } from "./options.js"
import { type AnyJoinOptions, sharedNames } from "./stream-joins.js"
import type { JoinKind } from "./table-joins.js"
import { storeSettings, type TableNode, viewOf } from "./table-node.js"

const combines = ({ kind, joinsTables }: GraphNode): boolean =>
  joinsTables === true || ["count", "reduce", "aggregate"].includes(kind)

/** An operator that combines records has gone through other rows if it gets them from several tasks, in any order. */
function unorderedBefore({ graph, node }: TableNode): GraphNode | undefined {
  const isMixed = ({ source }: GraphNode): boolean => source?.topics.some(({ isInternal }) => isInternal) === true
  const before = [...withUpstream([node], parentsIn(graph.nodes))]
  return before.find((each) => combines(each) && [...withUpstream([each])].some(isMixed))
}

/** There is no default: versions need a store with a history, and the current row can be later than the record. */
function meetsCurrentRow(name: string, table: TableNode, { row }: AnyJoinOptions): boolean {
  if (row !== undefined) return oneOf("row", row, ["current"]) === "current"
  if (table.keepsHistory) return false
  const unordered = unorderedBefore(table)
  if (unordered !== undefined)
    throw new TopologyError(
      `the join ${name} cannot find the row of a record's time in the table ${table.path}, because ${unordered.name} ` +
        "gets its records from several tasks, and not in the order of their times. For the row that the table has " +
        'when the record is processed, which can be a later one, give the join the option { row: "current" }',
    )
  if (table.isVersioned) return false
  throw new TopologyError(
    `the join ${name} must say which row of the table ${table.path} a record meets. For the row of the record's ` +
      'time, give the table the option { versioned: "1h" }, with how late a record can be. For the row that the ' +
      'table has when the record is processed, which can be a later one, give the join the option { row: "current" }. ' +
      "Only that keeps the state of an application that has run",
  )
}

const withoutTime =
  (lookup: Lookup): Lookup =>
  (key) =>
    lookup(key)

/** Only the tables of SQL keep a history. */
const choiceText = ({ keepsHistory }: TableNode, value: string): string =>
  keepsHistory ? `SET '${beforeFirstRowProperty}' = '${value}'` : `the option { beforeFirstRow: "${value}" }`

/** Decides about a first row that is later than the record. No default is right for all tables, so the record fails. */
function byTime(lookup: Lookup, table: TableNode, choice: AnyJoinOptions["beforeFirstRow"]): Lookup {
  if (choice === "first") return lookup
  return (key, time) => {
    const row = lookup(key, time)
    if (row === undefined || row.timestamp <= time!) return row
    if (choice === "none") return undefined
    throw new Error(
      `it is ${row.timestamp - time!} ms older than the first row that the table has for its key. If the table was ` +
        `loaded late, or the clocks differ, ${choiceText(table, "first")} joins it with that row. If the row did not ` +
        `hold yet, ${choiceText(table, "none")} gives it no partner`,
    )
  }
}

export function joinWithTable(
  kind: JoinKind,
  flow: Flow,
  table: TableNode,
  joiner: Joiner,
  options: AnyJoinOptions,
): Flow {
  checkOptions(kind, options, [...sharedNames, "row", "beforeFirstRow"])
  sameTopology(flow, table)
  const { graph } = flow
  const name = options.name ?? pathOf(flow.path, kind, table.path)
  if (options.grace !== undefined && !table.isVersioned)
    throw new TopologyError(
      `the join ${name} has the option \`grace\`, so the table ${table.path} needs the option \`versioned\``,
    )
  const isCurrent = meetsCurrentRow(name, table, options)
  const { beforeFirstRow } = options
  if (beforeFirstRow !== undefined) oneOf("beforeFirstRow", beforeFirstRow, ["first", "none"])
  if (beforeFirstRow !== undefined && isCurrent)
    throw new TopologyError(`the join ${name} has { row: "current" }, so the option \`beforeFirstRow\` has no effect`)
  const isLeft = kind === "leftJoin"
  const key = options.key ?? table.key ?? flow.key
  const stream = byKey(flow, name, { key, value: options.value, nullKeys: isLeft ? "pass" : "drop" })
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
  const versioned = isCurrent ? undefined : view.stores.find(({ kind }) => kind === "versioned")
  const join: TableJoin = {
    ...{ keyOf: (_value, key) => key, joiner: synchronous(name, joiner), isLeft, grace },
    versions: versioned as TableJoin["versions"],
  }
  copartition(name, [stream, table])
  const node = graph.add({
    name,
    kind,
    parents: [stream.node],
    stores: () => [...view.stores, ...(grace ? [grace.store] : [])],
    create: (step) => {
      const lookup = view.open(step)
      return joinTable(step, isCurrent ? withoutTime(lookup) : byTime(lookup, table, beforeFirstRow), join)
    },
  })
  graph.meetings.push({
    sides: [stream.node, table.node],
    isSecondFirst: table.keepsHistory,
    isLookup: true,
    isByTime: !isCurrent,
    needsFirstRows: isCurrent || beforeFirstRow === "none" ? undefined : name,
  })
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
