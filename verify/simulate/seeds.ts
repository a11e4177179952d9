/**
 * Runs the simulation of one seed, as its task describes it, and returns a report.
 *
 * The task and the report are plain data that can be sent between processes. The same task always gives the same
 * report, except for times. Also lists the workloads, and describes a failed seed with the command that repeats it.
 */
import { cpuMs } from "../harness/thread-cpu.js"
import { brokerWorkload } from "../workloads/broker-workload.js"
import { batchesWorkload } from "../workloads/batches-workload.js"
import { cleanupWorkload } from "../workloads/cleanup-workload.js"
import { balancerWorkload, clusterWorkload, lastingWorkload, slowWorkload } from "../workloads/cluster-workload.js"
import { groupWorkload } from "../workloads/group-workload.js"
import { copiesWorkload } from "../workloads/copies-workload.js"
import { healingWorkload } from "../workloads/healing-workload.js"
import { jobsWorkload } from "../workloads/jobs-workload.js"
import { outcomesWorkload } from "../workloads/outcomes-workload.js"
import { journalWorkload } from "../workloads/journal-workload.js"
import { logWorkload } from "../workloads/log-workload.js"
import { operationsWorkload } from "../workloads/operations-workload.js"
import { mirrorWorkload } from "../workloads/mirror-workload.js"
import { movesWorkload } from "../workloads/moves-workload.js"
import type { Tools } from "../workloads/operations/stories.js"
import { pagesWorkload } from "../workloads/pages-workload.js"
import { queueWorkload } from "../workloads/queue-workload.js"
import { readersWorkload, storyWorkload } from "../workloads/readers-workload.js"
import { readingWorkload } from "../workloads/reading-workload.js"
import { shareWorkload } from "../workloads/share-workload.js"
import { streamsWorkload } from "../workloads/streams-workload.js"
import { restoreWorkload } from "../workloads/restore-workload.js"
import { tieredWorkload } from "../workloads/tiered-workload.js"
import { transactionWorkload } from "../workloads/transaction-workload.js"
import { translatedMirrorWorkload } from "../workloads/translated-mirror-workload.js"
import { failBackWorkload } from "../workloads/fail-back-workload.js"
import { waitsWorkload } from "../workloads/waits-workload.js"
import { runSeed, type SeedResult, type Workload } from "../workloads/workload.js"
import { readState } from "../../src/client/admin/placement/read-state.js"
import { drain } from "../../src/programs/cli/cluster/change.js"
import { recover } from "../../src/programs/cli/cluster/recover.js"
import { warningsOf } from "../../src/client/admin/diagnosis/cluster-warnings.js"
import { brokersOfMachine, brokersToRun } from "../../src/programs/server/machine-config.js"

const tools: Tools = {
  recover: async (admin, env) =>
    (await recover({ admin, env, say() {} }, { dryRun: false, acceptMissing: false })).exitCode === 0,
  warnings: async (admin) => warningsOf(admin, await readState(admin)),
  brokersOfMachine: async (env, config, asked, cores) => {
    const count = await brokersToRun(env, config, asked, cores)
    return count === 1 ? [{}] : brokersOfMachine(env, config, count)
  },
}

export const workloads: readonly Workload[] = [
  logWorkload,
  journalWorkload,
  brokerWorkload,
  groupWorkload,
  readingWorkload,
  queueWorkload,
  transactionWorkload,
  streamsWorkload,
  translatedMirrorWorkload,
  failBackWorkload,
  clusterWorkload,
  lastingWorkload,
  slowWorkload,
  balancerWorkload,
  mirrorWorkload,
  tieredWorkload,
  restoreWorkload,
  shareWorkload,
  operationsWorkload(tools),
  movesWorkload(tools, (admin, env, id) =>
    drain({ admin, env, say() {} }, { dryRun: false, concurrency: 8, timeout: 120 }, id),
  ),
  waitsWorkload,
  jobsWorkload,
  outcomesWorkload,
  pagesWorkload,
  cleanupWorkload(tools),
  batchesWorkload,
  healingWorkload(tools),
  copiesWorkload(tools),
  readersWorkload,
]

