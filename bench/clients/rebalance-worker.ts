/**
 * Measures one join and one leave with one client library, in its own process: `rebalance-worker.js LIBRARY PORT TOPIC
 * PARTITIONS PHASE_MS MODULES`.
 *
 * The members have default settings. The second one joins, and later leaves, PHASE_MS after a heartbeat of the first.
 * Prints one line of JSON: for both changes, the longest time in which no member got a new record of a partition.
 */
import { subscribe } from "node:diagnostics_channel"
import { createRequire } from "node:module"
import { join } from "node:path"
import { setTimeout as delay } from "node:timers/promises"
import { Client, type RequestEvent } from "../../src/client/index.js"
import * as compatible from "../../src/client/kafkajs/index.js"

const [library, port, topic = "", partitionsText, phaseText, modules = ""] = process.argv.slice(2)
const partitions = Array.from({ length: Number(partitionsText) }, (_, partition) => partition)
const bootstrap = `127.0.0.1:${port}`
const recordEveryMs = 10
/** How long the measurement continues after the partitions have their new owners. */
const afterMs = 300
/** Ottla's client sends more heartbeats for about 3 s after a rebalance. The changes are made after that. */
const settleMs = 4000
const waitMsMax = 60_000

type Take = (partition: number, offset: number) => void
/** Starts a member and returns the function that stops it. */
type Start = (take: Take, onHeartbeat: () => void) => Promise<() => Promise<void>>

const withOttla: Start = async (take, onHeartbeat) => {
  const client = new Client({ bootstrap })
  // The channel reports the heartbeats of both members. They have joined together, so their phase is the same.
  subscribe("ottla:client:request", (event) => (event as RequestEvent).api === "Heartbeat" && onHeartbeat())
  void client
    .consumer({ groupId: topic, topics: [topic] })
    .run(({ partition, offset }) => take(partition, Number(offset)))
  return () => client.close()
}

const withKafkajs =
  ({ Kafka, logLevel }: typeof compatible): Start =>
  async (take, onHeartbeat) => {
    const consumer = new Kafka({ brokers: [bootstrap], logLevel: logLevel.NOTHING }).consumer({ groupId: topic })
    consumer.on("consumer.heartbeat", onHeartbeat)
    await consumer.connect()
    await consumer.subscribe({ topic })
    await consumer.run({ eachMessage: async ({ partition, message }) => take(partition, Number(message.offset)) })
    return () => consumer.disconnect()
  }

const start =
  library === "ottla/client"
    ? withOttla
    : withKafkajs(library === "kafkajs" ? createRequire(join(modules, "package.json"))("kafkajs") : compatible)

const latest = partitions.map(() => ({ offset: -1, atMs: 0, member: "" }))
let longestMs = 0
const takeAs =
  (member: string): Take =>
  (partition, offset) => {
    const before = latest[partition]!
    if (offset <= before.offset) return
    const atMs = performance.now()
    longestMs = Math.max(longestMs, atMs - before.atMs)
    latest[partition] = { offset, atMs, member }
  }

async function untilFirstReads(count: number): Promise<void> {
  const endMs = performance.now() + waitMsMax
  while (latest.filter(({ member }) => member === "first").length !== count) {
    if (performance.now() > endMs) throw new Error(`the first member does not read ${count} partitions`)
    await delay(recordEveryMs)
  }
}

let onHeartbeat = (): void => {}
async function pauseMs(change: () => Promise<unknown>, partitionsOfFirst: number): Promise<number> {
  await delay(settleMs)
  await new Promise<void>((resolve) => (onHeartbeat = resolve))
  await delay(Number(phaseText))
  longestMs = 0
  await change()
  await untilFirstReads(partitionsOfFirst)
  await delay(afterMs)
  return longestMs
}

const producer = new Client({ bootstrap }).producer({ lingerMs: 0 })
setInterval(
  () => void producer.sendAll(partitions.map((partition) => ({ topic, partition, value: "v" }))),
  recordEveryMs,
)
await start(takeAs("first"), () => onHeartbeat())
await untilFirstReads(partitions.length)
let stop = async (): Promise<void> => {}
const joinMs = await pauseMs(async () => (stop = await start(takeAs("second"), () => {})), partitions.length / 2)
const leaveMs = await pauseMs(() => stop(), partitions.length)
process.stdout.write(`${JSON.stringify({ joinMs, leaveMs })}\n`)
process.exit(0)
