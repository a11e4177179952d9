/** Lists the jobs of `npm run soak`: the searches, and the long checks that the release check does not run. */
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { repository, runOk } from "../harness/processes.js"
import { mutants } from "../mutants/mutants.js"

/** Returns the arguments for Node. */
export type Job = (seed: string) => readonly string[]

/** Most jobs take about this time, so that a short call runs several. */
const seconds = "240"

const built = (program: string, ...args: string[]): string[] => [
  "--enable-source-maps",
  `build/${program}/main.js`,
  ...args,
]
const loop =
  (...args: string[]): Job =>
  (seed) =>
    built("compat", ...args, "--seed", seed)

const searches: Readonly<Record<string, Job>> = {
  simulation: (seed) => built("verify/simulate", "--seconds", seconds, "--from", seed),
  fuzz: (seed) => built("verify/fuzz", "--seconds", seconds, "--seed", seed),
  "kill-loop": loop("kill-loop", "--rounds", "40"),
  "cluster-kill-loop": loop("cluster-kill-loop", "--seconds", seconds),
  "streams-kill-loop": loop("streams-kill-loop"),
  "power-cut": loop("power-cut"),
  "replica-kill-loop": loop("kill-loop", "--nodes", "3", "--rounds", "20"),
  "cluster-power-cut": loop("cluster-power-cut", "--seconds", seconds),
  "replica-power-cut": loop("power-cut", "--nodes", "3", "--cuts", "10"),
  "copier-kill-loop": loop("copier-kill-loop", "--kills", "20"),
  "java-streams-kill-loop": loop("java-streams-kill-loop", "--kills", "10"),
  "tiered-kill-loop": loop("tiered-kill-loop", "--rounds", "10"),
  // A leak shows only after the caches are full.
  churn: () => built("compat", "churn"),
  "cluster-tools": () => built("compat", "cluster-tools"),
}

/** The test files that have a longer series of seeds or cases. */
async function filesWithSeries(): Promise<string[]> {
  const files = await runOk("git", ["ls-files", "*.test.ts"], { cwd: repository })
  return lines(files).filter((file) => readFileSync(join(repository, file), "utf8").includes("byTier("))
}

const lines = (text: string): string[] => text.split("\n").filter((line) => line !== "")
const listed = async (...args: string[]): Promise<string[]> =>
  lines(await runOk(process.execPath, built("compat", ...args, "--list"), { cwd: repository }))

/** Returns the jobs by their names, the searches first. */
export async function soakJobs(): Promise<Map<string, Job>> {
  const jobs = new Map(Object.entries(searches))
  for (const file of await filesWithSeries()) jobs.set(`long ${file}`, () => ["scripts/test.mjs", "--long", file])
  for (const workload of new Set(mutants.map(({ workload = "broker" }) => workload)))
    jobs.set(`mutants ${workload}`, () => built("verify/simulate", "--mutants", "--workload", workload))
  for (const group of await listed("librdkafka-suite"))
    jobs.set(`librdkafka ${group}`, () => built("compat", "librdkafka-suite", "--groups", group))
  for (const group of await listed("kafka-suite"))
    jobs.set(`kafka-suite ${group}`, () => built("compat", "kafka-suite", "--groups", group))
  for (const name of await listed("--tier", "soak"))
    jobs.set(`compat ${name}`, () => built("compat", name, "--tier", "soak"))
  return jobs
}
