// Has the programs that `smoke.mjs` runs, each in its own process. Arguments: NAME BOOTSTRAP HTTP_ADDRESS.
import assert from "node:assert/strict"
import { get } from "node:http"
import { Client, string, topic } from "ottla/client"
import { Kafka, logLevel } from "ottla/compat/kafkajs"
import { Streams, topology } from "ottla/streams"
import { createBroker } from "ottla/testing"

const codecs = ["none", "gzip", "snappy", "lz4", "zstd"]
/** Together they are larger than the buffers of a socket. */
const values = Array.from({ length: 12 }, (_, index) => `${index} `.repeat(200_000))
const textTopic = (name) => topic(name, { key: string, value: string })

async function read(bootstrap, name, count) {
  const client = new Client({ bootstrap })
  const found = []
  for await (const { value } of client.consumer({ topics: [name], from: "earliest" }).records()) {
    found.push(String(value))
    if (found.length === count) break
  }
  await client.close()
  return found
}

async function send(bootstrap, name, texts, compression = "none") {
  const client = new Client({ bootstrap })
  const producer = client.producer({ compression })
  await Promise.all(texts.map((value) => producer.send({ topic: name, value })))
  await client.close()
}

async function mapping(bootstrap, name, map, options) {
  await send(bootstrap, name, ["word"])
  await send(bootstrap, `${name}-out`, ["first"])
  const app = topology()
  app
    .stream(textTopic(name))
    .mapValues(map)
    .to(textTopic(`${name}-out`))
  return new Streams(app, { bootstrap, group: name, groupProtocol: "classic", ...options })
}

export const parts = {
  async client(bootstrap) {
    for (const codec of codecs) await send(bootstrap, "records", values, codec)
    await parts.stored(bootstrap)
  },

  async stored(bootstrap) {
    const found = await read(bootstrap, "records", codecs.length * values.length)
    assert.ok(found.every((value, index) => value === values[index % values.length]))
  },

  async kafkajs(bootstrap) {
    const kafka = new Kafka({ brokers: [bootstrap], logLevel: logLevel.NOTHING })
    const all = [kafka.producer(), kafka.consumer({ groupId: "smoke" }), kafka.admin()]
    const [producer, consumer, admin] = all
    for (const each of all) await each.connect()
    await producer.send({ topic: "messages", messages: [{ value: "one" }] })
    await consumer.subscribe({ topics: ["messages"], fromBeginning: true })
    const { message } = await new Promise((done) => consumer.run({ eachMessage: async (payload) => done(payload) }))
    assert.equal(String(message.value), "one")
    await consumer.stop()
    await admin.deleteTopics({ topics: ["messages"] })
    for (const each of all) await each.disconnect()
  },

  async http(_, address) {
    for (const path of ["/readyz", "/metrics", "/topics", "/subjects"]) {
      const response = await new Promise((done) => get(`http://${address}${path}`, { agent: false }, done))
      assert.equal(response.statusCode, 200, `${path}: ${await response.toArray()}`)
    }
  },

  async streams(bootstrap) {
    const streams = await mapping(bootstrap, "words", (value) => value.toUpperCase())
    const running = streams.run()
    assert.deepEqual(await read(bootstrap, "words-out", 2), ["first", "WORD"])
    await streams.close()
    await running
  },

  async endlessLoop(bootstrap) {
    const endless = () => {
      for (;;);
    }
    const streams = await mapping(bootstrap, "loop", endless, { timeout: 500 })
    await assert.rejects(streams.run(), /has not returned within/)
  },

  async testBroker() {
    const inMemory = await createBroker({ topics: { t: 1 } })
    await inMemory.client().producer().send({ topic: "t", value: "one" })
    const listening = await createBroker({ port: 0, topics: { t: 1 } })
    await send(listening.bootstrap, "t", ["one"])
    for (const broker of [inMemory, listening]) {
      assert.equal(String((await broker.records("t"))[0].value), "one")
      await broker.close()
    }
  },
}

// A route of Next imports this file.
if (process.argv[1]?.includes("smoke-parts")) {
  await parts[process.argv[2]](...process.argv.slice(3))
  console.log(`closed at ${Date.now()}`)
}
