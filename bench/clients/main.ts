/**
 * `npm run bench:clients`: compares Ottla's client with other TypeScript clients, against Ottla and against Apache
 * Kafka.
 *
 * The libraries run alternately, and the first run of each is a warm-up. Writes two sections of
 * docs/performance.md; `--only throughput` or `--only rebalances` selects one. `worker.ts` has the settings of each
 * library.
 */
import { execFileSync } from "node:child_process"
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { Client } from "../client.js"
import { machineLine, settleDisk } from "../machine.js"
import { writeSection } from "../page.js"
import { Processes } from "../processes.js"
import { median } from "../statistics.js"
import { host, kafka, ottla, type System } from "../systems.js"
import { kafkaJars } from "../tools.js"
import { rebalanceSection } from "./rebalances.js"

const libraries = { ottla: "", kafkajs: "2.2.4", "@platformatic/kafka": "1.35.0", "node-rdkafka": "3.6.1" } as const
type Library = keyof typeof libraries
const partitions = 4
const loads = [
  { recordBytes: 1000, records: 400_000 },
  { recordBytes: 100, records: 1_000_000 },
] as const
/** kafkajs gets fewer records, because it takes far longer. Only rates are compared. */
const slowerBy: Partial<Record<Library, number>> = { kafkajs: 4 }
const operations = ["produce", "consume"] as const
/** Minimum ratio of Ottla's rate to the rate of a library. For consuming, the fastest library counts. */
const targets: Record<(typeof operations)[number], Partial<Record<Library | "best", number>>> = {
  produce: { kafkajs: 5, "@platformatic/kafka": 1.5, "node-rdkafka": 1.5 },
  consume: { best: 1.5 },
}

interface Result {
  readonly rate: number
  readonly cpuMicros: number
  readonly residentMb: number
}

const say = (line: string) => process.stderr.write(`bench: ${line}\n`)
const root = process.cwd()
const work = join(root, "bench", ".work")
const worker = fileURLToPath(new URL("./worker.js", import.meta.url))

/**
 * Installs the other libraries once; node-rdkafka compiles for a minute or two. Returns the libraries that are
 * installed.
 */
function install(modules: string, wanted: readonly Library[]): Library[] {
  mkdirSync(modules, { recursive: true })
  const file = join(modules, "package.json")
  if (!existsSync(file)) writeFileSync(file, '{ "private": true }\n')
  return wanted.filter((library) => {
    if (library === "ottla" || existsSync(join(modules, "node_modules", library, "package.json"))) return true
    say(`installing ${library} ${libraries[library]} (once)`)
    try {
      execFileSync(
        "npm",
        ["install", "--no-audit", "--no-fund", "--loglevel=error", `${library}@${libraries[library]}`],
        {
          cwd: modules,
          stdio: ["ignore", "ignore", "inherit"],
        },
      )
      return true
    } catch {
      say(`not measured: ${library} cannot be installed here`)
      return false
    }
  })
}

const figures = new Map<string, Result[]>()
const keyOf = (system: string, operation: string, recordBytes: number, library: string) =>
  [system, operation, recordBytes, library].join(" ")

