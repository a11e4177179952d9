/** Makes a table behind a repartition say which of the records of a key is its row. */
import { TopologyError } from "../errors.js"
import { type GraphNode, sourcesOf } from "../plan/graph.js"
import { oneOf } from "./options.js"

export interface RowOrder {
  /** Behind a repartition, the record that arrives last is the row. That is the newest if one partition has the key. */
  readonly order?: "arrival"
}

/** There is no default: versions need a store with a history, and partitions have no order among each other. */
export function checkRowOrder(name: string, input: GraphNode, options: RowOrder & { versioned?: unknown }): void {
  if (options.order !== undefined) oneOf("order", options.order, ["arrival"])
  if (options.order !== undefined && options.versioned !== undefined)
    throw new TopologyError(`the table ${name} has the options \`order\` and \`versioned\`. Remove one`)
  if (options.order !== undefined || options.versioned !== undefined) return
  // The updates of a table are in order, whatever is before it.
  const sources = sourcesOf([input], ({ kind, parents }) => (kind === "toStream" ? [] : parents))
  if (!sources.some(({ isInternal }) => isInternal)) return
  throw new TopologyError(
    `the table ${name} is behind a repartition, where the records of several partitions arrive in any order. ` +
      'To make the record with the highest time the row, give toTable the option { versioned: "1h" }, with how late ' +
      'a record can be. If all records of a key come from one partition, { order: "arrival" } is enough. ' +
      "Only that keeps the state of an application that has run",
  )
}
