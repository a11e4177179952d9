// `npm run check [-- names]`: runs steps, or groups of steps. Without names: those that need only Node.
// `ci` has what a change must pass beside `npm test`. `release` is the gate before a release: it has fixed seeds, and
// a second run on the same commit repeats only what has not passed. In both, a skip is a failure unless
// verify/skips.ts lists it. `golden FILE` runs cases with the answers of Kafka Streams.
import { spawnSync } from "node:child_process"
import { existsSync, mkdirSync, readFileSync } from "node:fs"
import { delimiter, dirname, join } from "node:path"
import { budgetMinutes, seconds, timeReport } from "./budget.mjs"
import { prepare, root, tools } from "./prepare.mjs"

const say = (line) => process.stderr.write(`check: ${line}\n`)
const checked = ["src", "verify", "bench", "compat", "examples"]
const tests = (...args) => ["scripts/test.mjs", ...args]
const built = (program, ...args) => ["--enable-source-maps", `build/${program}/main.js`, ...args]
const loop = (...args) => [built("compat", ...args, "--seed", "1")]

/** Each step is a list of commands for Node. */
const steps = {
  types: [
    [tools.tsc, "--noEmit"],
    [tools.tsc, "-p", "src/services/console/web"],
  ],
  lint: [[tools.biome, "lint", "--error-on-warnings", ...checked, "scripts"]],
  format: [[tools.biome, "format", ...checked]],
  comments: [["scripts/comment-width.mjs"]],
  docs: [["scripts/reference.mjs", "--check"], ["scripts/file-names.mjs"]],
  package: [["scripts/check-package.mjs"]],
  tests: [tests()],
  "tests-new-node": [tests()],
  "slow-tests": [tests("--slow", "--process")],
  "slow-tests-new-node": [tests("--slow", "--process", "--browser")],
  "main-pages": [tests("--browser", "/every-page."), tests("--browser", "/login.")],
  "browser-tests": [tests("--browser")],
  simulation: [built("verify/simulate", "--seeds", "1-32")],
  fuzz: [built("verify/fuzz", "--seed", "1", "--seconds", "20")],
  clients: [built("compat", "--tier", "ci")],
  "cluster-kills": loop("cluster-kill-loop", "--rounds", "4", "--without", "librdkafka"),
  compat: [built("compat", "--tier", "release")],
  kills: loop("kill-loop", "--rounds", "10"),
  "replica-kills": loop("kill-loop", "--nodes", "3", "--rounds", "5"),
  "copier-kills": loop("copier-kill-loop", "--kills", "4"),
  "streams-kills": loop("streams-kill-loop", "--rounds", "3"),
  "java-streams-kills": loop("java-streams-kill-loop", "--kills", "3"),
  "tiered-kills": loop("tiered-kill-loop", "--rounds", "3"),
  "power-cuts": loop("power-cut", "--cuts", "5"),
  "replica-power-cuts": loop("power-cut", "--nodes", "3", "--cuts", "3"),
  "cluster-power-cuts": loop("cluster-power-cut", "--cuts", "3", "--without", "librdkafka"),
  "small-disk": [built("compat", "small-disk")],
  production: loop("production"),
  regression: [built("bench", "regression")],
  librdkafka: [built("compat", "librdkafka-suite", "--groups", "core")],
  "kafka-suite": [built("compat", "kafka-suite", "--groups", "quick")],
  soak: [built("verify/soak", "--report")],
}

const quickest = ["types", "lint", "format", "comments", "docs"]
const local = [...quickest, "package", "tests", "simulation", "fuzz"]
const groups = {
  ci: [...quickest, "tests-new-node", "slow-tests", "main-pages", "package", "simulation", "clients", "cluster-kills"],
  release: Object.keys(steps).filter((name) => name !== "main-pages"),
}

/** Installs the major version of Node that the image has, and returns its program. */
function nodeOfImage() {
  const [, major] = /NODE_IMAGE=\S*node:(\d+)/.exec(readFileSync(join(root, "deploy/Dockerfile"), "utf8"))
  const folder = join(root, "compat/.work/platforms", `node-${major}`)
  const program = join(folder, "bin/node")
  const args = ["create", "-q", "-y", "-p", folder, "-c", "conda-forge", `nodejs=${major}`]
  if (!existsSync(program) && spawnSync("micromamba", args, { stdio: "inherit" }).status !== 0)
    say(`micromamba could not install Node ${major}`)
  return program
}

/** The folder of the stored results. Undefined: the checkout differs from its commit, so none are stored. */
function resultsFolder() {
  const git = (...args) => spawnSync("git", args, { cwd: root, encoding: "utf8" }).stdout?.trim()
  const commit = git("rev-parse", "HEAD")
  if (!commit || git("status", "--porcelain", "--", ".", ":!verify/soak/results.tsv") !== "") {
    say("there are changes without a commit, so no result is stored")
    return undefined
  }
  const folder = join(root, "compat/.work/release", commit)
  mkdirSync(folder, { recursive: true })
  return folder
}

function runStep(name, results) {
  const node = name.endsWith("-new-node") ? nodeOfImage() : process.execPath
  const env = { ...process.env, PATH: `${dirname(node)}${delimiter}${process.env.PATH}` }
  if (results !== undefined) env.OTTLA_PASSED = join(results, `${name}.txt`)
  const statuses = steps[name].map((args) => spawnSync(node, args, { cwd: root, env, stdio: "inherit" }).status)
  return statuses.every((status) => status === 0)
}

const wanted = process.argv.slice(2)
if (wanted[0] === "golden") {
  prepare()
  const args = built("verify/golden", ...wanted.slice(1))
  process.exit(spawnSync(process.execPath, args, { cwd: root, stdio: "inherit" }).status ?? 1)
}
const names = [...Object.keys(steps), ...Object.keys(groups)]
const unknown = wanted.filter((name) => !names.includes(name))
if (unknown.length > 0) {
  say(`no step ${unknown.join(", ")}; there are ${names.join(", ")}`)
  process.exit(2)
}
prepare()
const chosen = new Set(wanted.length === 0 ? local : wanted.flatMap((name) => groups[name] ?? name))
// Commands must not reach the cluster of a developer's profile.
process.env.OTTLA_PROFILE = ""
if ([...chosen].some((name) => !local.includes(name))) process.env.OTTLA_SKIPS = "fail"
const isRelease = wanted.includes("release")
const results = isRelease ? resultsFolder() : undefined
const { Passed } = await import("../build/verify/harness/passed.js")
const passed = new Passed(results && join(results, "steps.txt"))
const [parts, failed] = [[], []]
for (const name of chosen) {
  if (passed.has(name)) {
    say(`${name} has passed on this commit`)
    continue
  }
  const startedMs = performance.now()
  process.stderr.write(`\ncheck: ${name}\n`)
  const isOk = runStep(name, results)
  parts.push({ name, ms: performance.now() - startedMs })
  say(`${name} ${isOk ? "ok" : "FAILED"} (${seconds(parts.at(-1).ms)})`)
  if (isOk) passed.add(name)
  else failed.push(name)
}
process.stderr.write(`\n${timeReport(parts, isRelease ? budgetMinutes.release : undefined)}\n`)
if (failed.length > 0) say(`FAILED ${failed.join(", ")}`)
process.exit(failed.length === 0 ? 0 : 1)
