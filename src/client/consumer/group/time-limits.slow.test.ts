import assert from "node:assert/strict"
import { test } from "node:test"
import { type SimulatedWorld, simulate } from "../../../programs/testing/index.js"
import { deferred } from "../../../core/env/waiting.js"

const withRecord = async (story: (world: SimulatedWorld) => Promise<void>) =>
  void (await simulate({ seed: 1, topics: { t: 1, dead: 1 } }, async (world) => {
    await world.broker.produce("t", "a")
    await story(world)
  }))
const reading = { group: "g", topics: ["t"], from: "earliest" } as const

test("a handler that exceeds its timeout is aborted, tried again, and then set aside", () =>
  withRecord(async ({ broker, client }) => {
    const signals: AbortSignal[] = []
    await client({ logger: {} })
      .consumer({ ...reading, until: "latest" })
      .run((_, { signal }) => new Promise(() => signals.push(signal)), {
        timeout: "5s",
        retry: { attempts: 2, delay: "1s" },
        deadLetterTopic: "dead",
      })
    assert.deepEqual(
      signals.map(({ reason }) => reason.name),
      ["TimeoutError", "TimeoutError"],
    )
    assert.equal((await broker.records("dead")).length, 1)
  }))

for (const [needs, isFinished] of [
  ["50s", true],
  ["2m", false],
] as const)
  test(`with a stopTimeout of a minute, a handler that needs ${needs} is ${isFinished ? "finished" : "aborted"}`, () =>
    withRecord(async ({ client, sleep }) => {
      const consumer = client({ logger: {} }).consumer(reading)
      const started = deferred()
      let own: AbortSignal | undefined
      const handler = async (_: unknown, { signal }: { signal: AbortSignal }) => {
        own = signal
        started.resolve()
        await sleep(needs)
      }
      const run = consumer.run(handler, { stopTimeout: "1m" })
      await started.promise
      await Promise.all([consumer.close(), run])
      assert.equal(own!.aborted, !isFinished)
      assert.equal((await client().admin().listGroupOffsets("g"))[0]?.offset, isFinished ? 1n : 0n)
    }))
