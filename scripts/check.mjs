// `npm run check [-- steps]`: the checks that need only Node, or the steps named.
// `release` runs these steps and the long ones, and a skip that verify/skips.ts does not list is a failure.
import { spawnSync } from "node:child_process"
import { prepare, root, tools } from "./prepare.mjs"

prepare()
const simulationSeconds = process.env.OTTLA_CHECK_SIMULATION_SECONDS ?? "60"
const fuzzSeconds = process.env.OTTLA_CHECK_FUZZ_SECONDS ?? "20"
const steps = [
  ["types", process.execPath, [tools.tsc, "--noEmit"]],
  ["types", process.execPath, [tools.tsc, "-p", "src/console/web"]],
  [
    "lint",
    process.execPath,
    [tools.biome, "lint", "--error-on-warnings", "src", "verify", "bench", "compat", "examples", "scripts"],
  ],
  ["format", process.execPath, [tools.biome, "format", "src", "verify", "bench", "compat", "examples"]],
  ["comments", process.execPath, ["scripts/comment-width.mjs"]],
  ["docs", process.execPath, ["scripts/reference.mjs", "--check"]],
  ["docs", process.execPath, ["scripts/file-names.mjs"]],
  ["package", process.execPath, ["scripts/check-package.mjs"]],
  ["tests", process.execPath, ["scripts/test.mjs"]],
  ["simulation", process.execPath, ["build/verify/simulate/main.js", "--seconds", simulationSeconds]],
  ["fuzz", process.execPath, ["build/verify/fuzz/main.js", "--seconds", fuzzSeconds]],
]
const node = (name, ...args) => [name, process.execPath, args]
const compat = (name, ...args) => node(name, "--enable-source-maps", "build/compat/main.js", ...args)
const releaseSteps = [
  node("regression", "build/bench/regression/main.js"),
  node("long-tests", "scripts/test.mjs", "--long"),
  node("long-simulation", "build/verify/simulate/main.js", "--seconds", "1800"),
  node("long-fuzz", "build/verify/fuzz/main.js", "--seconds", "300"),
  node("mutants", "build/verify/simulate/main.js", "--mutants"),
  compat("compat", "--tier", "release"),
  compat("compat", "cluster-tools"),
  compat("librdkafka", "librdkafka-suite"),
  ...["", "cluster-", "copier-", "streams-", "java-streams-", "tiered-"].map((kind) =>
    compat("kills", `${kind}kill-loop`),
  ),
  compat("kills", "kill-loop", "--nodes", "3"),
  compat("power-cuts", "power-cut"),
  compat("power-cuts", "power-cut", "--nodes", "3"),
  compat("power-cuts", "cluster-power-cut"),
  compat("small-disk", "small-disk"),
  compat("churn", "churn"),
]
const all = [...steps, ...releaseSteps]
const names = [...new Set(all.map(([name]) => name)), "release"]
const wanted = process.argv.slice(2)
const unknown = wanted.filter((name) => !names.includes(name))
if (unknown.length > 0) {
  process.stderr.write(`check: no step ${unknown.join(", ")}; there are ${names.join(", ")}\n`)
  process.exit(2)
}
const isWanted = ([name]) => (wanted.includes("release") ? name !== "tests" : wanted.includes(name))
const chosen = wanted.length === 0 ? steps : all.filter(isWanted)
// Commands must not reach the cluster of a developer's profile.
process.env.OTTLA_PROFILE = ""
if (chosen.some((step) => releaseSteps.includes(step)))
  Object.assign(process.env, { OTTLA_SKIPS: "fail", OTTLA_COMPAT_FULL: "1" })
const failed = new Set()
for (const [name, command, args] of chosen) {
  const started = Date.now()
  process.stderr.write(`\ncheck: ${name}\n`)
  const result = spawnSync(command, args, { cwd: root, stdio: "inherit" })
  const verdict = result.status === 0 ? "ok" : "FAILED"
  process.stderr.write(`check: ${name} ${verdict} (${((Date.now() - started) / 1000).toFixed(1)} s)\n`)
  if (result.status !== 0) failed.add(name)
}
if (failed.size > 0) process.stderr.write(`\ncheck: FAILED ${[...failed].join(", ")}\n`)
process.exit(failed.size === 0 ? 0 : 1)
