import assert from "node:assert/strict"
import { EventEmitter } from "node:events"
import { test } from "node:test"
import { simulate, type World } from "../../core/sim/world.js"
import type { NewPool, Queryable, SqlValue } from "./database.js"
import { driverOf } from "./driver.js"
import type { Wait } from "./watch.js"

const never = new Promise<never>(() => {})

/** A pool of `pg` before servers that can vanish. The statement "hang" runs until its connection ends. */
function siteIn(world: World, { hasPooler = false } = {}) {
  const site = { server: 1 as number | undefined, statements: [] as string[], clients: [] as Client[] }
  class Client extends EventEmitter {
    readonly server = site.server
    readonly pid = site.clients.push(this)
    readonly processID = hasPooler ? -1 : this.pid
    readonly #destroyed = new Promise<never>((_, reject) => this.once("destroyed", reject))
    readonly connection = { stream: { destroy: (error?: Error) => void (error && this.emit("destroyed", error)) } }
    isClosed = false
    _connecting = true
    async connect(): Promise<this> {
      await this.query("connect")
      this._connecting = false
      return this
    }
    async query(text: string, [asked]: SqlValue[] = []): Promise<{ rows: unknown[] }> {
      if (this.server === undefined || this.server !== site.server || text === "hang") return this.#destroyed
      if (/^\w+$/.test(text)) site.statements.push(text)
      if (text.includes("AS server")) return { rows: [{ server: `${this.server}` }] }
      if (!text.includes("pg_stat_activity")) return { rows: [{ backend: `${this.pid} ${this.server}` }] }
      const lost = asked!.split(",").filter((backend) => backend !== "" && !backend.endsWith(` ${site.server}`))
      return { rows: lost.map((backend) => ({ backend })) }
    }
    release(isClosed = false): void {
      this.isClosed = isClosed
      if (!isClosed) idle.push(this)
    }
    async end(): Promise<void> {}
  }
  const idle: Client[] = []
  const connect = async () => idle.pop() ?? new Client().connect()
  const pool = { Client, _clients: site.clients, on() {}, totalCount: 0, waitingCount: 0, connect }
  const library = {
    rows: async (text: string, values: SqlValue[]) => (await (await connect()).query(text, values)).rows,
    transaction: async (work: (tx: unknown) => Promise<void>) => work(await connect()),
  }
  const { env } = world.addNode("a")
  const pools: { isEnded: boolean }[] = []
  const parts: { close(): Promise<void> }[] = []
  /** All its work has one connection. */
  function newPool(): NewPool<unknown> {
    const [client, state] = [new Client(), { isEnded: false }]
    pools.push(state)
    return {
      rows: async (text, values) => (await client.query(text, values)).rows,
      transaction: (work) => client.query("BEGIN").then(() => work(client)),
      newPool,
      end: async () => (state.isEnded = true),
    }
  }
  return Object.assign(site, {
    pool: driverOf(pool as never, env),
    library: driverOf(library, env),
    replaceable: () => driverOf(newPool(), env, (part) => parts.push(part)),
    openPools: () => pools.flatMap(({ isEnded }, at) => (isEnded ? [] : at)),
    close: () => parts[0]!.close(),
  })
}

function inSite(story: (site: ReturnType<typeof siteIn>, world: World) => Promise<void>, hasPooler = false) {
  return async (): Promise<void> => void (await simulate(1, (world) => story(siteIn(world, { hasPooler }), world)))
}

function outcomeOf(work: PromiseLike<unknown>): { text: string } {
  const outcome = { text: "waits" }
  work.then(
    () => (outcome.text = "done"),
    (error: Error) => (outcome.text = error.message),
  )
  return outcome
}

const hang = async (tx: unknown): Promise<void> => void (await (tx as Queryable).query("hang"))

/** Names its server process first, as an attempt of `once` does. */
const hangIn =
  (backend: string) =>
  (tx: unknown, wait?: Wait): Promise<void> => {
    wait!.allow(backend)
    return hang(tx)
  }

