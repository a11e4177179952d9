import assert from "node:assert/strict"
import { test } from "node:test"
import { byTier, sampler } from "../../../verify/harness/series.js"
import { type ClusterWorld, clientPort, inClusterWorld } from "../../programs/node/fixtures/cluster-world.js"
import { createTopics } from "../../core/protocol/messages/create-topics.js"
import { simulate } from "../../programs/testing/index.js"
import { ClientCore } from "../core.js"

const ids = [1, 2, 3]
const partitions = 6

interface Scene {
  readonly t: ClusterWorld
  /** The longest times from sending a record to its acknowledgement and to its reading since the last call. */
  worst(): { readonly sentMs: number; readonly readMs: number }
}

/** A topic on three nodes, and a client with default options that sends to all partitions and reads them. */
const underLoad = (seed: number, story: (scene: Scene) => Promise<void>): Promise<void> =>
  inClusterWorld(
    ids,
    async (t) => {
      await t.startAll({
        "controller.quorum.bootstrap.servers": t.servers(ids),
        "offsets.topic.replication.factor": "3",
      })
      const configs = [{ name: "min.insync.replicas", value: "2" }]
      const topic = { name: "t", numPartitions: partitions, replicationFactor: 3, assignments: [], configs }
      const created = await t.ask(1, createTopics, { topics: [topic], timeoutMs: 10_000 })
      assert.equal(created.topics[0]!.errorCode, 0)
      const client = new ClientCore(t.clients.env, { bootstrap: ids.map((id) => `${t.addressOf(id)}:${clientPort}`) })
      const sentAtMs = new Map<string, number>()
      let [sentMs, readMs, read] = [0, 0, 0]
      const consumer = client.consumer({ topics: ["t"], from: "earliest" })
      const reading = (async () => {
        for await (const { value } of consumer) {
          read++
          readMs = Math.max(readMs, t.world.nowMs - sentAtMs.get(String(value))!)
        }
      })()
      const producer = client.producer({ linger: 0 })
      let isOver = false
      const producing = Array.from({ length: partitions }, async (_, partition) => {
        for (let number = 0; !isOver; number++) {
          const value = `${partition}/${number}`
          sentAtMs.set(value, t.world.nowMs)
          await producer.send({ topic: "t", partition, value })
          sentMs = Math.max(sentMs, t.world.nowMs - sentAtMs.get(value)!)
          await t.passTime(byTier(500, 20))
        }
      })
      const worst = () => {
        const seen = { sentMs, readMs }
        ;[sentMs, readMs] = [0, 0]
        return seen
      }
      await t.passTime(2_000)
      worst()
      await story({ t, worst })
      isOver = true
      await Promise.all(producing)
      await t.until("all is read", () => read === sentAtMs.size || undefined)
      await client.close()
      await reading
    },
    { seed },
  )

interface Silence {
  fall(t: ClusterWorld, id: number): void
  /** The brokers take about two seconds to elect new leaders. The default timeout of a request is half a minute. */
  readonly withinMs: number
}

const silences: Readonly<Record<string, Silence>> = {
  "a machine without power": { fall: (t, id) => t.crash(id, "power"), withinMs: 5_000 },
  "a process that stands still": { fall: (t, id) => t.of(id).machine.pause(60_000), withinMs: 7_000 },
}

const isSampled = sampler(2)
for (const [name, { fall, withinMs }] of Object.entries(silences))
  for (const id of ids)
    if (isSampled())
      test(`${name}, broker ${id}: clients detect it and continue with the other brokers`, () =>
        underLoad(id, async ({ t, worst }) => {
          fall(t, id)
          await t.passTime(45_000)
          const { sentMs, readMs } = worst()
          assert.ok(sentMs <= withinMs, `a record was acknowledged after ${sentMs} ms`)
          assert.ok(readMs <= withinMs, `a record was read after ${readMs} ms`)
        }))

test("requests to a slow broker are not sent again", async () => {
  await simulate({ seed: 1, topics: { t: 1 } }, async ({ broker, client }) => {
    const producer = client().producer()
    await producer.send({ topic: "t", value: "first" })
    broker.faults.on({ api: "Produce", nth: 1 }, { delayMs: 12_000 })
    const beganMs = broker.clock.nowMs
    await producer.send({ topic: "t", value: "second" })
    assert.ok(broker.clock.nowMs - beganMs >= 12_000, "it was tried again on another connection")
  })
})

test("an attempt to connect that gets no response is repeated when the broker accepts a later one", () =>
  inClusterWorld([1], async (t) => {
    await t.startAll({ "controller.quorum.bootstrap.servers": t.servers([1]) })
    const { env } = t.clients
    let attempts = 0
    // The first one goes to the address that the broker has had before.
    const connect: typeof env.network.connect = (to) => (attempts++ ? env.network.connect(to) : new Promise(() => {}))
    const network = Object.assign(Object.create(env.network), { connect })
    await using client = new ClientCore({ ...env, network }, { bootstrap: `${t.addressOf(1)}:${clientPort}` })
    const beganMs = t.world.nowMs
    await client.producer().send({ topic: "t", value: "a" })
    assert.ok(t.world.nowMs - beganMs < 4_000, `${t.world.nowMs - beganMs} ms`)
  }))
