import assert from "node:assert/strict"
import { test } from "node:test"
import { inWorld } from "./fixtures/stage.js"

test("the first admin call after connect waits for a broker that is restarting", () =>
  inWorld(async ({ t, kafka }) => {
    await t.createTopic()
    const admin = kafka.admin()
    await admin.connect()
    t.node.crash("kill")
    const listed = admin.listTopics()
    await t.passTime(1_500)
    t.node.restart()
    await t.start()
    assert.deepEqual(await listed, ["t"])
    await admin.disconnect()
  }))

test("a send succeeds while a slow broker stores its messages, also if this takes longer than its timeout", () =>
  inWorld(
    async ({ t, kafka }) => {
      await t.createTopic()
      const producer = kafka.producer({ retry: { maxRetryTime: 5_000 } })
      await producer.connect()
      const messages = Array(100).fill({ value: Buffer.alloc(1_000_000) })
      const startMs = t.world.nowMs
      await producer.send({ topic: "t", messages, timeout: 5_000 })
      assert.ok(t.world.nowMs - startMs > 5_000, `${t.world.nowMs - startMs}`)
      await producer.disconnect()
    },
    { disk: { syncLatencyNs: { least: 200_000_000, spread: 1 } } },
  ))