const logLinesShown = 40

export interface SeedTask {
  readonly workload: string
  readonly seed: number
  /** Runs the seed a second time to compare the traces. */
  readonly isDouble?: boolean
  readonly wantsTrace?: boolean
  /** For the workload `readers`: this story in place of the one that the seed draws. */
  readonly story?: string | undefined
  /** The fault to switch on, in a process with the switches of `mutants/mutated-code.ts`. */
  readonly mutant?: number
}

export interface SeedReport {
  readonly workload: string
  readonly seed: number
  readonly events: number
  readonly virtualMs: number
  readonly counts: Readonly<Record<string, number>>
  readonly options: string
  readonly traceHash: string
  /** Trace hash of the second run. */
  readonly againHash: string | undefined
  readonly traceText: string
  /** Description of the failure, in lines. */
  readonly failure: string | undefined
  /** CPU time of the process that ran the seed, since its last report. */
  readonly cpuMs: number
  readonly wallMs: number
}

/** Returns the options that a seed draws, as text. */
const optionsOf = ({ workload, seed }: SeedTask): string =>
  JSON.stringify(workloads.find(({ name }) => name === workload)!.prepare(String(seed)).options)

/** Number of seeds that `seedWith` tries. */
const passedOverMax = 10_000

/** Returns the first seed from `from` on whose options contain the words. Throws if there is none. */
export function seedWith(words: string, workload: string, from: number): number {
  if (words === "") return from
  for (let seed = from; seed < from + passedOverMax; seed++)
    if (optionsOf({ workload, seed }).includes(words)) return seed
  throw new Error(`none of the ${passedOverMax} seeds of ${workload} from ${from} on has "${words}" in its options`)
}

export const replay = ({ workload, seed, story }: SeedTask): string =>
  `npm run simulate -- ${story === undefined ? `--workload ${workload}` : `--story "${story}"`} --seed ${seed}`

let reportedCpuMs = 0

export async function runTask(task: SeedTask): Promise<SeedReport> {
  const workload =
    task.story === undefined ? workloads.find(({ name }) => name === task.workload) : storyWorkload(task.story)
  if (workload === undefined) throw new Error(`there is no workload "${task.workload}"`)
  const startedMs = performance.now()
  const result = await runSeed(workload, String(task.seed), task.wantsTrace)
  const again = task.isDouble ? await runSeed(workload, String(task.seed)) : undefined
  const explains = result.error !== undefined && task.mutant === undefined
  const explanation = explains ? await workload.explain?.(String(task.seed)) : undefined
  const cpuBeforeMs = reportedCpuMs
  reportedCpuMs = cpuMs()
  return {
    workload: task.workload,
    seed: task.seed,
    events: result.eventCount,
    virtualMs: result.virtualMs,
    counts: result.counts,
    options: JSON.stringify(result.options),
    traceHash: result.traceHash,
    againHash: again?.traceHash,
    traceText: result.traceText,
    failure: result.error === undefined ? undefined : describe(task, result, explanation),
    cpuMs: reportedCpuMs - cpuBeforeMs,
    wallMs: performance.now() - startedMs,
  }
}

const plain = (_name: string, value: unknown) => (value instanceof Error ? value.message : value)

function describe(task: SeedTask, result: SeedResult, explanation: string | undefined): string {
  const { error } = result
  const at = `at ${result.virtualMs.toFixed(3)} ms, event ${result.eventCount}`
  return [
    `seed ${task.seed} FAILED (workload ${task.workload}, ${at})`,
    error instanceof Error ? (error.stack ?? error.message) : String(error),
    `options: ${JSON.stringify(result.options)}`,
    ...result.logLines
      .slice(-logLinesShown)
      .map(
        ({ timeMs, node, level, message, fields }) =>
          `  ${timeMs.toFixed(3)} ${node} ${level} ${message} ${fields === undefined ? "" : JSON.stringify(fields, plain)}`,
      ),
    ...(explanation === undefined ? [] : [explanation]),
    `repeat it with: ${replay(task)}`,
  ].join("\n")
}
