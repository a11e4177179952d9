/**
 * `npm run bench`: compares Ottla with Apache Kafka and with the physical limits of the machine.
 *
 * Prints a table to stdout, and writes bench/results.json and the pages that show its figures. They are
 * written after every group, every ordinary load and a signal, so an interrupted run keeps its figures. With
 * `--profile`, it records a profile of Ottla instead (see `profile/profiler.ts`).
 */
import { existsSync, mkdirSync } from "node:fs"
import { join, resolve } from "node:path"
import { exitOnSignals } from "../verify/harness/processes.js"
import { rdkafkaPerformance, typescriptGenerator } from "./generator.js"
import { failOver } from "./groups/fail-over.js"
import { faultyNode } from "./groups/faulty-node.js"
import { latency } from "./groups/latency.js"
import { limits } from "./groups/limits.js"
import { manyReplicas } from "./groups/many-replicas.js"
import { mission, type MissionContext } from "./groups/mission.js"
import { ordinary, type OrdinaryContext } from "./groups/ordinary.js"
import { replicated } from "./groups/replicated.js"
import { start } from "./groups/start.js"
import { tls } from "./groups/tls.js"
import { stream } from "./groups/stream.js"
import { kafkaCluster, ottlaCluster } from "./clusters.js"
import { dataDirectory } from "./data-directory.js"
import { freeDiskBytes, machineLine } from "../verify/harness/machine.js"
import { missionName } from "./mission/rows.js"
import { parseOptions, usage, UsageError } from "./options.js"
import { JavaClients } from "./ordinary/java-clients.js"
import { shapeSyntax } from "./ordinary/shape.js"
import { openOtherHost } from "./other-host.js"
import { Profiler } from "./profile/profiler.js"
import { plainTable, Samples } from "./report.js"
import { type GroupName, groupNames, mainName, type Row, rows, rowsWith, selectRows } from "./rows.js"
import { occasionOn, storeFigures } from "./stored.js"
import { summaryName, summaryRows } from "./summary.js"
import { kafka, ottla } from "./systems.js"
import { compiled, compiledWithRdkafka, kafkaJars, rdkafkaProgram } from "./tools.js"

type FullContext = OrdinaryContext & MissionContext

const groups: Readonly<Record<GroupName, (context: FullContext, rows: readonly Row[]) => Promise<void>>> = {
  mission,
  ordinary,
  "large-batches": ordinary,
  cloud: ordinary,
  limits,
  stream,
  latency,
  start,
  tls,
  replicated,
  "many-replicas": manyReplicas,
  "fail-over": failOver,
  "faulty-node": faultyNode,
}
const freeDiskBytesMin = 20e9

const say = (line: string) => process.stderr.write(`bench: ${line}\n`)

