/**
 * `npm run bench -- streams [ROW...]`: compares `ottla/streams` with Java's Kafka Streams on one Ottla broker, and
 * writes the section in bench/RESULTS.md.
 *
 * `--quick` uses a tenth of the records. `--peer none` runs only Ottla. `--profile` writes CPU profiles of Ottla's runs
 * to bench/.work/streams. Only a full run without `--no-write` changes the page.
 */
import { mkdirSync, rmSync } from "node:fs"
import { join } from "node:path"
import { kafkaVersion } from "../../compat/kafka.js"
import { freePort } from "../../verify/harness/free-port.js"
import { Client } from "../../src/client/index.js"
import { machineLine } from "../../verify/harness/machine.js"
import { exitOnSignals } from "../../verify/harness/processes.js"
import { parseOptions, UsageError } from "../options.js"
import { storeReport } from "../stored.js"
import { median } from "../../verify/harness/statistics.js"
import { deletesSoon, host, ottla } from "../systems.js"
import { javaHeapMebibytes, javaLibrary, type Library, ottlaLibrary } from "./libraries.js"
import { partitions } from "./records.js"
import { inputsOf, type Result, type Row, rowsOf, warmingShare } from "./rows.js"

const say = (line: string) => process.stderr.write(`bench: ${line}\n`)
const root = process.cwd()
const work = join(root, "bench", ".work", "streams")

const head = `| work | library | records/s | seconds | CPU, us per record | peak memory, MB | ratio: rate | CPU | memory |
|---|---|---:|---:|---:|---:|---:|---:|---:|`

const whole = (value: number): string => (Number.isNaN(value) ? "" : Math.round(value).toLocaleString("en"))
const fixed = (value: number): string => (Number.isNaN(value) ? "" : value.toFixed(2))

function figuresOf(results: readonly Result[]) {
  const of = (figure: (result: Result) => number) => median(results.map(figure)) ?? Number.NaN
  return {
    rate: of(({ records, seconds }) => records / seconds),
    seconds: of(({ seconds }) => seconds),
    cpu: of(({ records, cpuSeconds }) => (cpuSeconds * 1e6) / records),
    memory: of(({ peakBytes }) => peakBytes / 1e6),
  }
}

function line({ title }: Row, library: string, results: readonly Result[], javaResults?: readonly Result[]) {
  const [own, java] = [figuresOf(results), figuresOf(javaResults ?? [])]
  const [rate, cpu, memory] = [own.rate / java.rate, own.cpu / java.cpu, own.memory / java.memory]
  const cells = [
    whole(own.rate),
    fixed(own.seconds),
    fixed(own.cpu),
    whole(own.memory),
    ...[rate, cpu, memory].map(fixed),
  ]
  return `| ${title} | ${library} | ${cells.join(" | ")} |`
}

async function measure(row: Row, runs: number, own: Library, java: Library | undefined): Promise<string[]> {
  await row.prepare()
  const sides = [
    ...row.states.map((state) => ({ library: own, state, results: [] as Result[] })),
    ...(java === undefined ? [] : [{ library: java, state: "disk" as const, results: [] as Result[] }]),
  ]
  const titleOf = ({ library, state }: (typeof sides)[number]) =>
    library === own && row.states.length > 1 ? `${library.name}, ${state}` : library.name
  for (let run = 1; run <= runs; run++)
    for (const side of sides) {
      const result = await row.run(side.library, side.state)
      side.results.push(result)
      say(
        `${row.name}, run ${run} of ${runs}, ${titleOf(side)}: ${fixed(result.seconds)} s, CPU ${fixed(result.cpuSeconds)} s`,
      )
    }
  const javaResults = sides.find(({ library }) => library === java)?.results ?? []
  return sides.map((side) => line(row, titleOf(side), side.results, side.library === own ? javaResults : undefined))
}

