/** Collects the metrics of a node's resources: their use, their limits and their conditions. */
import type { Resources } from "../env/resources.js"
import { type Condition, conditionKinds } from "./conditions.js"
import { type Samples, seriesMax } from "./exposition.js"
import { type MetricName, metrics } from "./metrics.js"

const figures = [
  ["heapBytes", "ottla_heap_used_bytes", "ottla_heap_limit_bytes"],
  ["memoryBytes", "ottla_memory_used_bytes", "ottla_memory_limit_bytes"],
  ["descriptors", "ottla_file_descriptors_used", "ottla_file_descriptors_limit"],
] as const
const levelValues = { near: 1, reached: 2 } as const
const manySeries = 0.8 * seriesMax

export function collectResources(
  samples: Samples,
  resources: Resources | undefined,
  conditions: readonly Condition[],
): void {
  for (const kind of conditionKinds) {
    const values = conditions.filter((each) => each.kind === kind).map(({ level }) => levelValues[level])
    samples.add("ottla_condition", Math.max(0, ...values), { kind })
  }
  for (const { groupId: group, kind, level } of conditions)
    if (group !== undefined) samples.add("ottla_group_condition", levelValues[level], { group, kind })
  if (resources === undefined) return
  const used = resources.used()
  const add = (name: MetricName, value: number | undefined) => value !== undefined && samples.add(name, value)
  for (const [figure, usedName, limitName] of figures) {
    add(usedName, used[figure])
    add(limitName, resources.limits[figure])
  }
}

/**
 * No work is refused, so this is never more than a warning. Series of single partitions do not count: a large cluster
 * has too many of them, and alerts use the sums.
 */
export function seriesConditions(samples: Samples): Condition[] {
  const many = samples
    .counts()
    .filter(([name, count]) => count >= manySeries && !metrics[name].labels.includes("partition"))
  if (many.length === 0) return []
  const [name, count] = many.sort((a, b) => b[1] - a[1])[0]!
  const text = `${name} had ${count} series at the last scrape, and those above ${seriesMax} are left out`
  return [{ kind: "metric-series", level: "near", text, remedy: "delete unused groups and topics, or add brokers" }]
}
