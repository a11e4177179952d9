import assert from "node:assert/strict"
import { readFileSync } from "node:fs"
import { test } from "node:test"
import { topology } from "../dsl/topology.js"
import { tumbling } from "../dsl/windows.js"
import { inAppWorld } from "../runtime/fixtures/app-world.js"
import { copy, texts } from "../runtime/fixtures/topologies.js"
import { prometheusText, streamsMetrics } from "./prometheus.js"
import { warningIntervalMs } from "./warning-counts.js"

test("metrics count records, late ones, lag, state and commits, and the text for Prometheus has all of them", () =>
  inAppWorld({ topics: { lines: 1 } }, async (t) => {
    const built = topology()
    built
      .stream(texts("lines"))
      .filter(() => true, { name: "keep" })
      .groupByKey()
      .windowedBy(tumbling(1000, { grace: 0 }))
      .count({ name: "count" })
    const { app } = await t.start("a", built, { stateDir: "/state" })
    const key = "k".repeat(10_000)
    await t.send(...[5000, 9000, 2000].map((timestamp) => ({ topic: "lines", key, value: "v", timestamp })))
    await t.until(
      "all is committed",
      () => app.metrics().commits.succeeded > 0 && app.metrics().tasks[0]!.lag.lines === 0,
    )
    const { operators, tasks, stores, ...rest } = app.metrics()
    const { received, dropped, latenessMsMax, rate } = operators.count!
    assert.deepEqual({ received, dropped, latenessMsMax }, { received: 3, dropped: { late: 1 }, latenessMsMax: 7000 })
    assert.ok(rate > 0 && stores.memoryBytes > 0)
    assert.deepEqual([tasks.length, tasks[0]!.state, tasks[0]!.streamTime], [1, "running", 9000])
    const text = app.metricsText()
    assert.ok(text.includes('ottla_streams_dropped_total{application="app",operator="count",reason="late"} 1\n'))
    assert.ok(text.includes('ottla_streams_stream_time_seconds{application="app",task="0_0"} 9\n'))
    const page = readFileSync("docs/reference/streams-runtime.md", "utf8")
    for (const [name, { kind }] of Object.entries(streamsMetrics)) {
      assert.ok(text.includes(`# TYPE ${name} ${kind}\n`), name)
      assert.ok(page.includes(`\`${name.replace("ottla_streams_", "")}\``), name)
    }
    const named = prometheusText({ ...rest, tasks, stores, operators: { 'a"b\\c\n': operators.count! } })
    assert.ok(named.includes('operator="a\\"b\\\\c\\n"} 3\n'))
    await t.broker.passTime(11_000)
    assert.equal(app.metrics().operators.count!.rate, 0)
    assert.equal(app.metrics().operators.count!.lagMs, t.broker.clients.env.clock.wallMs() - 2000)
  }))

for (const [onError, outcome] of [
  ["skip", "is skipped"],
  ["deadLetter", "becomes a dead letter"],
] as const)
  test(`a record that ${outcome} causes a warning with its operator and offset, at most one in 10 seconds`, () =>
    inAppWorld(
      { topics: { lines: 1, copies: 1, dead: 1 }, options: { onError, deadLetterTopic: "dead" } },
      async (t) => {
        const { warnings } = await t.start(
          "a",
          copy(() => assert.fail("bad line")),
        )
        await t.sendLines(50)
        await t.broker.passTime(warningIntervalMs + 5_000)
        await t.sendLines(50)
        await t.broker.passTime(2_000)
        assert.equal(warnings.length, 2)
        for (const [index, offset] of [0, 50].entries())
          assert.match(
            warnings[index]!,
            new RegExp(`^a record ${outcome}: the operator \\S+ .* offset ${offset} of lines-0: .*bad line`),
          )
      },
    ))
