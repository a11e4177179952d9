/**
 * `npm run bench -- queries [filter sum]`: measures the query service, and writes its section of bench/RESULTS.md.
 *
 * `--quick` uses a quarter of the records. `--profile` writes CPU profiles to bench/.work/queries.
 */
import assert from "node:assert/strict"
import { mkdirSync, rmSync } from "node:fs"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { Client } from "../../src/client/index.js"
import { BrokerProcess } from "../../verify/harness/broker-process.js"
import { freePort } from "../../verify/harness/free-port.js"
import { cpuSeconds, machineLine } from "../../verify/harness/machine.js"
import { writeSection } from "../../verify/harness/page.js"
import { start } from "../../verify/harness/processes.js"
import { askSql, queryPids, startQueryService } from "../../verify/harness/query-service.js"
import { RunningTool } from "../../verify/harness/running-tool.js"
import { median, quantile } from "../../verify/harness/statistics.js"
import { until } from "../../verify/harness/until.js"
import { parseOptions } from "../options.js"

const { names, quick, profiles, writes, runs } = parseOptions(process.argv.slice(2), {})
const keys = quick ? 250_000 : 1_000_000
const records = 2 * keys
const partitions = 4
const warmingShare = 0.2
const pulls = { warming: 1000, measured: 2000 }
const queries = {
  filter: "CREATE STREAM $name AS SELECT id, UCASE(item) AS item, amount * 2 AS twice FROM orders WHERE amount >= 100",
  sum: "CREATE TABLE $name AS SELECT id, COUNT(*) AS n, SUM(amount) AS total FROM orders GROUP BY id",
}

const work = join(process.cwd(), "bench", ".work", "queries")
const data = join(work, "data")
rmSync(work, { recursive: true, force: true })
mkdirSync(data, { recursive: true })
const broker = await BrokerProcess.start({
  dataDirectory: join(data, "broker"),
  settings: { "ottla.query.count.max": "0" },
})
const port = await freePort()
const variables = profiles ? { NODE_OPTIONS: `--import=${new URL("profiler.js", import.meta.url)}` } : {}
const service = await startQueryService(broker.bootstrap, port, ["--state-dir", join(data, "service")], variables)
const client = new Client({ bootstrap: broker.bootstrap })
const admin = client.admin()

const whole = (value: number): string => Math.round(value).toLocaleString("en")
const scattered = (index: number): number => (index * 7919) % keys

async function writeOrders(): Promise<void> {
  await askSql(
    port,
    `CREATE STREAM orders (id STRING KEY, item STRING, amount INT, note STRING) WITH (KAFKA_TOPIC = 'orders', PARTITIONS = ${partitions})`,
  )
  const producer = client.producer()
  const note = "n".repeat(58)
  for (let first = 0; first < records; first += 10_000) {
    const ids = Array.from({ length: 10_000 }, (_, index) => scattered(first + index))
    await producer.sendAll(
      ids.map((id) => ({
        topic: "orders",
        key: `k${id}`,
        value: `{"item":"item-${id % 997}","amount":${id % 1000},"note":"${note}"}`,
      })),
    )
  }
}

interface Figures {
  readonly rate: number
  readonly cpuUs: number
}

const medians = (all: readonly Figures[]): Figures => ({
  rate: median(all.map(({ rate }) => rate))!,
  cpuUs: median(all.map(({ cpuUs }) => cpuUs))!,
})

async function measure(groupId: string, pid: number): Promise<Figures> {
  const mark = (count: number): Promise<{ done: number; ms: number; cpu: number }> =>
    until(`${groupId} has committed ${count} records`, async () => {
      const done = (await admin.listGroupOffsets(groupId)).reduce((sum, { offset }) => sum + Number(offset), 0)
      return done >= count && { done, ms: performance.now(), cpu: cpuSeconds(pid)! }
    })
  const [from, to] = [await mark(records * warmingShare), await mark(records)]
  const count = to.done - from.done
  return { rate: (count * 1000) / (to.ms - from.ms), cpuUs: ((to.cpu - from.cpu) * 1e6) / count }
}

