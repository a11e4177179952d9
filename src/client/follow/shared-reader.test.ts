import assert from "node:assert/strict"
import { test } from "node:test"
import { followingConfig } from "./consumer-config.js"
import { inFollowWorld } from "./fixtures/follow-world.js"
import { SharedReader } from "./shared-reader.js"

test("a gap that grows during its turn is read again where that turn has passed its earlier end", () =>
  inFollowWorld(async (f) => {
    await f.send("a:gap@0", "a:slow@1", "a:held@0")
    let isSlow = true
    const reader = new SharedReader({
      ...{ isStrict: true, leadMax: 100, keptBytesMax: 2_000, gapIdleMs: 0 },
      ...{ topic: "t", ids: undefined, partitions: [0, 1, 2], start: [1, 1, 0] },
      open(partitions, role) {
        const consumer = f.client.consumer(followingConfig("t", partitions, role))
        const setPaused = consumer.setPaused.bind(consumer)
        consumer.setPaused = (place, isPaused) => setPaused(place, isPaused || (isSlow && place.partition === 1))
        return { consumer, close: () => consumer.close() }
      },
      closed() {},
    })
    const limits = { gapMax: 100, bytesMax: () => 2_000 }
    reader.subscribe({ key: "b", from: [1, 1, 0], ...limits })
    const subscription = reader.subscribe({ key: "a", from: [0, 0, 0], ...limits })
    const wait = async (): Promise<boolean> => {
      await new Promise<void>((resolve) => subscription.whenReady(10_000, resolve))
      return subscription.first !== undefined
    }
    await wait()
    await f.send(`a:${"large".padEnd(2_000)}@2`)
    isSlow = false
    const values: string[] = []
    while (subscription.first !== undefined || (await wait()))
      for (; subscription.first !== undefined; subscription.shift())
        values.push(String(subscription.first[0]!.value).trim())
    assert.deepEqual(values.sort(), ["gap", "held", "large", "slow"])
  }))

test("a follower with a gap fails like a live one when its topic stays deleted", () =>
  inFollowWorld(async (f) => {
    const from = await f.position()
    await f.send("a:1@0")
    const follower = f.follow("a", from)
    await follower.start()
    await f.writer.admin().deleteTopics(["t"])
    await assert.rejects(follower.next(90_000), /topic t: not found/)
  }))
