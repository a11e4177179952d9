import assert from "node:assert/strict"
import { test } from "node:test"
import { hangMs } from "../../../verify/harness/until.js"
import { copy, wordCount } from "../../streams/runtime/fixtures/topologies.js"
import { type Broker, createBroker, simulate } from "./index.js"

const topics = { lines: 2, counts: 1, copies: 1 }
const options = { group: "words", cacheBytes: 0 }

const countsOf = async (broker: Broker, count: number): Promise<number[]> => {
  await broker.until.records("counts", count, { isolationLevel: "read_committed", timeout: hangMs })
  const records = await broker.records("counts", { isolationLevel: "read_committed" })
  return records.map(({ value }) => Number(value!.readBigInt64BE()))
}

for (const clock of ["real", "manual"] as const)
  test(`with a ${clock} clock, an application continues after a crash and is closed with the broker`, async () => {
    await using broker = await createBroker({ topics, clock })
    const streams = await broker.streams(wordCount(), { ...options, stateDir: "/state" })
    await broker.produce("lines", "a a")
    assert.deepEqual(await countsOf(broker, 2), [1, 2])
    streams.crash()
    assert.equal(streams.isRunning, false)
    await broker.produce("lines", "a")
    await streams.restart()
    assert.deepEqual(await countsOf(broker, 3), [1, 2, 3])
    await broker.close()
    assert.equal(streams.app.state, "closed")
    await assert.rejects(streams.restart(), { code: "CLOSED" })
  })

test("an application that cannot start rejects, and one that stops later is in the failures", async () => {
  await using broker = await createBroker({ topics: { copies: 1 } })
  const failing = copy(() => assert.fail("no copies today"))
  await assert.rejects(broker.streams(failing, options), { code: "MISSING_SOURCE_TOPICS" })
  assert.equal(broker.failures.length, 0)
  await broker.createTopics({ lines: 1 })
  const streams = await broker.streams(failing, options)
  await broker.produce("lines", "a")
  await assert.rejects(streams.app.run())
  assert.match(broker.failures.join(), /^streams-2: .*no copies today/)
})

test("the faults of a simulation also hit applications, which count each word once", async () => {
  const happened: string[] = []
  await simulate({ seeds: 3, topics }, async ({ broker, faults, sleep }) => {
    for (const _ of [1, 2]) await broker.streams(wordCount(), options)
    faults.begin()
    const sent: Promise<unknown>[] = []
    for (let line = 0; line < 20; line++) {
      sent.push(broker.produce("lines", "a"))
      await sleep("1 s")
    }
    await Promise.all([faults.end(), ...sent])
    happened.push(...faults.happened.map(({ what }) => what))
    assert.deepEqual(
      await countsOf(broker, 20),
      sent.map((_, index) => index + 1),
    )
  })
  assert.match(happened.join(), /streams-\d: (killed|power cut)/)
})
