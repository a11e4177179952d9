/** Runs one worker with an empty handler, from the parent's message "start" until "stop", and reports its progress. */
import { once } from "node:events"
import { readFileSync } from "node:fs"
import { jobClients, type JobSystem } from "./job-clients.js"

export interface Progress {
  readonly jobs: number
  /** All that the process has read since it has loaded its library. */
  readonly bytes: number
  /** When the first and the last job were handled, by the monotonic clock of the machine. */
  readonly firstMs: number
  readonly lastMs: number
}

const reportEveryMs = 50
const [system, port, name, concurrency] = process.argv.slice(2)
const readBytes = (): number => Number(/rchar: (\d+)/.exec(readFileSync("/proc/self/io", "latin1"))![1])
const client = jobClients[system as JobSystem](Number(port), name!)
const bytesBefore = readBytes()
const progress = { jobs: 0, firstMs: 0, lastMs: 0 }
const report = (): void => {
  process.send!({ ...progress, bytes: readBytes() - bytesBefore } satisfies Progress)
}

setInterval(report, reportEveryMs)
await once(process, "message")
client.work(Number(concurrency), () => {
  progress.jobs++
  progress.lastMs = Number(process.hrtime.bigint()) / 1e6
  progress.firstMs ||= progress.lastMs
  return { pages: progress.jobs }
})
await once(process, "message")
await client.close()
process.exit()
