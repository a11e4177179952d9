/** Runs one load of `main.ts`, and prints its figures as JSON: BOOTSTRAP DATABASE_URL SYSTEM LOAD ROWS. */
import { createRequire } from "node:module"
import { resolve } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import pg from "pg"
import { Client, type ConsumerRecord } from "../../src/client/index.js"
import { postgres } from "../../src/client/postgres/index.js"
import { until } from "../../verify/harness/until.js"

const [bootstrap, connectionString, systemName, load, rows] = process.argv.slice(2) as [
  string,
  string,
  string,
  string,
  string,
]
const topic = `${load}-${rows}`
const [writers, fillMs] = [8, 10_000]
const steady = { everyMs: 5, warmUp: 1000, measured: 3000 } as const
const padding = "x".repeat(175)
const pool = new pg.Pool({ connectionString, max: 20 })

interface System {
  send(tx: pg.PoolClient, id: number): Promise<unknown>
  handle(handler: (id: number) => void): Promise<unknown>
  empty(): Promise<unknown>
}

async function ottla(): Promise<System> {
  const client = new Client({ bootstrap })
  const store = postgres(client, pool)
  await store.createTables()
  await client.admin().createTopics([{ name: topic, partitions: 6 }])
  return {
    send: (tx, id) => store.outbox(tx).send({ topic, key: `${id}`, value: JSON.stringify({ id, padding }) }),
    handle(handler) {
      const consumer = client.consumer({ group: topic, topics: [topic], from: "earliest" })
      void store.relay().run()
      void consumer.run(store.once(({ key }) => handler(Number(key))))
      return until("the consumer works", () => consumer.status.state === "working")
    },
    empty() {
      void store.relay().run()
      return until(
        "it is empty",
        async () => (await pool.query("SELECT max(id) FROM ottla_outbox")).rows[0].max === null,
      )
    },
  }
}

async function boss(): Promise<System> {
  const { PgBoss } = createRequire(resolve("package.json"))("pg-boss")
  const queue = await new PgBoss(connectionString).start()
  await queue.createQueue(topic)
  const batchSize = 5000
  return {
    send: (tx, id) => queue.send(topic, { id, padding }, { db: { executeSql: tx.query.bind(tx) } }),
    handle: (handler) =>
      queue.work(topic, { batchSize, pollingIntervalSeconds: 0.5 }, async (jobs: { data: { id: number } }[]) => {
        for (const { data } of jobs) handler(data.id)
      }),
    async empty() {
      for (;;) {
        const jobs: { id: string }[] = await queue.fetch(topic, { batchSize })
        if (jobs.length === 0) return
        await queue.complete(
          topic,
          jobs.map(({ id }) => id),
        )
      }
    },
  }
}

const system = await (systemName === "ottla" ? ottla() : boss())
const committedMs: number[] = []

async function write(id: number): Promise<void> {
  const tx = await pool.connect()
  await tx.query("BEGIN")
  await system.send(tx, id)
  committedMs[id] = performance.now()
  await tx.query("COMMIT")
  tx.release()
}

async function emptyingRate(count: number): Promise<number> {
  const beganMs = performance.now()
  await system.empty()
  return (1000 * count) / (performance.now() - beganMs)
}

const loads: Readonly<Record<string, () => Promise<number[]>>> = {
  async fill() {
    let count = 0
    const endMs = performance.now() + fillMs
    const writer = async (): Promise<void> => {
      while (performance.now() < endMs) await write(count++)
    }
    await Promise.all(Array.from({ length: writers }, writer))
    return [(1000 * count) / fillMs, await emptyingRate(count)]
  },
  async latency() {
    const times: number[] = []
    await system.handle((id) => id >= steady.warmUp && times.push(performance.now() - committedMs[id]!))
    for (let id = 0, beganMs = performance.now(); id < steady.warmUp + steady.measured; id++) {
      await sleep(Math.max(0, beganMs + id * steady.everyMs - performance.now()))
      void write(id)
    }
    await until("all events are handled", () => times.length >= steady.measured)
    times.sort((a, b) => a - b)
    return [0.5, 0.99].map((share) => times[Math.floor(share * times.length)]!)
  },
  /** The rates with `once`, with batches and a statement for each record, and with one statement for each batch. */
  async rebuild() {
    const client = new Client({ bootstrap })
    const store = postgres(client, pool)
    await store.transaction(async (tx) => {
      for (let id = 0; id < Number(rows); id++) await system.send(tx, id)
    })
    await system.empty()
    await pool.query("CREATE TABLE sums (key text PRIMARY KEY, n int)")
    const keyOf = ({ partition, key }: ConsumerRecord): string => `${partition} ${Number(key) % 1000}`
    const merge = "ON CONFLICT (key) DO UPDATE SET n = sums.n + excluded.n"
    const add = (record: ConsumerRecord, tx: pg.PoolClient) =>
      tx.query(`INSERT INTO sums VALUES ($1, 1) ${merge}`, [keyOf(record)])
    const handlers = [
      store.once(add),
      store.onceInBatches(async (records, tx) => {
        for (const record of records) await add(record, tx)
      }),
      store.onceInBatches((records, tx) =>
        tx.query(`INSERT INTO sums SELECT key, count(*) FROM unnest($1::text[]) key GROUP BY key ${merge}`, [
          records.map(keyOf),
        ]),
      ),
    ]
    const rates: number[] = []
    for (const [at, handler] of handlers.entries()) {
      const beganMs = performance.now()
      const reader = { group: `${topic}-${at}`, groupProtocol: "consumer", from: "earliest", until: "latest" } as const
      await client.consumer({ ...reader, topics: [topic] }).run(handler)
      rates.push((1000 * Number(rows)) / (performance.now() - beganMs))
      const [{ sum }] = (await pool.query("WITH old AS (DELETE FROM sums RETURNING n) SELECT sum(n) FROM old")).rows
      if (sum !== rows) throw new Error(`the read model has ${sum} of ${rows} events`)
    }
    return rates
  },
  async backlog() {
    await write(0)
    await pool.query(
      `INSERT INTO ottla_outbox (topic, key, value, headers, timestamp_ms)
      SELECT topic, n::text::bytea, value, headers, timestamp_ms FROM ottla_outbox, generate_series(2, $1::int) AS n`,
      [rows],
    )
    return [await emptyingRate(Number(rows)), process.resourceUsage().maxRSS / 1000]
  },
}

process.stdout.write(`${JSON.stringify(await loads[load]!())}\n`, () => process.exit(0))
