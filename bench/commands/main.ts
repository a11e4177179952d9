/**
 * `npm run bench -- commands [ROW...]`: times `ottla produce`, `ottla cat` and `ottla query` as whole processes, beside
 * kcat. It needs Linux and kcat. A run of all rows writes its section in bench/RESULTS.md, except with `--no-write`.
 */
import { mkdirSync, rmSync, writeFileSync } from "node:fs"
import { join, resolve } from "node:path"
import { SeededRandom } from "../../compat/random.js"
import { locate } from "../../src/client/admin/positions.js"
import { Client } from "../../src/client/index.js"
import { endedChildrenCpuSeconds, machineLine, settleDisk } from "../../verify/harness/machine.js"
import { exitOnSignals } from "../../verify/harness/processes.js"
import { median } from "../../verify/harness/statistics.js"
import { parseOptions } from "../options.js"
import { runLong } from "../run.js"
import { storeReport } from "../stored.js"
import { deletesSoon, host, ottla } from "../systems.js"

const sizes = [10, 200_000, 2_000_000]
const partitions = 4
const cities = ["Köln", "Paris", "Kraków", "Lisboa", "東京", "Oslo"]

interface Row {
  readonly name: string
  readonly title: string
  /** Lines of a shell. `$IN` is a topic with the records, `$OUT` an empty one, and `$FILE` has them as lines. */
  readonly ottla: string
  readonly kcat?: string
  /** The number of lines that the command must print. Without it, `$OUT` must get all records. */
  readonly lines?: (records: number) => number
}

const each = (records: number): number => records
const rows: readonly Row[] = [
  {
    name: "produce",
    title: "`produce` with keys",
    ottla: 'ottla produce $OUT -K = < "$FILE"',
    kcat: 'kcat -b $OTTLA_BOOTSTRAP -P -t $OUT -K = -X enable.idempotence=true < "$FILE"',
  },
  { name: "cat", title: "`cat`", ottla: "ottla cat $IN", kcat: "kcat -b $OTTLA_BOOTSTRAP -C -eq -t $IN", lines: each },
  {
    name: "json",
    title: "`cat -f json`",
    ottla: "ottla cat $IN -f json",
    kcat: "kcat -b $OTTLA_BOOTSTRAP -C -eqJ -t $IN",
    lines: each,
  },
  {
    name: "filter",
    title: "SQL: a filter that keeps a tenth",
    ottla: `ottla query -o jsonl "SELECT id, amount FROM $IN WHERE status = 'open'"`,
    lines: (records) => records / 10,
  },
  {
    name: "sum",
    title: "SQL: count and sum by city",
    ottla: 'ottla query -o jsonl "SELECT city, COUNT(*) AS n, SUM(amount) AS total FROM $IN GROUP BY city"',
    lines: () => cities.length,
  },
]

function orderLines(records: number): string {
  const random = new SeededRandom(records)
  const line = (id: number): string => {
    const [city, status] = [cities[id % cities.length], id % 10 === 0 ? "open" : "paid"]
    const order = { id, city, amount: random.int(100_000) / 100, status, note: "x y z ".repeat(random.int(30)) }
    return `c${random.int(50_000)}=${JSON.stringify(order)}\n`
  }
  return Array.from({ length: records }, (_, id) => line(id)).join("")
}

const { names, runs, build = ".", writes } = parseOptions(process.argv.slice(2), {})
const work = resolve("bench", ".work", "commands")
const file = join(work, "orders.txt")
rmSync(work, { recursive: true, force: true })
mkdirSync(work, { recursive: true })
exitOnSignals()
const server = await ottla(resolve(build), { settings: [deletesSoon] }).start(work)
const bootstrap = `${host}:${server.port}`
const admin = new Client({ bootstrap }).admin()
const environment = { ...process.env, OTTLA_BOOTSTRAP: bootstrap, FILE: file, MAIN: resolve(build, "dist", "ottla.js") }

/** Returns the seconds and the CPU seconds of a command. Throws if it has not handled all records. */
async function timed(command: string, IN: string, OUT: string, records: number, lines?: number): Promise<number[]> {
  if (lines === undefined) await admin.createTopics([{ name: OUT, partitions }])
  settleDisk()
  const script = `ottla() { node "$MAIN" "$@"; }; set -o pipefail; ${command} | wc -l`
  const [beganMs, cpuBefore] = [performance.now(), endedChildrenCpuSeconds()!]
  const printed = await runLong("bash", ["-c", script], { env: { ...environment, IN, OUT } })
  const taken = [(performance.now() - beganMs) / 1000, endedChildrenCpuSeconds()! - cpuBefore]
  const found = lines === undefined ? await recordsIn(OUT) : Number(printed.trim().split("\n").at(-1))
  if (found !== (lines ?? records)) throw new Error(`${command}: ${found} instead of ${lines ?? records}`)
  return taken
}

async function recordsIn(topic: string): Promise<number> {
  const all = Array.from({ length: partitions }, (_, partition) => ({ topic, partition }))
  return (await locate(admin, all, { kind: "latest" })).reduce((sum, { end }) => sum + Number(end), 0)
}

async function cellsOf(row: Row, input: string, records: number): Promise<string[]> {
  const sides = [row.ottla, ...(row.kcat === undefined ? [] : [row.kcat])].map((command) => ({
    command,
    results: [] as number[][],
  }))
  for (let run = 0; run < runs; run++)
    for (const { command, results } of run % 2 === 0 ? sides : sides.toReversed()) {
      results.push(await timed(command, input, "output", records, row.lines?.(records)))
      if (row.lines === undefined) await admin.deleteTopics(["output"])
    }
  const [own, peer] = sides.map(({ results }) => [0, 1].map((at) => median(results.map((taken) => taken[at]!))!))
  const text = ([seconds, cpu]: number[]): string => `${seconds!.toFixed(2)} (${cpu!.toFixed(2)})`
  const compared = peer === undefined ? ["", ""] : [text(peer), (own![0]! / peer[0]!).toFixed(2)]
  return [row.title, records.toLocaleString("en"), text(own!), ...compared]
}

const lines: string[] = []
try {
  for (const records of sizes) {
    const input = `orders_${records}`
    writeFileSync(file, orderLines(records))
    await timed(rows[0]!.kcat!, input, input, records)
    for (const row of rows.filter(({ name }) => names.length === 0 || names.includes(name))) {
      lines.push(`| ${(await cellsOf(row, input, records)).join(" | ")} |`)
      process.stderr.write(`bench: ${lines.at(-1)}\n`)
    }
  }
} finally {
  await server.kill()
}

const kcatVersion = /Version (\S+)/.exec(await runLong("kcat", ["-V"]))![1]
const text = `\`npm run bench -- commands\` times whole processes, with their start, and checks the number of their records or rows. The records are keyed orders in JSON of about 160 bytes, in ${partitions} partitions of one Ottla broker. kcat ${kcatVersion} has its defaults, but sends idempotently, as Ottla does. Cells have the seconds, and in brackets those of the CPU. They are medians of ${runs} runs.

${machineLine(work)}, ${new Date().toISOString().slice(0, 10)}.

| work | records | Ottla | kcat | ratio |
|---|---:|---:|---:|---:|
${lines.join("\n")}
`
rmSync(work, { recursive: true, force: true })
if (writes && names.length === 0) storeReport(process.cwd(), "Commands", text)
process.stdout.write(text)
process.exit(0)
