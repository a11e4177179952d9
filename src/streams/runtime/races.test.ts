import assert from "node:assert/strict"
import { test } from "node:test"
import { type Topology, topology } from "../dsl/topology.js"
import { type AppWorld, inAppWorld } from "./fixtures/app-world.js"
import { texts, wordCount } from "./fixtures/topologies.js"

for (const [what, updates] of [
  ["is deleted and written again", [null, "missing 2"]],
  ["changes its foreign key and then its value", ["missing 2", "missing 3"]],
  ["loses its foreign key and then changes", [" 2", " 3"]],
] as const)
  test(`a foreign-key join deletes its result if a row ${what} before the answer arrives`, () =>
    inAppWorld({ topics: { left: 1, right: 1, copies: 1 }, options: { cacheBytes: 0 } }, async (t) => {
      const app = topology()
      const on = (value: string) => value.split(" ")[0] || null
      app
        .table(texts("left"))
        .join(app.table(texts("right")), (left, right) => `${left} ${right}`, { on })
        .to(texts("copies"))
      await t.start("a", app)
      await t.send({ topic: "right", key: "there", value: "row" }, { topic: "left", key: "k", value: "there 1" })
      await t.until("it is joined", async () => (await t.values("copies")).at(-1) === "there 1 row")
      await t.send(...updates.map((value) => ({ topic: "left", key: "k", value })))
      await t.until("it is deleted", async () => (await t.values("copies")).at(-1) === "null")
    }))

const cached = { topics: { left: 1, right: 1, copies: 1 }, options: { commitInterval: 2_000 } }

/** Each list of updates is processed between two commits. Returns the last result after each. */
async function resultsOf(t: AppWorld, app: Topology, lists: readonly (readonly string[])[]): Promise<unknown[]> {
  await t.start("a", app)
  await t.send({ topic: "left", key: "first", value: "commit" })
  await t.broker.passTime(500)
  const results: unknown[] = []
  for (const updates of lists) {
    for (const update of updates) {
      const [topic, value = null] = update.split(" ") as [string, string?]
      await t.send({ topic, key: "k", value })
    }
    await t.broker.passTime(2_000)
    results.push((await t.values("copies")).at(-1))
  }
  return results
}

test("a join of cached tables deletes its result if both rows are deleted between two commits", () =>
  inAppWorld(cached, async (t) => {
    const app = topology()
    app
      .table(texts("left"))
      .join(app.table(texts("right")), (left, right) => left + right)
      .to(texts("copies"))
    const lists = [
      ["left a", "right b"],
      ["left", "right"],
    ]
    assert.deepEqual(await resultsOf(t, app, lists), ["ab", "null"])
  }))

test("a join of cached tables is counted once if both rows are new between two commits", () =>
  inAppWorld(cached, async (t) => {
    const app = topology()
    app
      .table(texts("left"))
      .join(app.table(texts("right")), (left, right) => left + right)
      .groupBy((value) => ({ key: "all", value }))
      .count()
      .mapValues(String)
      .to(texts("copies"))
    assert.equal((await resultsOf(t, app, [["left a", "right b"], [], []])).at(-1), "1")
  }))

test("with at-least-once, a record is not a duplicate of itself after a crash", () =>
  inAppWorld({ topics: { lines: 1, copies: 1 }, options: { processingGuarantee: "at_least_once" } }, async (t) => {
    const unique = (call: (line: string | null) => Promise<string | null>) => {
      const app = topology()
      app.stream(texts("lines")).deduplicate("1h").mapValues(call).to(texts("copies"))
      return app
    }
    await t.send({ topic: "lines", key: "k", value: "once" })
    const a = await t.start(
      "a",
      unique(() => new Promise(() => {})),
    )
    await t.broker.passTime(1_000)
    a.node.crash("kill")
    await t.start(
      "b",
      unique(async (line) => line),
    )
    await t.until("it is copied", async () => (await t.values("copies")).length === 1)
  }))

const withStateDir = { topics: { lines: 1, counts: 1 }, options: { groupProtocol: "classic", stateDir: "/s" } } as const

async function startWithCopy(t: AppWorld) {
  const a = await t.start("a", wordCount())
  const b = t.create("b", wordCount())
  b.node.disk.replaceWith(a.node.disk.names.copy())
  await b.app.start()
  return [a, b] as const
}

test("a process joins again if a late request with its own name has replaced it in the group", () =>
  inAppWorld(withStateDir, async (t) => {
    const [a, b] = await startWithCopy(t)
    b.node.crash("kill")
    await t.sendLines(5)
    await t.counted()
    assert.equal(a.app.state, "running")
  }))

test("of two processes with copies of one stateDir, one stops and names the reason", () =>
  inAppWorld(withStateDir, async (t) => {
    t.sendSteadily(200)
    const both = await startWithCopy(t)
    await t.until("one has failed", () => both.some(({ app }) => app.state === "failed"))
    assert.match(both.map(({ app }) => app.error).join(), /has a copy of this stateDir/)
    await t.stopSending()
    await t.counted()
  }))
