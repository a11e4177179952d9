/**
 * `npm run bench -- queues`: measures share groups beside Apache Kafka and jobs beside BullMQ, and writes their
 * sections in bench/RESULTS.md. Words select parts: `throughput`, `memory` and `fail-over`, which are stored only
 * together, `jobs`, `priorities`, `keys` and `budget`.
 * Options: `--runs N`, `--concurrency N` of each worker in `jobs`, `--quick`, `--no-write`. The last three store
 * nothing.
 */
import { mkdirSync, mkdtempSync, rmSync } from "node:fs"
import { join } from "node:path"
import { parseArgs } from "node:util"
import { jars } from "../../compat/kafka.js"
import { killUnderLoad } from "../../compat/share/kills.js"
import { atEnd, endEverything, expect, repository } from "../../compat/work.js"
import { machineLine } from "../../verify/harness/machine.js"
import { exitOnSignals } from "../../verify/harness/processes.js"
import { jobsId } from "../library-figures.js"
import type { Medians } from "../report.js"
import { occasionOn, storeReport } from "../stored.js"
import { median } from "../../verify/harness/statistics.js"
import { deletesSoon, kafka, ottla, type Server, type System } from "../systems.js"
import { type Job, type JobSystem, prioritiesName, resultsName } from "./job-clients.js"
import { backlog, delayed, jobBytes, type JobLoad, jobWorkers, readyJobs, uniqueBacklog } from "./job-loads.js"
import { bullMqVersion, installBullMq, type JobServer, startRedis } from "./redis.js"
import { heldPerPartition, hold, type Mode, prepareHolding, recordsPerBatch, recordsPerPoll } from "./loads.js"
import { type Throughput, throughput, workerCount } from "./loads.js"
import { states, urgent, urgentHandlerMs, urgentJobs } from "./single-jobs.js"
import { beyondBudget, heapMiB, jobsPerTenant } from "./small-heap.js"
import { waitingKeys } from "./waiting-keys.js"

const { values: options, positionals: words } = parseArgs({
  allowPositionals: true,
  options: {
    concurrency: { type: "string" },
    runs: { type: "string" },
    quick: { type: "boolean" },
    "no-write": { type: "boolean" },
  },
})
const runs = Number(options.runs ?? (options.quick ? 1 : 3))
expect(Number.isInteger(runs) && runs > 0, `--runs ${options.runs}: use a positive number`)

const warmUps = options.quick ? 1 : 3
const loads: readonly { readonly mode: Mode; readonly records: number; readonly title: string }[] = [
  { mode: "poll", records: 400_000, title: "acknowledgements go with the next poll" },
  { mode: "commit", records: 32_000, title: "one commit per record" },
]
const heldPartitions = options.quick ? 100 : 1000
const [backlogJobs, delayedJobs] = options.quick ? [5000, 20_000] : [100_000, 1_000_000]
const concurrency = Number(options.concurrency ?? 8)
expect(Number.isInteger(concurrency) && concurrency > 0, `--concurrency ${options.concurrency}: use a positive number`)
const kills = options.quick ? 2 : 6

const settings = [
  deletesSoon,
  "ottla.http.listeners=",
  "share.coordinator.state.topic.replication.factor=1",
  "share.coordinator.state.topic.min.isr=1",
]
const figures: Record<string, Medians> = {}
exitOnSignals()

const text = (value: number): string => (value >= 100 ? Math.round(value).toLocaleString("en") : value.toPrecision(3))

async function started(system: System, directory: string): Promise<Server> {
  await system.prepare(directory)
  return system.start(directory)
}

