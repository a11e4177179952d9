// Prints the events of a consumer and the state of a health checker, for each way to fail and recover.
import { EventEmitter, once } from "node:events"
import { setTimeout } from "node:timers/promises"
import { KafkaJSHealthChecker } from "@mia-platform/kafka-healthchecker"
import { Kafka } from "kafkajs"

const [bootstrap, topic] = process.argv.slice(2)
const kafka = new Kafka({ brokers: [bootstrap], logLevel: 0, connectionTimeout: 10_000 })
const producer = kafka.producer()
await producer.connect()
await producer.send({ topic, messages: [{ value: "one" }] })
await producer.disconnect()

const stories = {
  restart: {},
  withoutConnect: { connects: false },
  refusedRestart: { restartOnFailure: async () => false, afterCrash: ["connect", "run"] },
  mistake: { error: new TypeError("wrong"), afterCrash: ["run"] },
  stoppedDuringRestart: { afterCrash: ["stop", "run"] },
  disconnectedDuringRestart: { afterCrash: ["disconnect", "connect", "run"] },
}

async function eventsOf([story, { connects = true, error = new Error("away"), restartOnFailure, afterCrash = [] }]) {
  const retry = { retries: 1, restartOnFailure }
  const consumer = kafka.consumer({ groupId: `${topic}-${story}`, maxWaitTimeInMs: 100, retry })
  const checker = new KafkaJSHealthChecker([consumer])
  const steps = new EventEmitter()
  const events = []
  for (const name of ["connect", "group_join", "rebalancing", "stop", "disconnect", "crash"])
    consumer.on(`consumer.${name}`, () => {
      events.push(`${story}: ${name}, healthy ${checker.isHealthy()}, ready ${checker.isReady()}`)
      steps.emit(name)
    })
  const [crashed, processed] = [once(steps, "crash"), once(steps, "processed")]
  const eachMessage = async () => {
    if (!events.some((event) => event.includes("crash"))) throw error
    steps.emit("processed")
  }
  if (connects) await consumer.connect()
  await consumer.subscribe({ topic, fromBeginning: true })
  await consumer.run({ eachMessage })
  await crashed
  for (const method of afterCrash) {
    // kafkajs crashes again if it connects before its old sockets have closed, and it has no event for that.
    if (method === "connect" || method === "run") await setTimeout(1_000)
    await consumer[method]({ eachMessage })
  }
  await processed
  await consumer.disconnect()
  return events
}

console.log(JSON.stringify({ events: (await Promise.all(Object.entries(stories).map(eventsOf))).flat() }))
