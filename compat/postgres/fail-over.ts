/**
 * Lets the primary vanish under a busy consumer and a busy queue of each driver, and promotes its standby.
 *
 * The handlers spend their time in statements, so all connections of each pool are lost. The outage is long enough to
 * fill the pools again with connections that never open.
 */
import { Client } from "../../src/client/index.js"
import { RunningTool } from "../../verify/harness/running-tool.js"
import { until } from "../../verify/harness/until.js"
import type { Check } from "../check.js"
import { expectEqual, start } from "../work.js"
import { compileForDrivers, drivers } from "./drivers.js"
import { FailingDatabase } from "./standby.js"

const outageMs = 35_000
const recoveryMsMax = 30_000
const partitions = 4
const records = 200
const readers = ["consumer", "queue"] as const
/** The index names the program. */
const checked = Object.keys(drivers).map((name, index) => ({ name, index }))

const programOf = (lines: string, insert: string): string => `
import { setTimeout as sleep } from "node:timers/promises"
import { Client } from "ottla/client"
import { postgres } from "ottla/postgres"
import pg from "pg"
const [bootstrap, url, topic] = process.argv.slice(2)
const client = new Client({ bootstrap })
const pool = new pg.Pool({ connectionString: url })
${lines}
await store.createTables()
void store.relay().run()
const handlerOf = (reader: string) =>
  store.once(async ({ value }, tx) => {
    const name = reader + " " + value
    if (name === "queue slow") console.log("slow")
    if (name === "queue slow") await sleep(17_000)
    await ${insert}
    await store.outbox(tx).send({ topic: topic + "-sent", value: name })
  })
const options = { retry: { attempts: 1 }, concurrency: ${partitions} }
const reader = { topics: [topic], from: "earliest" } as const
await Promise.all([
  client.consumer({ ...reader, group: topic, groupProtocol: "consumer" }).run(handlerOf("consumer"), options),
  client.queue({ ...reader, group: topic + "-queue" }).run(handlerOf("queue"), options),
])
`

/** Before the fail-over, a trigger makes each insert slow. */
const tablesSql = `CREATE TABLE effects (id serial PRIMARY KEY, name text);
  CREATE FUNCTION wait() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
    IF pg_walfile_name(pg_current_wal_lsn()) LIKE '00000001%' THEN PERFORM pg_sleep(1); END IF; RETURN NEW; END $$;
  CREATE TRIGGER wait BEFORE INSERT ON effects FOR EACH ROW EXECUTE FUNCTION wait()`

export const postgresFailOver: Check = {
  name: "postgres-fail-over",
  about: checked.map(({ name }) => name).join(", "),
  async run({ bootstrap, topic: named }) {
    const cwd = await compileForDrivers(programOf)
    await using database = await FailingDatabase.start()
    await using client = new Client({ bootstrap })
    const producer = client.producer()
    const values = Array.from({ length: records }, (_, at) => `${at}`)
    const sites = checked.map((driver) => ({ ...driver, id: `d${driver.index}`, topic: named(`d${driver.index}`) }))
    const tools = new Map<string, RunningTool>()
    const effectsOf = async (id: string): Promise<string[]> =>
      (await database.server.rows("SELECT name FROM effects", id)).map(({ name }) => `${name}`)
    try {
      for (const { name, index, id, topic } of sites) {
        await database.server.createDatabase(id)
        await database.server.rows(tablesSql, id)
        await client.admin().createTopics([topic, `${topic}-sent`].map((each) => ({ name: each, partitions })))
        await producer.sendAll(values.map((value, at) => ({ topic, value, partition: at % partitions })))
        tools.set(
          id,
          new RunningTool(
            name,
            start(process.execPath, [`${index}.js`, bootstrap, database.urlOf(id), topic], { cwd }),
          ),
        )
      }
      for (const { id } of sites)
        await tools.get(id)!.until(
          "both readers work",
          async () => {
            const effects = await effectsOf(id)
            return readers.every((reader) => effects.some((name) => name.startsWith(reader)))
          },
          undefined,
          1000,
        )
      await database.failOver(outageMs)
      const promotedMs = Date.now()
      const results = await Promise.allSettled(
        sites.map(async ({ name, id, topic }) => {
          const tool = tools.get(id)!
          let found = 0
          const hasEffects = async (count: number): Promise<boolean> => {
            found = (await effectsOf(id)).length
            return found >= readers.length * count
          }
          const state = (): string => `${found} of ${readers.length * records} effects\n${tool.lastLines}`
          const limits = { withinMs: recoveryMsMax, everyMs: 1000, state }
          await until(`all records have their effects with ${name}`, () => hasEffects(records), limits)
          const tookMs = Date.now() - promotedMs
          let slowCalls = 0
          tool.onLine((line) => void (slowCalls += Number(line === "slow")))
          await producer.send({ topic, value: "slow" })
          await tool.until("the slow handler has its effect", () => hasEffects(records + 1), undefined, 1000)
          const expected = readers.flatMap((reader) => [...values, "slow"].map((value) => `${reader} ${value}`)).sort()
          expectEqual(
            [(await effectsOf(id)).sort(), slowCalls],
            [expected, 1],
            `the effects and slow calls with ${name}`,
          )
          const isSent = async () => (await database.server.rows("TABLE ottla.ottla_outbox", id)).length === 0
          await until(`the outbox of ${name} is empty`, isSent, { everyMs: 1000 })
          const sent: string[] = []
          const all = { topics: [`${topic}-sent`], until: "latest", isolationLevel: "read_committed" } as const
          for await (const { value } of client.consumer(all)) sent.push(`${value}`)
          expectEqual(sent.sort(), expected, `the records of the outbox with ${name}`)
          return `${name}: ${Math.round(tookMs / 1000)} s`
        }),
      )
      const summary = results.map((result) => (result.status === "fulfilled" ? result.value : result.reason.message))
      if (results.some(({ status }) => status === "rejected")) throw new Error(summary.join("\n"))
      return `each record has one effect, after the promotion: ${summary.join(", ")}`
    } finally {
      await Promise.all(Array.from(tools.values(), (tool) => tool.kill()))
    }
  },
}
