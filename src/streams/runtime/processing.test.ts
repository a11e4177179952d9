import assert from "node:assert/strict"
import { test } from "node:test"
import { topology } from "../dsl/topology.js"
import { inAppWorld } from "./fixtures/app-world.js"
import { copy, joined, texts } from "./fixtures/topologies.js"
import type { RestoreEvent } from "./options.js"

const topics = { lines: 1, left: 1, right: 1, copies: 1 }
const rows = Array.from({ length: 3_000 }, (_, index) => ({
  ...{ topic: "right", key: `k${index}`, value: "row".padEnd(500), timestamp: 1 },
}))
const last = { topic: "left", key: "k2999", value: "last", timestamp: 2 }

for (const kind of ["table", "globalTable"] as const)
  test(`a join waits for the older rows of a ${kind} that needs several fetches`, () =>
    inAppWorld({ topics }, async (t) => {
      await t.send(last, ...rows)
      const restores: RestoreEvent[] = []
      await t.start("a", joined(kind), { onRestore: (event) => restores.push(event) })
      await t.until("there is a result", async () => (await t.values("copies")).join().trim() === "last row")
      if (kind === "globalTable")
        assert.deepEqual([restores.at(-1)?.task, restores.at(-1)?.restored], ["global", 3_000])
    }))

test("maxTaskIdle lets a join wait for a row that is not written yet, and no longer", () =>
  inAppWorld({ topics, options: { maxTaskIdle: 2_000 } }, async (t) => {
    await t.start("a", joined())
    await t.broker.passTime(3_000)
    await t.send(last)
    await t.broker.passTime(1_500)
    await t.send({ topic: "right", key: last.key, value: "row", timestamp: 1 })
    await t.until("there is a result", async () => (await t.values("copies")).join() === "last row", 4_000)
  }))

test("the results of a schedule are committed without any record", () =>
  inAppWorld({ topics }, async (t) => {
    const built = topology()
    const tick = { every: "1s", clock: "wall", run: () => ({ key: "k", value: "tick" }) } as const
    built
      .stream(texts("lines"))
      .process<string, string>(() => ({ process: () => [], schedules: [tick] }))
      .to(texts("copies"))
    await t.start("a", built)
    await t.broker.passTime(3_500)
    assert.deepEqual(await t.values("copies"), ["tick", "tick", "tick"])
  }))

test("a function that takes longer than a transaction gets a longer transaction", () =>
  inAppWorld(
    { topics, settings: { "transaction.abort.timed.out.transaction.cleanup.interval.ms": "500" } },
    async (t) => {
      await t.send(...["quick", "slow"].map((value) => ({ topic: "lines", value })))
      const slow = (line: string) => (line === "slow" ? t.broker.passTime(15_000).then(() => line) : line)
      const { warnings } = await t.start("a", copy(slow))
      await t.until("both are copied once", async () => (await t.values("copies")).join() === "quick,slow")
      assert.equal(warnings.length, 1)
    },
  ))
