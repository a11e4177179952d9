import assert from "node:assert/strict"
import { test } from "node:test"
import { type BrokerWorld, inBrokerWorld } from "../../programs/node/fixtures/broker-world.js"
import { Errors } from "../../core/protocol/errors.js"
import { incrementalAlterConfigs } from "../../core/protocol/messages/incremental-alter-configs.js"
import { errorsAfterAppend, refusingStored } from "../../core/sim/refused-answers.js"
import { ClientCore } from "../core.js"
import type { ClientError } from "../errors.js"
import type { ProducerConfig } from "../options/options.js"
import type { Producer } from "./producer.js"

interface Scene {
  readonly t: BrokerWorld
  readonly producer: Producer
  /** From now on the broker stores records and responds with this error. NONE: it acknowledges them again. */
  refuse(errorCode: number): void
}

/** A producer with one record in the topic, so that the partition has a batch of this epoch. */
const inScene = (config: ProducerConfig, story: (scene: Scene) => Promise<void>): Promise<void> =>
  inBrokerWorld(async (t) => {
    await t.createTopic()
    let errorCode: number = Errors.NONE
    const env = refusingStored(t.clients.env, () => errorCode)
    const client = new ClientCore(env, { bootstrap: `${t.node.address}:9092` })
    const producer = client.producer({ linger: 0, deliveryTimeout: 1_000, ...config })
    await producer.send({ topic: "t", value: "begin" })
    await story({ t, producer, refuse: (code) => (errorCode = code) })
    await client.close()
  })

const resultOf = (sent: Promise<{ offset: bigint }>): Promise<string> =>
  sent.then(
    ({ offset }) => `${offset}`,
    ({ message, stored }: ClientError) => {
      assert.equal(stored, /may have (been )?stored/.test(message) ? "maybe" : "no", message)
      return message
    },
  )

for (const errorCode of errorsAfterAppend)
  test(`after a record that is stored but was refused with error ${errorCode} until its time was over, the next record has a new number`, () =>
    inScene({}, async ({ t, producer, refuse }) => {
      refuse(errorCode)
      assert.match(
        await resultOf(producer.send({ topic: "t", value: "a" })),
        /within deliveryTimeout.*may have been stored/,
      )
      refuse(Errors.NONE)
      assert.equal(await resultOf(producer.send({ topic: "t", value: "b" })), "2")
      assert.equal(await resultOf(producer.send({ topic: "t", value: "c" })), "3")
      assert.deepEqual(await t.readAll(), ["begin", "a", "b", "c"])
    }))

test("batches that were sent after one with an unknown result keep their numbers and are stored once", () =>
  inScene({}, async ({ t, producer, refuse }) => {
    refuse(Errors.NOT_LEADER_OR_FOLLOWER)
    const first = resultOf(producer.send({ topic: "t", value: "a" }))
    // In flight behind the first one, with more time left.
    await t.passTime(0.5)
    const second = resultOf(producer.send({ topic: "t", value: "b" }))
    await t.passTime(990)
    const later = resultOf(producer.send({ topic: "t", value: "c" }))
    await first
    refuse(Errors.NONE)
    await second
    assert.equal(await later, "3")
    assert.deepEqual(await t.readAll(), ["begin", "a", "b", "c"])
  }))

const limitBatches = async (t: BrokerWorld, bytes: number): Promise<void> => {
  const configs = [{ name: "max.message.bytes", configOperation: 0, value: `${bytes}` }]
  const resources = [{ resourceType: 2, resourceName: "t", configs }]
  await t.client.send(incrementalAlterConfigs, 1, { resources, validateOnly: false })
}

test("a batch that is too large is split until its parts fit, and the records keep their order", () =>
  inScene({}, async ({ t, producer }) => {
    await limitBatches(t, 300)
    const values = Array.from({ length: 64 }, (_, index) => `${index} ${"x".repeat(40)}`)
    const sent = await producer.sendAll(values.map((value) => ({ topic: "t", value })))
    assert.deepEqual(
      sent.map(({ offset }) => Number(offset)),
      values.map((_, index) => index + 1),
    )
    assert.deepEqual(await t.readAll(), ["begin", ...values])
  }))

test("a batch that may be stored and is now too large is not stored again in parts", () =>
  inScene({}, async ({ t, producer, refuse }) => {
    refuse(Errors.NOT_LEADER_OR_FOLLOWER)
    const values = Array.from({ length: 8 }, (_, index) => `${index} ${"x".repeat(40)}`)
    const sent = values.map((value) => resultOf(producer.send({ topic: "t", value })))
    await t.passTime(50)
    await limitBatches(t, 200)
    refuse(Errors.NONE)
    for (const each of await Promise.all(sent)) assert.match(each, /may have (been )?stored/)
    await producer.send({ topic: "t", value: "end" })
    assert.deepEqual(await t.readAll(), ["begin", ...values, "end"])
  }))

test("an error says that a record was not stored only if this is certain", () =>
  inScene({}, async ({ t, producer, refuse }) => {
    await limitBatches(t, 200)
    assert.match(await resultOf(producer.send({ topic: "t", value: "x".repeat(300) })), /t-0 refused the records/)
    refuse(Errors.UNKNOWN_SERVER_ERROR)
    assert.match(await resultOf(producer.send({ topic: "t", value: "a" })), /may have stored them/)
    refuse(Errors.NOT_LEADER_OR_FOLLOWER)
    const closed = resultOf(producer.send({ topic: "t", value: "b" }))
    await t.passTime(5)
    await producer.close({ timeout: 1 })
    assert.match(await closed, /closed, and the record may have been stored/)
    assert.deepEqual(await t.readAll(), ["begin", "a", "b"])
  }))

test("if the log has lost its end, batches in flight have a permanent gap before them and are stored with new numbers", () =>
  inBrokerWorld(
    async (t) => {
      await t.createTopic("t", 1)
      const client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9092` })
      const producer = client.producer({ linger: 0 })
      const send = (value: string) => resultOf(producer.send({ topic: "t", value }))
      await send("kept")
      const changes = [{ name: "ottla.flush.policy", value: "memory" }]
      await client.admin().incrementalAlterConfigs([{ type: "topic", name: "t", changes }])
      await t.passTime(10_000)
      await send("lost")
      const onTheirWay = ["a", "b"].map(async (value, index) => {
        await t.passTime(index * 0.01)
        return send(value)
      })
      await t.passTime(0.05)
      await t.loseUnsynced()
      assert.deepEqual(await Promise.all(onTheirWay), ["1", "2"])
      assert.deepEqual(await t.readAll(), ["kept", "a", "b"])
      await client.close()
    },
    { disk: { syncLatencyNs: { least: 300_000_000, spread: 1 }, writeBackChance: 0 } },
  ))
