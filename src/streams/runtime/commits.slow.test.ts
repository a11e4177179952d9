import assert from "node:assert/strict"
import { test } from "node:test"
import { endTxn } from "../../core/protocol/messages/end-txn.js"
import { produce } from "../../core/protocol/messages/produce.js"
import { txnOffsetCommit } from "../../core/protocol/messages/txn-offset-commit.js"
import { string, topic, topology } from "../index.js"
import { StreamsCore } from "./core.js"
import { inAppWorld } from "./fixtures/app-world.js"
import { copy, wordCount } from "./fixtures/topologies.js"

const topics = { lines: 2, counts: 1, copies: 1 }

test("the first result is committed within half a second", () =>
  inAppWorld({ topics }, async (t) => {
    await t.sendLines(1)
    const startMs = t.nowMs
    const { app, states } = await t.start(
      "a",
      copy((line) => line),
    )
    await t.until("there is a result", async () => (await t.values("copies")).length === 1)
    assert.ok(t.nowMs - startMs < 500, `it took ${t.nowMs - startMs} ms`)
    await app.close()
    assert.deepEqual(states, ["starting", "restoring", "running", "closing", "closed"])
  }))

test("an idle application has no transactions and no lag, and deletes its repartitioned records", () =>
  inAppWorld({ topics }, async (t) => {
    await t.start("a", wordCount())
    await t.sendLines(20)
    await t.counted()
    await t.broker.passTime(1_000)
    const offsetsEnd = async () => (await t.broker.offsetAt(-1, { topic: "__consumer_offsets" })).offset
    const before = await offsetsEnd()
    await t.broker.passTime(31_000)
    assert.equal(await offsetsEnd(), before)
    assert.deepEqual(
      (await t.admin.groupLag("app")).map(({ lag }) => Number(lag)),
      [0, 0, 0, 0],
    )
    const { name } = (await t.admin.listTopics()).find(({ name }) => name.endsWith("-repartition"))!
    assert.deepEqual(await t.read(name), [])
  }))

for (const { name, key } of [produce, txnOffsetCommit, endTxn])
  test(`totals are exact if the response to ${name} is lost for longer than a commit waits`, () =>
    inAppWorld({ topics }, async (t) => {
      const { world, node: broker } = t.broker
      const { env } = world.addNode("a")
      let requestsLeft = -1
      const connect: typeof env.network.connect = async (address) => {
        const connection = await env.network.connect(address)
        const send = connection.send.bind(connection)
        connection.send = (payloads, sent) => {
          const isWanted = (payloads[0] as Buffer).readInt16BE(4) === key
          if (isWanted && --requestsLeft === 0) world.network.cutLink(broker.name, "a", false)
          send(payloads, sent)
        }
        return connection
      }
      let recoveries = 0
      await using app = new StreamsCore({ ...env, network: { ...env.network, connect } }, wordCount(), {
        ...{ group: "app", bootstrap: t.bootstrap, requestTimeout: 400 },
        producer: { maxBlock: 1_000, deliveryTimeout: 1_000 },
        logger: { warn: (line) => (recoveries += Number(line.includes("since the last commit"))) },
      })
      await app.start()
      // The first transaction writes to the repartition topic, the second one to the store.
      for (const request of [-1, 1, 2, -1]) {
        requestsLeft = request
        await t.sendLines(1)
        await t.broker.passTime(3_000)
        world.network.heal()
        await t.counted()
        await t.broker.passTime(3_000)
      }
      assert.equal(recoveries, 2)
      await t.sendLines(100)
      await t.counted()
    }))

test("a fenced producer is replaced, and with from latest no record is skipped", () =>
  inAppWorld({ topics, options: { from: "latest", commitInterval: 2_000 } }, async (t) => {
    await t.send({ topic: "lines", value: "old" })
    const a = await t.start("a", wordCount())
    await t.shared([a], 4)
    await t.admin.fenceProducers((await t.admin.listTransactions()).map(({ transactionalId }) => transactionalId))
    await t.sendLines(10)
    await t.counted()
    assert.match(a.warnings.join(), /since the last commit is dropped/)
  }))

test("totals are exact through a crash of the broker", () =>
  inAppWorld({ topics }, async (t) => {
    t.sendSteadily(40)
    await t.start("a", wordCount())
    for (const afterMs of [500, 1_230, 2_070]) {
      await t.broker.passTime(afterMs)
      await t.broker.crash("power")
    }
    await t.stopSending()
    await t.counted()
  }))

test("processing waits for a producer with little memory, and loses nothing", () =>
  inAppWorld({ topics, options: { producer: { bufferBytes: 20_000 } } }, async (t) => {
    await t.sendLines(2_000)
    const a = await t.start(
      "a",
      copy((line) => line.padEnd(500)),
    )
    await t.until("all are copied", async () => (await t.values("copies")).length === 2_000)
    assert.deepEqual(a.warnings, [])
  }))

test("closing commits the work of the last interval", () =>
  inAppWorld({ topics, options: { processingGuarantee: "at_least_once" } }, async (t) => {
    const stop = new AbortController()
    const { app } = t.create(
      "a",
      copy((line) => line),
    )
    const ran = app.run(stop)
    for (const count of [1, 2]) {
      await t.send({ topic: "lines", partition: 0, value: "x" })
      await t.until("it is copied", async () => (await t.values("copies")).length === count)
    }
    const committed = async () => (await t.admin.listGroupOffsets("app")).map(({ offset }) => offset)
    assert.deepEqual(await committed(), [1n])
    stop.abort()
    await ran
    assert.deepEqual(await committed(), [2n])
    await assert.rejects(app.start(), { code: "CLOSED" })
  }))

test("a transaction that has timed out because of a slow function gets enough time in its second attempt", () =>
  inAppWorld({ topics }, async (t) => {
    const app = topology()
    const slowly = (line: string | null) =>
      new Promise<string | null>((resolve) =>
        t.broker.world.at(line === "slow" ? 100_000 : 0, "call", () => resolve(line)),
      )
    const codecs = { key: string, value: string }
    app.stream(topic("lines", codecs)).mapValues(slowly, { timeout: "2m" }).to(topic("copies", codecs))
    await t.send(...["quick", "slow"].map((value) => ({ topic: "lines", partition: 0, value })))
    await t.start("a", app)
    await t.broker.passTime(210_000)
    assert.deepEqual(await t.values("copies"), ["quick", "slow"])
  }))
