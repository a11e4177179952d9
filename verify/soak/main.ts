/**
 * `npm run soak -- --minutes N`: runs searches with new seeds for this time, and appends their results to
 * verify/results/soak.tsv. It begins with the job that has waited longest, so a second call continues with others.
 *
 * Words select the jobs whose names contain them. `--report` runs nothing. It fails if a failure is open, or if a job
 * has not passed since the last release.
 */
import { randomInt } from "node:crypto"
import { once } from "node:events"
import { appendFileSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { parseArgs } from "node:util"
import { repository, start } from "../harness/processes.js"
import { checkedCommit, sinceLastRelease } from "../harness/since-release.js"
import { type Entry, lineOf, nextTurn, notPassed, openFailures, parseHistory } from "./history.js"
import { searches } from "./jobs.js"

const resultsFile = join(repository, "verify/results/soak.tsv")
const seedMax = 1_000_000_000
/** Time for a job to stop its programs and to unmount its disks. */
const stopMsMax = 30_000

const say = (line: string): void => void process.stdout.write(`soak: ${line}\n`)
const readHistory = (): Entry[] => parseHistory(readFileSync(resultsFile, "utf8"))

/** The job has its own group of processes, so that `stop` also reaches the programs that it has started. */
async function runJob(args: readonly string[], stop: AbortSignal): Promise<Entry["result"]> {
  const child = start(process.execPath, args, { cwd: repository, stdio: "inherit", detached: true })
  let killing: NodeJS.Timeout | undefined
  const end = (): void => {
    process.kill(-child.pid!, "SIGTERM")
    killing = setTimeout(() => process.kill(-child.pid!, "SIGKILL"), stopMsMax)
  }
  stop.addEventListener("abort", end)
  const [code] = await once(child, "exit")
  stop.removeEventListener("abort", end)
  clearTimeout(killing)
  return stop.aborted ? "unfinished" : code === 0 ? "passed" : "failed"
}

/** Prints the open failures and the jobs that have not passed since the last release, and returns their numbers. */
function report(jobs: readonly string[]): { readonly open: number; readonly due: number } {
  const history = readHistory()
  const failures = openFailures(history).filter(({ job }) => jobs.includes(job))
  for (const { job, seed, commit } of failures) say(`OPEN FAILURE: ${job} with seed ${seed}, last tried on ${commit}`)
  const due = notPassed(jobs, history, sinceLastRelease())
  if (due.length > 0) say(`NOT PASSED since the last release: ${due.join(", ")}`)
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
    const args = searches[job]!(String(seed))
    say(`${job}: node ${args.join(" ")}`)
    const [time, startedMs] = [new Date().toISOString(), performance.now()]
    const result = await runJob(args, stop.signal)
    appendFileSync(resultsFile, lineOf({ time, job, commit, seed, result }))
    summary.push(`${result}: ${job}, seed ${seed}, ${Math.round((performance.now() - startedMs) / 1000)} s`)
  }
  for (const line of summary) say(line)
  say(`time: ${(performance.now() / 60_000).toFixed(1)} minutes, with a budget of ${minutes}`)
  return report(names).open === 0 ? 0 : 1
}

process.exit(await main())
