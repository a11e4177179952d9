/**
 * Sends keyed records of 1 KB at a steady rate, and reads them in a group, with Ottla's client and its defaults.
 *
 * Arguments: the bootstrap address and the topics. `clients.ts` describes the input and the output.
 */
import { createInterface } from "node:readline"
import { setTimeout as sleep } from "node:timers/promises"
import { Client } from "../../src/client/index.js"
import { quantile } from "../../verify/harness/statistics.js"
import { until } from "../../verify/harness/until.js"
import type { Outcome } from "../ordinary/shape.js"

const [bootstrap, ...topics] = process.argv.slice(2) as [string, ...string[]]
const client = new Client({ bootstrap })
const producer = client.producer()
const consumer = client.consumer({ group: `own-${process.pid}`, topics, from: "latest" })
let latenciesMs: number[] = []
let sent = 0

/** A record begins with the time of its planned send. */
function send(plannedMs: number): void {
  const value = Buffer.alloc(1000, "x")
  value.writeDoubleLE(plannedMs)
  void producer.send({ topic: topics[sent % topics.length]!, key: String(sent++), value })
}

async function run(rate: number, seconds: number): Promise<Outcome> {
  latenciesMs = []
  const records = Math.round(rate * seconds)
  const [startMs, usedBefore] = [performance.now(), process.cpuUsage()]
  const plannedMs = (index: number): number => startMs + (index * 1000) / rate
  for (let index = 0; index < records; await sleep(1))
    while (index < records && plannedMs(index) <= performance.now()) send(plannedMs(index++))
  await until("all records have arrived", () => latenciesMs.length === records)
  const { user, system } = process.cpuUsage(usedBefore)
  const [p50Ms, p99Ms] = [quantile(latenciesMs, 0.5)!, quantile(latenciesMs, 0.99)!]
  return { records, seconds, p50Ms, p99Ms, clientCores: (user + system) / 1e6 / seconds }
}

void consumer.run(({ value }) => latenciesMs.push(performance.now() - value!.readDoubleLE(0)))
await until("the consumer reads all partitions", () => {
  const { assignment } = consumer
  return assignment.length > 0 && assignment.every(({ topic, partition }) => consumer.lag(topic, partition) === 0)
})
process.stdout.write("ready\n")
for await (const line of createInterface({ input: process.stdin })) {
  const [rate, seconds] = line.split(" ").map(Number)
  process.stdout.write(`${JSON.stringify(await run(rate!, seconds!))}\n`)
}
process.exit(0)
