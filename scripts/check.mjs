// `npm run check [-- names]`: runs steps, or groups of steps. Without names: those that need only Node.
// `static` has the checks of types, texts and lists, and `ci` what else a change must pass beside `npm test`.
// `release` is the gate before a release: it has fixed seeds, and a second run on the same commit repeats only what
// has not passed. `full [N...]` runs parts of all other checks. In all four, a skip is a failure unless
// verify/skips.ts lists it. `golden FILE` runs cases with the answers of Kafka Streams, and `sql` compares
// generated queries with PostgreSQL.
import { spawn, spawnSync } from "node:child_process"
import { once } from "node:events"
import { mkdirSync } from "node:fs"
import { join } from "node:path"
import { budgetMinutes, seconds, timeReport } from "./budget.mjs"
import { prepare, root } from "./prepare.mjs"
import { built, fullParts, groups, local, steps } from "./steps.mjs"

const failuresFile = join(root, "verify/results/failures.tsv")

const say = (line) => process.stderr.write(`check: ${line}\n`)

async function runStep(name, variables) {
  const env = { ...process.env, ...variables }
  const statuses = []
  for (const args of steps[name])
    statuses.push((await once(spawn(process.execPath, args, { cwd: root, env, stdio: "inherit" }), "exit"))[0])
  return statuses.every((status) => status === 0)
}

/** Returns the steps that failed. With a commit, `fileOf(step)` has what has passed, and that is left out. */
async function runLanes(lanes, { minutes, commit, fileOf } = {}) {
  const [times, failed, beganMs] = [[], [], performance.now()]
  const run = async (name) => {
    const file = commit && fileOf(name)
    const passed = new Passed(file, commit, name)
    if (passed.has(`step ${name}`)) return say(`${name} has passed already`)
    const startedMs = performance.now()
    process.stderr.write(`\ncheck: ${name}\n`)
    const failures = file && failuresFile
    const variables = { OTTLA_PASSED: file, OTTLA_FAILURES: failures, OTTLA_COMMIT: commit, OTTLA_STEP: name }
    const isOk = await runStep(name, variables)
    const ms = performance.now() - startedMs
    times.push({ name, ms })
    say(`${name} ${isOk ? "ok" : "FAILED"} (${seconds(ms)})`)
    if (isOk) return passed.add(`step ${name}`, ms)
    new Failures(failures, commit, name).add("failed", "the step")
    failed.push(name)
  }
  await Promise.all(
    lanes.map(async (lane) => {
      for (const name of lane) await run(name)
    }),
  )
  process.stderr.write(`\n${timeReport(times, minutes, performance.now() - beganMs)}\n`)
  return failed
}

/** Without numbers, it runs the parts that are due. */
async function runFull(numbers) {
  const { storedParts } = await import("./full-results.mjs")
  const all = storedParts()
  const chosen = all.filter((part) => (numbers.length > 0 ? numbers.includes(part.number) : !part.hasPassed()))
  if (chosen.length === 0) say("no part of full is due")
  const commit = checkedCommit()
  const failed = []
  for (const part of chosen) {
    if (commit !== undefined) part.begin()
    failed.push(...(await runLanes(part.lanes, { minutes: budgetMinutes.part, commit, fileOf: () => part.file })))
    if (commit !== undefined) say(part.describe())
  }
  return failed
}

function runRelease(lane) {
  const commit = checkedCommit()
  const folder = join(root, "compat/.work/release", commit ?? "")
  mkdirSync(folder, { recursive: true })
  // The stored results can change without a new commit.
  const fileOf = (step) => (step === "stored-results" ? undefined : join(folder, `${step}.tsv`))
  return runLanes([lane], { minutes: budgetMinutes.release, commit, fileOf })
}

/** The lanes of a group run side by side only if it is called alone. */
function runWanted() {
  if (isFull) return runFull(wanted.slice(1))
  if (wanted.includes("release")) return runRelease(chosen)
  const lanes = wanted.length === 1 ? groups[wanted[0]] : undefined
  return runLanes(lanes ?? [chosen], { minutes: wanted.join() === "static" ? budgetMinutes.static : undefined })
}

const wanted = process.argv.slice(2)
const program = new Map([
  ["golden", "verify/golden"],
  ["sql", "verify/sql-answers"],
]).get(wanted[0])
if (program !== undefined) {
  prepare()
  const args = built(program, ...wanted.slice(1))
  process.exit(spawnSync(process.execPath, args, { cwd: root, stdio: "inherit" }).status ?? 1)
}
const isFull = wanted[0] === "full"
const names = Object.keys(isFull ? fullParts : { ...steps, ...groups })
const unknown = wanted.slice(isFull ? 1 : 0).filter((name) => !names.includes(name))
if (unknown.length > 0) {
  say(`no ${isFull ? "part" : "step"} ${unknown.join(", ")}; there are ${names.join(", ")}`)
  process.exit(2)
}
prepare()
const { Passed } = await import("../build/verify/harness/passed.js")
const { Failures } = await import("../build/verify/harness/failures.js")
const { checkedCommit } = await import("../build/verify/harness/candidate.js")
const chosen = [...new Set(wanted.length === 0 ? local : wanted.flatMap((name) => groups[name]?.flat() ?? name))]
// Commands must not reach the cluster of a developer's profile.
process.env.OTTLA_PROFILE = ""
if (chosen.some((name) => !local.includes(name))) process.env.OTTLA_SKIPS = "fail"
if (chosen.some((name) => !Object.values(groups).flat(2).includes(name))) process.env.OTTLA_COMPAT_FULL = "1"
const failed = await runWanted()
if (failed.length > 0) say(`FAILED ${failed.join(", ")}`)
process.exit(failed.length === 0 ? 0 : 1)
