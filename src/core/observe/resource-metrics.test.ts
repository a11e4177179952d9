import assert from "node:assert/strict"
import { test } from "node:test"
import { exposition, Samples, seriesMax } from "./exposition.js"
import { collectResources, seriesConditions } from "./resource-metrics.js"

test("too many groups are a warning, and push out no series of another metric", () => {
  const samples = new Samples()
  for (let partition = 0; partition <= seriesMax; partition++) samples.add("ottla_log_end_offset", 0, { partition })
  assert.deepEqual(seriesConditions(samples), [])
  for (let group = 0; group <= seriesMax; group++) samples.add("ottla_group_members", 0, { group })
  const limits = { descriptors: 9, heapBytes: 8, memoryBytes: undefined }
  collectResources(
    samples,
    { nodes: 1, limits, used: () => ({ ...limits, descriptors: 5 }) },
    seriesConditions(samples),
  )
  const lines = exposition(samples.finish()).toString().split("\n")
  for (const line of [
    'condition{kind="metric-series"} 1',
    'condition{kind="memory"} 0',
    "file_descriptors_used 5",
    "heap_limit_bytes 8",
  ])
    assert.ok(lines.includes(`ottla_${line}`), line)
  assert.ok(!lines.some((line) => line.startsWith("ottla_memory_")))
})

test("very long names neither make a scrape large nor push out ordinary names", () => {
  const samples = new Samples()
  for (let index = 0; index < 1000; index++) samples.add("ottla_group_members", 0, { group: `${index}`.padEnd(30_000) })
  samples.add("ottla_group_members", 0, { group: "orders" })
  const text = exposition(samples.finish())
  assert.ok(text.length < 5 << 20 && text.includes('group="orders"') && text.includes("ottla_series_dropped"))
})
