import assert from "node:assert/strict"
import { readdirSync, readFileSync } from "node:fs"
import { join, posix, relative, sep } from "node:path"
import { test } from "node:test"
import { areas, importExceptions } from "./layers.js"

const sourceRoot = join(process.cwd(), "src")

function files(dir: string): string[] {
  return readdirSync(dir, { withFileTypes: true }).flatMap((entry) => {
    if (entry.name.startsWith(".")) return []
    const path = join(dir, entry.name)
    return entry.isDirectory() ? files(path) : /\.tsx?$/.test(entry.name) ? [path] : []
  })
}

const read = (root: string) =>
  files(root).map((path) => ({
    path: relative(sourceRoot, path).split(sep).join("/"),
    text: readFileSync(path, "utf8"),
  }))
const sources = read(sourceRoot)
/** Workloads and checkers run in the simulated world too. Their paths begin with `../verify/`. */
const verification = read(join(process.cwd(), "verify"))
const isTest = (path: string) =>
  path.endsWith(".test.ts") || /\/(fixtures|testdata)\//.test(path) || path.endsWith(".conformance.ts")

/** Comments and texts may contain words such as "setTimeout". */
function code(text: string): string {
  return text.replace(/\/\*[\s\S]*?\*\//g, "").replace(/(^|[^:"'`])\/\/.*$/gm, "$1")
}

function imports(text: string): string[] {
  return [...text.matchAll(/(?:from\s+|import\s*\(?\s*)["']([^"']+)["']/g)].map((match) => match[1]!)
}

/** The area of a path, its folder in that area, and the row of the folder. Rows count from the top; -1: none. */
function placeOf(path: string) {
  const [area = "", first = ""] = path.split("/")
  const rows = areas[area]?.rows ?? []
  const folder = rows.flat().includes(first) ? first : "."
  return { area, folder, row: rows.findIndex((row) => row.includes(folder)) }
}

const targetOf = (path: string, specifier: string) => posix.join(posix.dirname(path), specifier).replace(/js$/, "ts")

/** The imports between files of the product. */
const ownImports = sources
  .filter(({ path }) => path.includes("/") && !isTest(path))
  .flatMap(({ path, text }) =>
    imports(text)
      .filter((specifier) => specifier.startsWith("."))
      .map((specifier) => ({ path, target: targetOf(path, specifier) })),
  )
const textsOf = (found: typeof ownImports) => found.map(({ path, target }) => `${path} imports ${target}`)

test("every folder of src is in a row of an area", () => {
  assert.deepEqual(
    sources.map(({ path }) => path).filter((path) => path.includes("/") && placeOf(path).row < 0),
    [],
  )
})

test("a file imports only its own folder, lower rows of its area, and the areas that its area uses", () => {
  const against = ownImports.filter(({ path, target }) => {
    const [from, to] = [placeOf(path), placeOf(target)]
    if (from.area !== to.area) return !areas[from.area]!.uses.includes(to.area)
    return from.folder !== to.folder && to.row <= from.row
  })
  const exceptionOf = ({ path, target }: (typeof against)[number]) =>
    importExceptions.find(({ from, to }) => from.test(path) && to.test(target))
  assert.deepEqual(textsOf(against.filter((each) => exceptionOf(each) === undefined)), [])
  assert.equal(new Set(against.map(exceptionOf)).size, importExceptions.length, "each exception is in use")
})

/** These use the real environment: the commands, the servers, and the HTTP API on sockets of Node.js. */
const realFolders = ["core/env/node/", "core/http/sockets/", "programs/cli/", "programs/command/", "programs/server/"]

/** These files connect the published packages with the real environment. */
const composingFiles = [
  "client/close-on-signal.ts",
  "client/index.ts",
  "client/kafkajs/index.ts",
  "streams/index.ts",
  "programs/testing/real-world.ts",
]

test("only the programs and the entries of the package import the real environment", () => {
  const mayImport = (path: string) =>
    [...realFolders, "core/env/"].some((folder) => path.startsWith(folder)) || composingFiles.includes(path)
  const found = ownImports.filter(({ path, target }) => target.startsWith("core/env/node/") && !mayImport(path))
  assert.deepEqual(textsOf(found), [])
})

/** Methods of streams, groups and tables return each other. They use the imports only when they are called. */
const allowedCycle = /^streams\/dsl\/(stream|grouped|table)\.ts$/

test("modules do not import each other in a cycle at run time", () => {
  const tools = ["bench", "compat"].flatMap((folder) => read(join(process.cwd(), folder)))
  const loads = /^(?:import|export) (?!type )[\w\s{},*]*?(?:from )?"(\.[^"]+)"/gm
  const unvisited = new Map([...sources, ...verification, ...tools].map(({ path, text }) => [path, text]))
  const cycles: string[] = []
  const visit = (path: string, above: readonly string[]): void => {
    const cycle = above.includes(path) ? above.slice(above.indexOf(path)) : []
    if (cycle.length > 1 && cycle.some((each) => !allowedCycle.test(each))) cycles.push(cycle.join(" > "))
    const text = unvisited.get(path) ?? ""
    unvisited.delete(path)
    for (const [, specifier] of text.matchAll(loads)) visit(targetOf(path, specifier!), [...above, path])
  }
  for (const path of unvisited.keys()) visit(path, [])
  assert.deepEqual(cycles, [])
})

