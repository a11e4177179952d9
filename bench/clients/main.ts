/**
 * `npm run bench -- clients [floods] [awaited] [partitions] [followers]`: compares Ottla's client with other TypeScript
 * clients.
 *
 * Floods run against Ottla and Apache Kafka, with the settings of `worker.ts`. The libraries alternate, and the first
 * run of each is a warm-up. Each part writes a section of bench/RESULTS.md, unless `--no-write` is given.
 */
import { readFileSync, rmSync } from "node:fs"
import { join } from "node:path"
import { machineLine, settleDisk } from "../../verify/harness/machine.js"
import { exitOnSignals } from "../../verify/harness/processes.js"
import { awaitedId } from "../library-figures.js"
import type { Medians } from "../report.js"
import { occasionOn, storeReport } from "../stored.js"
import { WireClient } from "../../verify/harness/wire-client.js"
import { median } from "../../verify/harness/statistics.js"
import { host, kafka, ottla, type System } from "../systems.js"
import { kafkaJars } from "../tools.js"
import { followersText } from "./followers.js"
import { install, type Library, type Result, runWorker, versions } from "./libraries.js"
import { awaitedSends, partitionsText } from "./plain-programs.js"

const libraries: readonly Library[] = ["ottla", "kafkajs", "@platformatic/kafka", "node-rdkafka"]
const partitions = 4
const loads = [
  { recordBytes: 1000, records: 400_000 },
  { recordBytes: 100, records: 1_000_000 },
] as const
/** kafkajs gets fewer records, because it takes far longer. Only rates are compared. */
const slowerBy: Partial<Record<Library, number>> = { kafkajs: 4 }
const operations = ["produce", "consume"] as const

const say = (line: string) => process.stderr.write(`bench: ${line}\n`)
const runs = Number(optionOf("--runs")) || 3
const root = process.cwd()
const work = join(root, "bench", ".work")

const figures = new Map<string, Result[]>()
const keyOf = (system: string, operation: string, recordBytes: number, library: string) =>
  [system, operation, recordBytes, library].join(" ")

async function measure(system: System, runs: number, present: readonly Library[], modules: string) {
  const directory = join(work, "clients-data", system.name)
  rmSync(directory, { recursive: true, force: true })
  await system.prepare(directory)
  const server = await system.start(directory)
  const admin = await WireClient.connect({ host, port: server.port })
  try {
    for (const { recordBytes, records } of loads) {
      for (let run = 0; run <= runs; run++) {
        for (const library of present) {
          const topic = `load-${recordBytes}-${run}-${present.indexOf(library)}`
          await admin.createTopic(topic, partitions)
          const count = Math.round(records / (slowerBy[library] ?? 1))
          for (const operation of operations) {
            const result = await runWorker([library, operation, server.port, topic, count, recordBytes, modules])
            if (run === 0) continue
            const key = keyOf(system.title, operation, recordBytes, library)
            figures.set(key, [...(figures.get(key) ?? []), result])
          }
          settleDisk()
          say(`${system.title}: ${library}, ${recordBytes} B, run ${run} of ${runs}${run === 0 ? " (warming)" : ""}`)
        }
      }
    }
  } finally {
    admin.close()
    await server.kill()
    rmSync(directory, { recursive: true, force: true })
    settleDisk()
  }
}

function table(systems: readonly System[], present: readonly Library[]): string {
  const lines = [
    "| broker | work | client | records/s | CPU of the client, us per record | resident memory, MB | ratio of Ottla's client: rate | CPU |",
    "|---|---|---|---:|---:|---:|---:|---:|",
  ]
  for (const { title } of systems)
    for (const operation of operations)
      for (const { recordBytes } of loads) {
        const of = (library: Library, figure: keyof Result) =>
          median((figures.get(keyOf(title, operation, recordBytes, library)) ?? []).map((result) => result[figure]))
        for (const library of present) {
          const [rate, cpu, resident] = [of(library, "rate"), of(library, "cpuMicros"), of(library, "residentMb")]
          if (rate === undefined || cpu === undefined || resident === undefined) continue
          const ratio = of("ottla", "rate")! / rate
          const against =
            library === "ottla"
              ? ["", ""]
              : [`${ratio.toFixed(2)} x`, `${(of("ottla", "cpuMicros")! / cpu).toFixed(2)} x`]
          const work = `${operation} ${recordBytes} B`
          lines.push(
            `| ${title} | ${work} | ${library} | ${Math.round(rate).toLocaleString("en")} | ${cpu.toFixed(2)} | ${Math.round(resident)} | ${against.join(" | ")} |`,
          )
        }
      }
  return lines.join("\n")
}

async function throughputSection(systems: readonly System[], modules: string): Promise<string> {
  const present = install(modules, libraries, say)
  for (const system of systems) await measure(system, runs, present, modules)
  const { version } = JSON.parse(readFileSync(join(root, "package.json"), "utf8")) as { version: string }
  const names = present.map((library) => `${library} ${versions[library] || version}`).join(", ")
  return `\`npm run bench -- clients\` measures TypeScript clients alternately, each in its own process, with one broker on the same machine. Figures are medians of ${runs} runs; broker and client are warm. There are ${partitions} partitions, and
all in-sync replicas acknowledge. The program passes 1,000 records in each call and has sixteen calls in progress. \`bench/clients/worker.ts\` has the options of each client. ${names}.

${machineLine(work)}, ${new Date().toISOString().slice(0, 10)}.

${table(systems, present)}
`
}

function optionOf(name: string): string | undefined {
  const index = process.argv.indexOf(name)
  return index < 0 ? undefined : process.argv[index + 1]
}

async function main(): Promise<void> {
  exitOnSignals()
  const modules = join(work, "clients")
  const setup = { directory: join(work, "clients-data", "plain"), runs }
  const dated = (text: string): string => `${text}\n\n${machineLine(work)}, ${new Date().toISOString().slice(0, 10)}.\n`
  const floods = async (): Promise<string> => {
    const jars = await kafkaJars(work, optionOf("--peer"), say)
    return throughputSection([ottla(root), ...("path" in jars ? [kafka(jars.path)] : [])], modules)
  }
  const figures: Record<string, Medians> = {}
  const awaited = async (): Promise<string> => {
    const { text, first } = await awaitedSends(setup, install(modules, libraries, say), modules)
    const library =
      first.kafkajs === undefined ? {} : { library: { name: `kafkajs ${versions.kafkajs}`, value: first.kafkajs } }
    figures[awaitedId] = { ...occasionOn(machineLine(work)), runs, ottla: first.ottla!, ...library }
    return dated(text)
  }
  const parts = [
    ["floods", "Clients", floods],
    ["awaited", "Awaited sends", awaited],
    ["partitions", "A client with many partitions", () => partitionsText(setup).then(dated)],
    ["followers", "Followers of keys", () => followersText(setup).then(dated)],
  ] as const
  const named = parts.filter(([name]) => process.argv.includes(name))
  for (const [, title, measure] of named.length > 0 ? named : parts) {
    const text = await measure()
    if (!process.argv.includes("--no-write")) storeReport(root, title, text, figures)
    process.stdout.write(`\n${text}`)
  }
}

await main()
process.exit(0)
