/**
 * Runs the simulated large cluster at several sizes and prints the report.
 *
 * A run with the default sizes, scenarios and settings also writes the report to bench/RESULTS.md.
 */
import { type ResourceLimits, Worker } from "node:worker_threads"
import { machineLine } from "../../verify/harness/machine.js"
import { storeReport } from "../stored.js"
import { configEntry } from "../../src/core/config/config-tables.js"
import { measureController, type Work } from "../../verify/large-cluster/controller-alone.js"
import { reportText } from "../../verify/large-cluster/report.js"
import type { RunOptions, RunResult } from "../../verify/large-cluster/run.js"
import { type ScenarioName, scenarioNames } from "../../verify/large-cluster/scenarios.js"
import { brokersMax, brokersMin, plannedSize, sizeOf } from "../../verify/large-cluster/size.js"
import type { WorkerMessage } from "../../verify/large-cluster/worker.js"

const brokersDefault: readonly number[] = [plannedSize.brokers / 4, plannedSize.brokers]
/** All nodes share one heap. With the usual young generation, garbage collection would be much more frequent. */
const resourceLimits: ResourceLimits = { maxYoungGenerationSizeMb: 384, maxOldGenerationSizeMb: 5120 }

const aloneBrokers = [15, 60, brokersMax]

export const usage = `usage: npm run bench -- large-cluster [options]
  --seed N          the seed of the simulation (default 1)
  --brokers A,B     sizes, each from ${brokersMin} to ${brokersMax} (default ${brokersDefault})
  --scenario A,B    some of: ${scenarioNames.join(", ")} (default: all)
  --restarts N      end the rolling restart after N brokers (default: all)
  --set NAME=VALUE  a setting of all nodes; may be repeated
  --write           write bench/RESULTS.md although the run is not complete
`

/** The values of the command line. */
export interface LargeArguments {
  readonly brokers?: string | undefined
  readonly scenario?: string | undefined
  readonly restarts?: string | undefined
  readonly set?: readonly string[] | undefined
  readonly write?: boolean | undefined
}

export interface LargePlan {
  readonly brokers: readonly number[]
  readonly scenarios: readonly ScenarioName[]
  /** Undefined: all brokers. */
  readonly restartsMax: number | undefined
  readonly settings: Readonly<Record<string, string>>
  readonly writes: boolean
}

/** `fail` gets the message for an invalid value. */
export function planOf(given: LargeArguments, fail: (message: string) => never): LargePlan {
  const { brokers, scenario, restarts, set, write } = given
  const countOf = (option: string, least: number, text: string): number =>
    /^\d+$/.test(text) && Number(text) >= least && Number(text) <= brokersMax
      ? Number(text)
      : fail(`--${option}: "${text}" is not a number from ${least} to ${brokersMax}`)
  const scenarioOf = (text: string): ScenarioName =>
    scenarioNames.find((name) => name === text) ?? fail(`--scenario: there is no scenario "${text}"`)
  const settingOf = (text: string): [string, string] => {
    const [, name, value] = /^([^=]+)=(.*)$/.exec(text) ?? fail(`--set: "${text}" does not have the form NAME=VALUE`)
    if (configEntry("broker", name!) === undefined) fail(`--set: there is no setting "${name}"`)
    return [name!, value!]
  }
  return {
    brokers:
      brokers
        ?.split(",")
        .map((text) => countOf("brokers", brokersMin, text))
        .sort((a, b) => a - b) ?? brokersDefault,
    scenarios: scenario?.split(",").map(scenarioOf) ?? scenarioNames,
    restartsMax: restarts === undefined ? undefined : countOf("restarts", 1, restarts),
    settings: Object.fromEntries(set?.map(settingOf) ?? []),
    writes: write === true || [brokers, scenario, restarts, set].every((value) => value === undefined),
  }
}

function runInThread(options: RunOptions): Promise<RunResult> {
  const worker = new Worker(new URL("../../verify/large-cluster/worker.js", import.meta.url), {
    workerData: options,
    resourceLimits,
  })
  return new Promise((resolve, reject) => {
    worker.on("error", reject)
    worker.on("message", (message: WorkerMessage) => {
      if ("result" in message) worker.terminate().then(() => resolve(message.result), reject)
      else process.stderr.write(`${process.uptime().toFixed(0)} s, ${options.size.brokers} brokers: ${message.done}\n`)
    })
  })
}

/** Returns false if a record was lost. */
export async function runLarge(plan: LargePlan, seed: number): Promise<boolean> {
  const { brokers, scenarios, restartsMax, settings, writes } = plan
  const alone = new Map<number, readonly Work[]>()
  // The second round replaces the first, in which the code is compiled.
  for (const count of writes ? [...aloneBrokers, ...aloneBrokers] : []) alone.set(count, await measureController(count))
  const results: RunResult[] = []
  for (const count of brokers)
    results.push(await runInThread({ size: sizeOf(count, restartsMax), seed, scenarios, settings }))
  const { maxRSS, userCPUTime, systemCPUTime } = process.resourceUsage()
  const origin = [
    `- Command: \`${["npm run bench -- large-cluster", ...process.argv.slice(2)].join(" ")}\`, seed ${seed}`,
    `- Machine: ${machineLine(process.cwd())}`,
    `- Date: ${new Date().toISOString().slice(0, 10)}; ${((userCPUTime + systemCPUTime) / 1e6).toFixed(0)} s of CPU time, ${(maxRSS / 2 ** 20).toFixed(1)} GiB of memory`,
  ].join("\n")
  const text = reportText(results, seed, origin, alone)
  process.stdout.write(`${text}\n`)
  if (writes) storeReport(process.cwd(), "Large cluster", text)
  return results.every(({ lost }) => lost === 0)
}