async function inTypeScript(kind: string, name: string): Promise<Figures> {
  await admin.createTopics([{ name, partitions }])
  const args = [fileURLToPath(new URL("application.js", import.meta.url)), kind, broker.bootstrap, name, data]
  const application = new RunningTool("the application", start(process.execPath, args))
  return measure(name, application.pid).finally(() => application.kill())
}

async function inSql(sql: string): Promise<Figures> {
  await askSql(port, sql)
  const prefix = `ottla-sql-${sql.split(" ")[2]!.toUpperCase()}`
  const group = await until("the query runs", async () =>
    (await admin.listGroups()).find(({ groupId }) => groupId.startsWith(prefix)),
  )
  return measure(group.groupId, queryPids(service)[0]!)
}

async function pullTable(table: string): Promise<string> {
  const times: number[] = []
  let startCpu = 0
  for (let index = 0; index < pulls.warming + pulls.measured; index++) {
    if (index === pulls.warming) startCpu = cpuSeconds(service.pid)!
    const [id, startMs] = [scattered(index), performance.now()]
    const { rows } = await askSql(port, `SELECT * FROM ${table} WHERE id = 'k${id}'`)
    times.push(performance.now() - startMs)
    assert.deepEqual(rows, [{ ID: `k${id}`, N: 2, TOTAL: 2 * (id % 1000) }])
  }
  const cpuMs = ((cpuSeconds(service.pid)! - startCpu) * 1000) / pulls.measured
  const [p50, p99] = [0.5, 0.99].map((share) => quantile(times.slice(pulls.warming), share)!) as [number, number]
  return `${whole(pulls.measured)} pull queries by key go over HTTP, one at a time, while no records arrive. The first one copies the table.

| rows | first, ms | p50, ms | p99, ms | CPU of the service, ms |
|---:|---:|---:|---:|---:|
| ${whole(keys)} | ${whole(times[0]!)} | ${p50.toFixed(2)} | ${p99.toFixed(2)} | ${cpuMs.toFixed(2)} |`
}

try {
  await writeOrders()
  const lines: string[] = []
  for (const [name, sql] of Object.entries(queries)) {
    if (names.length > 0 && !names.includes(name)) continue
    const pairs: [Figures, Figures][] = []
    for (let run = 1; run <= runs; run++) {
      await askSql(port, "TERMINATE ALL")
      pairs.push([await inTypeScript(name, `code-${name}-${run}`), await inSql(sql.replace("$name", name + run))])
    }
    const [code, query] = [medians(pairs.map(([each]) => each)), medians(pairs.map(([, each]) => each))]
    const ratio = query.rate / code.rate
    const cells = [
      whole(query.rate),
      whole(code.rate),
      ...[query.cpuUs, code.cpuUs, ratio].map((each) => each.toFixed(2)),
    ]
    lines.push(`| ${name} | ${cells.join(" | ")} |`)
    if (name === "sum") lines.push("", await pullTable(name + runs))
  }
  await askSql(port, "TERMINATE ALL")
  const text = `\`npm run bench -- queries\` runs a query in \`ottla query-service\`, and the same topology in TypeScript. They run alternately with exactly-once, and figures are medians. Each run reads ${whole(records)} JSON records of 100 bytes. The first ${warmingShare * 100} % are not measured. The filter keeps 90 % and calculates two columns. The sum has COUNT and SUM for ${whole(keys)} keys.

${machineLine(work)}, ${new Date().toISOString().slice(0, 10)}, runs: ${runs}.

| work | SQL, records/s | TypeScript, records/s | SQL, CPU us per record | TypeScript, CPU us per record | ratio of the rates |
|---|---:|---:|---:|---:|---:|
${lines.join("\n")}
`
  process.stdout.write(text)
  if (writes && !quick && !profiles && names.length === 0) writeSection(process.cwd(), "Query service", text)
} finally {
  await client.close()
  await service.stop()
  await broker.kill()
  rmSync(data, { recursive: true, force: true })
}
process.exit(0)
