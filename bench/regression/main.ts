/**
 * `npm run bench -- regression`: fails if a row needs more CPU per GB than in the last release, or if a request
 * needs more work than the stored counts say (`counts/`).
 *
 * It compares CPU time and not rates, because other programs on the machine change rates much more. Exit codes: 0 no
 * regression, or a system without /proc; 1 a regression, or the measurement failed; 2 a wrong argument.
 */
import { existsSync, mkdirSync, rmSync } from "node:fs"
import { join, resolve } from "node:path"
import { parseArgs } from "node:util"
import { table } from "../../src/programs/command/text.js"
import { exitOnSignals } from "../../verify/harness/processes.js"
import { ottlaCluster } from "../clusters.js"
import type { Context } from "../context.js"
import { dataDirectory } from "../data-directory.js"
import { typescriptGenerator } from "../generator.js"
import { cpuSeconds, freeDiskBytes } from "../../verify/harness/machine.js"
import { UsageError } from "../options.js"
import { Samples } from "../report.js"
import { median } from "../../verify/harness/statistics.js"
import { buildRelease, lastRelease } from "../../verify/promises/releases.js"
import { ottla } from "../systems.js"
import { checkCounts } from "./counts/check.js"
import { type Costs, measurePair } from "./pair.js"
import { findCommit } from "../../verify/promises/commits.js"
import { diskBytesMax, type Row, rows } from "./rows.js"
import { measureUntilDecided, medianRatio, type Pair, ratioOf, verdictOf } from "./verdict.js"

/** Selected like a row. */
const countsName = "counts"

const usage = `npm run bench -- regression [rows...] [--against COMMIT] [--build DIR] [--strict] [--store-counts]

--against       the commit to compare the CPU time with; default: the last release, ${lastRelease.slice(0, 7)}
--build         a built checkout to measure; default: this one
--strict        also compares elapsed time and resident memory, and allows 10 % instead of 15 %; needs a quiet machine
--store-counts  replaces the stored counts of this version of Node with the measured ones
rows: ${[countsName, ...rows.map(({ name }) => name)].join(", ")}`

const root = process.cwd()
const work = join(root, "bench", ".work")

const say = (line: string): void => void process.stderr.write(`regression: ${line}\n`)

interface Rule {
  readonly costs: readonly (keyof Costs)[]
  readonly tolerance: number
}

const usualRule: Rule = { costs: ["CPU-s/GB"], tolerance: 0.15 }
const strictRule: Rule = { costs: ["CPU-s/GB", "s/GB", "resident MB"], tolerance: 0.1 }

interface Options {
  readonly strict: boolean
  readonly help: boolean
  readonly against: string
  readonly build: string
  readonly rows: readonly Row[]
  readonly counts: boolean
  readonly "store-counts": boolean
}

/** Errors: UsageError. */
function readOptions(): Options {
  try {
    const { values, positionals: names } = parseArgs({
      allowPositionals: true,
      options: {
        help: { type: "boolean", default: false },
        strict: { type: "boolean", default: false },
        against: { type: "string", default: lastRelease },
        build: { type: "string", default: "." },
        "store-counts": { type: "boolean", default: false },
      },
    })
    const unknown = names.find((name) => name !== countsName && !rows.some((row) => row.name === name))
    if (unknown !== undefined) throw new Error(`there is no row ${unknown}`)
    const build = resolve(values.build)
    if (!existsSync(join(build, "dist", "ottla.js"))) throw new Error(`--build: ${build} has no dist/ottla.js`)
    const isSelected = (name: string): boolean => names.length === 0 || names.includes(name)
    const counts = isSelected(countsName) || values["store-counts"]
    return { ...values, build, counts, rows: rows.filter(({ name }) => isSelected(name)) }
  } catch (error) {
    throw new UsageError((error as Error).message)
  }
}

function contextOf(build: string, directory: string): Context {
  mkdirSync(directory, { recursive: true })
  return {
    systems: [ottla(build)],
    clusters: [ottlaCluster(build)],
    generator: typescriptGenerator(),
    limits: { missing: "the regression check measures no limits" },
    directory,
    quick: true,
    runs: 1,
    samples: new Samples(),
    rows: new Set(),
    say,
  }
}

/** The build that starts first changes with each pair. */
function measureRow(row: Row, rule: Rule, release: Context, current: Context): Promise<Pair[][]> {
  return measureUntilDecided(async (index) => {
    const isReleaseFirst = index % 2 === 0
    const [first, second] = await (isReleaseFirst
      ? measurePair(row, release, current)
      : measurePair(row, current, release))
    const [before, now] = isReleaseFirst ? [first, second] : [second, first]
    const pairs = rule.costs.map((cost) => ({ release: before[cost], current: now[cost] }))
    say(`${row.name}, pair ${index + 1}: ratio ${pairs.map((pair) => ratioOf(pair).toFixed(2)).join(", ")}`)
    return pairs
  }, rule.tolerance)
}

function cells(pairs: readonly Pair[]): string[] {
  const ratios = pairs.map(ratioOf)
  return [
    median(pairs.map(({ release }) => release))!.toFixed(2),
    median(pairs.map(({ current }) => current))!.toFixed(2),
    medianRatio(pairs).toFixed(2),
    `${pairs.length}: ${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)}`,
  ]
}

/** Prints the table of the rows, and returns whether all have passed. */
async function checkRows(options: Options, data: string): Promise<boolean> {
  if (freeDiskBytes(work) < diskBytesMax) throw new Error(`${work} needs ${diskBytesMax / 1e9} GB of free disk`)
  const hash = await findCommit(root, options.against)
  const short = hash.slice(0, 7)
  say(`building ${short}`)
  const release = contextOf(await buildRelease(hash), join(data, "release"))
  const current = contextOf(options.build, join(data, "current"))
  const rule = options.strict ? strictRule : usualRule
  const lines: string[][] = []
  const failed: string[] = []
  for (const row of options.rows)
    for (const [index, pairs] of (await measureRow(row, rule, release, current)).entries()) {
      const verdict = verdictOf(pairs, rule.tolerance)
      lines.push([row.work, rule.costs[index]!, ...cells(pairs), verdict])
      if (verdict === "failed") failed.push(`${row.name} (${rule.costs[index]})`)
    }
  process.stdout.write(`${table(["work", "cost", short, "current", "ratio", "pairs", "verdict"], lines).join("\n")}\n`)
  if (failed.length === 0) return true
  say(`over ${Math.round(rule.tolerance * 100)} % more than ${short}: ${failed.join(", ")}`)
  return false
}

/** Returns the exit code. */
async function main(): Promise<number> {
  const options = readOptions()
  if (options.help) {
    process.stdout.write(`${usage}\n`)
    return 0
  }
  if (cpuSeconds(process.pid) === undefined) {
    say("cannot measure: this system has no /proc with the CPU time of processes. Nothing was compared.")
    return 0
  }
  const data = join(dataDirectory(work), "regression")
  exitOnSignals()
  const removeData = (): void => rmSync(data, { recursive: true, force: true, maxRetries: 3 })
  removeData()
  // This runs after the listener that kills the brokers.
  process.on("exit", removeData)
  const { build, "store-counts": store } = options
  const countsPass = !options.counts || (await checkCounts({ build, directory: join(data, countsName), store, say }))
  const rowsPass = options.rows.length === 0 || (await checkRows(options, data))
  return countsPass && rowsPass ? 0 : 1
}

try {
  process.exit(await main())
} catch (error) {
  if (!(error instanceof UsageError)) throw error
  say(`${error.message}\n${usage}`)
  process.exit(2)
}