/** Patterns that reach the outside world. */
const outside: { pattern: RegExp; name: string }[] = [
  { pattern: /\bDate\.now\b/, name: "Date.now" },
  { pattern: /\bnew Date\(\s*\)/, name: "new Date()" },
  { pattern: /\bperformance\.(now|timeOrigin)\b/, name: "performance.now" },
  { pattern: /\bprocess\.(hrtime|env|exit|on|nextTick)\b/, name: "process" },
  { pattern: /\bset(Timeout|Interval|Immediate)\b/, name: "timers" },
  { pattern: /\bMath\.random\b/, name: "Math.random" },
  { pattern: /\b(randomBytes|randomUUID|randomFillSync|randomFill|crypto\.randomInt)\b/, name: "crypto.random*" },
  { pattern: /\b(WeakRef|FinalizationRegistry)\b/, name: "WeakRef, FinalizationRegistry" },
  {
    pattern:
      /["']node:(fs|fs\/promises|net|tls|http|https|http2|dgram|dns|child_process|cluster|worker_threads|timers|timers\/promises|perf_hooks|readline|os)["']/,
    name: "node: modules",
  },
  { pattern: /\b(fetch|queueMicrotaskLater)\s*\(\s*["'`]http/, name: "fetch" },
  { pattern: /\b(gzip|gunzip|deflate|inflate|zstdCompress|zstdDecompress)\s*\(/, name: "asynchronous zlib" },
]

const respondsInTime = "a real broker must respond on its sockets within a time limit"

/** Exceptions by the names of `outside`. Every one of them must be in use. */
const exceptions: readonly { path: string; names: readonly string[]; reason: string }[] = [
  {
    path: "core/sim/drain.ts",
    names: ["timers"],
    reason: "only a real timer lets all promises of a simulated event finish",
  },
  {
    path: "client/kafkajs/index.ts",
    names: ["process"],
    reason: "as in kafkajs, KAFKAJS_LOG_LEVEL sets the log level",
  },
  {
    path: "programs/testing/world-globals.ts",
    names: ["timers"],
    reason: "it replaces the global timers by simulated ones and calls none of them",
  },
  {
    path: "programs/testing/real-world.ts",
    names: ["timers", "Date.now", "performance.now", "process", "node: modules"],
    reason: "a broker in the process of a test can run in real time, and OTTLA_SEED sets the seed",
  },
  {
    path: "../verify/simulate/main.ts",
    names: ["performance.now", "process", "node: modules"],
    reason: "the program ends after --seconds",
  },
  {
    path: "../verify/simulate/seeds.ts",
    names: ["performance.now"],
    reason: "it reports how long each simulation took in real time",
  },
  { path: "../verify/simulate/worker.ts", names: ["process"], reason: "it receives seeds from the main process" },
  { path: "../verify/simulate/jobs.ts", names: ["node: modules"], reason: "it starts the worker processes" },
  {
    path: "../verify/simulate/mutants.ts",
    names: ["node: modules", "process"],
    reason: "it builds and runs changed programs",
  },
  { path: "../verify/mutants/mutated-code.ts", names: ["node: modules"], reason: "it reads the built program" },
  { path: "../verify/mutants/replace-modules.ts", names: ["node: modules"], reason: "it loads the changed modules" },
  {
    path: "../verify/large-cluster/stopwatch.ts",
    names: ["performance.now"],
    reason: "it measures the CPU time of the controller",
  },
  { path: "../verify/large-cluster/worker.ts", names: ["node: modules"], reason: "it posts its result to the command" },
  {
    path: "../verify/soak/main.ts",
    names: ["node: modules", "performance.now", "process"],
    reason: "the program runs other programs for a time",
  },
  { path: "../verify/sql-answers/main.ts", names: ["process"], reason: "the program takes its seeds as arguments" },
  {
    path: "../verify/golden/main.ts",
    names: ["node: modules", "performance.now", "process"],
    reason: "the program reads a file of cases, and reports how long they took",
  },
  {
    path: "../verify/fuzz/main.ts",
    names: ["performance.now", "Date.now", "process"],
    reason: "the program ends after --seconds, and the time is the default seed",
  },
  {
    path: "../verify/fuzz/broker.ts",
    names: ["performance.now", "timers", "process", "node: modules"],
    reason: "it runs a real broker in its own process and measures when that is blocked",
  },
  {
    path: "../verify/fuzz/caller.ts",
    names: ["performance.now", "timers", "node: modules"],
    reason: respondsInTime,
  },
  { path: "../verify/fuzz/exchange.ts", names: ["timers", "node: modules"], reason: respondsInTime },
  { path: "../verify/fuzz/groups.ts", names: ["timers"], reason: respondsInTime },
  {
    path: "../verify/fuzz/sockets.ts",
    names: ["performance.now", "timers", "node: modules"],
    reason: respondsInTime,
  },
]

test("only env/node, the sockets of the HTTP API and the commands touch clock, timers, randomness, files and sockets", () => {
  const isFree = (path: string) =>
    [...realFolders, "services/console/web/", "../verify/harness/", "../verify/promises/"].some((folder) =>
      path.startsWith(folder),
    )
  const found = [...sources, ...verification]
    .filter(({ path }) => !isFree(path) && !isTest(path))
    .flatMap(({ path, text }) => {
      const body = code(text)
      return outside.filter(({ pattern }) => pattern.test(body)).map(({ name }) => `${path}: ${name}`)
    })
  const allowed = exceptions.flatMap(({ path, names }) => names.map((name) => `${path}: ${name}`))
  assert.deepEqual(found.toSorted(), allowed.toSorted())
})

test("the patterns find each forbidden call", () => {
  const samples = [
    "Date.now()",
    "new Date()",
    "setTimeout(f, 1)",
    "Math.random()",
    'from "node:fs"',
    'from "node:net"',
    "crypto.randomBytes(4)",
  ]
  for (const sample of samples)
    assert.ok(
      outside.some(({ pattern }) => pattern.test(sample)),
      sample,
    )
})
