import assert from "node:assert/strict"
import { readdirSync, readFileSync } from "node:fs"
import { dirname, join, posix, relative, sep } from "node:path"
import { test } from "node:test"
import { layers, sides } from "./layers.js"

const sourceRoot = join(process.cwd(), "src")
const level = new Map(layers.flatMap((row, index) => row.map((folder) => [folder, layers.length - index] as const)))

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

test("every folder of src is in a row", () => {
  const folders = new Set(
    sources
      .map(({ path }) => path)
      .filter((path) => path.includes("/"))
      .map((path) => path.split("/")[0]!),
  )
  assert.deepEqual(
    [...folders].filter((folder) => !level.has(folder)),
    [],
  )
})

/** The HTTP API on sockets of Node.js. */
const sockets = "http/sockets/"

/** These files connect the published packages with the real environment. */
const composingFiles = ["client/index.ts", "kafkajs/index.ts", "streams/index.ts", "testing/real-world.ts"]

test("a file imports only its own folder and lower rows", () => {
  const violations: string[] = []
  for (const { path, text } of sources) {
    const from = path.split("/")[0]!
    if (!level.has(from) || isTest(path)) continue
    for (const specifier of imports(text)) {
      if (!specifier.startsWith(".")) continue
      const target = relative(sourceRoot, join(sourceRoot, dirname(path), specifier))
        .split(sep)
        .join("/")
      const to = target.split("/")[0]!
      if (to === from || !target.includes("/")) continue
      if ((level.get(to) ?? Number.POSITIVE_INFINITY) >= level.get(from)!) violations.push(`${path} imports ${target}`)
      const composes = from === "cli" || path.startsWith(sockets) || composingFiles.includes(path)
      if (to === "env" && target.startsWith("env/node/") && !composes) violations.push(`${path} imports ${target}`)
    }
  }
  assert.deepEqual(violations, [])
})

const targetOf = (path: string, specifier: string) => posix.join(posix.dirname(path), specifier).replace(/js$/, "ts")

test("the folders of the broker and of the client do not import each other", () => {
  const sideOf = (path: string) => Object.values(sides).find((folders) => folders.includes(path.split("/")[0]!))
  const violations = sources
    .filter(({ path }) => sideOf(path) !== undefined && !isTest(path))
    .flatMap(({ path, text }) =>
      imports(text)
        .map((specifier) => targetOf(path, specifier))
        .filter((target) => (sideOf(target) ?? sideOf(path)) !== sideOf(path))
        .map((target) => `${path} imports ${target}`),
    )
  assert.deepEqual(violations, [])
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
    path: "sim/drain.ts",
    names: ["timers"],
    reason: "only a real timer lets all promises of a simulated event finish",
  },
  { path: "kafkajs/index.ts", names: ["process"], reason: "as in kafkajs, KAFKAJS_LOG_LEVEL sets the log level" },
  {
    path: "testing/world-globals.ts",
    names: ["timers"],
    reason: "it replaces the global timers by simulated ones and calls none of them",
  },
  {
    path: "testing/real-world.ts",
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
  { path: "../verify/simulate/mutants.ts", names: ["node: modules"], reason: "it builds and runs changed programs" },
  { path: "../verify/mutants/mutated-code.ts", names: ["node: modules"], reason: "it reads the built program" },
  { path: "../verify/mutants/replace-modules.ts", names: ["node: modules"], reason: "it loads the changed modules" },
  {
    path: "../verify/large-cluster/stopwatch.ts",
    names: ["performance.now"],
    reason: "it measures the CPU time of the controller",
  },
  {
    path: "../verify/large-cluster/command.ts",
    names: ["new Date()", "node: modules"],
    reason: "it starts a thread for each size, and reports the date of the run",
  },
  { path: "../verify/large-cluster/worker.ts", names: ["node: modules"], reason: "it posts its result to the command" },
  {
    path: "../verify/soak/main.ts",
    names: ["node: modules", "new Date()", "performance.now", "process", "timers"],
    reason: "the program runs other programs for a time, and stores their results",
  },
  { path: "../verify/soak/jobs.ts", names: ["node: modules"], reason: "it looks for long series in the test files" },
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
    ["env/node/", "cli/", "console/web/", "../verify/harness/", "../verify/promises/", sockets].some((folder) =>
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
