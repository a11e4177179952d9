// Instrumentation Events: the payload of each event, and their order.
import kafkajs from "kafkajs"

const { Kafka, logLevel } = kafkajs
const [bootstrap, topic] = process.argv.slice(2)
const kafka = new Kafka({ clientId: "watched", brokers: [bootstrap], logLevel: logLevel.NOTHING })
const groupId = `${topic}-group`

const apis = new Set()
const watch = (client, name, describe = () => []) =>
  client.on(client.events[name], ({ type, timestamp, payload }) => {
    console.log(type, Math.abs(Date.now() - timestamp) < 60_000, ...describe(payload ?? {}))
  })

const producer = kafka.producer()
for (const name of ["CONNECT", "DISCONNECT"]) watch(producer, name)
producer.on(producer.events.REQUEST, ({ payload }) => {
  if (payload.clientId === "watched" && payload.broker.includes(":") && payload.duration >= 0) apis.add(payload.apiName)
})
await producer.connect()
await producer.send({ topic, messages: [{ value: "a" }, { value: "b" }] })
await producer.disconnect()
console.log(apis.has("Produce"), apis.has("Metadata"))

const consumer = kafka.consumer({ groupId, heartbeatInterval: 200 })
for (const name of ["STOP", "DISCONNECT"]) watch(consumer, name)
watch(consumer, "GROUP_JOIN", ({ memberId, leaderId, isLeader, memberAssignment, duration, ...payload }) => [
  ...[payload.groupId === groupId, memberId === leaderId, isLeader, memberAssignment[topic], duration >= 0],
])
const ofBatch = ({ topic: _, duration, ...payload }) => [JSON.stringify(payload, Object.keys(payload).sort())]
for (const name of ["START_BATCH_PROCESS", "END_BATCH_PROCESS"]) watch(consumer, name, ofBatch)
watch(consumer, "COMMIT_OFFSETS", ({ groupGenerationId, topics }) => [
  ...[groupGenerationId, ...topics.flatMap(({ partitions }) => partitions.map(({ offset }) => offset))],
])
await consumer.connect()
await consumer.subscribe({ topics: [topic], fromBeginning: true })
let beats = 0
const heard = new Promise((resolve) => {
  const removeListener = consumer.on(consumer.events.HEARTBEAT, ({ payload }) => {
    if (payload.groupId !== groupId || payload.groupGenerationId !== 1 || ++beats < 2) return
    removeListener()
    resolve()
  })
})
const processed = new Promise((resolve) => consumer.on(consumer.events.END_BATCH_PROCESS, resolve))
const committed = new Promise((resolve) => consumer.on(consumer.events.COMMIT_OFFSETS, resolve))
await consumer.run({ eachMessage: async () => {} })
await Promise.all([heard, processed, committed])
// The removed listener must not count the heartbeats of this time.
await new Promise((resolve) => setTimeout(resolve, 500))
await consumer.disconnect()
console.log(beats)
try {
  consumer.on("consumer.unheard_of", () => {})
} catch (error) {
  console.log(error.name)
}
