/**
 * `npm run simulate`: runs seeds of the simulated world, and prints which fail and how to repeat them. With
 * `--mutants`, it checks that the simulation or a named test finds each deliberate fault.
 *
 * Seed and code determine a run: the same command shows the same run on any number of cores.
 */
import { writeFileSync } from "node:fs"
import { availableParallelism } from "node:os"
import { parseArgs } from "node:util"
import { loadBalancer } from "../../src/programs/node/parts/balancer.js"
import { loadMirrorLinks } from "../../src/services/mirror/exact/links.js"
import { cpuMs } from "../harness/thread-cpu.js"
import { mutants } from "../mutants/mutants.js"
import { inOrder, type JobAnswer, SeedProcess } from "./jobs.js"
import { replay, runTask, type SeedReport, type SeedTask, seedWith, workloads } from "./seeds.js"

/** Shares of the time of `--seconds` if no workload is named. Faults of clusters take the longest to find. */
const shares: Readonly<Record<string, number>> = {
  log: 1,
  journal: 1,
  broker: 2,
  groups: 2,
  reading: 1,
  queue: 1,
  transactions: 2,
  streams: 2,
  "translated-mirror": 1,
  restore: 1,
  cluster: 5,
  lasting: 1,
  slow: 1,
  healing: 1,
  copies: 1,
  balancer: 2,
  mirror: 1,
  "fail-back": 1,
  tiered: 1,
  share: 1,
  operations: 3,
  moves: 1,
  waits: 1,
  jobs: 2,
  pages: 1,
  readers: 3,
}
const failuresMaxDefault = 5
const batchStackFrames = 3
const jobsMax = 256

const usage = `usage: npm run simulate -- [options]\n  --seed N          run one seed and print its options and trace hash\n  --seeds A-B       run all seeds from A to B\n  --seconds S       run seeds for S seconds of real time (default 10)\n  --from N          first seed of --seconds (default 1)\n  --cpu             measure --seconds in CPU time instead of real time\n  --double N        run N seeds twice and compare their traces\n  --workload NAME   one of: ${workloads.map(({ name }) => name).join(", ")} (default: all, in turn; with --seconds each for its share of the time)\n  --with WORDS      only seeds whose options contain the words, such as the name of a story; with --seeds as many of them as A-B has, from A on\n  --story TEXT      with --seed: play this story of the workload readers\n  --mutants         check that each deliberate fault is found, by its named test or by a seed within --seconds (default 120); with --workload only its faults\n  --mutant WORDS    only mutants whose name contains the words\n  --failures N      stop after N failed seeds (default ${failuresMaxDefault})\n  --jobs N          number of seeds (or mutants) to run at the same time, each in its own process (default: number of cores)\n  --trace FILE      with --seed: write all events to a file\n`

interface Totals {
  seeds: number
  events: number
  virtualMs: number
  /** CPU time of the processes that ran the seeds. */
  cpuMs: number
  different: number
  readonly counts: Record<string, number>
  readonly perWorkload: Map<string, number>
  readonly failed: SeedReport[]
}

const say = (text: string) => process.stdout.write(`${text}\n`)

function add(totals: Totals, report: SeedReport): void {
  totals.seeds += 1
  totals.perWorkload.set(report.workload, (totals.perWorkload.get(report.workload) ?? 0) + 1)
  totals.events += report.events
  totals.virtualMs += report.virtualMs
  totals.cpuMs += report.cpuMs
  for (const [name, count] of Object.entries(report.counts)) totals.counts[name] = (totals.counts[name] ?? 0) + count
  if (report.failure !== undefined) {
    totals.failed.push(report)
    say(report.failure)
  }
  if (report.againHash === undefined || report.againHash === report.traceHash) return
  totals.different += 1
  say(
    `seed ${report.seed}: two runs have different traces, ${report.traceHash} and ${report.againHash}: ${replay(report)}`,
  )
}

function integer(text: string, name: string): number {
  const value = Number(text)
  if (!Number.isSafeInteger(value) || value < 0) fail(`--${name}: "${text}" is not a whole number`)
  return value
}

