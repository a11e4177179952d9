import assert from "node:assert/strict"
import { test } from "node:test"
import type { EventPayloads } from "./event-payloads.js"
import { inWorld, produce, until } from "./fixtures/stage.js"
import { lineOf } from "./logger.js"

const circular: Record<string, unknown> = { size: 5n }
circular.self = circular

const values: readonly [string, unknown, RegExp][] = [
  ["an object", { status: "error", message: "no" }, /status: 'error', message: 'no'/],
  ["a string", "no", /: no$/],
  ["undefined", undefined, /: undefined$/],
  ["an object without a prototype", Object.assign(Object.create(null), { code: 7 }), /code: 7/],
  ["an object that JSON cannot write", circular, /size: 5n/],
  ["an Error", new Error("no"), /: no$/],
]

for (const [what, thrown, text] of values) {
  for (const [name, offset] of [
    ["eachMessage", "1"],
    ["eachBatch", "0"],
  ] as const)
    test(`if ${name} throws ${what}, the log has its content, topic, partition and offset, and it is the cause of the crash`, () =>
      inWorld(async ({ t, kafka, logged }) => {
        await t.createTopic()
        await produce(kafka, ["good", "bad"])
        const consumer = kafka.consumer({ groupId: "g", retry: { retries: 0, restartOnFailure: async () => false } })
        const crashes: EventPayloads["consumer.crash"][] = []
        consumer.on("consumer.crash", ({ payload }) => crashes.push(payload))
        await consumer.connect()
        await consumer.subscribe({ topic: "t", fromBeginning: true })
        await consumer.run({
          [name]: async ({ message }: { message?: { offset: string } }) => {
            if (message?.offset !== "0") throw thrown
          },
        })
        await until(t, () => crashes.length > 0)
        const { log } = logged[0]!
        assert.match(log.message, text)
        assert.deepEqual([log.topic, log.partition, log.offset, log.error], ["t", 0, offset, thrown])
        assert.equal(JSON.parse(lineOf(logged[0]!)).offset, offset)
        assert.equal(crashes[0]!.error.cause, thrown)
      }))

  test(`if a listener or restartOnFailure throws ${what}, the log has its content`, () =>
    inWorld(async ({ t, kafka, logged }) => {
      await t.createTopic()
      await produce(kafka, ["bad"])
      const fail = (): Promise<never> => Promise.reject(thrown)
      const consumer = kafka.consumer({ groupId: "g", retry: { retries: 0, restartOnFailure: fail } })
      consumer.on("consumer.connect", fail)
      await consumer.connect()
      await consumer.subscribe({ topic: "t", fromBeginning: true })
      await consumer.run({ eachMessage: () => Promise.reject(new Error("other")) })
      const find = (start: string) => logged.find(({ log }) => log.message.startsWith(start))?.log
      await until(t, () => find("restartOnFailure") !== undefined)
      for (const start of ["A listener", "restartOnFailure"]) assert.match(find(start)?.message ?? "", text)
      await consumer.disconnect()
    }))
}

test("a thrown object with retriable: false is not retried, as in kafkajs", () =>
  inWorld(async ({ t, kafka }) => {
    await t.createTopic()
    await produce(kafka, ["bad"])
    const consumer = kafka.consumer({ groupId: "g" })
    const events: string[] = []
    consumer.on("consumer.crash", ({ payload: { error, restart } }) => events.push(`${error.message} ${restart}`))
    await consumer.connect()
    await consumer.subscribe({ topic: "t", fromBeginning: true })
    await consumer.run({
      eachMessage: async () => {
        events.push("called")
        throw { message: "no", retriable: false }
      },
    })
    await until(t, () => events.length === 2)
    assert.deepEqual(events, ["called", "no false"])
  }))
