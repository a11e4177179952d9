/**
 * Kills and freezes two instances of `billing.ts`, their broker and their database, while eight writers store payments.
 * The service begins with release 0.4, and is stopped for the migration of its tables. Then two databases are restored,
 * and one instance freezes for good.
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
import { buildRelease, importFrom, releases } from "../../verify/promises/releases.js"
import type { Check } from "../check.js"
import { SeededRandom } from "../random.js"
import { RestartableBroker } from "../restartable-broker.js"
import { succeeded } from "../upgrade/stage.js"
import { expect, expectEqual, repository, start } from "../work.js"
import { PostgresServer } from "./server.js"

const faultsPerStep = 10
const databases = ["source", "model", "jobs"]
const otherJobsMsMax = 5000
const waitingRowsMin = 50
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

async function judge(
  client: Client,
  server: PostgresServer,
  restoredRows: number,
  state: () => string,
): Promise<string> {
  const totals = "SELECT sum(last)::int AS count, sum(last * (last + 1) / 2)::int FROM accounts"
  const source = (await server.rows(totals, "source"))[0]!
  const effects = (database: string, order: string) =>
    server.rows(`SELECT * FROM effects WHERE account <> 'other' ORDER BY ${order}`, database)
  for (const database of ["model", "jobs"]) {
    const isDone = async () => (await effects(database, "id")).length >= Number(source.count)
    await until(`all payments are in ${database}`, isDone, { everyMs: 500, state })
  }
  const records = new Map<string, Payment>()
  let count = 0
  const consumer = client.consumer({ topics: ["payments"], until: "latest", isolationLevel: "read_committed" })
  for await (const { partition, offset, key, value, headers } of consumer) {
    // The rows of 0.4 have no event id.
    records.set(`${headers[0]?.value ?? [partition, offset]}`, { account: `${key}`, amount: Number(value) })
    count++
  }
  const resent = count - records.size
  expect(resent > 0 && resent <= restoredRows, `${resent} records are doubled, and the backup had ${restoredRows} rows`)
  const sums = Object.entries({
    topic: [...records.values()],
    "read model": await effects("model", "id"),
    jobs: await effects("jobs", "amount"),
  }).map(([what, payments]) => [what, expectInOrder(what, payments)] as const)
  for (const [what, sum] of sums) expectEqual(sum, source.sum, `the sum in the ${what}`)
  for (const group of ["balances", "receipts"])
    expectEqual(await client.deadLetters({ group }).count(), 0, `the dead letters of ${group}`)
  return `${source.count} payments, ${resent} sent again; sums: source ${source.sum}, ${sums.map((each) => each.join(" ")).join(", ")}`
}

class Service {
  readonly #random = new SeededRandom(1)
  readonly #instances: RunningTool[] = []
  readonly #roots: string[] = []
  #writing = { over: new AbortController(), ended: Promise.resolve() }

  constructor(
    private readonly broker: RestartableBroker,
    private readonly server: PostgresServer,
    private readonly urls: readonly string[],
    private readonly source: Store,
  ) {}

  readonly state = (): string => this.#instances.map(({ lastLines }) => lastLines).join("\n\n")

  async start(index: number, root = this.#roots[index]!): Promise<void> {
    const program = fileURLToPath(new URL("./billing.js", import.meta.url))
    await this.#instances[index]?.kill()
    this.#roots[index] = root
    const child = start(process.execPath, [program, root, this.broker.bootstrap, this.urls[index]!])
    this.#instances[index] = new RunningTool("billing", child)
  }

  startWriters(source = this.source): void {
    const over = new AbortController()
    this.#writing = { over, ended: write(source, new SeededRandom(2), over.signal) }
  }

  stopWriters(): Promise<void> {
    this.#writing.over.abort()
    return this.#writing.ended
  }

  async #works(): Promise<void> {
    const handled = async () => (await this.server.rows("SELECT max(id) FROM effects", "model"))[0]!.max
    const before = await handled()
    await until("the service works", async () => (await handled()) !== before, { everyMs: 200, state: this.state })
  }

  async disturb(count: number): Promise<void> {
    const random = this.#random
    const instances = this.urls.map((_, index) => ({
      signal: (signal: NodeJS.Signals) => this.#instances[index]!.child.kill(signal),
      killAndStart: () => this.start(index),
    }))
    const targets = [this.broker, this.server, ...instances]
    for (let fault = 0; fault < count; fault++) {
      // Every second fault hits a working service, and the others its recovery.
      if (fault % 2 === 0) await this.#works()
      await sleep(random.int(500))
      for (const instance of this.#instances) instance.expectAlive()
      const target = targets[random.int(targets.length)]!
      if (random.int(2) === 0) await target.killAndStart()
      else {
        target.signal("SIGSTOP")
        await sleep(freezesMs[random.int(freezesMs.length)])
        target.signal("SIGCONT")
      }
    }
    await this.#works()
  }

  async #waiting(): Promise<number> {
    return (await this.server.rows("SELECT id FROM ottla_outbox", "source")).length
  }

  /** Ends the instances first, so that rows stay in the outbox. */
  async stop(): Promise<void> {
    await Promise.all(this.#instances.map((instance) => instance.kill()))
    await until("rows wait", async () => (await this.#waiting()) >= waitingRowsMin, { everyMs: 200 })
    await this.stopWriters()
  }

  /** Returns the number of rows that are sent again. The writers rest, because their payments would be lost. */
  async restoreSource(): Promise<number> {
    const { broker, server, state } = this
    broker.signal("SIGSTOP")
    await until("rows wait", async () => (await this.#waiting()) >= waitingRowsMin, { everyMs: 200 })
    await this.stopWriters()
    const [restore, count] = [await server.backup("source"), await this.#waiting()]
    broker.signal("SIGCONT")
    await until("they are sent", async () => (await this.#waiting()) === 0, { everyMs: 200, state })
    await restore()
    this.startWriters()
    return count
  }

  /** Returns the longest wait of the jobs that are sent until the frozen transactions have ended. */
  async freezeForGood(client: Client): Promise<number> {
    const { server, state } = this
    const [frozen, producer] = [this.#instances[1]!, client.producer()]
    const hasBoth = async () =>
      (await client.admin().describeGroups(["balances", "receipts"])).every(
        (each) => each.error === undefined && each.members.length === 2,
      )
    await until("the groups have only the two instances", hasBoth, { everyMs: 500, state })
    frozen.child.kill("SIGUSR2")
    await frozen.printed(/^frozen/m)
    const frozenAt = new Date().toISOString()
    const open = `SELECT 1 FROM pg_stat_activity WHERE datname <> 'source' AND backend_xid IS NOT NULL AND xact_start < '${frozenAt}'`
    let [count, longestMs] = [0, 0]
    const sendOther = async (): Promise<boolean> => {
      const beganMs = performance.now()
      await producer.send({ topic: "receipts", key: "other", partition: count % 4, value: `${++count}` })
      const done = `SELECT 1 FROM effects WHERE account = 'other' AND amount = ${count}`
      await until("another job is done", async () => (await server.rows(done, "jobs")).length > 0, {
        everyMs: 50,
        state,
      })
      longestMs = Math.max(longestMs, performance.now() - beganMs)
      return (await server.rows(open)).length === 0
    }
    await until("the frozen transactions have ended", sendOther, { everyMs: 200, withinMs: 90_000, state })
    return Math.round(longestMs)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#writing.over.abort()
    await Promise.all(this.#instances.map((instance) => instance.kill()))
  }
}

async function disturb(broker: RestartableBroker, server: PostgresServer): Promise<string> {
  const old = await buildRelease(releases.find((each) => each.startsWith("b8909f4"))!)
  const oldPostgres = await importFrom<{ postgres: typeof postgres; tablesSql: string }>(old, "dist/postgres.mjs")
  const { Client: OldClient } = await importFrom<{ Client: typeof Client }>(old, "dist/client.mjs")
  await using client = new Client({ bootstrap: broker.bootstrap })
  await using oldClient = new OldClient({ bootstrap: broker.bootstrap })
  const poolOf = (name: string) => new pg.Pool({ connectionString: server.urlOf(name), allowExitOnIdle: true })
  const stores = databases.map((name) => postgres(client, poolOf(name)))
  const own = `CREATE TABLE accounts (name text PRIMARY KEY, last int);
    CREATE TABLE effects (account text, amount int, id serial)`
  for (const name of databases)
    await server.createDatabase(name).then(() => server.rows(oldPostgres.tablesSql + own, name))
  succeeded(await client.admin().createTopics(["payments", "receipts"].map((name) => ({ name, partitions: 4 }))))
  await using service = new Service(broker, server, [server.url, await server.startBouncer()], stores[0]!)
  let restoreModel!: () => Promise<void>
  let restoredRows = 0
  const startAll = (root: string, source?: Store) =>
    Promise.all([service.start(0, root), service.start(1, root), service.startWriters(source)])
  const steps = [
    () => startAll(old, oldPostgres.postgres(oldClient, poolOf("source"))),
    async () => {
      await service.stop()
      await Promise.all([...stores, ...stores].map((store) => store.createTables()))
      await startAll(repository)
    },
    async () => (restoredRows = await service.restoreSource()),
    async () => (restoreModel = await server.backup("model")),
    () => restoreModel(),
  ]
  for (const step of steps) await step().then(() => service.disturb(faultsPerStep))
  const waitedMs = await service.freezeForGood(client)
  await service.stopWriters()
  const sums = await judge(client, server, restoredRows, service.state)
  expect(waitedMs <= otherJobsMsMax, `beside the frozen instance, a job has waited for ${waitedMs} ms`)
  return `${steps.length * faultsPerStep} faults, other jobs waited ${waitedMs} ms at most; ${sums}`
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