function fail(message: string): never {
  process.stderr.write(`${message}\n${usage}`)
  process.exit(2)
}

/** An unhandled rejection in a simulated node is a finding like any other. */
function uncaught(task: SeedTask, text: string): never {
  say(`${replay(task)}: uncaught: ${text}`)
  process.exit(1)
}

async function proveMutants(words: string, workload: string | undefined, seconds: number, jobs: number): Promise<void> {
  const chosen = mutants.filter(
    (mutant) => mutant.name.includes(words) && (workload === undefined || (mutant.workload ?? "broker") === workload),
  )
  if (chosen.length === 0) fail(`--mutant: no mutant ${workload ?? ""} has "${words}" in its name`)
  // This module loads the TypeScript compiler, which takes seconds.
  const { runMutants } = await import("./mutants.js")
  const found = await runMutants(chosen, { seconds, jobs, say })
  say(`${found} of ${chosen.length} mutants found`)
  if (found < chosen.length) process.exitCode = 1
}

async function runsHere(): Promise<(task: SeedTask) => Promise<JobAnswer>> {
  let running: SeedTask | undefined
  // Load the modules now: the simulated world cannot wait for real files.
  await Promise.all([loadMirrorLinks(), loadBalancer()])
  process.on("uncaughtException", (error) => uncaught(running!, error.stack ?? String(error)))
  return async (task) => {
    running = task
    return { report: await runTask(task) }
  }
}

/** Runs all tasks in this process, or in as many processes as there are jobs. */
async function runAll(
  next: () => SeedTask | undefined,
  jobs: number,
  take: (report: SeedReport) => boolean,
): Promise<void> {
  const processes = jobs === 1 ? [] : Array.from({ length: jobs }, () => new SeedProcess())
  const workers = jobs === 1 ? [await runsHere()] : processes.map((each) => (task: SeedTask) => each.run(task))
  await inOrder(
    next,
    workers.map((worker) => async (task: SeedTask) => {
      const answer = await worker(task)
      return "uncaught" in answer ? uncaught(task, answer.uncaught) : answer.report
    }),
    take,
  )
  for (const each of processes) each.close()
}

