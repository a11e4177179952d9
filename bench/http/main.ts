/**
 * `npm run bench -- http`: measures the requests, polls and event streams that the HTTP API of one broker can serve.
 *
 * Each load has a warm-up and is then measured several times. `--beside DIR` runs the build of another checkout in turn
 * with this one. `--only TEXT` selects loads by their title. A complete run writes the section in bench/RESULTS.md,
 * except with `--no-write`. The client is `load-worker.ts`, in its own process.
 */
import { mkdirSync, readFileSync, rmSync } from "node:fs"
import { join, resolve } from "node:path"
import { fileURLToPath } from "node:url"
import { machineLine } from "../../verify/harness/machine.js"
import { exitOnSignals } from "../../verify/harness/processes.js"
import { runLong } from "../run.js"
import { storeReport } from "../stored.js"
import { median } from "../../verify/harness/statistics.js"
import { ottla, type OttlaServer, withCpu } from "../systems.js"

const textOption = (name: string): string | undefined => {
  const at = process.argv.indexOf(`--${name}`)
  return at < 0 ? undefined : (process.argv[at + 1] ?? "")
}

const option = (name: string, otherwise: number): number => {
  const value = Number(textOption(name) ?? otherwise)
  if (!(value > 0)) throw new Error(`--${name}: give a number above 0`)
  return value
}

const [seconds, runs] = [option("seconds", 5), option("runs", 3)]
const [only, beside] = [textOption("only") ?? "", textOption("beside")]
const partitions = { load: 4, keyed: 10 }
const keyedRecords = 200_000

interface Load {
  readonly title: string
  readonly connections: number
  /** The arguments of the worker, without the port. */
  readonly args: readonly [string, ...(string | number)[]]
  /** The records in each answer that the worker counts. Default: 1. */
  readonly records?: number
  readonly warmUpRuns: number
  /** It writes the records that this load reads. */
  readonly after?: Load
}

const keyedBatches: Load = {
  title: "batches of 500 keyed records of 1 KB",
  connections: 8,
  args: ["batches", "keyed", 500, 8, keyedRecords],
  warmUpRuns: 4,
}

const loads: readonly Load[] = [
  ...[256, 64].map(
    (connections): Load => ({
      title: "one record of 100 B a request",
      connections,
      args: ["requests", "/topics/load/messages", 1, 100, connections, seconds],
      warmUpRuns: 1,
    }),
  ),
  ...[64, 256].map(
    (connections): Load => ({
      title: "1,000 records of 100 B a request",
      connections,
      args: ["requests", "/topics/load/messages/batch", 1_000, 100, connections, seconds],
      records: 1_000,
      warmUpRuns: 1,
    }),
  ),
  keyedBatches,
  {
    title: "polls of up to 500 keyed records of 1 KB",
    connections: 1,
    args: ["polls", "keyed", 500, keyedRecords],
    warmUpRuns: 4,
    after: keyedBatches,
  },
  {
    title: "event streams that all get 100 records",
    connections: 1_000,
    args: ["readers", "load", 1_000, 100],
    warmUpRuns: 0,
  },
]

interface Measured {
  readonly rate: number
  /** CPU time of the server for each record, in microseconds; NaN where the system does not report it. */
  readonly cpuMicros: number
}

const root = process.cwd()
const builds = beside === undefined ? [root] : [root, resolve(beside)]
const work = join(root, "bench", ".work")
const worker = fileURLToPath(new URL("./load-worker.js", import.meta.url))
exitOnSignals()

const number = (value: number): string => Math.round(value).toLocaleString("en")
const versionOf = (build: string): string => JSON.parse(readFileSync(join(build, "package.json"), "utf8")).version

async function runOnce(server: OttlaServer, { args: [kind, ...rest], records = 1 }: Load): Promise<Measured> {
  const args = [worker, kind, server.httpPort, ...rest].map(String)
  const { result, cpu = Number.NaN } = await withCpu(server, () => runLong(process.execPath, args))
  const line = result.split("\n").find((each) => each.startsWith("{"))!
  const { answered, seconds: took } = JSON.parse(line) as { answered: number; seconds: number }
  return { rate: (answered * records) / took, cpuMicros: (cpu * 1e6) / (answered * records) }
}

async function rowOf(load: Load, servers: readonly OttlaServer[]): Promise<string[]> {
  const measured = servers.map((): Measured[] => [])
  if (load.after !== undefined) for (const server of servers) await runOnce(server, load.after)
  for (let run = -load.warmUpRuns; run < runs; run++)
    for (const [index, server] of servers.entries()) {
      const each = await runOnce(server, load)
      process.stderr.write(
        `bench: ${load.title}, ${load.connections} connections, ${builds[index]}: ${number(each.rate)} records/s, ${each.cpuMicros.toFixed(1)} us of CPU each${run < 0 ? " (warming)" : ""}\n`,
      )
      if (run >= 0) measured[index]!.push(each)
    }
  const [own, other] = measured.map((all) => median(all.map(({ cpuMicros }) => cpuMicros))!)
  const rate = median(measured[0]!.map((each) => each.rate))!
  const compared = other === undefined ? [] : [other.toFixed(1), (own! / other).toFixed(2)]
  return [load.title, number(load.connections), number(rate), own!.toFixed(1), ...compared]
}

async function measure(): Promise<string[][]> {
  const directory = join(work, "http-data")
  rmSync(directory, { recursive: true, force: true })
  const servers: OttlaServer[] = []
  try {
    for (const [index, build] of builds.entries()) {
      const server = await ottla(build, {}, process.env.BENCH_NODE_OPTIONS?.split(" ")).start(
        join(directory, `${index}`),
      )
      servers.push(server)
      for (const [topic, count] of Object.entries(partitions)) {
        const created = await fetch(`${server.url}/topics`, {
          method: "POST",
          headers: { "content-type": "application/json" },
          body: JSON.stringify({ topic, partitions: count }),
        })
        if (created.status !== 201) throw new Error(`the topic cannot be made: ${await created.text()}`)
      }
    }
    const rows: string[][] = []
    for (const load of loads) if (load.title.includes(only)) rows.push(await rowOf(load, servers))
    return rows
  } finally {
    await Promise.all(servers.map((server) => server.stop()))
    rmSync(directory, { recursive: true, force: true })
  }
}

mkdirSync(work, { recursive: true })
const titles = ["load", "connections", "records/s", "CPU of the server, us per record"]
if (beside !== undefined) titles.push(`CPU of version ${versionOf(beside)}`, "ratio")
const table = [titles, titles.map((_, index) => (index === 0 ? "---" : "---:")), ...(await measure())]
const text = `\`npm run bench -- http\` measures one broker with its HTTP API. The client is another process on the same machine and keeps its connections, with one request in progress on each. Bodies are JSON with base64 values, and all in-sync replicas acknowledge. Figures are medians of ${runs} runs. A run with keyed records has ${number(keyedRecords)} of them in ${partitions.keyed} partitions. The other loads have ${partitions.load} partitions, and requests run for ${seconds} s. CPU is that of the whole server. For event streams it includes opening them, and a record counts once for each stream.

${machineLine(work)}, ${new Date().toISOString().slice(0, 10)}.

${table.map((cells) => `| ${cells.join(" | ")} |`).join("\n")}
`
if (only === "" && !process.argv.includes("--no-write")) storeReport(root, "HTTP API", text)
process.stdout.write(`\n${text}`)
process.exit(0)
