import assert from "node:assert/strict"
import { test } from "node:test"
import { runPromises, runWithin } from "../../core/env/node/run-within.js"
import { StreamsCore } from "./core.js"
import { inAppWorld, protocols } from "./fixtures/app-world.js"
import { copy, joined, routed, wordCount } from "./fixtures/topologies.js"
import { type StreamsConfig, settingsOf } from "./options.js"

const topics = { lines: 2, counts: 1, copies: 1 }
const same = (line: string) => line

test("wrong options are refused with their name", () => {
  const refused = (options: object, message: RegExp) =>
    assert.throws(() => settingsOf({ group: "app", ...options } as StreamsConfig), { message })
  refused({ comitInterval: 1 }, /^comitInterval: .* Did you mean commitInterval\?/)
  refused({ group: "a b" }, /^group: "a b" is not a name/)
  refused({ processingGuarantee: "exactly_once_v2" }, /is not one of exactly_once, at_least_once/)
  refused({ onError: "deadLetter" }, /needs the option deadLetterTopic/)
  refused({ state: "disk" }, /needs the option stateDir/)
  refused({ applicationServer: "host" }, /Use host:port/)
  refused({ producer: { acks: 1 } }, /acks follows from processingGuarantee/)
  refused({ commitInterval: "soon" }, /^commitInterval: "soon" is not a duration/)
  refused({ maxFuture: -1 }, /^maxFuture: -1 is not a whole number/)
})

test("missing topics and topics that are not co-partitioned are named with the remedy", () =>
  inAppWorld({ topics: { left: 2, right: 3, copies: 1 } }, async (t) => {
    await assert.rejects(t.start("a", copy(same)), { message: /Source topics lines are missing\. Create them/ })
    assert.equal(t.instances[0]!.app.state, "failed")
    await assert.rejects(t.start("a", joined()), { message: /left=2, right=3.*repartition\(\)/ })
    await t.broker.createTopic("lines")
    await assert.rejects(t.start("a", wordCount(), { allowAutoTopicCreation: false }), {
      message: /the topic counts, which does not exist/,
    })
    await t.start("a", wordCount())
  }))

test("a removed store stops the start, unless it is listed or belongs to another application", () =>
  inAppWorld({ topics }, async (t) => {
    await t.sendLines(5)
    const first = await t.start("a", wordCount("totals"))
    await t.counted()
    await first.app.close()
    await (await t.start("b", wordCount("other"), { group: "app-eu" })).app.close()
    await assert.rejects(t.start("a", wordCount("sums")), (error: Error) => {
      assert.match(error.message, /the store totals \(topic app-totals-changelog\)/)
      assert.match(error.message, /former name.*removedStores: \["totals"\].*ottla streams reset app$/)
      assert.doesNotMatch(error.message, /other/)
      return true
    })
    await t.start("a", wordCount("sums"), { removedStores: ["totals"] })
  }))

for (const groupProtocol of protocols) {
  test(`${groupProtocol}: a changed topology is refused beside the old one, and then continues at its offsets`, () =>
    inAppWorld({ topics, options: { groupProtocol } }, async (t) => {
      await t.send({ topic: "lines", partition: 0, value: "old" })
      const old = await t.start("a", copy(same))
      await t.until("it is copied", async () => (await t.values("copies")).length === 1)
      await assert.rejects(t.start("b", wordCount()), { code: "TOPOLOGY_CHANGED", message: /Stop all of them/ })
      const started = t.start("b", wordCount())
      await t.broker.passTime(2_000)
      await old.app.close()
      await started
      await t.sendLines(10)
      await t.counted()
    }))

  test(`${groupProtocol}: more partitions of a source with state stop the application with the remedy`, () =>
    inAppWorld({ topics: { left: 2, right: 2, copies: 1 }, options: { groupProtocol } }, async (t) => {
      const { app } = await t.start("a", joined())
      await t.admin.createPartitions(["left", "right"].map((name) => ({ name, count: 3 })))
      await assert.rejects(app.run(), { message: /expected 3, found 2.*ottla streams reset/ })
    }))

  test(`${groupProtocol}: internal topics that cannot be created stop the start`, () =>
    inAppWorld({ topics, options: { groupProtocol, replicationFactor: 3 } }, async (t) => {
      await assert.rejects(t.start("a", wordCount()), { code: "MISSING_INTERNAL_TOPICS", message: /replication/i })
    }))
}

test("auto joins the classic group that is running, and otherwise a streams group", () =>
  inAppWorld({ topics }, async (t) => {
    const all = [await t.start("a", copy(same), { groupProtocol: "classic" }), await t.start("b", copy(same))]
    assert.equal(all[1]!.app.groupProtocol, "classic")
    for (const { app } of all) await app.close()
    assert.equal((await t.start("b", copy(same))).app.groupProtocol, "streams")
  }))