async function throughputText(folder: string): Promise<string> {
  const systems = [ottla(repository, { settings }), kafka(await jars(), { settings })]
  const servers = await Promise.all(systems.map((system) => started(system, join(folder, system.name))))
  const lines: string[] = []
  for (const { mode, records, title } of loads) {
    const results: Throughput[][] = servers.map(() => [])
    for (let run = -warmUps; run < runs; run++)
      for (const index of run % 2 === 0 ? [0, 1] : [1, 0]) {
        const result = await throughput(servers[index]!, `${mode}-${run + warmUps}`, mode, records)
        process.stderr.write(`${title}, ${systems[index]!.title}: ${text(result.recordsPerSecond)} records/s\n`)
        if (run >= 0) results[index]!.push(result)
      }
    const add = (work: string, name: keyof Throughput) => {
      const [own = 0, other = 0] = results.map((all) => median(all.map((each) => each[name])))
      lines.push(`| ${work} | ${text(own)} | ${text(other)} | ${(own / other).toFixed(2)} |`)
    }
    add(`${title}, records/s`, "recordsPerSecond")
    add("CPU of the broker, µs per record", "cpuMicrosPerRecord")
  }
  await Promise.all(servers.map((server) => server.kill()))
  return `${workerCount} workers share one partition and accept each record. They take ${recordsPerPoll} records per poll. Records have 1 KB, and are in batches of ${recordsPerBatch}. Both brokers get the same small client, on the same machine. Ottla syncs each delivery and each acknowledgement to the disk before it responds. Apache Kafka does not store deliveries and does not sync. Figures are medians of ${runs} alternating runs, after ${warmUps} that are not counted.

| work | Ottla | ${systems[1]!.title} | ratio |
|---|---|---|---|
${lines.join("\n")}`
}

async function memoryText(folder: string): Promise<string> {
  const [system, directory] = [ottla(repository, { settings }), join(folder, "memory")]
  const first = await started(system, directory)
  const queue = await prepareHolding(first, heldPartitions)
  // The next process has no unused memory from producing, which would hide the growth.
  await first.stop()
  const server = await system.start(directory)
  const { beforeBytes, afterBytes } = await hold(server, queue)
  await server.kill()
  const [growthMb, allMb] = [(afterBytes - beforeBytes) / 1e6, afterBytes / 1e6]
  return `With ${text(heldPartitions * heldPerPartition)} records in flight over ${text(heldPartitions)} partitions, the resident memory of the broker grows by ${text(growthMb)} MB to ${text(allMb)} MB. This includes the share coordinator.`
}

async function failOverText(folder: string): Promise<string> {
  const { gapsMs } = await killUnderLoad(3, kills, join(folder, "cluster"))
  const longestMs = Math.max(...gapsMs)
  return `In a cluster of three nodes, the leader of the partition and its share coordinator get \`kill -9\` in turn, ${kills} times in all. No acknowledgement is confirmed for ${text(median(gapsMs)!)} ms in the median, and for ${text(longestMs)} ms at most. No record is lost or delivered more often than its limit.`
}

const starts: Record<JobSystem, (directory: string, syncs: boolean) => Promise<JobServer>> = {
  ottla: (directory) => started(ottla(repository, { settings }), directory),
  bullMq: (directory, syncs) => startRedis(directory, syncs),
}

/** Returns the medians of a figure, for Ottla and for BullMQ. */
async function measure<R>(
  folder: string,
  load: (load: JobLoad) => Promise<R>,
  count: number,
  times: number,
  syncs = true,
) {
  const results: Record<JobSystem, R[]> = { ottla: [], bullMq: [] }
  for (let run = 0; run < times; run++)
    for (const system of ["ottla", "bullMq"] as const) {
      const server = await starts[system](mkdtempSync(join(folder, system)), syncs)
      results[system].push(await load({ system, server, name: "jobs", count, concurrency }))
      await server.kill()
      process.stderr.write(`${system}: ${JSON.stringify(results[system].at(-1))}\n`)
    }
  return (name: keyof R): number[] =>
    Object.values(results).map((all) => median(all.map((each) => Number(each[name])))!)
}

const row = (work: string, medians: readonly number[]): string => `| ${work} | ${medians.map(text).join(" | ")} |`

