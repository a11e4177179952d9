/** Finds queries whose results would return to their sources. */
import type { PlannedQuery } from "./contract.js"

export const cycleReason = "other queries write its records to a source of this query, so they would never end"

export function closesCycle(own: PlannedQuery, others: readonly PlannedQuery[]): boolean {
  const reached = new Set([own.topic])
  for (const topic of reached) for (const each of others) if (each.sourceTopics.includes(topic)) reached.add(each.topic)
  return own.sourceTopics.some((topic) => reached.has(topic))
}
