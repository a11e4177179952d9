/**
 * The producer and the consumers of the model: sends each record to one of the nodes, and reads from all of them.
 *
 * Arguments: the number of readers, the most records that are sent and unread at the highest rate, and the ports of the
 * nodes. `clients.ts` describes the input and the output.
 */
import { once } from "node:events"
import { createInterface } from "node:readline"
import { setTimeout as sleep } from "node:timers/promises"
import { quantile } from "../../verify/harness/statistics.js"
import type { Outcome } from "../ordinary/shape.js"
import { connectAs, onRecords, recordBytes } from "./model-wire.js"

const patienceMs = 60_000

const [readers = 1, unreadRecordsMax = 0, ...ports] = process.argv.slice(2).map(Number)
/** The records of the current run that each reader has. */
const received = new Array<number>(readers).fill(0)
/** Undefined at the highest rate. */
let latenciesMs: number[] | undefined

/** A record begins with the time of its planned send. */
function take(reader: number, records: Buffer): void {
  received[reader]! += records.length / recordBytes
  if (latenciesMs === undefined) return
  for (let at = 0; at < records.length; at += recordBytes)
    latenciesMs.push(performance.now() - records.readDoubleLE(at))
}

for (const reader of received.keys()) {
  for (const port of ports) {
    const socket = connectAs("consumer", port)
    await once(socket, "data")
    onRecords(socket, (records) => take(reader, records))
  }
}
const producers = ports.map((port) => connectAs("producer", port).resume())

function send(from: number, to: number, plannedMs: (index: number) => number): void {
  for (const producer of producers) producer.cork()
  for (let index = from; index < to; index++) {
    const record = Buffer.allocUnsafe(recordBytes)
    record.writeDoubleLE(plannedMs(index))
    producers[Math.floor(Math.random() * producers.length)]!.write(record)
  }
  for (const producer of producers) producer.uncork()
}

async function run(rate: number, seconds: number): Promise<Outcome> {
  received.fill(0)
  latenciesMs = rate > 0 ? [] : undefined
  const startMs = performance.now()
  const plannedMs = (index: number): number => (rate > 0 ? startMs + (index * 1000) / rate : startMs)
  let sent = 0
  for (let elapsedMs = 0; elapsedMs < seconds * 1000; await sleep(1)) {
    elapsedMs = performance.now() - startMs
    const due =
      rate > 0
        ? Math.min(Math.round(rate * seconds), Math.floor((elapsedMs * rate) / 1000) + 1)
        : Math.min(...received) + unreadRecordsMax
    send(sent, due, plannedMs)
    sent = due
  }
  for (const deadlineMs = performance.now() + patienceMs; Math.min(...received) < sent; await sleep(1))
    if (performance.now() > deadlineMs) throw new Error("records do not arrive")
  return {
    records: sent,
    seconds: (performance.now() - startMs) / 1000,
    ...(latenciesMs && { p50Ms: quantile(latenciesMs, 0.5)!, p99Ms: quantile(latenciesMs, 0.99)! }),
  }
}

process.stdout.write("ready\n")
for await (const line of createInterface({ input: process.stdin })) {
  const [rate, seconds] = line.split(" ").map(Number)
  process.stdout.write(`${JSON.stringify(await run(rate!, seconds!))}\n`)
}
process.exit(0)
