/** Has the loads about one job among many, for Ottla and BullMQ: how soon an urgent one starts, and its state. */
import { randomInt } from "node:crypto"
import { setTimeout as sleep } from "node:timers/promises"
import { expect } from "../../compat/work.js"
import { residentBytes } from "../../verify/harness/machine.js"
import { median } from "../../verify/harness/statistics.js"
import { jobClients, prioritiesName, resultsName } from "./job-clients.js"
import { add, delayOf, type JobLoad } from "./job-loads.js"

export const urgentJobs = 20
export const urgentHandlerMs = 20
const questions = 1000
const finishingHandlers = 256
/** Different ones, all within the retention of a topic that is no queue yet. */
const delays = 100_000

/** Counts the jobs that start between the call that sends an urgent job and its start. */
export async function urgent({ system, server, count }: JobLoad): Promise<Record<"median" | "most", number>> {
  const client = jobClients[system](server.port, prioritiesName)
  await client.create()
  await add(client, count, () => ({ priority: 2 }))
  let starts = 0
  let started = Promise.withResolvers<number>()
  client.work(8, (value) => {
    if (value === "urgent") started.resolve(starts)
    starts++
    return sleep(urgentHandlerMs)
  })
  const passed: number[] = []
  for (let round = -1; round < urgentJobs; round++) {
    await sleep(randomInt(50, 100))
    started = Promise.withResolvers()
    const before = starts
    await client.add([{ value: "urgent", priority: 1 }])
    const between = (await started.promise) - before
    if (round >= 0) passed.push(between)
  }
  await client.close()
  return { median: median(passed)!, most: Math.max(...passed) }
}

/** The jobs with even numbers are done, and the others delayed. */
export async function states({
  system,
  server,
  count,
}: JobLoad): Promise<Record<"medianMs" | "firstMs" | "residentMb", number>> {
  const [worker, client] = [jobClients[system](server.port, resultsName), jobClients[system](server.port, resultsName)]
  await client.create()
  await add(client, count, (at) => ({
    key: `page-${at}`,
    ...(at % 2 === 1 && { delayMs: delayOf(at % delays, delays) }),
  }))
  let left = count / 2
  await new Promise<void>((resolve) => worker.work(finishingHandlers, () => (--left === 0 ? resolve() : { left })))
  await worker.close()
  const times: number[] = []
  for (let at = 0; times.length <= questions; at = randomInt(count)) {
    const beganMs = performance.now()
    const state = await client.stateOf(`page-${at}`)
    times.push(performance.now() - beganMs)
    expect((state === "delayed") === (at % 2 === 1) && /done|completed|delayed/.test(state), `job ${at} is ${state}`)
  }
  const residentMb = (residentBytes(server.pid) ?? Number.NaN) / 1e6
  await client.close()
  return { firstMs: times[0]!, medianMs: median(times.slice(1))!, residentMb }
}
