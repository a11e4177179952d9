/**
 * `npm run bench -- http`: measures the requests and event streams that the HTTP API of one broker can serve.
 *
 * Each request load runs once as a warm-up and is then measured several times. The event streams run only once, without
 * a warm-up. Writes the section in bench/RESULTS.md. The client is `load-worker.ts`, in its own process.
 */
import { mkdirSync, rmSync } from "node:fs"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { machineLine } from "../../verify/harness/machine.js"
import { writeSection } from "../../verify/harness/page.js"
import { Processes } from "../processes.js"
import { median } from "../../verify/harness/statistics.js"
import { host, ottla, withCpu } from "../systems.js"

const recordBytes = 100
const batchRecords = 1_000
const readers = 1_000
const readerRecords = 100

interface Load {
  readonly title: string
  readonly unit: string
  /** Number of records in a request; undefined for event streams. */
  readonly records?: number
  readonly connections: number
}

const loads: readonly Load[] = [
  ...[256, 64].map((connections) => ({
    title: `one record of ${recordBytes} B a request`,
    unit: "requests/s",
    records: 1,
    connections,
  })),
  ...[64, 256].map((connections) => ({
    title: `${batchRecords.toLocaleString("en")} records of ${recordBytes} B a request`,
    unit: "records/s",
    records: batchRecords,
    connections,
  })),
  { title: `event streams that all get ${readerRecords} records`, unit: "events/s", connections: readers },
]

interface Result {
  readonly answered: number
  readonly seconds: number
  readonly openSeconds?: number
}

interface Measured {
  readonly rate: number
  readonly seconds: number
  readonly openSeconds: number
  /** CPU time of the server for each response, in microseconds; undefined where the system does not report it. */
  readonly cpuMicros: number | undefined
}

const option = (name: string, otherwise: number): number => {
  const at = process.argv.indexOf(`--${name}`)
  const value = at < 0 ? otherwise : Number(process.argv[at + 1])
  if (!(value > 0)) throw new Error(`--${name}: give a number above 0`)
  return value
}

/** `--only TEXT` runs only the loads with this text in their title. The table then contains only these loads. */
const onlyAt = process.argv.indexOf("--only")
const only = onlyAt < 0 ? "" : (process.argv[onlyAt + 1] ?? "")

const say = (line: string) => process.stderr.write(`bench: ${line}\n`)
const root = process.cwd()
const work = join(root, "bench", ".work")
const worker = fileURLToPath(new URL("./load-worker.js", import.meta.url))

const number = (value: number) => Math.round(value).toLocaleString("en")

async function measure(processes: Processes, seconds: number, runs: number): Promise<Map<Load, Measured[]>> {
  const directory = join(work, "http-data")
  rmSync(directory, { recursive: true, force: true })
  const server = await ottla(root, {}, process.env.BENCH_NODE_OPTIONS?.split(" ")).start(directory)
  const { httpPort } = server
  const found = new Map<Load, Measured[]>()
  try {
    const created = await fetch(`http://${host}:${httpPort}/topics`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: '{"topic":"load","partitions":4}',
    })
    if (created.status !== 201) throw new Error(`the topic cannot be made: ${await created.text()}`)
    for (const load of loads.filter(({ title }) => title.includes(only))) {
      const measured: Measured[] = []
      for (let run = 0; run <= (load.records === undefined ? 0 : runs); run++) {
        const path = load.records === 1 ? "/topics/load/messages" : "/topics/load/messages/batch"
        const args =
          load.records === undefined
            ? ["readers", httpPort, "load", load.connections, readerRecords]
            : ["requests", httpPort, path, load.records, recordBytes, load.connections, seconds]
        const { result, cpu } = await withCpu(server, () =>
          processes.run(process.execPath, [worker, ...args.map(String)]),
        )
        const {
          answered,
          seconds: took,
          openSeconds = 0,
        } = JSON.parse(result.split("\n").find((line) => line.startsWith("{"))!) as Result
        const isWarming = load.records !== undefined && run === 0
        const each = {
          rate: (answered * (load.records ?? 1)) / took,
          seconds: took,
          openSeconds,
          cpuMicros: cpu === undefined ? undefined : (cpu * 1e6) / answered,
        }
        say(
          `${load.title}, ${load.connections} connections: ${number(each.rate)} ${load.unit}, ${each.cpuMicros?.toFixed(1)} us of CPU each${isWarming ? " (warming)" : ""}`,
        )
        if (!isWarming) measured.push(each)
      }
      found.set(load, measured)
    }
  } finally {
    await server.stop()
    rmSync(directory, { recursive: true, force: true })
  }
  return found
}

function table(found: ReadonlyMap<Load, readonly Measured[]>): string {
  const lines = [
    "| load | connections | rate | CPU of the server, us per request or event | seconds |",
    "|---|---:|---:|---:|---:|",
  ]
  for (const [load, measured] of found) {
    const of = (figure: "rate" | "seconds" | "openSeconds") => median(measured.map((each) => each[figure])) ?? 0
    const cpu = median(measured.flatMap(({ cpuMicros }) => (cpuMicros === undefined ? [] : [cpuMicros])))
    const seconds =
      load.records === undefined
        ? `${of("seconds").toFixed(1)}, after ${of("openSeconds").toFixed(1)} to open`
        : of("seconds").toFixed(1)
    lines.push(
      `| ${load.title} | ${number(load.connections)} | ${number(of("rate"))} ${load.unit} | ${cpu?.toFixed(1) ?? "not told"} | ${seconds} |`,
    )
  }
  return lines.join("\n")
}

const processes = new Processes()
const [seconds, runs] = [option("seconds", 5), option("runs", 3)]
mkdirSync(work, { recursive: true })
const found = await measure(processes, seconds, runs)
const text = `\`npm run bench -- http\` measures one broker with its HTTP API. The client is another process on the same machine and keeps its connections, with one request in progress on each. Bodies are JSON with base64 values, the topic has 4
partitions, and all in-sync replicas acknowledge. Figures are medians of ${runs} runs of ${seconds} s, except for the event streams, which run once. CPU is that of the whole server.

${machineLine(work)}, ${new Date().toISOString().slice(0, 10)}.

${table(found)}
`
writeSection(root, "HTTP API", text)
process.stdout.write(`\n${text}`)
process.exit(0)
