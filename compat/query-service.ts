/**
 * Kills two instances of the query service with kill -9 while orders arrive, and compares their tables with a
 * recomputation. Between the kills, each row of a pull query must be the result of the first orders of its key.
 */
import { rmSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import { isDeepStrictEqual } from "node:util"
import { Client } from "../src/client/index.js"
import { freePort } from "../verify/harness/free-port.js"
import { askSql, queryPids, startQueryService } from "../verify/harness/query-service.js"
import type { RunningTool } from "../verify/harness/running-tool.js"
import { until } from "../verify/harness/until.js"
import type { Check, CheckContext } from "./check.js"
import { SeededRandom } from "./random.js"
import { RestartableBroker } from "./restartable-broker.js"
import { expect, expectEqual, temporaryDirectory } from "./work.js"

const brokerSettings = {
  "offsets.topic.num.partitions": "2",
  "transaction.state.log.num.partitions": "2",
  "transaction.abort.timed.out.transaction.cleanup.interval.ms": "1000",
  "group.streams.min.session.timeout.ms": "6000",
  "group.streams.session.timeout.ms": "6000",
  "group.streams.min.heartbeat.interval.ms": "500",
  "group.streams.heartbeat.interval.ms": "500",
  // Results and changelogs are compacted during the run.
  "log.roll.ms": "10000",
  "log.cleaner.backoff.ms": "2000",
}

/** The second query has a repartition topic. */
const statements = `
  CREATE STREAM orders (customer STRING KEY, item STRING, amount BIGINT) WITH (KAFKA_TOPIC = 'orders', PARTITIONS = 4);
  CREATE TABLE customers AS SELECT customer AS id, COUNT(*) AS n, SUM(amount) AS total FROM orders GROUP BY customer;
  CREATE TABLE items AS SELECT item AS id, COUNT(*) AS n, SUM(amount) AS total FROM orders GROUP BY item;`
const tables = ["customers", "items"] as const

class Orders {
  /** By key, the sum after each of its orders. */
  readonly sums = { customers: new Map<string, number[]>(), items: new Map<string, number[]>() }
  count = 0
  isWriting = true

  async write(client: Client, random: SeededRandom): Promise<void> {
    const producer = client.producer()
    const order = (): { topic: string; key: string; value: string } => {
      const [keys, amount] = [{ customers: `c${random.int(300)}`, items: `i${random.int(100)}` }, 1 + random.int(1000)]
      for (const table of tables) {
        const sums = this.sums[table].get(keys[table]) ?? []
        sums.push((sums.at(-1) ?? 0) + amount)
        this.sums[table].set(keys[table], sums)
      }
      this.count++
      return { topic: "orders", key: keys.customers, value: JSON.stringify({ item: keys.items, amount }) }
    }
    while (this.isWriting) await Promise.all([producer.sendAll(Array.from({ length: 20 }, order)), sleep(50)])
  }
}

async function expectRecomputed(port: number, orders: Orders): Promise<void> {
  for (const table of tables) {
    const expected = new Map([...orders.sums[table]].map(([id, sums]) => [id, [sums.length, sums.at(-1)]]))
    const isEqual = async (): Promise<boolean> => {
      const { rows, notes } = await askSql(port, `SELECT * FROM ${table}`)
      return (
        notes.length === 0 && isDeepStrictEqual(new Map(rows.map(({ ID, N, TOTAL }) => [ID, [N, TOTAL]])), expected)
      )
    }
    await until(`${table} equals the recomputation, without a note`, isEqual, { everyMs: 500 })
  }
}

async function killLoop(against: CheckContext["against"], kills: number): Promise<string> {
  const seed = Date.now() % 1_000_000_007
  const random = new SeededRandom(seed)
  const directory = temporaryDirectory("queries")
  const broker = await RestartableBroker.start({ against, brokerSettings })
  const ports = [await freePort(), await freePort()]
  const folderOf = (index: number): string => join(directory, String(index))
  const start = (index: number): Promise<RunningTool> =>
    startQueryService(broker.bootstrap, ports[index]!, ["--state-dir", folderOf(index)])
  const orders = new Orders()
  const counts = new Map<unknown, number>()
  let pulls = 0
  const counted = async (): Promise<number> => {
    pulls++
    const { rows } = await askSql(ports[pulls % 2]!, "SELECT * FROM customers")
    expect(rows.length >= counts.size, "a pull query lacks rows")
    for (const { ID, N, TOTAL } of rows) {
      expectEqual(TOTAL, orders.sums.customers.get(String(ID))![Number(N) - 1], `the sum of ${N} orders of ${ID}`)
      expect(Number(N) >= (counts.get(ID) ?? 0), `the count of ${ID} has decreased`)
      counts.set(ID, Number(N))
    }
    return rows.reduce((sum, { N }) => sum + Number(N), 0)
  }
  return broker.during(async () => {
    await using client = new Client({ bootstrap: broker.bootstrap, logger: {} })
    const instances = [await start(0), await start(1)]
    try {
      await askSql(ports[0]!, statements)
      const writing = orders.write(client, new SeededRandom(seed + 1))
      writing.catch(() => {})
      for (let kill = 0; kill < kills; kill++) {
        // In the other rounds, queries may still start or restore.
        const awaited = kill === 0 || random.int(3) > 0 ? orders.count : 0
        const state = (): string => instances.map(({ lastLines }) => lastLines).join("\n")
        await until("the orders are counted", async () => (await counted()) >= awaited, { everyMs: 300, state })
        await sleep(random.int(1000))
        const index = random.int(2)
        instances[index]!.expectAlive()
        if (random.int(2) === 0) for (const pid of queryPids(instances[index]!)) process.kill(pid, "SIGKILL")
        await instances[index]!.kill()
        if (kill % 15 === 3) rmSync(folderOf(index), { recursive: true, force: true, maxRetries: 5 })
        instances[index] = await start(index)
      }
      orders.isWriting = false
      await writing
      for (const port of ports) await expectRecomputed(port, orders)
      await Promise.all(instances.map((each) => each.stop()))
      return `${kills} kills, ${orders.count} orders, ${pulls} pull queries: both tables equal the recomputation at both instances (seed ${seed})`
    } finally {
      orders.isWriting = false
      await Promise.all(instances.map((each) => each.kill()))
    }
  })
}

export const queryServiceChecks: readonly Check[] = [
  {
    name: "query-service-kills",
    about: "two instances of ottla query-service",
    needsBroker: false,
    run: ({ against }) => killLoop(against, 50),
  },
  {
    name: "query-service-kafka",
    about: "two instances of ottla query-service, with Apache Kafka",
    needsBroker: false,
    run: () => killLoop("kafka", 5),
  },
]
