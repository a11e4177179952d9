/**
 * `npm run bench -- postgres`: measures the outbox, the relay and `once`, beside pg-boss on the same database.
 *
 * `worker.ts` has the loads. Each runs in a new process, so that its memory is its own. `--no-write` stores nothing.
 */
import { tmpdir } from "node:os"
import { fileURLToPath } from "node:url"
import { PostgresServer } from "../../compat/postgres/server.js"
import { RestartableBroker } from "../../compat/restartable-broker.js"
import { npmPackages, repository, runOk } from "../../compat/work.js"
import { machineLine } from "../../verify/harness/machine.js"
import { storeReport } from "../stored.js"

const pgBoss = "pg-boss@12.45.0"
const worker = fileURLToPath(new URL("./worker.js", import.meta.url))
const cwd = await npmPackages("pg-boss", [pgBoss])
const server = await PostgresServer.start()
const broker = await RestartableBroker.start({ against: "ottla", brokerSettings: {} })

async function measure(system: "ottla" | "boss", load: string, rows = 0): Promise<string[]> {
  await server.rows("DROP SCHEMA IF EXISTS public, pgboss CASCADE; CREATE SCHEMA public")
  const output = await runOk(process.execPath, [worker, broker.bootstrap, server.url, system, load, `${rows}`], { cwd })
  process.stderr.write(`bench: ${system} ${load} ${output}`)
  return (JSON.parse(output) as number[]).map((figure) => Math.round(figure).toLocaleString("en"))
}

const both = async (load: string): Promise<[string[], string[]]> => [
  await measure("ottla", load),
  await measure("boss", load),
]
const [fill, bossFill] = await both("fill")
const [latency, bossLatency] = await both("latency")
const [small, large] = [await measure("ottla", "backlog", 100_000), await measure("ottla", "backlog", 1_000_000)]
const rebuild = await measure("ottla", "rebuild", 30_000)
const version = (await server.rows("SHOW server_version"))[0]!.server_version

const text = `\`npm run bench -- postgres\` measures \`ottla/postgres\` with one broker and PostgreSQL ${version}, both with default settings. An event has 200 bytes and a transaction of its own. Ottla's handler runs in \`once\`. pg-boss has its shortest polling interval of 0.5 s, and its backlog is fetched and completed in batches of 5,000. The relay's rates include its start. Each figure is one run.

${machineLine(tmpdir())}, ${new Date().toISOString().slice(0, 10)}.

| work | Ottla | ${pgBoss.replace("@", " ")} |
|---|---:|---:|
| eight writers fill a backlog, events/s | ${fill[0]} | ${bossFill[0]} |
| that backlog is emptied, events/s | ${fill[1]} | ${bossFill[1]} |
| from commit to handler at 200 events/s, p50 and p99 in ms | ${latency.join(" and ")} | ${bossLatency.join(" and ")} |
| 100,000 waiting rows, events/s and peak memory in MB | ${small.join(" and ")} | |
| 1,000,000 waiting rows, events/s and peak memory in MB | ${large.join(" and ")} | |
| a read model of 30,000 events is rebuilt with \`once\`, events/s | ${rebuild[0]} | |
| with \`onceInBatches\` and a statement for each event | ${rebuild[1]} | |
| with \`onceInBatches\` and a statement for each batch | ${rebuild[2]} | |
`
if (!process.argv.includes("--no-write")) storeReport(repository, "PostgreSQL", text)
process.stdout.write(text)
process.exit(0)