async function measure(
  processes: Processes,
  system: System,
  runs: number,
  present: readonly Library[],
  modules: string,
) {
  const directory = join(work, "clients-data", system.name)
  rmSync(directory, { recursive: true, force: true })
  await system.prepare(directory)
  const server = await system.start(directory)
  const admin = await Client.connect(host, server.port)
  try {
    for (const { recordBytes, records } of loads) {
      for (let run = 0; run <= runs; run++) {
        for (const library of present) {
          const topic = `load-${recordBytes}-${run}-${present.indexOf(library)}`
          await admin.createTopic(topic, partitions)
          const count = Math.round(records / (slowerBy[library] ?? 1))
          for (const operation of operations) {
            const args = [worker, library, operation, `${server.port}`, topic, `${count}`, `${recordBytes}`, modules]
            const printed = await processes.run(process.execPath, args)
            if (run === 0) continue
            const key = keyOf(system.title, operation, recordBytes, library)
            const line = printed.split("\n").find((each) => each.startsWith("{"))!
            figures.set(key, [...(figures.get(key) ?? []), JSON.parse(line) as Result])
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
    "| broker | work | client | records/s | CPU of the client, us per record | resident memory, MB | ratio of Ottla's client: rate | CPU | target |",
    "|---|---|---|---:|---:|---:|---:|---:|---|",
  ]
  for (const { title } of systems)
    for (const operation of operations)
      for (const { recordBytes } of loads) {
        const of = (library: Library, figure: keyof Result) =>
          median((figures.get(keyOf(title, operation, recordBytes, library)) ?? []).map((result) => result[figure]))
        const others = present.filter((library) => library !== "ottla")
        const best = Math.max(...others.map((library) => of(library, "rate") ?? 0))
        for (const library of present) {
          const [rate, cpu, resident] = [of(library, "rate"), of(library, "cpuMicros"), of(library, "residentMb")]
          if (rate === undefined || cpu === undefined || resident === undefined) continue
          const ratio = of("ottla", "rate")! / rate
          const target = targets[operation][library] ?? (rate === best ? targets[operation].best : undefined)
          const verdict =
            library === "ottla" || target === undefined ? "" : `>= ${target} x (${ratio >= target ? "met" : "missed"})`
          const against =
            library === "ottla"
              ? ["", ""]
              : [`${ratio.toFixed(2)} x`, `${(of("ottla", "cpuMicros")! / cpu).toFixed(2)} x`]
          const work = `${operation} ${recordBytes} B`
          lines.push(
            `| ${title} | ${work} | ${library} | ${Math.round(rate).toLocaleString("en")} | ${cpu.toFixed(2)} | ${Math.round(resident)} | ${against.join(" | ")} | ${verdict} |`,
          )
        }
      }
  return lines.join("\n")
}

async function throughputSection(processes: Processes, systems: readonly System[], modules: string): Promise<string> {
  const runs = Number(optionOf("--runs")) || 3
  const present = install(modules, Object.keys(libraries) as Library[])
  for (const system of systems) await measure(processes, system, runs, present, modules)
  const { version } = JSON.parse(readFileSync(join(root, "package.json"), "utf8")) as { version: string }
  const versions = present.map((library) => `${library} ${libraries[library] || version}`).join(", ")
  return `\`npm run bench:clients\` measures TypeScript clients alternately, each in its own process, with one broker on the same machine. Figures are medians of ${runs} runs; broker and client are warm. There are ${partitions} partitions, and
all in-sync replicas acknowledge. The program passes 1,000 records in each call and has sixteen calls in progress. \`bench/clients/worker.ts\` has the options of each client. ${versions}.

${machineLine(work)}, ${new Date().toISOString().slice(0, 10)}.

${table(systems, present)}
`
}

function optionOf(name: string): string | undefined {
  const index = process.argv.indexOf(name)
  return index < 0 ? undefined : process.argv[index + 1]
}

async function main(): Promise<void> {
  const only = optionOf("--only")
  if (only !== undefined && only !== "throughput" && only !== "rebalances")
    throw new Error(`--only ${only}: use throughput or rebalances`)
  const processes = new Processes()
  const modules = join(work, "clients")
  const jars = await kafkaJars(processes, work, optionOf("--peer"), say)
  const systems = [ottla(processes, root), ...("path" in jars ? [kafka(processes, jars.path)] : [])]
  const write = (title: string, text: string): void => {
    writeSection(root, title, text)
    process.stdout.write(`\n${text}`)
  }
  if (only !== "rebalances") write("Clients", await throughputSection(processes, systems, modules))
  if (only !== "throughput" && install(modules, ["kafkajs"]).length > 0)
    write("Rebalances", await rebalanceSection({ processes, work, modules, say }, systems))
}

await main()
process.exit(0)
