import assert from "node:assert/strict"
import { test } from "node:test"
import { repository } from "../verify/harness/processes.js"
import { rows as besideRows } from "./beside/rows.js"
import { awaitedId, jobsId } from "./library-figures.js"
import { type Occasion, plainTable, resultsText, Samples, verdicts } from "./report.js"
import { type Figure, figures, rows, selectRows } from "./rows.js"
import { readStore } from "./stored.js"

const on = (date: string, machine = "2 cores"): Occasion => ({ version: "1.0.0", date, machine })
const figure = (id: string): Figure => figures.find((each) => each.id === id)!
const met = (...args: Parameters<typeof verdicts>) => verdicts(...args).map((verdict) => verdict.met)

test("a row has the medians of its runs", () => {
  const samples = new Samples()
  for (const ms of [300, 100, 200]) samples.add("start/time", "ottla", ms)
  assert.deepEqual(samples.results(on("2026-01-01")), { "start/time": { ...on("2026-01-01"), runs: 3, ottla: 200 } })
})

test("the version and the note of a run appear with its figures", () => {
  const samples = new Samples()
  samples.add("start/time", "ottla", 150)
  const noted = samples.results({ ...on("2026-01-01"), note: "The machine was shared." })
  assert.match(resultsText(noted), /Ottla 1.0.0, .* The machine was shared/)
})

test("a target is met, missed, or unknown if the value to compare with was not measured", () => {
  const more: Figure = { id: "x", work: "", unit: "records/s", better: "more", ratio: 1.5, ofLimit: 0.8 }
  assert.deepEqual(met(more, { ottla: 150, kafka: 100, limit: 200 }), [true, false])
  const less: Figure = { id: "y", work: "", unit: "ms", better: "less", ratio: 0.5, absolute: 2 }
  assert.deepEqual(met(less, { ottla: 1.9 }), [undefined, true])
})

test("a target can be a difference to Apache Kafka", () => {
  const p50 = figure("cloud/steady/lz4/500/5000/p50")
  assert.deepEqual(
    [17, 17.1].flatMap((ottla) => met(p50, { ottla, kafka: 14 })),
    [true, false],
  )
  assert.deepEqual(met(p50, { ottla: 1 }), [undefined])
})

test("an ordinary load is selected with any positive numbers and a known codec", () => {
  const valid = ["flood/lz4/100/50", "cloud/steady/gzip/7/300/200"]
  const invalid = ["flood/lz5/1/1", "flood/lz4/0/1", "flood/lz4/1"]
  const selected = selectRows([...valid, ...invalid])
  assert.deepEqual([[...selected.rows], selected.unknown], [valid, invalid])
})

test("the latency of 2 ms is a target only where the p99 of a sync is at most 1 ms", () => {
  const absoluteTarget = (syncMs: number) => {
    const samples = new Samples()
    samples.add("latency/p99", "ottla", 3)
    samples.add("limits/relay/sync-p99", "limit", syncMs)
    return met(figure("latency/p99"), samples.results(on("2026-01-01"))["latency/p99"]!)[0]
  }
  assert.deepEqual([absoluteTarget(0.9), absoluteTarget(1.1)], [false, undefined])
})

test("the limit of three replicas is a third of the disk's better rate, and needs both rates from the same run", () => {
  const samples = new Samples()
  samples.add("replicated/rate", "ottla", 1)
  samples.add("limits/disk-buffered/rate", "limit", 100)
  const limit = () => samples.results(on("2026-01-02"))["replicated/rate"]!.limit
  assert.equal(limit(), undefined)
  samples.add("limits/disk-direct/rate", "limit", 303)
  assert.equal(limit(), 100_000)
})

test("each table names its own machine and date, and has the texts of its rows below it", () => {
  const results = {
    "latency/p50": { ...on("2026-01-01", "first machine"), runs: 5, ottla: 1 },
    "start/time": { ...on("2026-01-02", "second machine"), runs: 3, ottla: 1 },
  }
  const explained = rows.map((row) => ({ ...row, text: `About ${row.row}.` }))
  const [, start, latency] = resultsText(results, explained).split("### ")
  assert.match(
    latency!,
    /^latency\n\nOttla 1.0.0, first machine, 2026-01-01, 5 runs\.\n.*\|\n\n- latency: About latency\.\n$/s,
  )
  assert.match(start!, /^start\n\nOttla 1.0.0, second machine, 2026-01-02, 3 runs\./)
})

test("every figure has a unique id, and a name selects its row or its group", () => {
  assert.equal(new Set(figures.map(({ id }) => id)).size, figures.length)
  assert.deepEqual([...selectRows(["drain-cached"]).rows], ["drain-cached"])
  assert.ok(selectRows(["stream"]).rows.has("consume-cold"))
  assert.deepEqual(selectRows(["speed"]).unknown, ["speed"])
})

test("each stored figure has a row", () => {
  const ids = [
    ...figures.map(({ id }) => id),
    ...Object.keys(besideRows).map((row) => `beside/${row}`),
    awaitedId,
    jobsId,
  ]
  const others = Object.keys(readStore(repository).figures).filter((id) => !ids.includes(id))
  assert.deepEqual(others, [])
})

test("a row selects only the limits that it is compared with", () => {
  assert.deepEqual([...selectRows(["produce-1k"]).limitRows], ["limit-socket", "limit-disk"])
  assert.deepEqual([...selectRows(["start"]).limitRows], [])
})

test("every limit is calculated from figures that exist", () => {
  for (const id of figures.flatMap(({ limit }) => limit?.needs ?? [])) assert.ok(figure(id), id)
})

test("rounding does not show a missed ratio as its target", () => {
  const samples = new Samples()
  samples.add("start/ratio", "ottla", 1.103)
  assert.match(plainTable(samples.results(on("2026-01-02")), rows), / 1\.1030 .*<= 1\.10 \(missed\)/)
  samples.add("drain-cached/rate", "ottla", 1098)
  samples.add("drain-cached/rate", "kafka", 1000)
  assert.match(plainTable(samples.results(on("2026-01-02")), rows), / 1\.0980 .*>= 1\.1 x \(missed\)/)
})

test("the terminal shows the targets, and the page does not", () => {
  const results = { "start/time": { ...on("2026-01-02"), runs: 3, ottla: 100 } }
  assert.match(plainTable(results, rows), /<= 300 ms \(met\)/)
  assert.doesNotMatch(resultsText(results), /\| target|\(met\)/)
})
