// Prints the metrics of an exporter for one message of 50,000 bytes, and the fields of the events behind them.
import exporter from "@christiangalsterer/kafkajs-prometheus-exporter"
import { Kafka } from "kafkajs"
import { Registry } from "prom-client"

const [bootstrap, topic] = process.argv.slice(2)
const kafka = new Kafka({ brokers: [bootstrap], logLevel: 0, connectionTimeout: 10_000 })
const registry = new Registry()
const [producer, admin] = [kafka.producer(), kafka.admin()]
const consumer = kafka.consumer({ groupId: topic, maxWaitTimeInMs: 100, heartbeatInterval: 200 })
exporter.monitorKafkaJSProducer(producer, registry)
exporter.monitorKafkaJSConsumer(consumer, registry)
exporter.monitorKafkaJSAdmin(admin, registry)
const awaited = ["network.request", "fetch_start", "fetch", "end_batch_process", "heartbeat"].map(
  (name) => new Promise((done) => consumer.on(`consumer.${name}`, ({ payload }) => done(Object.keys(payload).sort()))),
)
await Promise.all([producer.connect(), consumer.connect(), admin.listTopics()])
await producer.send({ topic, messages: [{ value: Buffer.alloc(50_000) }] })
await consumer.subscribe({ topic, fromBeginning: true })
await consumer.run({ eachMessage: async () => {} })
const fields = (await Promise.all(awaited)).flat()
await Promise.all([producer.disconnect(), consumer.disconnect(), admin.disconnect()])

const metrics = (await registry.getMetricsAsJSON()).map(({ name, values }) => {
  const sum = values.reduce((total, { value }) => total + value, 0)
  if (name === "kafka_consumer_request_size_total") return [name, Math.round(sum / 50_000)]
  // The clients send different numbers of requests.
  return [name, /connection|batch_size/.test(name) ? sum : sum > 0]
})
console.log(JSON.stringify({ metrics, fields }))
