/** Has the loads that Ottla and BullMQ both get: a backlog, and ready jobs behind many delayed ones. */
import { randomBytes } from "node:crypto"
import { once } from "node:events"
import { setTimeout as sleep } from "node:timers/promises"
import { fileURLToPath } from "node:url"
import { expect, expectEqual } from "../../compat/work.js"
import { residentBytes, settleDisk } from "../../verify/harness/machine.js"
import { start } from "../../verify/harness/processes.js"
import { median } from "../../verify/harness/statistics.js"
import { until } from "../../verify/harness/until.js"
import { type Job, type JobClient, jobClients, type JobSystem, uniqueName } from "./job-clients.js"
import type { Progress } from "./job-worker.js"
import type { JobServer } from "./redis.js"

export const jobBytes = 100
export const jobWorkers = 4
export const readyJobs = 100
const addedAtOnce = 5000
const hourMs = 3_600_000
/** A prime, so that the delays differ and are not in the order of the jobs. */
const delayStep = 7919
const settleMs = 2000

export interface JobLoad {
  readonly system: JobSystem
  readonly server: JobServer
  readonly name: string
  readonly count: number
  readonly concurrency: number
}

export type Backlog = Readonly<Record<"jobsPerSecond" | "bytesPerJobByte", number>>
export type Delayed = Readonly<Record<"firstMs" | "medianMs" | "slowestMs" | "growthMb", number>>

interface Workers {
  /** Resolves when they have handled this number of jobs. */
  reach(jobs: number): Promise<Progress>
  stop(): Promise<unknown>
}

async function startWorkers({ system, server, name, concurrency }: JobLoad): Promise<Workers> {
  const args = [fileURLToPath(new URL("./job-worker.js", import.meta.url)), system, server.port, name, concurrency]
  const all: Progress[] = []
  const children = Array.from({ length: jobWorkers }, (_, at) =>
    start(process.execPath, args.map(String), { stdio: ["ignore", "ignore", "inherit", "ipc"] }).on(
      "message",
      (progress: Progress) => void (all[at] = progress),
    ),
  )
  const awaitWorkers = (what: string, isSo: () => boolean): Promise<unknown> =>
    until(what, () => {
      expect(
        children.every(({ connected }) => connected),
        "a worker has ended",
      )
      return isSo()
    })
  const sum = (of: keyof Progress): number => all.reduce((total, each) => total + each[of], 0)
  await awaitWorkers("the workers have started", () => children.every((_, at) => at in all))
  for (const child of children) child.send("start")
  return {
    async reach(jobs) {
      await awaitWorkers(`${jobs} jobs are handled`, () => sum("jobs") >= jobs)
      expectEqual(sum("jobs"), jobs, "handled jobs")
      const times = all.flatMap((each) => (each.jobs > 0 ? [each.firstMs, each.lastMs] : []))
      return { jobs, bytes: sum("bytes"), firstMs: Math.min(...times), lastMs: Math.max(...times) }
    },
    stop() {
      for (const child of children) child.send("stop")
      return Promise.all(children.map((child) => once(child, "exit")))
    },
  }
}

export const delayOf = (index: number, count: number): number => hourMs + 1000 * ((index * delayStep) % count)

export async function add(
  client: Pick<JobClient, "add">,
  count: number,
  more?: (index: number) => Partial<Job>,
): Promise<void> {
  for (let from = 0; from < count; from += addedAtOnce)
    await client.add(
      Array.from({ length: Math.min(addedAtOnce, count - from) }, (_, at) => ({
        value: randomBytes(jobBytes / 2).toString("hex"),
        ...more?.(from + at),
      })),
    )
}

export async function backlog(load: JobLoad, more?: (index: number) => Partial<Job>): Promise<Backlog> {
  const client = jobClients[load.system](load.server.port, load.name)
  await client.create()
  await add(client, load.count, more)
  await client.close()
  settleDisk()
  const workers = await startWorkers(load)
  const { jobs, bytes, firstMs, lastMs } = await workers.reach(load.count)
  await workers.stop()
  expect(bytes >= jobs * jobBytes, "the bytes of the workers were not counted")
  return { jobsPerSecond: (1000 * jobs) / (lastMs - firstMs), bytesPerJobByte: bytes / (jobs * jobBytes) }
}

/** Each key is requested twice. The time includes the sending, because BullMQ compares the keys then. */
export async function uniqueBacklog(load: JobLoad): Promise<Pick<Backlog, "jobsPerSecond">> {
  const client = jobClients[load.system](load.server.port, uniqueName)
  await client.create()
  const beganMs = performance.now()
  await add(client, 2 * load.count, (index) => ({ key: `page-${index % load.count}` }))
  const addingMs = performance.now() - beganMs
  await client.close()
  const workers = await startWorkers({ ...load, name: uniqueName })
  const startedMs = Number(process.hrtime.bigint()) / 1e6
  const { jobs, lastMs } = await workers.reach(load.count)
  await workers.stop()
  return { jobsPerSecond: (1000 * jobs) / (addingMs + lastMs - startedMs) }
}

export async function delayed(load: JobLoad): Promise<Delayed> {
  const { server, count } = load
  const client = jobClients[load.system](server.port, load.name)
  await client.create()
  const workers = await startWorkers(load)
  let handled = 0
  const arrivalMs = async (): Promise<number> => {
    const sentMs = Number(process.hrtime.bigint()) / 1e6
    await add(client, 1)
    handled++
    return (await workers.reach(handled)).lastMs - sentMs
  }
  await arrivalMs()
  await sleep(settleMs)
  const beforeBytes = residentBytes(server.pid) ?? Number.NaN
  await add(client, count, (index) => ({ delayMs: delayOf(index, count) }))
  const firstMs = await arrivalMs()
  const times: number[] = []
  while (times.length < readyJobs) times.push(await arrivalMs())
  const growthMb = ((residentBytes(server.pid) ?? Number.NaN) - beforeBytes) / 1e6
  await Promise.all([workers.stop(), client.close()])
  return { firstMs, medianMs: median(times)!, slowestMs: Math.max(...times), growthMb }
}