async function main(): Promise<void> {
  if (process.argv.includes("--help")) {
    const names = rows.map(({ row }) => row).join(", ")
    process.stdout.write(
      `${usage}\n\ngroups: ${mainName}, ${summaryName}, ${groupNames.join(", ")}\nrows: ${names}\nany ordinary load: ${shapeSyntax}\n`,
    )
    return
  }
  const options = parseOptions(process.argv.slice(2), process.env)
  const selected = selectRows(
    options.names.flatMap((name) => (name === summaryName ? [missionName, ...summaryRows] : name)),
  )
  const { unknown } = selected
  if (unknown.length > 0) {
    const known = new Set([mainName, summaryName, ...groupNames, ...rows.map(({ row }) => row), shapeSyntax])
    throw new UsageError(`there is no ${unknown.join(", ")}; there are ${[...known].join(", ")}`)
  }
  const root = process.cwd()
  const build = resolve(options.build ?? root)
  if (!existsSync(join(build, "dist", "ottla.js"))) throw new UsageError(`--build: ${build} has no dist/ottla.js`)
  if (options.isPageOnly) return storeFigures(root, {})
  const work = join(root, "bench", ".work")
  mkdirSync(work, { recursive: true })
  const directory = dataDirectory(options.data ?? work)
  if (freeDiskBytes(directory) < freeDiskBytesMin) {
    throw new UsageError(
      `the data directory has ${Math.round(freeDiskBytes(directory) / 1e9)} GB free, a run may need ${freeDiskBytesMin / 1e9}`,
    )
  }
  let keep = () => {}
  exitOnSignals(() => keep())
  const known = rowsWith(options.names)
  // The main rows and those with large batches have their own generators.
  const needsGenerator = known.some(
    ({ row, isMain, group }) => selected.rows.has(row) && !isMain && group !== "large-batches",
  )
  const program = await rdkafkaProgram(work, needsGenerator ? options.generator : "typescript", say)
  const generator = "path" in program ? rdkafkaPerformance(program.path) : typescriptGenerator()
  if ("missing" in program && needsGenerator)
    say(`load comes from bench/load-worker.ts, as there is no rdkafka_performance: ${program.missing}`)
  const profiler = options.profiles ? await Profiler.open(join(work, "profile"), selected.rows) : undefined
  const nodeOptions = profiler?.recorder.nodeOptions
  const own = ottla(build, {}, nodeOptions)
  const needsPeer = known.some(({ row, group }) => selected.rows.has(row) && group !== missionName)
  const jars = await kafkaJars(work, needsPeer ? options.peer : "none", say)
  const peer = "path" in jars ? kafka(jars.path) : undefined
  if ("missing" in jars && needsPeer && !options.profiles)
    say(`Ottla runs alone, as there is no Apache Kafka: ${jars.missing}`)
  const drainProgram = await compiled(work, join(root, "bench", "drain.c"))
  if ("missing" in drainProgram)
    say(`bench/load-worker.ts reads old records, which limits their rate: ${drainProgram.missing}`)
  const samples = new Samples()
  let otherHost: ReturnType<typeof openOtherHost> | undefined
  const clientJars = async () => (options.peer === "none" ? kafkaJars(work, process.env.OTTLA_KAFKA, say) : jars)
  const context: FullContext = {
    latencyProgram: () => compiledWithRdkafka(work, join(root, "bench", "mission", "latency.c"), say),
    ownCluster: ottlaCluster(build, nodeOptions),
    java: new JavaClients(clientJars, directory),
    seconds: options.seconds,
    onFinished: (name) => report(known.filter(({ row }) => row === name)),
    systems: peer === undefined ? [own] : [own, peer],
    clusters: [ottlaCluster(build, nodeOptions), ...("path" in jars ? [kafkaCluster(jars.path)] : [])],
    generator,
    limits: await compiled(work, join(root, "bench", "limits.c")),
    ...("path" in drainProgram && { drainProgram: drainProgram.path }),
    directory,
    quick: options.quick,
    runs: options.runs,
    samples,
    rows: new Set([...selected.rows, ...(options.profiles ? [] : selected.limitRows)]),
    ...(profiler && { onPhase: profiler.onPhase }),
    otherHost: () => (otherHost ??= openOtherHost()),
    say,
  }
  const notes = [
    ...(options.quick ? ["Smaller loads (`--quick`)."] : []),
    ...("path" in program || !needsGenerator ? [] : [`Load generator: ${generator.name}; ${generator.settings}.`]),
    ...(options.note === undefined ? [] : [options.note]),
  ]
  const occasion = {
    ...occasionOn(machineLine(directory)),
    ...(notes.length > 0 && { note: notes.join(" ") }),
  }
  const report = (asked: readonly Row[]) => {
    process.stdout.write(`\n${plainTable(samples.results(occasion, known), asked)}\n\n`)
    if (options.writes) storeFigures(root, samples.results(occasion))
  }
  for (const group of groupNames) {
    const asked = known.filter((row) => row.group === group && context.rows.has(row.row))
    if (asked.length === 0) continue
    const startedMs = performance.now()
    keep = () => report(asked)
    const run = () => groups[group](group === missionName ? { ...context, runs: options.missionRuns } : context, asked)
    if (profiler === undefined) await run()
    else process.stdout.write(`\n${await profiler.record(run)}`)
    keep()
    say(`${group} took ${Math.round((performance.now() - startedMs) / 1000)} s`)
  }
  if (options.profiles)
    say("--profile runs Ottla alone and slows it down, so these figures do not show whether a target is met")
  if (options.quick)
    say(
      "with --quick the brokers still compile their code, which changes ratios and profiles; a full run decides a target",
    )
  for (const [name, why] of samples.skipped) say(`not measured: ${name}: ${why}`)
}

try {
  await main()
  process.exit(0)
} catch (error) {
  if (!(error instanceof UsageError)) throw error
  say(`${error.message}\n${usage}`)
  process.exit(2)
}
