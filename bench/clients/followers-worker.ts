/**
 * Reads the records of `followers.ts` with a follower for each key, or with a plain consumer: `followers-worker.js
 * followers|consumer BOOTSTRAP TOPIC KEYS`. Its parent calls the functions of `steps` with messages.
 *
 * Like a page, a follower keeps only the position of its last record or heartbeat.
 */
import { setTimeout as sleep } from "node:timers/promises"
import { SeededRandom } from "../../compat/random.js"
import { heartbeatMsDefault } from "../../src/client/follow/events.js"
import { Client, type ConsumerRecord, type Follower } from "../../src/client/index.js"
import { median, quantile } from "../../verify/harness/statistics.js"
import { until } from "../../verify/harness/until.js"

const [kind, bootstrap, topic, keys] = process.argv.slice(2) as [string, string, string, string]
const client = new Client({ bootstrap })
const random = new SeededRandom(2)
const heartbeatStepMs = 100
const settleMs = 20_000

/** The same clock in all processes. */
const nowMs = (): number => Number(process.hrtime.bigint()) / 1e6

const residentMb = (): number => process.resourceUsage().maxRSS / 1024

interface Page {
  readonly key: string
  follower?: Follower
  position: string | undefined
  /** The number of its next record. */
  next: number
  returnedMs: number
  /** From its return to the last record that was sent before it. */
  catchUpMs: number
}

const pages = Array.from(
  { length: Number(keys) },
  (_, key): Page => ({ key: `${key}`, position: undefined, next: 0, returnedMs: 0, catchUpMs: 0 }),
)
let [received, repeated] = [0, 0]
let latenciesMs: number[] | undefined

function take(page: Page, { value }: ConsumerRecord): void {
  const [number, sentMs, atMs] = [value!.readUInt32BE(0), value!.readDoubleBE(4), nowMs()]
  if (number < page.next) repeated++
  else received++
  page.next = Math.max(page.next, number + 1)
  if (sentMs < page.returnedMs) page.catchUpMs = atMs - page.returnedMs
  latenciesMs?.push(atMs - sentMs)
}

/** An error ends the process. */
async function follow(page: Page): Promise<void> {
  const follower = (page.follower = client.follow({ topic, key: page.key, from: page.position }))
  for await (const record of follower) {
    page.position = follower.position
    take(page, record)
  }
}

function beginHeartbeats(): void {
  const groups = heartbeatMsDefault / heartbeatStepMs
  let group = 0
  setInterval(() => {
    for (let index = group++ % groups; index < pages.length; index += groups)
      pages[index]!.position = pages[index]!.follower?.position ?? pages[index]!.position
  }, heartbeatStepMs)
}

async function coresDuring(ms: number): Promise<number> {
  const [before, startMs] = [process.cpuUsage(), nowMs()]
  await sleep(ms)
  const { user, system } = process.cpuUsage(before)
  return (user + system) / 1000 / (nowMs() - startMs)
}

const steps = {
  async start(): Promise<void> {
    if (kind === "consumer") {
      const consumer = client.consumer({ topics: [topic], from: "earliest", isolationLevel: "read_committed" })
      void (async () => {
        for await (const record of consumer) take(pages[Number(String(record.key))]!, record)
      })()
      return
    }
    for (const page of pages) void follow(page)
    await until("all have started", () => pages.every((page) => (page.position ??= page.follower!.position)))
    beginHeartbeats()
  },

  async live(ms: number): Promise<{ liveCores: number; p50Ms: number; p99Ms: number }> {
    const samples: number[] = (latenciesMs = [])
    const liveCores = await coresDuring(ms)
    latenciesMs = undefined
    return { liveCores, p50Ms: median(samples)!, p99Ms: quantile(samples, 0.99)! }
  },

  async leave(): Promise<void> {
    for (const page of pages) {
      void page.follower!.close()
      delete page.follower
    }
  },

  /** All return within `spreadMs`. Returns the cores of the next `ms`. */
  return(spreadMs: number, ms: number): Promise<number> {
    for (const page of pages)
      setTimeout(() => {
        page.returnedMs = nowMs()
        void follow(page)
      }, random.int(spreadMs))
    return coresDuring(ms)
  },

  /** All pages follow one key from a position, until they have these many records. */
  async crowd(key: string, from: string, records: number) {
    const startMs = nowMs()
    await Promise.all(
      pages.map(async (page) => {
        for await (const record of client.follow({ topic, key, from })) {
          take(page, record)
          if (page.next === records) break
        }
      }),
    )
    return { received, repeated, catchUpMs: nowMs() - startMs, residentMb: residentMb() }
  },

  async end(sent: number) {
    for (const endMs = nowMs() + settleMs; received < sent && nowMs() < endMs;) await sleep(50)
    const times = pages.map(({ catchUpMs }) => catchUpMs)
    return {
      lost: sent - received,
      repeated,
      catchUpP99Ms: quantile(times, 0.99)!,
      catchUpMsMax: quantile(times, 1)!,
      residentMb: residentMb(),
      positionLength: pages[0]!.position?.length ?? 0,
    }
  },
}

export type Steps = typeof steps

process.on("message", async ([name, ...args]: [keyof Steps, ...unknown[]]) =>
  process.send!((await Reflect.apply(steps[name], steps, args)) ?? {}),
)