async function jobsText(folder: string): Promise<string> {
  const redisVersion = await installBullMq()
  const ofBacklog = await measure(folder, backlog, backlogJobs, runs)
  const withDefaults = (await measure(folder, backlog, backlogJobs, runs, false))("jobsPerSecond")
  const ofUnique = await measure(folder, uniqueBacklog, backlogJobs, runs)
  const ofDelayed = await measure(folder, delayed, delayedJobs, 1)
  const name = `BullMQ ${bullMqVersion} on Redis ${redisVersion}`
  const [own, other] = ofBacklog("jobsPerSecond")
  figures[jobsId] = {
    ...occasionOn(machineLine(folder)),
    runs,
    ottla: own!,
    library: { name, value: other!, withDefaults: withDefaults[1]! },
  }
  return `${jobWorkers} worker processes with a concurrency of ${concurrency} run jobs of ${jobBytes} bytes with an empty handler. Ottla has one partition, and Redis has \`appendfsync always\`. Each run has a new server. The backlog counts from its first job to its last, as the median of ${runs} alternating runs. The delayed jobs have different times, and are sent while the workers run. An arrival lasts from the send to the handler.

| work | Ottla | ${name} |
|---|---|---|
${row(`backlog of ${text(backlogJobs)} jobs, jobs/s`, ofBacklog("jobsPerSecond"))}
${row("the backlog with Redis's defaults, which sync no write, jobs/s", withDefaults)}
${row("as many unique jobs, each requested twice, with the time for sending and starting, jobs/s", ofUnique("jobsPerSecond"))}
${row("bytes that workers receive for each byte of a job", ofBacklog("bytesPerJobByte"))}
${row(`arrival of a ready job directly after ${text(delayedJobs)} delayed ones, ms`, ofDelayed("firstMs"))}
${row(`the next ${readyJobs} ready jobs, median, ms`, ofDelayed("medianMs"))}
${row("the slowest of them, ms", ofDelayed("slowestMs"))}
${row("growth of the server's resident memory with the delayed jobs, MB", ofDelayed("growthMb"))}`
}

async function prioritiesText(folder: string): Promise<string> {
  const redisVersion = await installBullMq()
  const rate = async (name: string, more: (index: number) => Partial<Job>): Promise<number[]> =>
    (await measure(folder, (load) => backlog({ ...load, name }, more), backlogJobs, runs))("jobsPerSecond")
  const withTenants = (tenants: number): Promise<number[]> =>
    rate(prioritiesName, (index) => ({ priority: 1, tenant: `${Math.floor((tenants * index) / backlogJobs)}` }))
  const ofUrgent = await measure(folder, urgent, backlogJobs, runs)
  const rates = [
    await withTenants(1),
    await withTenants(1000),
    await rate(resultsName, (at) => ({ key: `page-${at}` })),
  ]
  const ofStates = await measure(folder, states, delayedJobs, 1)
  return `The backlogs run as in the section before. The jobs of each tenant lie together; BullMQ has no tenants, and gets only the priority. With results, it keeps its finished jobs. The urgent jobs have one worker with 8 handlers of ${urgentHandlerMs} ms. The states are those of random keys in one run, of which half are done.

| work | Ottla | BullMQ ${bullMqVersion} on Redis ${redisVersion} |
|---|---|---|
${row(`jobs that start before an urgent one, behind ${text(backlogJobs)}: median of ${urgentJobs}`, ofUrgent("median"))}
${row("the most of them", ofUrgent("most"))}
${row(`backlog of ${text(backlogJobs)} jobs with priorities and one tenant, jobs/s`, rates[0]!)}
${row("the same with 1,000 tenants, jobs/s", rates[1]!)}
${row("as many jobs with results, jobs/s", rates[2]!)}
${row(`state of one job among ${text(delayedJobs)}, median, ms`, ofStates("medianMs"))}
${row("the first question for a finished job, ms", ofStates("firstMs"))}
${row("resident memory of the server then, MB", ofStates("residentMb"))}`
}

