/** Runs a backlog with duplicates and cancellations on a node with a small heap, and checks each job. */
import { succeeded } from "../../compat/upgrade/stage.js"
import { expect, expectEqual } from "../../compat/work.js"
import { Client } from "../../src/client/index.js"
import { residentBytes } from "../../verify/harness/machine.js"
import { until } from "../../verify/harness/until.js"
import type { Server } from "../systems.js"

export const heapMiB = 128
export const jobsPerTenant = 10
const [group, topic] = ["g", "jobs"]
const sentAtOnce = 5000
const concurrency = 256
const askedJobs = 100
const runMsMax = 3_600_000

/** As long as a UUID. */
const keyOf = (job: number): string => `${job}`.padStart(36, "job-")
const isSentAgain = (job: number): boolean => job % 10 === 3
const isCancelled = (job: number): boolean => job % 10 === 7

export async function beyondBudget(
  server: Server,
  count: number,
): Promise<Record<"seconds" | "outcomeSeconds" | "residentMb", number>> {
  await using client = new Client({ bootstrap: `127.0.0.1:${server.port}`, logger: {} })
  const [admin, producer] = [client.admin(), client.producer()]
  succeeded(await admin.createTopics([{ name: topic, partitions: 1 }]))
  const queue = client.queue({ group, topics: [topic], unique: "last", priorities: true, results: true })
  await queue.ready()
  const beganMs = performance.now()
  const send = async (isSent: (job: number) => boolean, contentOf: (job: number) => string | null): Promise<void> => {
    for (let from = 0; from < count; from += sentAtOnce) {
      const jobs = Array.from({ length: Math.min(sentAtOnce, count - from) }, (_, at) => from + at).filter(isSent)
      const tenantOf = (job: number): string => `tenant-${job % (count / jobsPerTenant)}`
      await producer.sendAll(
        jobs.map((job) => ({ topic, key: keyOf(job), value: contentOf(job), tenant: tenantOf(job) })),
      )
    }
  }
  const newestOf = (job: number): string => `${job} ${isSentAgain(job) ? "again" : "first"}`
  await send(
    () => true,
    (job) => `${job} first`,
  )
  await send(isSentAgain, newestOf)
  await send(isCancelled, () => null)

  const runs = new Uint8Array(count)
  let wrong: string | undefined
  const handle = ({ value }: { value: unknown }): number => {
    const job = Number.parseInt(`${value}`, 10)
    if (runs[job]!++ > 0 || isCancelled(job) || `${value}` !== newestOf(job)) wrong ??= `the job ${value} must not run`
    return job
  }
  queue.run(handle, { concurrency }).catch((error: unknown) => (wrong ??= `${error}`))
  const isFinished = async (): Promise<boolean> => {
    expect(wrong === undefined, `${wrong}`)
    if (runs.some((times, job) => times === 0 && !isCancelled(job))) return false
    const [jobs] = await admin.describeJobs(group, { deadMax: 0 })
    return jobs!.partitions[0]!.firstUnfinishedOffset === null
  }
  await until("all jobs are finished", isFinished, { withinMs: runMsMax })
  const seconds = (performance.now() - beganMs) / 1000
  expect(wrong === undefined, `${wrong}`)

  const asked = Array.from({ length: askedJobs }, (_, at) => Math.floor((at * count) / askedJobs) + (at % 10))
  await Promise.all(
    asked.map(async (job) => {
      const result = client.job({ group, topic, key: keyOf(job) }).result()
      const outcome = await result.catch(({ code }: { code: string }) => code)
      expectEqual(outcome, isCancelled(job) ? "JOB_CANCELLED" : job, `the outcome of job ${job}`)
    }),
  )
  const outcomeSeconds = (performance.now() - beganMs) / 1000 - seconds
  return { seconds, outcomeSeconds, residentMb: (residentBytes(server.pid) ?? Number.NaN) / 1e6 }
}