test(
  "a slow transaction and a slow statement are left alone until another server responds, and then closed",
  inSite(async (site, world) => {
    const outcomes = [site.pool.transaction(hang), site.pool.rows("hang", [])].map(outcomeOf)
    await world.sleep(600_000)
    site.server = undefined
    await world.sleep(60_000)
    assert.deepEqual(outcomes, [{ text: "waits" }, { text: "waits" }])
    assert.equal(world.logLines.filter(({ level }) => level === "warn").length, 1)
    site.server = 2
    await world.sleep(5001)
    for (const { text } of outcomes) assert.match(text, /has lost the connection/)
    assert.equal(site.clients.filter(({ isClosed }) => isClosed).length, 2)
  }),
)

for (const hasPooler of [false, true])
  test(
    `a transaction that gets a lost connection begins on another one, ${hasPooler ? "with" : "without"} a pooler`,
    inSite(async (site, world) => {
      await site.pool.rows("first", [])
      site.server = 2
      const outcome = outcomeOf(site.pool.transaction(async (tx) => void (await (tx as Queryable).query("work"))))
      await world.sleep(15_001)
      assert.deepEqual([outcome.text, ...site.statements.slice(-3)], ["done", "BEGIN", "work", "COMMIT"])
    }, hasPooler),
  )

test(
  "behind a pooler, a transaction is judged only by its own server process, and a statement by its time",
  inSite(async (site, world) => {
    const named = site.pool.transaction(hangIn("7 1"))
    const outcomes = [site.pool.transaction(hang), named, site.pool.rows("hang", [])].map(outcomeOf)
    await world.sleep(1)
    site.server = 2
    await world.sleep(20_000)
    assert.match(outcomes.map(({ text }) => text).join("\n"), /^waits\n.*lost the connection.*\n.*within 15000 ms/)
  }, true),
)

test(
  "a connection that is being opened to the vanished server gives up its place in the pool",
  inSite(async (site, world) => {
    site.server = undefined
    const outcome = outcomeOf(site.pool.transaction(hang))
    await world.sleep(60_000)
    assert.equal(outcome.text, "waits")
    site.server = 2
    await world.sleep(10_001)
    assert.match(outcome.text, /no response, although later ones have/)
  }),
)

test(
  "with another library, each wait of an attempt ends, and a slow handler waits while its server has it",
  inSite(async (site, world) => {
    const handler = outcomeOf(site.library.transaction(hangIn("1 1"), never))
    await world.sleep(600_000)
    site.server = undefined
    const outcomes = [site.library.transaction(hang, never), site.library.rows("any", [])].map(outcomeOf)
    await world.sleep(20_001)
    for (const { text } of outcomes) assert.match(text, /has not responded/)
    assert.equal(handler.text, "waits")
    site.server = 2
    await world.sleep(5001)
    assert.match(handler.text, /has lost the connection/)
  }),
)

test(
  "with newPool, a pool of lost connections is replaced as soon as another server responds, and not before",
  inSite(async (site, world) => {
    const driver = site.replaceable()
    const handler = outcomeOf(driver.transaction(hangIn("1 1"), never))
    await world.sleep(61_000)
    assert.deepEqual([handler.text, site.openPools()], ["waits", [0]])
    site.server = 2
    const beginning = outcomeOf(driver.transaction(hang, never))
    await world.sleep(5000)
    assert.match(`${handler.text}\n${beginning.text}`, /lost the connection.*\n.*has another server/)
    await driver.rows("next", [])
    assert.equal(site.openPools().length, 2)
  }),
)

test(
  "a new pool is ended after its last transaction, when it is replaced or the client closes",
  inSite(async (site, world) => {
    const driver = site.replaceable()
    await driver.rows("first", [])
    for (const server of [2, 3]) {
      site.server = server
      const statement = outcomeOf(driver.rows("lost", []))
      await world.sleep(10_001)
      assert.match(statement.text, /has another server/)
      assert.deepEqual(site.openPools(), [0, server - 1])
    }
    const running = driver.transaction(() => world.sleep(1000))
    await site.close()
    assert.deepEqual(site.openPools(), [0, 2])
    await running
    assert.deepEqual(site.openPools(), [0])
  }),
)