async function main(): Promise<void> {
  let values: Record<string, string | boolean | undefined>
  try {
    values = parseArgs({
      options: {
        seed: { type: "string" },
        seeds: { type: "string" },
        seconds: { type: "string" },
        from: { type: "string" },
        double: { type: "string" },
        workload: { type: "string" },
        with: { type: "string" },
        story: { type: "string" },
        trace: { type: "string" },
        failures: { type: "string" },
        jobs: { type: "string" },
        cpu: { type: "boolean" },
        mutant: { type: "string" },
        mutants: { type: "boolean" },
        help: { type: "boolean" },
      },
    }).values
  } catch (error) {
    fail((error as Error).message)
  }
  const text = (name: string) => values[name] as string | undefined
  if (values.help) {
    process.stdout.write(usage)
    return
  }
  const jobsWanted = Math.min(jobsMax, Math.max(1, integer(text("jobs") ?? String(availableParallelism()), "jobs")))
  if (values.mutants || text("mutant") !== undefined) {
    await proveMutants(text("mutant") ?? "", text("workload"), integer(text("seconds") ?? "120", "seconds"), jobsWanted)
    return
  }
  const chosen = workloads.filter(({ name }) => text("workload") === undefined || name === text("workload"))
  if (chosen.length === 0)
    fail(
      `--workload: there is no workload "${text("workload")}"; use one of: ${workloads.map(({ name }) => name).join(", ")}`,
    )
  const words = text("with") ?? ""
  const nextSeed = (workload: string, from: number): number => {
    try {
      return seedWith(words, workload, from)
    } catch (error) {
      fail(`--with: ${(error as Error).message}`)
    }
  }
  const workloadOf = (seed: number) => chosen[seed % chosen.length]!.name
  const failuresMax = integer(text("failures") ?? String(failuresMaxDefault), "failures")
  const isSingle = text("seed") !== undefined
  const jobs = isSingle ? 1 : jobsWanted
  // Simulated connections fail thousands of times, so stack traces are short. With a single seed they are complete.
  if (!isSingle) Error.stackTraceLimit = batchStackFrames
  const totals: Totals = {
    seeds: 0,
    events: 0,
    virtualMs: 0,
    cpuMs: 0,
    different: 0,
    counts: {},
    perWorkload: new Map(),
    failed: [],
  }
  const startedMs = performance.now()
  const wallMs = () => performance.now() - startedMs
  // The CPU time of child processes is only known from their reports.
  const usedCpuMs = () => cpuMs() + (jobs === 1 ? 0 : totals.cpuMs)
  const take = (report: SeedReport): boolean => {
    add(totals, report)
    return totals.failed.length < failuresMax
  }

  if (isSingle) {
    const seed = integer(text("seed")!, "seed")
    const [wantsTrace, story] = [text("trace") !== undefined, text("story")]
    const tasks: SeedTask[] = [
      { workload: story === undefined ? workloadOf(seed) : "readers", seed, wantsTrace, story },
    ]
    await runAll(
      () => tasks.shift(),
      jobs,
      (report) => {
        if (wantsTrace) writeFileSync(text("trace")!, report.traceText)
        take(report)
        if (report.failure === undefined) say(`options: ${report.options}`)
        say(`trace ${report.traceHash}`)
        return true
      },
    )
  } else if (text("double") !== undefined || text("seeds") !== undefined) {
    const isDouble = text("double") !== undefined
    const range = /^(\d+)-(\d+)$/.exec(text("seeds") ?? "")
    if (!isDouble && range === null) fail(`--seeds: "${text("seeds")}" does not have the form A-B`)
    const first = isDouble ? integer(text("from") ?? "1", "from") : Number(range![1])
    const last = isDouble ? first + integer(text("double")!, "double") - 1 : Number(range![2])
    let [seed, left] = [first, last - first + 1]
    const next = () => {
      if (left-- <= 0) return undefined
      const workload = workloadOf(seed)
      seed = nextSeed(workload, seed)
      return { workload, seed: seed++, isDouble }
    }
    await runAll(next, jobs, take)
    if (isDouble) say(`${totals.seeds} seeds run twice, ${totals.different} with different traces`)
  } else {
    const limitMs = integer(text("seconds") ?? "10", "seconds") * 1000
    const first = integer(text("from") ?? "1", "from")
    const parts = chosen.map(({ name }) => ({ workload: name, seed: first, spentMs: 0, share: shares[name]! }))
    const next = () => {
      if ((values.cpu ? usedCpuMs() : wallMs()) >= limitMs) return undefined
      const part = parts.reduce((least, each) =>
        each.spentMs / each.share < least.spentMs / least.share ? each : least,
      )
      const seed = nextSeed(part.workload, part.seed)
      part.seed = seed + 1
      return { workload: part.workload, seed }
    }
    await runAll(next, jobs, (report) => {
      parts.find(({ workload }) => workload === report.workload)!.spentMs += report.cpuMs
      return take(report)
    })
  }

  const seconds = wallMs() / 1000
  const cpuSeconds = usedCpuMs() / 1000
  const virtualSeconds = totals.virtualMs / 1000
  say(
    `${totals.seeds} seeds, ${totals.failed.length} failed; ${totals.events} events in ${seconds.toFixed(1)} s, ${cpuSeconds.toFixed(1)} s of the processor; ${virtualSeconds.toFixed(
      0,
    )} s of virtual time (${(virtualSeconds / seconds).toFixed(0)} x real time, ${(virtualSeconds / cpuSeconds).toFixed(0)} x on each core)`,
  )
  say([...totals.perWorkload].map(([name, seeds]) => `${name}: ${seeds} seeds`).join(", "))
  say(
    Object.entries(totals.counts)
      .map(([name, count]) => `${name} ${count}`)
      .join(", "),
  )
  for (const failed of totals.failed) say(`failed: ${replay(failed)}`)
  if (totals.failed.length > 0 || totals.different > 0) process.exitCode = 1
}

await main()
