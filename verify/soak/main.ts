/**
 * `npm run soak -- --minutes N`: runs searches with new seeds for this time, and appends their results to
 * verify/results/soak.tsv. It begins with the job that has waited longest, so a second call continues with others.
 *
 * Words select the jobs whose names contain them. `--report` runs nothing. It fails if a failure is open, if a job
 * has not passed on the candidate, or if the simulation has not searched long enough.
 */
import type { StdioOptions } from "node:child_process"
import { randomInt } from "node:crypto"
import { once } from "node:events"
import { appendFileSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { parseArgs } from "node:util"
import { repository, start } from "../harness/processes.js"
import { Candidate, checkedCommit } from "../harness/candidate.js"
import { type Entry, lineOf, nextTurn, notPassed, openFailures, parseHistory, searchedIn, searchOf } from "./history.js"
import { jobNamed, searches } from "./jobs.js"

const resultsFile = join(repository, "verify/results/soak.tsv")
const seedMax = 1_000_000_000
/** Time for a job to stop its programs and to unmount its disks. */
const stopMsMax = 30_000
/** If the simulation is the only job, a block takes the time that is left, within these limits. */
const blockSeconds = { min: 30, max: 1800, reserve: 15 } as const
/**
 * A release needs this much simulation, and this much of it after the last fix. Failures do not extend it, because that
 * would reward a checker that finds less.
 */
const neededMinutes = { all: 120, late: 30 } as const

type OnSeed = (report: { readonly workload: string; readonly seed: number; readonly hasFailed: boolean }) => void

const say = (line: string): void => void process.stdout.write(`soak: ${line}\n`)
const readHistory = (): Entry[] => parseHistory(readFileSync(resultsFile, "utf8"))

/** The job has its own group of processes, so that `stop` also reaches the programs that it has started. */
async function runJob(args: readonly string[], stop: AbortSignal, onSeed?: OnSeed): Promise<Entry["result"]> {
  const stdio: StdioOptions = onSeed === undefined ? "inherit" : ["inherit", "inherit", "inherit", "ipc"]
  const child = start(process.execPath, args, { cwd: repository, stdio, detached: true })
  if (onSeed !== undefined) child.on("message", onSeed)
  let killing: NodeJS.Timeout | undefined
  const end = (): void => {
    process.kill(-child.pid!, "SIGTERM")
    killing = setTimeout(() => process.kill(-child.pid!, "SIGKILL"), stopMsMax)
  }
  stop.addEventListener("abort", end)
  const [code] = await once(child, "close")
  stop.removeEventListener("abort", end)
  clearTimeout(killing)
  return stop.aborted ? "unfinished" : code === 0 ? "passed" : "failed"
}

/** Runs a job, and stores its result. A failed seed of the simulation is stored at once. */
async function runAndStore(
  turn: Omit<Entry, "result">,
  args: readonly string[],
  stop: AbortSignal,
): Promise<Entry["result"]> {
  const store = (entry: Entry): void => appendFileSync(resultsFile, lineOf(entry))
  const [isBlock, startedMs] = [turn.job === "simulation", performance.now()]
  let [seeds, hasFound] = [0, false]
  const onSeed: OnSeed = ({ workload, seed, hasFailed }) => {
    seeds++
    hasFound ||= hasFailed
    if (hasFailed) store({ ...turn, job: `${turn.job}/${workload}`, seed, result: "failed" })
  }
  const ended = await runJob(args, stop, isBlock ? onSeed : undefined)
  const result = hasFound ? "found" : ended
  store({
    ...turn,
    result,
    ...(isBlock && { block: { seeds, seconds: Math.round((performance.now() - startedMs) / 1000) } }),
  })
  return result
}

/** Prints how long the simulation has searched since the last release. False: a release needs more. */
function reportSearch(history: readonly Entry[], { isAfterRelease, hasAllFixes }: Candidate): boolean {
  const { seeds, failedSeeds, seconds, lateSeconds } = searchedIn(
    history.filter(({ commit }) => isAfterRelease(commit)),
    hasAllFixes,
  )
  const [all, late] = [Math.floor(seconds / 60), Math.floor(lateSeconds / 60)]
  say(
    `simulation: ${seeds} seeds, ${failedSeeds} failed; ${all} of ${neededMinutes.all} minutes, ${late} of ${neededMinutes.late} after the last fix`,
  )
  return all >= neededMinutes.all && late >= neededMinutes.late
}

/** Prints the open failures and the jobs that have not passed on the candidate, and returns their numbers. */
function report(jobs: readonly string[]): { readonly open: number; readonly due: number } {
  const history = readHistory()
  const failures = openFailures(history).filter((entry) => jobs.includes(searchOf(entry)))
  for (const { job, seed, commit } of failures) say(`OPEN FAILURE: ${job} with seed ${seed}, last tried on ${commit}`)
  const candidate = new Candidate()
  const others = jobs.filter((job) => job !== "simulation")
  const due = notPassed(others, history, candidate.counts)
  if (jobs.includes("simulation") && !reportSearch(history, candidate)) due.push("simulation")
  if (due.length > 0) say(`NOT PASSED on the candidate: ${due.join(", ")}`)
  say(`${jobs.length - due.length} of ${jobs.length} searches have passed, ${failures.length} failures are open`)
  return { open: failures.length, due: due.length }
}

async function main(): Promise<number> {
  const options = { minutes: { type: "string" }, report: { type: "boolean" } } as const
  const { values, positionals: words } = parseArgs({ options, allowPositionals: true })
  Object.assign(process.env, { OTTLA_SKIPS: "fail", OTTLA_COMPAT_FULL: "1" })
  const names = Object.keys(searches).filter((name) => words.every((word) => name.includes(word)))
  if (values.report) {
    const { open, due } = report(names)
    return open + due === 0 ? 0 : 1
  }
  const minutes = Number(values.minutes)
  if (!(minutes > 0 && minutes <= 24 * 60) || names.length === 0) {
    say(names.length === 0 ? `no job has the words ${words.join(" ")}` : "give --minutes N, at most for one day")
    return 2
  }
  const stop = new AbortController()
  setTimeout(() => stop.abort(), minutes * 60_000).unref()
  for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => stop.abort())
  const commit = checkedCommit()
  if (commit === undefined) return 2
  const summary: string[] = []
  while (!stop.signal.aborted) {
    const { job, seed = randomInt(1, seedMax) } = nextTurn(names, readHistory(), commit)
    const leftSeconds = Math.floor(60 * minutes - performance.now() / 1000) - blockSeconds.reserve
    const isAlone = job === "simulation" && names.length === 1
    if (isAlone && leftSeconds < blockSeconds.min) break
    const args = jobNamed(job)(String(seed), isAlone ? `${Math.min(leftSeconds, blockSeconds.max)}` : undefined)
    say(`${job}: node ${args.join(" ")}`)
    const [time, startedMs] = [new Date().toISOString(), performance.now()]
    const result = await runAndStore({ time, job, commit, seed }, args, stop.signal)
    summary.push(`${result}: ${job}, seed ${seed}, ${Math.round((performance.now() - startedMs) / 1000)} s`)
  }
  for (const line of summary) say(line)
  say(`time: ${(performance.now() / 60_000).toFixed(1)} minutes, with a budget of ${minutes}`)
  return report(names).open === 0 ? 0 : 1
}

process.exit(await main())
