/**
 * Kills and freezes two instances of `billing.ts`, their broker and their database, while eight writers store payments.
 *
 * The amounts of an account are 1, 2, 3 and so on in the order of their commits. The topic and the read model must have
 * them in this order, and each must have one job. One instance uses PgBouncer.
 */
import { setTimeout as sleep } from "node:timers/promises"
import { fileURLToPath } from "node:url"
import pg from "pg"
import { Client } from "../../src/client/index.js"
import { postgres, type PostgresStore } from "../../src/client/postgres/index.js"
import { RunningTool } from "../../verify/harness/running-tool.js"
import { until } from "../../verify/harness/until.js"
import type { Check } from "../check.js"
import { SeededRandom } from "../random.js"
import { RestartableBroker } from "../restartable-broker.js"
import { succeeded } from "../upgrade/stage.js"
import { expect, expectEqual, start } from "../work.js"
import { PostgresServer } from "./server.js"

const faults = 50
const writers = 8
const accounts = 20
const writeEveryMs = 200
const longTransactionMs = 4000
/** The last one outlasts a lease and a session. */
const freezesMs = [500, 2000, 7000]

type Store = PostgresStore<pg.PoolClient>
type Payment = Readonly<Record<string, unknown>>

const pay = (store: Store, account: string, beforeCommit: () => unknown): Promise<void> =>
  store
    .transaction(async (tx) => {
      const text =
        "INSERT INTO accounts VALUES ($1, 1) ON CONFLICT (name) DO UPDATE SET last = accounts.last + 1 RETURNING last"
      const { rows } = await tx.query(text, [account])
      await store.outbox(tx).send({ topic: "payments", key: account, value: `${rows[0].last}` })
      await beforeCommit()
    })
    // The table of the accounts shows whether it was committed.
    .catch(() => {})

async function write(store: Store, random: SeededRandom, signal: AbortSignal): Promise<void> {
  const repeat = async (step: () => Promise<void>): Promise<void> => {
    for (; !signal.aborted; await sleep(writeEveryMs)) await step()
  }
  const usual = () => pay(store, `${random.int(accounts)}`, () => expect(random.int(10) > 0, "a rollback"))
  const long = () => pay(store, "long", () => sleep(longTransactionMs))
  await Promise.all([...Array.from({ length: writers }, () => repeat(usual)), repeat(long)])
}

/** Returns the sum. */
function expectInOrder(what: string, payments: readonly Payment[]): number {
  const last = new Map<unknown, number>()
  for (const { account, amount } of payments) {
    expectEqual(amount, (last.get(account) ?? 0) + 1, `${what}: the next amount of account ${account}`)
    last.set(account, amount as number)
  }
  return payments.reduce((sum, { amount }) => sum + (amount as number), 0)
}

async function judge(client: Client, server: PostgresServer, state: () => string): Promise<string> {
  const source = (
    await server.rows("SELECT sum(last)::int AS count, sum(last * (last + 1) / 2)::int FROM accounts")
  )[0]!
  const isDone = `SELECT 1 WHERE (SELECT count(*) FROM effects) >= 2 * ${source.count} AND NOT EXISTS (TABLE ottla_outbox)`
  await until("all payments are handled", async () => (await server.rows(isDone)).length > 0, { everyMs: 500, state })
  const records: Payment[] = []
  const consumer = client.consumer({ topics: ["payments"], until: "latest", isolationLevel: "read_committed" })
  for await (const { key, value } of consumer) records.push({ account: `${key}`, amount: Number(value) })
  const sums = Object.entries({
    topic: records,
    "read model": await server.rows("SELECT * FROM effects WHERE kind = 'read model' ORDER BY id"),
    jobs: await server.rows("SELECT * FROM effects WHERE kind = 'jobs' ORDER BY amount"),
  }).map(([what, payments]) => [what, expectInOrder(what, payments)] as const)
  for (const [what, sum] of sums) expectEqual(sum, source.sum, `the sum in the ${what}`)
  for (const group of ["balances", "receipts"])
    expectEqual(await client.deadLetters({ group }).count(), 0, `the dead letters of ${group}`)
  return `${faults} faults, ${source.count} payments; sums: source ${source.sum}, ${sums.map((each) => each.join(" ")).join(", ")}`
}

async function disturb(broker: RestartableBroker, server: PostgresServer): Promise<string> {
  const random = new SeededRandom(1)
  await using client = new Client({ bootstrap: broker.bootstrap })
  const store = postgres(client, new pg.Pool({ connectionString: server.url, allowExitOnIdle: true }))
  await Promise.all([store.createTables(), store.createTables()])
  await server.rows(`CREATE TABLE accounts (name text PRIMARY KEY, last int);
    CREATE TABLE effects (kind text, account text, amount int, id serial)`)
  succeeded(await client.admin().createTopics(["payments", "receipts"].map((name) => ({ name, partitions: 4 }))))
  const urls = [server.url, await server.startBouncer()]
  const program = fileURLToPath(new URL("./billing.js", import.meta.url))
  const startInstance = (url: string): RunningTool =>
    new RunningTool("billing", start(process.execPath, [program, broker.bootstrap, url]))
  const instances = urls.map(startInstance)
  const targets = [
    broker,
    server,
    ...urls.map((url, index) => ({
      signal: (signal: NodeJS.Signals) => instances[index]!.child.kill(signal),
      async killAndStart() {
        await instances[index]!.kill()
        instances[index] = startInstance(url)
      },
    })),
  ]
  const state = (): string => instances.map(({ lastLines }) => lastLines).join("\n\n")
  const handled = async (): Promise<unknown> => (await server.rows("SELECT max(id) FROM effects"))[0]!.max
  const over = new AbortController()
  const writing = write(store, new SeededRandom(2), over.signal)
  try {
    for (let fault = 0; fault < faults; fault++) {
      // Every second fault hits a working service, and the others its recovery.
      const before = fault % 2 === 0 ? await handled() : undefined
      await until("the service works", async () => (await handled()) !== before, { everyMs: 200, state })
      await sleep(random.int(500))
      for (const instance of instances) instance.expectAlive()
      const target = targets[random.int(targets.length)]!
      if (random.int(2) === 0) await target.killAndStart()
      else {
        target.signal("SIGSTOP")
        await sleep(freezesMs[random.int(freezesMs.length)])
        target.signal("SIGCONT")
      }
    }
    over.abort()
    await writing
    return await judge(client, server, state)
  } finally {
    over.abort()
    await Promise.all(instances.map((instance) => instance.kill()))
  }
}

export const postgresKills: Check = {
  name: "postgres-kills",
  about: "PostgreSQL, PgBouncer and pg",
  needsBroker: false,
  async run({ against }) {
    await using server = await PostgresServer.start()
    const broker = await RestartableBroker.start({ against, brokerSettings: {} })
    return await broker.during(() => disturb(broker, server))
  },
}