const sized = copy((line) => (line === "large" ? "x".repeat(5_000) : line))
const lines = ["first", "large", "last"].map((value) => ({ topic: "lines", partition: 0, value }))

test("a result that the broker refuses goes through onError", () =>
  inAppWorld({ topics: { ...topics, dead: 1 } }, async (t) => {
    await t.broker.alterTopic("copies", { "max.message.bytes": "1000" })
    await t.send(...lines)
    const named =
      /the operator \S+ cannot write the result of the record at offset 1 of lines-0.*Raise max.message.bytes/
    const letters = { onError: "deadLetter", deadLetterTopic: "dead" } as const
    await assert.rejects(t.create("a", sized).app.run(), { message: named })
    assert.deepEqual(await t.values("copies"), [])
    await t.start("a", sized, { ...letters, processingGuarantee: "at_least_once" })
    await t.until("there is a dead letter", async () => (await t.values("dead")).join() === "large")
    await t.until("the others are copied", async () => (await t.values("copies")).join() === "first,last")
    const stopping = { group: "other", processingGuarantee: "at_least_once" } as const
    await assert.rejects(t.create("b", sized, stopping).app.run(), { message: named })
  }))

test("a transaction skips a result that is larger than a request", () =>
  inAppWorld({ topics, options: { onError: "skip", producer: { maxRequestBytes: 2_000 } } }, async (t) => {
    await t.send(...lines)
    const { app } = await t.start("a", sized)
    await t.until("the others are copied", async () => (await t.values("copies")).join() === "first,last")
    assert.deepEqual(
      [...app.counts.values()].flatMap(({ dropped }) => [...dropped]),
      [["skipped after an error", 1]],
    )
  }))

test("a missing topic that a function chooses goes through onError", () =>
  inAppWorld({ topics, options: { allowAutoTopicCreation: false } }, async (t) => {
    await t.send(...["copies", "nowhere", "copies"].map((value) => ({ topic: "lines", partition: 0, value })))
    const kinds: string[] = []
    await t.start("a", routed(), {
      onError: ({ kind, record }) => {
        kinds.push(`${kind} ${record?.offset}`)
        return "skip"
      },
    })
    await t.until("the others are copied", async () => (await t.values("copies")).length === 2)
    assert.deepEqual(kinds, ["produce 1"])
  }))

test("a function that throws stops the application, and nothing of its transaction is committed", () =>
  inAppWorld({ topics }, async (t) => {
    await t.send(...lines)
    const { app } = t.create(
      "a",
      copy((line) => (line === "large" ? assert.fail("no") : line)),
    )
    await assert.rejects(app.run(), { code: "RECORD_FAILED", message: /offset 1 of lines-0/ })
    assert.deepEqual([await t.values("copies"), await t.admin.listGroupOffsets("app")], [[], []])
  }))

test("a synchronous function that never returns is ended and named", () =>
  inAppWorld({ topics }, async (t) => {
    await t.send(...lines)
    const endless = copy((line) => {
      while (line === "large");
      return line
    })
    const env = { ...t.broker.world.addNode("a").env, runWithin }
    const app = new StreamsCore(env, endless, {
      group: "app",
      bootstrap: t.bootstrap,
      timeout: 1_000,
    })
    await assert.rejects(app.run(), {
      message: /\S*map\S* has not returned within timeout = 1000 ms for the record at offset 1 of lines-0/i,
    })
  }))

test("asynchronous functions that resolve at once share the time limit of their slice", () =>
  inAppWorld({ topics }, async (t) => {
    await t.sendLines(2000)
    let slice = 0
    const slices: number[] = []
    const counted = (_: number, run: () => void) => {
      slice++
      run()
      return true
    }
    const env = { ...t.broker.world.addNode("a").env, runWithin: counted, runPromises }
    const quick = copy((async (line: string) => slices.push(slice) && line) as never)
    const app = new StreamsCore(env, quick, { group: "app", bootstrap: t.bootstrap })
    void app.run()
    while (slices.length < 2000) await t.broker.passTime(100)
    await app.close()
    assert.ok(new Set(slices).size < 10, `${new Set(slices).size} slices`)
  }))

test("unreachable brokers stop the start, a busy application and an idle one after taskTimeout", () =>
  inAppWorld({ topics, options: { taskTimeout: 20_000 } }, async (t) => {
    const idle = await t.start("a", copy(same))
    const busy = await t.start("b", wordCount(), { group: "busy", commitInterval: 1_000 })
    await t.sendLines(5)
    await t.broker.passTime(500)
    await t.broker.broker.stop()
    for (const { app } of [idle, busy]) await assert.rejects(app.run(), { message: /taskTimeout = 20000 ms/ })
    await assert.rejects(t.start("a", copy(same)), { message: /nothing listens there/ })
  }))
