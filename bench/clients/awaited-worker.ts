/**
 * Runs programs that await each send, and prints their figures by row, in JSON: `awaited-worker.js records LIBRARY PORT
 * MODULES`, or `jobs SYSTEM PORT`.
 */
import { Client } from "../../src/client/index.js"
import { median } from "../../verify/harness/statistics.js"
import { jobClients, type JobSystem } from "../queues/job-clients.js"
import type { Library } from "./libraries.js"
import { plainClients } from "./plain-clients.js"

const [kind, name, port, modules] = process.argv.slice(2) as ["records" | "jobs", string, string, string]
const bootstrap = `127.0.0.1:${port}`
const value = Buffer.alloc(1000, "x")
const [warmUpMs, measuredMs] = [1000, 2000]
/** More than a handler that sends can finish in that time. */
const backlogRecords = 50_000

/** Repeats the step after a warm-up, and returns its times. */
async function timesOf(callers: number, step: () => Promise<unknown>): Promise<number[]> {
  await step()
  const times: number[] = []
  const startMs = performance.now() + warmUpMs
  const caller = async (): Promise<void> => {
    for (let beganMs = performance.now(); beganMs < startMs + measuredMs; beganMs = performance.now()) {
      await step()
      if (beganMs >= startMs) times.push(performance.now() - beganMs)
    }
  }
  await Promise.all(Array.from({ length: callers }, caller))
  return times
}

const rateOf = (times: readonly number[]): number => (1000 * times.length) / measuredMs

let handled = (): void => {}
const nextHandled = (): Promise<void> => new Promise((resolve) => (handled = resolve))
const delayMs = async (send: () => Promise<unknown>): Promise<number> =>
  median(await timesOf(1, () => Promise.all([nextHandled(), send()])))!

async function records(): Promise<Record<string, number>> {
  const own = new Client({ bootstrap })
  const [sent, read, backlog] = ["sent", "read", "backlog"].map((each) => `${each}-${process.pid}`) as [
    string,
    string,
    string,
  ]
  await own.admin().createTopics([sent, read, backlog].map((name) => ({ name, partitions: name === backlog ? 1 : 6 })))
  const library = await plainClients[name as Library](bootstrap, modules)
  let count = 0
  const send = (topic = sent): Promise<unknown> => library.send(topic, Buffer.from(`k${count++}`), value)
  const many = rateOf(await timesOf(16, send))
  const one = rateOf(await timesOf(1, send))
  void library.read(read, async () => handled())
  const delay = await delayMs(() => send(read))
  await own.producer().sendAll(Array.from({ length: backlogRecords }, () => ({ topic: backlog, value })))
  void library.read(backlog, () => send().then(() => handled()))
  return {
    "one caller, sends/s": one,
    "16 callers, sends/s": many,
    "a handler that sends, records/s": rateOf(await timesOf(1, nextHandled)),
    "from send to handler, p50 in ms": delay,
  }
}

async function jobs(): Promise<Record<string, number>> {
  const queue = jobClients[name as JobSystem](Number(port), `jobs-${process.pid}`)
  await queue.create()
  queue.work(1, () => handled())
  return { "from send to a job's handler, p50 in ms": await delayMs(() => queue.add([{ value: String(value) }])) }
}

process.stdout.write(`${JSON.stringify(await { records, jobs }[kind]())}\n`)
// A waiting thread of node-rdkafka delays this by up to a second.
process.exit(0)