function section(runs: number, share: number, lines: readonly string[]): string {
  const { events, visits, orders, rows, changelog } = inputsOf(share)
  return `\`npm run bench -- streams\` runs the same topologies with \`ottla/streams\` and with Java's Kafka Streams ${kafkaVersion}. They run alternately, each in a new process, with one Ottla broker on the same machine. Figures are ${runs === 1 ? "from one run" : `medians of ${runs} runs`}. All results are read and checked.

Both have one thread, ${partitions} partitions, a cache of 10 MiB, the classic group protocol (Java's default) and no initial rebalance delay. They commit every 100 ms with exactly-once, and otherwise every 30 s. Stores have changelogs and the default storage: RocksDB in Java, memory in Ottla. Java's heap is limited to ${javaHeapMebibytes} MiB, as in Kafka's scripts, and its \`batch.size\` is raised to Ottla's 256 KiB.

- Records have 100 bytes. The first ${warmingShare * 100} % warm the process up and are not measured. CPU and memory are those of the application's process, without mapped files.
- Map and filter reads ${whole(events.records)} records and keeps 90 %. In the asynchronous row, Ottla's function resolves at once and Java's is the same as before. Java sends on a second thread, so with the same CPU per record its rate is higher. The count reads ${whole(visits.records)} records with ${whole(visits.keys)} keys in windows of one minute. The join reads ${whole(orders.records)} records, and its table has ${whole(rows.records)} rows.
- The first result counts from the start of the process until a consumer has a committed record. The application is new, so it creates its changelog. Both use the streams group protocol (Ottla's default).
- The restore reads ${whole(changelog.records)} entries of 1 KB in scattered order, in a process that is not warm. It ends when 1,000 of them have been looked up.

${machineLine(work)}, ${new Date().toISOString().slice(0, 10)}.

${[head, ...lines].join("\n")}
`
}

async function main(): Promise<void> {
  const args = process.argv.slice(2)
  const options = parseOptions(args, {})
  const { names, quick, profiles } = options
  const runs = args.includes("--runs") ? options.runs : quick || profiles ? 1 : 3
  const share = quick ? 0.1 : 1
  exitOnSignals()
  rmSync(work, { recursive: true, force: true })
  const directory = join(work, "broker")
  mkdirSync(directory, { recursive: true })

  const settings = [
    `ottla.http.listeners=http://${host}:${await freePort()}`,
    "group.initial.rebalance.delay.ms=0",
    "group.streams.initial.rebalance.delay.ms=0",
    deletesSoon,
  ]
  const server = await ottla(root, { settings }).start(directory)
  const bootstrap = `${host}:${server.port}`
  const client = new Client({ bootstrap })
  try {
    const rows = rowsOf({ client, bootstrap, work }, share)
    const known = rows.map(({ name }) => name)
    const unknown = names.find((name) => !known.includes(name))
    if (unknown !== undefined) throw new UsageError(`there is no row ${unknown}. The rows are ${known.join(", ")}`)
    const isSelected = (name: string) => names.length === 0 || names.includes(name)

    const own = ottlaLibrary(profiles ? ["--cpu-prof", `--cpu-prof-dir=${work}`] : [])
    const java = options.peer === "none" ? "not asked for" : await javaLibrary(root, work)
    if (typeof java === "string") say(`Java is not measured: ${java}`)
    const lines: string[] = []
    for (const row of rows)
      if (isSelected(row.name))
        lines.push(...(await measure(row, runs, own, typeof java === "string" ? undefined : java)))

    const text = section(runs, share, lines)
    process.stdout.write(text)
    const isFull = names.length === 0 && !quick && typeof java !== "string"
    if (options.writes && isFull) storeReport(root, "Stream processing", text)
  } finally {
    await client.close()
    await server.kill()
    rmSync(directory, { recursive: true, force: true })
  }
}

try {
  await main()
} catch (error) {
  if (!(error instanceof UsageError)) throw error
  say(error.message)
  process.exit(2)
}
process.exit(0)
