/** What libraries rely on that wrap the objects of kafkajs or listen to their events. */
import assert from "node:assert/strict"
import { test } from "node:test"
import { inWorld, produce, until } from "./fixtures/stage.js"
import { type Consumer, type EventPayloads, Producer } from "./index.js"
import { KafkaCore } from "./kafka.js"

function statesOf(consumer: Consumer): string[] {
  const seen: string[] = []
  for (const name of ["connect", "group_join", "stop", "disconnect", "crash"] as const)
    consumer.on(`consumer.${name}`, () => seen.push(name))
  return seen
}

test("objects can be copied, taken apart and wrapped, and a replaced method does not change the others", () =>
  inWorld(async ({ t, kafka }) => {
    await t.createTopic()
    const producer = new Proxy(kafka, {}).producer()
    assert.ok(producer instanceof Producer)
    await new Proxy(producer, {}).connect()
    producer.sendBatch = () => assert.fail("the message is counted twice")
    const { send } = producer
    await send({ topic: "t", messages: [{ value: "a" }] })
    for (const each of [producer, kafka.admin(), kafka.consumer({ groupId: "g" })])
      await Object.assign({}, each).disconnect()
  }))

test("a restart has the events of kafkajs, and does not skip a message of a group without offsets", () =>
  inWorld(async ({ t, kafka }) => {
    await t.createTopic()
    const consumer = kafka.consumer({ groupId: "g", retry: { retries: 0 } })
    const seen = statesOf(consumer)
    await consumer.connect()
    await consumer.subscribe({ topic: "t" })
    await consumer.run({
      async eachMessage() {
        if (!seen.includes("crash")) throw new Error("the database is away")
        seen.push("message")
      },
    })
    await t.passTime(1_000)
    await produce(kafka, ["a"])
    await until(t, () => seen.includes("message"))
    assert.equal(seen.join(" "), "connect connect group_join stop disconnect crash connect group_join message")
    await consumer.disconnect()
  }))

test("a consumer and an admin connect by themselves, and seek does not wait for that", () =>
  inWorld(async ({ t, kafka }) => {
    await t.createTopic()
    await produce(kafka, ["a", "b"])
    const [consumer, admin] = [kafka.consumer({ groupId: "g" }), kafka.admin()]
    assert.deepEqual(await admin.listTopics(), ["t"])
    await consumer.subscribe({ topic: /^t$/, fromBeginning: true })
    await consumer.disconnect()
    const values: string[] = []
    void consumer.run({ eachMessage: async ({ message }) => void values.push(String(message.value)) })
    consumer.seek({ topic: "t", partition: 0, offset: "1" })
    await until(t, () => values.length > 0)
    assert.deepEqual(values, ["b"])
    await Promise.all([consumer.disconnect(), admin.disconnect()])
  }))

test("run without a broker crashes and restarts until it joins or is stopped", () =>
  inWorld(async ({ t, kafka }) => {
    await t.createTopic()
    t.node.crash("kill")
    const consumer = kafka.consumer({ groupId: "g", retry: { retries: 1 } })
    const seen = statesOf(consumer)
    await consumer.subscribe({ topic: "t" })
    await Promise.all([consumer.run(), consumer.disconnect()])
    assert.deepEqual(seen.splice(0), ["stop", "disconnect"])
    await consumer.run()
    t.node.restart()
    await t.start()
    await until(t, () => seen.includes("group_join"))
    assert.match(seen.join(" "), /^(stop disconnect crash )+connect group_join$/)
    await consumer.disconnect()
  }))

test("events tell the size of each response and the node of each fetch", () =>
  inWorld(async ({ t, kafka }) => {
    await t.createTopic()
    await produce(kafka, ["a".repeat(50_000)])
    const consumer = kafka.consumer({ groupId: "g" })
    const requests: EventPayloads["consumer.network.request"][] = []
    const fetches: string[] = []
    consumer.on("consumer.network.request", ({ payload }) => requests.push(payload))
    for (const name of ["fetch_start", "fetch"] as const)
      consumer.on(`consumer.${name}`, ({ payload }) => fetches.push(`${name} ${payload.nodeId}`))
    await consumer.subscribe({ topic: "t", fromBeginning: true })
    await consumer.run({ eachMessage: async () => {} })
    await until(t, () => fetches.length > 1)
    assert.deepEqual(fetches.slice(0, 2), ["fetch_start 1", "fetch 1"])
    assert.equal(Math.floor(requests.find(({ apiKey }) => apiKey === 1)!.size / 1000), 50)
    await consumer.disconnect()
  }))

test("a request without a response in its time has the event request_timeout", () =>
  inWorld(
    async ({ t }) => {
      await t.createTopic()
      const kafka = new KafkaCore(t.clients.env, { brokers: [`${t.node.address}:9092`], requestTimeout: 100 }, () => {})
      const producer = kafka.producer()
      const late: string[] = []
      producer.on("producer.network.request_timeout", ({ payload }) => late.push(payload.apiName))
      await producer.connect()
      await Promise.allSettled([producer.send({ topic: "t", messages: [{ value: "a" }] })])
      assert.notDeepEqual(late, [])
      await producer.disconnect()
    },
    { disk: { syncLatencyNs: { least: 500_000_000, spread: 1 } } },
  ))
