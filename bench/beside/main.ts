/**
 * `npm run bench -- beside`: measures the latency of a light stream while the broker does other work.
 *
 * It prints a table. With no option but `--runs`, it also stores the figures. `rows.ts` has the other work.
 */
import { existsSync, mkdirSync, mkdtempSync, rmSync } from "node:fs"
import { join, resolve } from "node:path"
import { parseArgs } from "node:util"
import { machineLine } from "../../verify/harness/machine.js"
import { exitOnSignals } from "../../verify/harness/processes.js"
import { median } from "../../verify/harness/statistics.js"
import { kafkaCluster, ottlaCluster } from "../clusters.js"
import { UsageError } from "../options.js"
import { peerFigure, Samples } from "../report.js"
import { runLong } from "../run.js"
import { occasionOn, storeFigures } from "../stored.js"
import { kafka, ottla } from "../systems.js"
import { compiledWithRdkafka, kafkaJars, type Tool } from "../tools.js"
import type { Suite } from "./contract.js"
import { type Candidate, type Figures, light, measureRow, probeOptions } from "./measure.js"
import { rows } from "./rows.js"
import { windowSeconds } from "./section.js"

const usage = `npm run bench -- beside [rows...] [options]

--runs N         runs of each system, in turn (3)
--seconds S      the length of a window of the light stream (${windowSeconds})
--scale SHARE    multiplies the records, partitions and TLS clients of the other work (1)
--no-warm-up     measures new brokers at once
--peer DIR|none  the folder with the jars of Apache Kafka; none: Ottla runs alone
--beside DIR     also measures another built checkout
--node PATH      the Node.js of the brokers (the running one)

${Object.entries(rows)
  .map(([name, { text }]) => `${name.padEnd(17)}${text}`)
  .join("\n")}`

const say = (line: string): void => void process.stderr.write(`bench: ${line}\n`)
const print = (line: string): void => void process.stdout.write(`${line}\n`)

function positive(name: string, text: string): number {
  const value = Number(text)
  if (!(value > 0 && Number.isFinite(value))) throw new UsageError(`--${name} wants a positive number, not ${text}`)
  return value
}

function pathOf(tool: Tool): string {
  if ("missing" in tool) throw new UsageError(tool.missing)
  return tool.path
}

function tableLine(name: string, title: string, runs: readonly Figures[]): string {
  const cell = (figure: keyof Figures, digits: number): string =>
    median(runs.flatMap((run) => run[figure] ?? []))?.toFixed(digits) ?? ""
  const each = runs.map(({ p99Ms }) => p99Ms!.toFixed(0)).join(", ")
  const speed = cell("speed", 0) && `${cell("speed", 0)} ${rows[name]!.unit}`
  const pauses = [cell("longestTurnMs", 1), cell("fullCollections", 0)]
  return `| ${[name, title, cell("p50Ms", 1), cell("p99Ms", 1), each, ...pauses, speed].join(" | ")} |`
}

function candidatesOf(suite: Suite, builds: ReadonlyMap<string, string>, node: string, jars: Tool): Candidate[] {
  const probe = probeOptions(suite)
  const own = [...builds].map(([title, root]) => ({
    title,
    one: ottla(root, {}, probe, node),
    three: ottlaCluster(root, probe, node),
  }))
  if ("path" in jars)
    return [...own, { title: kafka(jars.path).title, one: kafka(jars.path), three: kafkaCluster(jars.path) }]
  say(`Apache Kafka is not measured: ${jars.missing}`)
  return own
}

/** `systems`: the runs of Ottla, and then those of Apache Kafka. */
function store(name: string, machine: string, systems: readonly (readonly Figures[])[]): void {
  const [own, peer] = systems.map((runs) => median(runs.flatMap(({ p99Ms }) => p99Ms ?? [])))
  if (own === undefined) return
  const medians = { ...occasionOn(machine), runs: systems[0]!.length, ottla: own, ...peerFigure(peer) }
  storeFigures(process.cwd(), { [`beside/${name}`]: medians })
}

async function main(): Promise<void> {
  const [text, flag] = [{ type: "string" }, { type: "boolean" }] as const
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      runs: text,
      seconds: text,
      scale: text,
      peer: text,
      beside: text,
      node: text,
      "no-warm-up": flag,
      help: flag,
    },
  })
  if (values.help) return print(usage)
  for (const name of positionals) if (!Object.hasOwn(rows, name)) throw new UsageError(`there is no row ${name}`)
  const builds = new Map([["Ottla", process.cwd()]])
  if (values.beside !== undefined) builds.set(`Ottla in ${values.beside}`, resolve(values.beside))
  for (const root of builds.values())
    if (!existsSync(join(root, "dist", "ottla.js"))) throw new UsageError(`${root} has no dist/ottla.js`)
  exitOnSignals()
  const work = resolve("bench", ".work")
  mkdirSync(work, { recursive: true })
  const suite: Suite = {
    runs: Math.ceil(positive("runs", values.runs ?? "3")),
    seconds: positive("seconds", values.seconds ?? String(windowSeconds)),
    scale: positive("scale", values.scale ?? "1"),
    warmsUp: !values["no-warm-up"],
    latencyProgram: pathOf(await compiledWithRdkafka(work, resolve("bench", "mission", "latency.c"), say)),
    directory: mkdtempSync(join(work, "beside-")),
    samples: new Samples(),
    say,
  }
  process.on("exit", () => rmSync(suite.directory, { recursive: true, force: true, maxRetries: 3 }))
  const node = values.node ?? process.execPath
  const jars = await kafkaJars(work, values.peer ?? process.env.OTTLA_KAFKA, say)
  const candidates = candidatesOf(suite, builds, node, jars)
  const machine = machineLine(suite.directory, (await runLong(node, ["--version"])).trim())
  print(`${machine}
librdkafka sends ${light.rate} records/s to ${light.partitions} partitions. Latency is from the planned send to the consumer, in the worst window of ${suite.seconds} s. Figures are medians. The other work has the scale ${suite.scale}.

| row | system | p50, ms | p99, ms | p99 of each run | longest turn, ms | full collections | other work |
|---|---|---|---|---|---|---|---|`)
  for (const name of positionals.length > 0 ? positionals : Object.keys(rows)) {
    const measured = await measureRow(suite, name, rows[name]!, candidates)
    for (const [title, runs] of measured) print(tableLine(name, title, runs))
    if (Object.keys(values).every((option) => option === "runs")) store(name, machine, [...measured.values()])
  }
  for (const [what, why] of suite.samples.skipped) say(`not measured: ${what}: ${why}`)
  if (suite.samples.skipped.size > 0) process.exitCode = 1
}

try {
  await main()
  process.exit()
} catch (error) {
  if (!(error instanceof UsageError) && !(error as NodeJS.ErrnoException).code?.startsWith("ERR_PARSE_ARGS"))
    throw error
  say(`${(error as Error).message}\n${usage}`)
  process.exit(2)
}
