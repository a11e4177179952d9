/** Turns the numbers of one or more gateways into metrics. They are plain values, so that threads can send them. */
import type { RouteUsage } from "../../core/http/counts.js"
import type { StreamMemory } from "../../core/http/stream-memory.js"
import { Samples, type Series } from "../../core/observe/exposition.js"
import type { MetricName } from "../../core/observe/metrics.js"

export interface GatewayUsage {
  readonly routes: ReadonlyMap<string, RouteUsage>
  readonly gauges: ReadonlyMap<MetricName, number>
  readonly streamMemory: Pick<StreamMemory, "bytes" | "bytesMax" | "endedCount">
}

const sums = (these: readonly number[], others: readonly number[] = []): number[] =>
  these.map((value, index) => value + (others[index] ?? 0))

/** Both gateways have the same routes. */
export function usageSeries(own: GatewayUsage, other: GatewayUsage | undefined): readonly Series[] {
  const samples = new Samples()
  for (const [route, { byClass, counts, sumMs }] of own.routes) {
    const more = other?.routes.get(route)
    for (const [digit, count] of sums(byClass, more?.byClass).entries())
      if (count > 0) samples.add("ottla_http_requests_total", count, { route, status: `${digit}xx` })
    const durations = { counts: sums(counts, more?.counts), sumMs: sumMs + (more?.sumMs ?? 0) }
    samples.add("ottla_http_request_duration_seconds", durations, { route })
  }
  for (const [name, value] of own.gauges) samples.add(name, value + (other?.gauges.get(name) ?? 0))
  // Only one of the gateways serves streams.
  const { bytes, bytesMax, endedCount } = (other ?? own).streamMemory
  const labels = { budget: "stream-memory" }
  samples.add("ottla_budget_used", bytes, labels)
  samples.add("ottla_budget_limit", bytesMax, labels)
  samples.add("ottla_budget_refused_total", endedCount, labels)
  return samples.finish()
}
