/** Measures followers of keys that all leave and return, as in a deployment, and their latency beside a consumer's. */
import { once } from "node:events"
import { setTimeout as sleep } from "node:timers/promises"
import { fileURLToPath } from "node:url"
import { SeededRandom } from "../../compat/random.js"
import { succeeded } from "../../compat/upgrade/stage.js"
import { heartbeatMsDefault } from "../../src/client/follow/events.js"
import { Client } from "../../src/client/index.js"
import { kill, start } from "../../verify/harness/processes.js"
import { median } from "../../verify/harness/statistics.js"
import { host } from "../systems.js"
import type { Steps } from "./followers-worker.js"
import { type Setup, shown, withBroker } from "./plain-programs.js"

const worker = fileURLToPath(new URL("./followers-worker.js", import.meta.url))
const [rate, recordBytes, sendEveryMs] = [2000, 200, 5]
/** The first two together are longer than the interval of heartbeats. */
const [warmUpMs, liveMs, awayMs, spreadMs, returnedMs] = [8000, 8000, 30_000, 1000, 10_000]
/** Of the crowded key. */
const missedRecords = 300

export interface Shape {
  readonly keys: number
  readonly partitions: number
}

type Call = <Name extends keyof Steps>(name: Name, ...args: Parameters<Steps[Name]>) => ReturnType<Steps[Name]>

/** A value has its number within its key, and the time of its send. */
function numberedValue(number: number): Buffer {
  const value = Buffer.alloc(recordBytes)
  value.writeUInt32BE(number, 0)
  value.writeDoubleBE(Number(process.hrtime.bigint()) / 1e6, 4)
  return value
}

/** Returns how many records were sent. */
async function sendUntil(signal: AbortSignal, client: Client, topic: string, keys: number): Promise<number> {
  const [producer, random, counts] = [client.producer(), new SeededRandom(1), new Uint32Array(keys)]
  const sends: Promise<unknown>[] = []
  for (const startMs = performance.now(); !signal.aborted; await sleep(sendEveryMs))
    while (sends.length < ((performance.now() - startMs) * rate) / 1000) {
      const key = random.int(keys)
      sends.push(producer.send({ topic, key: `${key}`, value: numberedValue(counts[key]!++) }))
    }
  return (await Promise.all(sends)).length
}

let topics = 0

type Kind = "followers" | "consumer"

/** Runs a worker on a new topic. */
async function withWorker<T>(
  bootstrap: string,
  kind: Kind,
  { keys, partitions }: Shape,
  work: (call: Call, client: Client, topic: string) => Promise<T>,
): Promise<T> {
  await using client = new Client({ bootstrap })
  const topic = `followed-${topics++}`
  succeeded(await client.admin().createTopics([{ name: topic, partitions }]))
  const child = start(process.execPath, [worker, kind, bootstrap, topic, `${keys}`], {
    stdio: ["ignore", "inherit", "inherit", "ipc"],
  })
  const ended = once(child, "exit").then(([code]) => Promise.reject(new Error(`${kind}: exit code ${code}`)))
  const call = (async (...message: unknown[]) => {
    child.send(message)
    return (await Promise.race([once(child, "message"), ended]))[0]
  }) as Call
  try {
    return await work(call, client, topic)
  } finally {
    await kill(child)
  }
}

/** `afterLive` is what happens between the worker's live records and its end. */
const run = <T>(bootstrap: string, kind: Kind, shape: Shape, afterLive: (call: Call) => Promise<T>) =>
  withWorker(bootstrap, kind, shape, async (call, client, topic) => {
    const sending = new AbortController()
    try {
      await call("start")
      const sent = sendUntil(sending.signal, client, topic, shape.keys)
      await sleep(warmUpMs)
      const figures = { ...(await call("live", liveMs)), ...(await afterLive(call)) }
      sending.abort()
      return { ...figures, sent: await sent, ...(await call("end", await sent)) }
    } finally {
      sending.abort()
    }
  })

