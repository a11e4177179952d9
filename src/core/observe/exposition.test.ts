import assert from "node:assert/strict"
import { readFileSync } from "node:fs"
import { test } from "node:test"
import { exposition, Samples, seriesMax } from "./exposition.js"
import { Latency } from "./latency.js"
import { metrics } from "./metrics.js"

const textOf = (samples: Samples) => exposition(samples.finish()).toString()

test("metrics have a description, a type and escaped labels", () => {
  const samples = new Samples({ node: 1 })
  samples.add("ottla_requests_total", 2, { api: "Produce" })
  samples.add("ottla_connections", 1)
  samples.add("ottla_requests_total", 3, { api: 'a"b\\c\nd' })
  assert.equal(
    textOf(samples),
    `# HELP ottla_requests_total Answered requests of Kafka's protocol.
# TYPE ottla_requests_total counter
ottla_requests_total{node="1",api="Produce"} 2
ottla_requests_total{node="1",api="a\\"b\\\\c\\nd"} 3
# HELP ottla_connections Open connections of Kafka's protocol.
# TYPE ottla_connections gauge
ottla_connections{node="1"} 1
`,
  )
})

test("the buckets of a histogram are cumulative, in seconds, and end with +Inf", () => {
  const latency = new Latency()
  for (const ms of [0.1, 0.25, 0.3, 20_000]) latency.record(ms)
  const samples = new Samples()
  samples.add("ottla_sync_duration_seconds", latency.counts(), { directory: "d" })
  const text = textOf(samples)
  assert.match(text, /_bucket\{directory="d",le="0.00025"\} 2\n/)
  assert.match(text, /_bucket\{directory="d",le="0.0005"\} 3\n/)
  assert.match(text, /_bucket\{directory="d",le="10"\} 3\n/)
  assert.match(text, /_bucket\{directory="d",le="\+Inf"\} 4\n/)
  assert.match(text, /_sum\{directory="d"\} 20\.00065\n/)
  assert.match(text, /_count\{directory="d"\} 4\n/)
})

test("the number of series of a metric is limited, and omitted ones are counted", () => {
  const samples = new Samples()
  for (let topic = 0; topic < seriesMax + 5; topic++)
    samples.add("ottla_topic_bytes_in_total", 1, { topic: `t${topic}` })
  const text = textOf(samples)
  assert.equal(text.match(/^ottla_topic_bytes_in_total\{/gm)!.length, seriesMax)
  assert.match(text, /ottla_series_dropped\{metric="ottla_topic_bytes_in_total"\} 5/)
})

test("the dashboard shows every metric, and only existing ones", () => {
  const text = readFileSync("dashboards/ottla.json", "utf8")
  const expressions: string[] = []
  JSON.parse(text, (name, value: unknown) => {
    if (name === "expr") expressions.push(String(value))
    return value
  })
  const shown = new Set(
    expressions
      .flatMap((each) => each.match(/ottla_[a-z_]+/g) ?? [])
      .map((name) => name.replace(/_(bucket|sum|count)$/, "")),
  )
  assert.deepEqual([...shown].sort(), Object.keys(metrics).sort())
})

test("samples of a metric from several sources have one header", () => {
  const of = (node: number) => {
    const samples = new Samples({ node })
    samples.add("ottla_connections", node)
    return samples.finish()
  }
  const text = exposition([...of(1), ...of(2)]).toString()
  assert.match(
    text,
    /^# HELP .*\n# TYPE ottla_connections gauge\nottla_connections\{node="1"\} 1\nottla_connections\{node="2"\} 2\n$/,
  )
})
