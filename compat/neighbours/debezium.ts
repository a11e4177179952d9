/**
 * Tests Debezium in distributed Kafka Connect with exactly-once. It runs the blocks of docs/build/postgresql.md, in
 * which only the ports are replaced. Then it kills the broker while rows arrive.
 */
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { transformSync } from "esbuild"
import { RunningTool } from "../../verify/harness/running-tool.js"
import { parseAddress } from "../../verify/harness/wire-client.js"
import type { Check, CheckContext } from "../check.js"
import { jars, kafkaScripts, kafkaVersion } from "../kafka.js"
import { RestartableBroker } from "../restartable-broker.js"
import { committedRecords } from "../transactions/committed.js"
import { expect, expectEqual, freePort, repository, runOk, start, temporaryDirectory } from "../work.js"
import { expectEachOnce, writeDuringFaults } from "./numbers.js"
import { type Postgresql, startPostgresql } from "./postgresql.js"

const version = "3.7.1.Final"
const page = "docs/build/postgresql.md"
const topic = "shop.public.orders"
const kills = 3

const blockNames = ["tables", "worker", "start", "connector", "consumer", "changes", "output"] as const
type Guide = Readonly<Record<(typeof blockNames)[number], string>>

/** `ports` maps the ports of the page to those of this run. */
function readGuide(ports: Readonly<Record<string, number>>): Guide {
  const text = readFileSync(join(repository, page), "utf8").replace(/\b\d{4}\b/g, (port) => String(ports[port] ?? port))
  const blocks = [...text.matchAll(/```\w*\n([\s\S]*?)```/g)].map((match) => match[1]!)
  expectEqual(blocks.length, blockNames.length, `blocks of ${page}`)
  for (const [usual, port] of Object.entries(ports))
    expect(blocks.join("").includes(String(port)), `${page} does not name the port ${usual}`)
  return Object.fromEntries(blockNames.map((name, index) => [name, blocks[index]])) as Guide
}

/** Returns a folder with the files that a reader of the guide has. */
function guideFolder(guide: Guide, plugin: string): string {
  const folder = temporaryDirectory("debezium")
  const links = { "plugins/debezium-connector-postgres": plugin, "node_modules/ottla": repository }
  for (const [link, target] of Object.entries(links)) {
    mkdirSync(dirname(join(folder, link)))
    symlinkSync(target, join(folder, link))
  }
  writeFileSync(join(folder, "worker.properties"), guide.worker)
  writeFileSync(join(folder, "consumer.mjs"), transformSync(guide.consumer, { loader: "ts" }).code)
  return folder
}

async function capture(broker: RestartableBroker, database: Postgresql, plugin: string): Promise<string> {
  const env = { ...process.env, PATH: `${join(await kafkaScripts(), "bin")}:${process.env.PATH}` }
  const restPort = await freePort()
  const guide = readGuide({ 9092: parseAddress(broker.bootstrap).port, 8083: restPort, 5432: database.port })
  const cwd = guideFolder(guide, plugin)
  await database.sql(guide.tables)
  const connect = new RunningTool("Kafka Connect", start("sh", ["-c", `exec ${guide.start}`], { cwd, env }))
  const consumer = new RunningTool("the consumer", start(process.execPath, ["consumer.mjs"], { cwd }))
  const printed = (prefix: string): Promise<boolean> =>
    connect.until(`the consumer prints "${prefix}"`, () => {
      consumer.expectAlive()
      return `\n${consumer.stdout}`.includes(`\n${prefix}`)
    })
  try {
    await connect.until("it is healthy", () =>
      fetch(`http://127.0.0.1:${restPort}/health`).then(
        async (response) => (await response.text()).includes('"healthy"'),
        () => false,
      ),
    )
    await runOk("sh", ["-euc", guide.connector])
    await printed("r ")
    await database.sql(guide.changes)
    await printed("d ")
    expectEqual(consumer.stdout, guide.output, `the output in ${page}`)

    const rows = await writeDuringFaults({
      write: (ids) => database.sql(ids.map((id) => `INSERT INTO orders (id, total) VALUES (${id}, 1);`).join("\n")),
      arrived: (id) => printed(`c ${id} `),
      faults: Array.from({ length: kills }, () => () => broker.killAndStart()),
    })
    await consumer.kill()
    await connect.stop()
    const [records] = await committedRecords(broker.bootstrap, topic, 1)
    // The last record of the guide is the tombstone of its delete.
    const inserts = records!.slice(records!.findIndex(({ value }) => value === "null") + 1)
    const ids: number[] = inserts.map(({ value }) => JSON.parse(value)?.after?.id)
    expectEachOnce(ids, rows, topic)
    return `the guide with PostgreSQL ${database.version}; ${kills} kills of the broker: ${rows} rows, each once`
  } finally {
    await Promise.all([consumer.kill(), connect.kill()])
  }
}

export const debezium: Check = {
  name: "debezium",
  about: `Debezium ${version} in Kafka Connect ${kafkaVersion}`,
  needsBroker: false,
  async run(context: CheckContext): Promise<string> {
    const plugin = await jars("debezium", [`io.debezium:debezium-connector-postgres:${version}`])
    const database = await startPostgresql()
    try {
      const broker = await RestartableBroker.start(context)
      return await broker.during(() => capture(broker, database, plugin))
    } finally {
      await database.stop()
    }
  },
}