/** As many followers as the shape has keys return to one key. */
export const measureCrowd = (bootstrap: string, shape: Shape) =>
  withWorker(bootstrap, "followers", shape, async (call, client, topic) => {
    const key = "crowded"
    const from = await client.position({ topic, key })
    const records = Array.from({ length: missedRecords }, (_, number) => ({ topic, key, value: numberedValue(number) }))
    await client.producer().sendAll(records)
    return call("crowd", key, from, missedRecords)
  })

export async function measureFollowers(bootstrap: string, shape: Shape) {
  const consumer = await run(bootstrap, "consumer", shape, async () => ({}))
  const followers = await run(bootstrap, "followers", shape, async (call) => {
    await call("leave")
    await sleep(awayMs)
    return { returnCores: await call("return", spreadMs, returnedMs) }
  })
  return { consumer, followers }
}

export async function followersText({ directory, runs }: Setup): Promise<string> {
  const shape = { keys: 10_000, partitions: 12 }
  const all: Awaited<ReturnType<typeof measureFollowers>>[] = []
  const crowds: Awaited<ReturnType<typeof measureCrowd>>[] = []
  await withBroker(directory, async (port) => {
    while (crowds.length < runs) crowds.push(await measureCrowd(`${host}:${port}`, shape))
    while (all.length < runs) all.push(await measureFollowers(`${host}:${port}`, shape))
  })
  const [followers, consumers] = [all.map((each) => each.followers), all.map((each) => each.consumer)]
  const middle = <Key extends string>(of: readonly Record<NoInfer<Key>, number>[], key: Key): string =>
    shown(median(of.map((each) => each[key]))!)
  const sum = (key: "sent" | "lost" | "repeated"): string =>
    followers.reduce((sum, each) => sum + each[key], 0).toLocaleString("en")
  const ofBoth = (key: keyof (typeof consumers)[number]): string[] => [middle(followers, key), middle(consumers, key)]
  const rows = [
    [`lost and repeated, of ${sum("sent")} records`, `${sum("lost")} and ${sum("repeated")}`, ""],
    ["from the return until a follower has caught up, p99 in ms", middle(followers, "catchUpP99Ms"), ""],
    [`cores in the ${returnedMs / 1000} s from the first return`, middle(followers, "returnCores"), ""],
    ["cores with live records", ...ofBoth("liveCores")],
    ["most resident memory, MB", ...ofBoth("residentMb")],
    ["from send to a live reader, p50 in ms", ...ofBoth("p50Ms")],
    ["the same, p99 in ms", ...ofBoth("p99Ms")],
  ]
  return `\`npm run bench -- clients followers\` sends ${shown(rate)} records of ${recordBytes} B a second to ${shape.partitions} partitions of one node, with random keys. Another process follows all ${shown(shape.keys)} keys, without HTTP. Its followers leave together, and return after ${awayMs / 1000} s within ${spreadMs / 1000} s. Each has the position of its last record or heartbeat, which was up to ${heartbeatMsDefault / 1000} s old when it left. A plain consumer reads the same load in a run of its own. ${runs === 1 ? "Figures are of one run" : `Times, cores and memory are medians of ${runs} runs`}.

| | followers | a plain consumer |
|---|---:|---:|
${rows.map((cells) => `| ${cells.join(" | ")} |`).join("\n")}

In a run of its own, ${shown(shape.keys)} followers of one key return together to ${missedRecords} records that they have missed.

| | a crowded key |
|---|---:|
| lost and repeated | ${crowds.reduce((sum, { received }) => sum + shape.keys * missedRecords - received, 0)} and ${crowds.reduce((sum, { repeated }) => sum + repeated, 0)} |
| until all have caught up, ms | ${middle(crowds, "catchUpMs")} |
| most resident memory, MB | ${middle(crowds, "residentMb")} |`
}
