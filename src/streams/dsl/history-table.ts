/** Adds the node of a table of SQL that knows the earlier versions of its rows. */
import { type HistoryOptions, rowsByTime, writeRows } from "../operators/row-history.js"
import { TableWriter } from "../operators/table-writer.js"
import { historySpec } from "../stores/history-store.js"
import { byKey, type Flow } from "./flow.js"
import { type AnyTableOptions, storeSettings, type TableNode, tableSpec, viewOf } from "./table-node.js"

/** The present rows are in the same store as those of `toTable`, so a table can get a history later. */
export function tableWithHistory(
  flow: Flow,
  name: string,
  options: AnyTableOptions,
  history: HistoryOptions,
): TableNode {
  const from = byKey(flow, name, { key: options.key })
  const { graph } = from
  const rows = tableSpec(name, options, from)
  const versions = historySpec(storeSettings(`${name}-history`, options))
  const output = { sendsOld: false }
  const node = graph.add({
    name,
    kind: "table",
    parents: [from.node],
    stores: () => [rows, versions],
    create: (step) => writeRows(step, new TableWriter(step, rows, output), step.task.store(versions), history),
  })
  graph.meetings.push({ sides: [node] })
  return {
    graph,
    node,
    path: name,
    key: from.key,
    value: from.value,
    isVersioned: false,
    keepsHistory: history.keepsRows,
    closesAfterMs: undefined,
    store: rows,
    sendOld: (force) => (output.sendsOld ||= force),
    view: () =>
      history.keepsRows
        ? { stores: [rows, versions], open: ({ task }) => rowsByTime(task.store(rows), task.store(versions)) }
        : viewOf(rows),
  }
}