async function keysText(folder: string): Promise<string> {
  const lines: string[] = []
  for (const priorities of [false, true])
    for (const count of [delayedJobs / 10, delayedJobs]) {
      const { growthMb, gapMs } = await waitingKeys(count, join(folder, `keys-${count}-${priorities}`), priorities)
      lines.push(row(`${text(count)} ${priorities ? "with priorities" : "unique"}`, [growthMb, gapMs]))
    }
  return `Unique jobs with different delays, or ready jobs of 1,000 tenants, wait in one partition with three replicas. The gap lasts from \`kill -9\` of its leader until a new job has run. Each figure is one run.

| jobs | growth of the leader's resident memory, MB | gap, ms |
|---|---|---|
${lines.join("\n")}`
}

async function budgetText(folder: string): Promise<string> {
  const system = ottla(repository, { settings }, [`--max-old-space-size=${heapMiB}`])
  const lines: string[] = []
  const seconds: number[] = []
  for (const count of [delayedJobs / 10, delayedJobs]) {
    const server = await started(system, join(folder, `budget-${count}`))
    const result = await beyondBudget(server, count)
    await server.kill()
    seconds.push(result.seconds)
    lines.push(
      row(text(count), [result.seconds, result.seconds / seconds[0]!, result.outcomeSeconds, result.residentMb]),
    )
    process.stderr.write(`${count} jobs: ${JSON.stringify(result)}\n`)
  }
  expect(
    seconds[1]! <= 20 * seconds[0]!,
    `ten times the jobs have needed ${text(seconds[1]! / seconds[0]!)} times as long`,
  )
  return `A node has a heap of ${heapMiB} MiB. Its queue has \`unique\`, priorities and results, one partition, and ${jobsPerTenant} jobs for each tenant. A tenth of the jobs is then sent again, and another tenth is cancelled. The time lasts from the first send until a worker has run the whole backlog. Each job is checked, and so are the outcomes of some. Each figure is one run.

| jobs | seconds | ratio | first questions for outcomes, seconds | resident memory at the end, MB |
|---|---|---|---|---|
${lines.join("\n")}`
}

const parts = {
  throughput: throughputText,
  memory: memoryText,
  "fail-over": failOverText,
  jobs: jobsText,
  priorities: prioritiesText,
  keys: keysText,
  budget: budgetText,
}
const sections = [
  ["Queues", ["throughput", "memory", "fail-over"]],
  ["Beside BullMQ", ["jobs"]],
  ["Priorities and results", ["priorities"]],
  ["Waiting keys", ["keys"]],
  ["Jobs beyond the budget", ["budget"]],
] as const
for (const word of words) expect(Object.hasOwn(parts, word), `${word}: use ${Object.keys(parts).join(", ")}`)

try {
  mkdirSync(join(repository, "bench", ".work"), { recursive: true })
  const folder = mkdtempSync(join(repository, "bench", ".work", "queues-"))
  atEnd(() => rmSync(folder, { recursive: true, force: true }))
  const writes = !options["no-write"] && !options.quick && options.concurrency === undefined
  for (const [title, names] of sections) {
    const selected = names.filter((name) => words.length === 0 || words.includes(name))
    if (selected.length === 0) continue
    const paragraphs = [
      `\`npm run bench -- queues ${selected.join(" ")}\` measures this section.`,
      `${machineLine(folder)}, ${new Date().toISOString().slice(0, 10)}.`,
    ]
    for (const name of selected) paragraphs.push(await parts[name](folder))
    const section = `${paragraphs.join("\n\n")}\n`
    process.stdout.write(section)
    if (writes && selected.length === names.length) storeReport(repository, title, section, figures)
  }
} catch (error) {
  process.stderr.write(`bench: ${error instanceof Error ? error.stack : error}\n`)
  process.exitCode = 1
} finally {
  endEverything()
}
// Ends the brokers that still run.
process.exit()
