/** Gives the libraries one interface for single records. All options have their defaults, except acks and the start. */
import { createRequire } from "node:module"
import { join } from "node:path"
import { pathToFileURL } from "node:url"
import { promisify } from "node:util"
import { Client } from "../../src/client/index.js"
import type { Library } from "./libraries.js"

export interface PlainClient {
  /** Resolves when the record is stored. */
  send(topic: string, key: Buffer, value: Buffer): Promise<unknown>
  /** Calls the handler for each record, in a group with the name of the topic, until the process ends. */
  read(topic: string, handler: () => Promise<void>): Promise<unknown>
}

const requireIn = (modules: string) => createRequire(join(modules, "package.json"))

export const plainClients: Record<Library, (bootstrap: string, modules: string) => Promise<PlainClient>> = {
  async ottla(bootstrap) {
    const client = new Client({ bootstrap })
    const producer = client.producer()
    return {
      send: (topic, key, value) => producer.send({ topic, key, value }),
      read: (topic, handler) => client.consumer({ group: topic, topics: [topic], from: "earliest" }).run(handler),
    }
  },
  async kafkajs(bootstrap, modules) {
    const { Kafka, logLevel } = requireIn(modules)("kafkajs")
    const kafka = new Kafka({ brokers: [bootstrap], logLevel: logLevel.NOTHING })
    const producer = kafka.producer()
    await producer.connect()
    return {
      send: (topic, key, value) => producer.send({ topic, messages: [{ key, value }] }),
      async read(topic, eachMessage) {
        const consumer = kafka.consumer({ groupId: topic })
        await consumer.subscribe({ topic, fromBeginning: true })
        await consumer.run({ eachMessage })
      },
    }
  },
  async "@platformatic/kafka"(bootstrap, modules) {
    const { Consumer, Producer } = await import(pathToFileURL(requireIn(modules).resolve("@platformatic/kafka")).href)
    const options = { clientId: "bench", bootstrapBrokers: [bootstrap] }
    const producer = new Producer(options)
    return {
      send: (topic, key, value) => producer.send({ acks: -1, messages: [{ topic, key, value }] }),
      async read(topic, handler) {
        const consumer = new Consumer({ ...options, groupId: topic })
        for await (const _ of await consumer.consume({ topics: [topic], mode: "earliest" })) await handler()
      },
    }
  },
  async "node-rdkafka"(bootstrap, modules) {
    const { HighLevelProducer, KafkaConsumer } = requireIn(modules)("node-rdkafka")
    const producer = new HighLevelProducer({ "bootstrap.servers": bootstrap })
    await promisify(producer.connect).call(producer, {})
    const produce = promisify(producer.produce).bind(producer)
    return {
      send: (topic, key, value) => produce(topic, null, value, key, Date.now()),
      async read(topic, handler) {
        const settings = { "bootstrap.servers": bootstrap, "group.id": topic }
        const consumer = new KafkaConsumer(settings, { "auto.offset.reset": "earliest" })
        await promisify(consumer.connect).call(consumer, {})
        consumer.subscribe([topic])
        const consume = promisify(consumer.consume).bind(consumer)
        for (;;) for (const _ of await consume(1)) await handler()
      },
    }
  },
}
