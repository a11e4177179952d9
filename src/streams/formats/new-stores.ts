/** Refuses a new store that would lack the rows which the table before it already has. */
import { StreamsError } from "../errors.js"
import { type GraphNode, parentsIn } from "../plan/graph.js"
import type { Plan } from "../plan/plan.js"
import { historyShape } from "../stores/history-store.js"
import type { EarlierRun } from "./earlier-run.js"
import type { Place } from "./places.js"

/** Each table begins at one of these operators. */
const tableKinds = ["table", "count", "reduce", "aggregate"]

/** `isUnrecorded`: an earlier start has recorded its stores, but not this one. Errors: StreamsError. */
export async function refuseNewStores(
  run: EarlierRun,
  plan: Plan,
  places: readonly Place[],
  isUnrecorded: (place: Place) => boolean,
): Promise<void> {
  const { applicationId, removedStores } = run.settings
  const parentsOf = parentsIn(plan.subtopologies.flatMap(({ nodes }) => nodes))
  const stores = places.filter(({ kind }) => kind === "changelog")
  const hasRows = async (table: GraphNode): Promise<boolean> => {
    const store = stores.find(({ node }) => node === table)
    if (store !== undefined && (await run.contentOf(store.topic)).isFilled) return true
    // A table that replaces a removed store begins empty on purpose.
    if (table.kind !== "table" || removedStores.length > 0) return false
    const topics = table.parents[0]!.source?.topics.filter(({ isInternal }) => !isInternal) ?? []
    return (await Promise.all(topics.map(({ name }) => run.hasProcessed(name)))).includes(true)
  }
  for (const place of stores) {
    const { topic, node, title } = place
    const exists = run.topics.has(topic)
    // A buffer holds only updates, and a history only what they have replaced.
    if (node.kind === "suppress" || place.shape === historyShape) continue
    if (exists && (!isUnrecorded(place) || (await run.contentOf(topic)).wasWritten)) continue
    const upstream = new Set([node])
    for (const each of upstream) {
      if (each.kind !== "toStream") for (const parent of parentsOf(each)) upstream.add(parent)
      if (!tableKinds.includes(each.kind) || !(await hasRows(each))) continue
      // Another process of a first start may have created the topics and processed records in the meantime.
      if (!exists && (await run.admin.listTopics()).some(({ name }) => name === topic)) break
      throw new StreamsError(
        "INCOMPLETE_STATE",
        `${title} is new, and would lack the rows that the table ${each.name} already has. ` +
          `To process all records again, run: ottla streams reset ${applicationId}. ` +
          "Or run the new operator in an application with another group",
      )
    }
  }
}
