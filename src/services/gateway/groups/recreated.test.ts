import assert from "node:assert/strict"
import { test } from "node:test"
import { committedOf, recreate, valuesOf } from "../../../client/fixtures/recreated-topic.js"
import { commitOf } from "../fixtures/balanced-nodes.js"
import { type GatewayWorld, inGatewayWorld } from "../fixtures/gateway-world.js"
import { workerAt } from "../fixtures/plain-worker.js"

const old = { name: "old", counts: [4] }
const settings = { "offsets.topic.num.partitions": "1", "group.initial.rebalance.delay.ms": "0" }
const inWorld = (story: (g: GatewayWorld) => Promise<void>) =>
  inGatewayWorld(story, { settings, virtualMsMax: 600_000 })

for (const more of [{ hold: false }, {}])
  for (const waitMs of [0, 12_000])
    test(`with ${JSON.stringify(more)}, a commit ${waitMs} ms after the topic was created again skips nothing`, () =>
      inWorld(async (g) => {
        const fresh = { name: "new", counts: [6, 2] }
        await recreate(g.t, old)
        const worker = workerAt(g)
        await worker.subscribe({ ...more, lease_ms: 20_000 })
        assert.equal((await worker.poll()).length, 4)
        await recreate(g.t, fresh)
        await g.t.passTime(waitMs)
        assert.ok((await g.post("/consumers/g/offsets", { offsets: { t: { 0: 4 } } })).status < 500)
        assert.ok((await committedOf(g.t)).every((offset) => offset === 0))
        const values: unknown[] = []
        for (let polls = 0; polls < 8; polls++) {
          const messages = await worker.poll("value=text")
          values.push(...messages.map(({ valueText }) => valueText))
          await worker.call("offsets", commitOf(messages))
        }
        assert.deepEqual(values.sort(), valuesOf(fresh))
        assert.deepEqual(await committedOf(g.t), fresh.counts)
      }))

test("a commit that comes after the new topic is assigned cannot pass its records", () =>
  inWorld(async (g) => {
    await recreate(g.t, old)
    const worker = workerAt(g)
    await worker.subscribe({ hold: false })
    await worker.poll()
    await recreate(g.t, { name: "new", counts: [6] })
    assert.deepEqual(
      (await worker.call("poll?max_records=1&value=text&timeout_ms=9000")).messages[0]!.valueText,
      "new 0 0",
    )
    await g.refused(g.post("/consumers/g/offsets", { offsets: { t: { 0: 4 } } }), 400, /offsets/)
    assert.deepEqual(await worker.offsets(), [1, 2, 3, 4])
  }))

for (const from of ["earliest", "latest"])
  test(`a caller with positions and from=${from} reads the new topic from its start`, () =>
    inWorld(async (g) => {
      await recreate(g.t, old)
      const { json } = await g.post("/consumers/g/subscribe", { topics: ["t"], from })
      let position = json.position as string
      const poll = async (): Promise<unknown[]> => {
        const { status, text, json } = await g.get(`/consumers/g/poll?value=text&position=${position}`)
        assert.equal(status, 200, text)
        position = json.position as string
        return json.messages.map(({ valueText }) => valueText)
      }
      await poll()
      const fresh = { name: "new", counts: [6] }
      await recreate(g.t, fresh)
      assert.equal((await g.post("/consumers/g/offsets", { position })).status, 200)
      assert.ok((await committedOf(g.t)).every((offset) => offset === 0))
      assert.deepEqual([await poll(), await poll(), await poll()].flat(), valuesOf(fresh))
    }))

test("a commit after the end of its member is refused if the topic was created again", () =>
  inWorld(async (g) => {
    await recreate(g.t, old)
    const worker = workerAt(g)
    await worker.subscribe()
    await worker.poll()
    await g.t.passTime(30_000)
    await recreate(g.t, { name: "new", counts: [6] })
    const { status } = await g.post("/consumers/g/offsets", { offsets: { t: { 0: 4 } } })
    assert.deepEqual([status, await committedOf(g.t)], [404, []])
  }))
