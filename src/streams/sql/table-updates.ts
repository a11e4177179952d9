/** Turns a table of SQL into a stream. */
import type { Stream } from "../dsl/stream.js"
import type { Table } from "../dsl/table.js"

/** The result of a query on a table is a table again, so it needs only the last update of a key before each commit. */
export function updatesOf<K, V>(table: Table<K, V>): Stream<K, V | null> {
  const updates = table.toStream()
  updates.flow.graph.mergedStreams.add(updates.flow.node)
  return updates
}
