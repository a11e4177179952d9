import assert from "node:assert/strict"
import { test } from "node:test"
import { type BrokerWorld, inBrokerWorld } from "../../programs/node/fixtures/broker-world.js"
import { ClientCore } from "../core.js"
import type { ClientOptions } from "../options/options.js"

interface Line {
  readonly level: "info" | "warn"
  readonly message: string
  readonly atMs: number
}

/** Creates a client and records its log lines. */
function talking(t: BrokerWorld, options: ClientOptions = {}): { client: ClientCore; lines: Line[] } {
  const lines: Line[] = []
  const beganMs = t.world.nowMs
  const keep = (level: Line["level"]) => (message: string) =>
    void lines.push({ level, message, atMs: t.world.nowMs - beganMs })
  const logger = { info: keep("info"), warn: keep("warn") }
  return { client: new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9092`, logger, ...options }), lines }
}

test("a client that cannot reach a broker logs one warning within three seconds, and one line when a broker responds", () =>
  inBrokerWorld(
    async (t) => {
      const { client, lines } = talking(t)
      const sent = client.producer().send({ topic: "t", value: "v" })
      const polled = client.consumer({ partitions: [{ topic: "t", partition: 0 }], from: "earliest" }).poll()
      await t.passTime(20_000)
      assert.equal(lines.length, 1)
      const [warning] = lines
      assert.equal(warning!.level, "warn")
      assert.match(warning!.message, /^no broker can be reached\. .*:9092: nothing listens there.*bootstrap/)
      assert.ok(warning!.atMs <= 3_000, `after ${warning!.atMs} ms`)
      await t.start()
      await Promise.all([sent, polled])
      assert.deepEqual(
        lines.slice(1).map(({ level, message }) => [level, message.replace(/\S+:9092/, "ADDRESS")]),
        [["info", "connected: ADDRESS responds"]],
      )
      await client.close()
    },
    { notStarted: true },
  ))

test("if the addresses do not respond, the warning appears as soon, with the address", () =>
  inBrokerWorld(async (t) => {
    await t.node.env.network.listen({ host: t.node.address, port: 7000 }, (connection) =>
      connection.receive({ buffer: () => Buffer.alloc(1024), received: () => {}, ended: () => {}, closed: () => {} }),
    )
    const { client, lines } = talking(t, { bootstrap: `${t.node.address}:7000,${t.node.address}:7001` })
    const listed = client.admin({ timeout: 10_000 }).listTopics()
    listed.catch(() => {})
    await t.passTime(3_000)
    assert.equal(lines.length, 1)
    assert.match(lines[0]!.message, /^no broker can be reached\. \S+:7000: it has not responded yet/)
    await client.close()
  }))

test("a client whose brokers respond logs nothing", () =>
  inBrokerWorld(async (t) => {
    const { client, lines } = talking(t)
    await client.producer().send({ topic: "t", value: "v" })
    await client.consumer({ topics: ["t"], from: "earliest" }).poll()
    await t.passTime(10_000)
    assert.deepEqual(lines, [])
    await client.close()
  }))
