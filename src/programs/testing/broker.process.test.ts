import assert from "node:assert/strict"
import { spawnSync } from "node:child_process"
import { mkdtempSync, readdirSync, rmSync } from "node:fs"
import { connect } from "node:net"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { test } from "node:test"
import { collectGarbage } from "../../../verify/harness/live-memory.js"
import { isLong } from "../../../verify/harness/series.js"
import { hangMs } from "../../../verify/harness/until.js"
import { Client } from "../../client/index.js"
import { createNodeEnv } from "../../core/env/node/index.js"
import { deferred } from "../../core/env/waiting.js"
import { WireClient } from "../../core/net/wire-client.js"
import { apiVersions } from "../../core/protocol/messages/api-versions.js"
import { createBroker as createBrokerIn } from "./create-broker.js"
import { createBroker } from "./index.js"
import { createRealWorld, type RealWorld } from "./real-world.js"

const values = (records: readonly { readonly value: Buffer | null }[]): string[] =>
  records.map(({ value }) => String(value))

test("a broker serves its clients in memory", async () => {
  await using broker = await createBroker({ topics: { orders: 3 } })
  const client = broker.client()
  const stored = await client.producer().sendAll([
    { topic: "orders", partition: 1, key: "k", value: "one", headers: { h: "x" } },
    { topic: "orders", partition: 1, value: "two" },
  ])
  assert.deepEqual(
    stored.map(({ offset }) => offset),
    [0n, 1n],
  )
  const consumer = client.consumer({ topics: ["orders"], from: "earliest" })
  assert.deepEqual(values(await consumer.poll()), ["one", "two"])
  const [first] = await broker.records("orders")
  assert.equal(first!.partition, 1)
  assert.equal(String(first!.key), "k")
  assert.deepEqual(first!.headers, [{ key: "h", value: Buffer.from("x") }])
})

test("a test reads committed records by default, and the ends of transactions are not counted as records", async () => {
  await using broker = await createBroker({ topics: { t: 1 } })
  const producer = broker.client().producer({ transactionalId: "payments", linger: 0 })
  await producer.transaction((tx) => tx.send({ topic: "t", value: "a" }))
  await assert.rejects(
    producer.transaction(async (tx) => {
      await tx.send({ topic: "t", value: "aborted" })
      throw new Error("refused")
    }),
  )
  const all = { isolationLevel: "read_uncommitted" } as const
  await broker.until.records("t", 1, { timeout: hangMs })
  assert.deepEqual(values(await broker.records("t")), ["a"])
  assert.deepEqual(values(await broker.records("t", all)), ["a", "aborted"])
  await assert.rejects(broker.until.records("t", 3, { ...all, timeout: 50 }), /Topic t holds 2 records/)
  await assert.rejects(broker.until.records("t", 2, { timeout: 50 }), /Topic t holds 1 records/)
})

test("a broker with a port serves TCP clients, and clients in memory see the same data", async () => {
  await using broker = await createBroker({ port: 0, topics: { t: 1 } })
  assert.match(broker.bootstrap, /^127\.0\.0\.1:\d+$/)
  await using client = new Client({ bootstrap: broker.bootstrap })
  await client.producer().send({ topic: "t", value: "over TCP" })
  await using inMemory = broker.client()
  await inMemory.producer().send({ topic: "t", value: "in memory" })
  await using consumer = client.consumer({ topics: ["t"], from: "earliest" })
  assert.deepEqual(values([...(await consumer.poll({ max: 1 })), ...(await consumer.poll({ max: 1 }))]), [
    "over TCP",
    "in memory",
  ])
  const [host, port] = broker.bootstrap.split(":")
  const wire = await WireClient.connect(createNodeEnv({ native: false }).network, { host: host!, port: Number(port) })
  const answer = await wire.send(apiVersions, 4, { clientSoftwareName: "raw", clientSoftwareVersion: "1" })
  assert.equal(answer.errorCode, 0)
  wire.close()
})

test("three brokers with ports connect to each other there, and store a record immediately", async () => {
  // The leader must not give up a follower that cannot connect.
  const settings = { "replica.lag.time.max.ms": 2 * hangMs, "min.insync.replicas": 3 }
  await using broker = await createBroker({ brokers: 3, port: 0, settings, topics: { t: 1 } })
  const producer = broker.client().producer({ deliveryTimeout: hangMs })
  assert.equal((await producer.send({ topic: "t", value: "v" })).offset, 0n)
})

test("close frees the port", async () => {
  const first = await createBroker({ port: 0 })
  const port = Number(first.bootstrap.split(":")[1])
  await first.close()
  const code = await new Promise((resolve) => {
    const socket = connect(port, "127.0.0.1")
    socket.on("connect", () => resolve("connected"))
    socket.on("error", (error: NodeJS.ErrnoException) => resolve(error.code))
  })
  assert.equal(code, "ECONNREFUSED")
  await using second = await createBroker({ port })
  assert.equal(second.bootstrap, first.bootstrap)
})

test("the start of a broker does not wait for a timer", async () => {
  const real = createRealWorld()
  let hasWaited = false
  const after: RealWorld["after"] = (_, run) =>
    real.after(
      hangMs,
      () => {
        hasWaited = true
        run()
      },
      true,
    )
  await using _ = await createBrokerIn({}, { ...real, after })
  assert.equal(hasWaited, false)
})

if (isLong)
  test("two hundred brokers leave no handles open, and use no more memory than one", async () => {
    const resources = () =>
      process
        .getActiveResourcesInfo()
        .filter((name) => name !== "PipeWrap" && name !== "TTYWrap")
        .sort()
    const round = async (port: 0 | false) => {
      const broker = await createBroker({ port, topics: { t: 2 } })
      await broker.produce("t", "x".repeat(1000))
      const consumer = broker.client().consumer({ topics: ["t"], from: "earliest" })
      assert.equal((await consumer.poll()).length, 1)
      await broker.close()
    }
    for (let warm = 0; warm < 20; warm++) await round(warm % 4 === 0 ? 0 : false)
    const resourcesBefore = resources()
    const heapBefore = await heapUsed()
    for (let count = 0; count < 200; count++) await round(count % 10 === 0 ? 0 : false)
    await heapUsed()
    assert.deepEqual(resources(), resourcesBefore)
    const grownBytes = (await heapUsed()) - heapBefore
    assert.ok(grownBytes < 4 << 20, `${grownBytes} bytes more`)
  })

async function heapUsed(): Promise<number> {
  for (let round = 0; round < 3; round++) {
    await new Promise((resolve) => setImmediate(resolve))
    collectGarbage()
  }
  const { heapUsed, external } = process.memoryUsage()
  return heapUsed + external
}

test("a broker finds the data that an earlier broker stored in its directory", async () => {
  const directory = mkdtempSync(join(tmpdir(), "ottla-testing-"))
  try {
    {
      await using broker = await createBroker({ storage: { directory }, topics: { t: 1 } })
      await broker.produce("t", "kept")
      await broker.crash()
      await broker.restart()
      await broker.produce("t", "kept too")
    }
    assert.ok(readdirSync(join(directory, "broker-1")).includes("t-0"))
    await using again = await createBroker({ storage: { directory } })
    assert.deepEqual(values(await again.records("t")), ["kept", "kept too"])
    await assert.rejects(again.snapshot(), /snapshot: not available with storage \{ directory \}/)
  } finally {
    rmSync(directory, { recursive: true, force: true })
  }
})

test("three brokers replicate, and continue when one of them is down", async () => {
  await using broker = await createBroker({ brokers: 3, topics: { t: 3 } })
  const producer = broker.client().producer()
  await producer.send({ topic: "t", partition: 0, value: "before" })
  const [topic] = (await broker.topics()).filter(({ name }) => name === "t")
  assert.deepEqual(topic!.partitions[0]!.isr.length, 3)
  await broker.crash({ broker: topic!.partitions[0]!.leader })
  assert.equal(broker.running.length, 2)
  await producer.send({ topic: "t", partition: 0, value: "after" })
  await broker.restart()
  assert.deepEqual(values(await broker.records("t")), ["before", "after"])
})

test("an unknown option or a wrong value is refused, and the error names the option", async () => {
  await assert.rejects(createBroker({ brokers: 2 as 1 }), /brokers: 2 is not supported/)
  await assert.rejects(
    createBroker({ topic: {} } as object),
    /topic: createBroker has no such option. .* port, http, storage/,
  )
  await assert.rejects(createBroker({ settings: { "log.retention.hour": 1 } }), /did you mean log.retention.hours/)
  await assert.rejects(createBroker({ port: 70_000 }), /port: 70000 is not a port number/)
})

test("fake timers of a test do not stop a broker", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout", "setInterval", "setImmediate", "Date"] })
  const broker = await createBroker({ topics: { t: 1 } })
  const client = broker.client()
  await client.producer().send({ topic: "t", value: "x" })
  assert.equal((await broker.records("t")).length, 1)
  await broker.close()
})

test("a broker without a majority reports this, and serves when enough brokers run", async () => {
  await using broker = await createBroker({ brokers: 3, topics: { t: 1 } })
  await broker.crash()
  await assert.rejects(
    broker.restart(1),
    /broker 1: not serving after 60000 ms\. A broker needs 2 of 3 to run: those that do are none/,
  )
  await broker.restart()
  assert.deepEqual(broker.running, [1, 2, 3])
  await broker.produce("t", "x")
})

test("produce stores a list of any length", async () => {
  await using broker = await createBroker({ topics: { t: 1 } })
  const values = Array.from({ length: 200_000 }, (_, number) => `${number}`)
  const stored = await broker.produce("t", values)
  assert.equal(stored.at(-1)!.offset, 199_999n)
})

const scriptOf = (body: string): string =>
  `import { createBroker } from ${JSON.stringify(new URL("./index.js", import.meta.url).href)}\n${body}`

test("a broker that is not closed does not keep the process alive, but a waiting client does", () => {
  const run = (body: string) =>
    spawnSync(process.execPath, ["--input-type=module", "-e", scriptOf(body)], { encoding: "utf8", timeout: hangMs })
  const forgotten = run(`const broker = await createBroker({ topics: { t: 1 } }); console.log("made")`)
  assert.deepEqual([forgotten.status, forgotten.stdout], [0, "made\n"])
  const waiting = run(`const broker = await createBroker({ topics: { t: 1 } })
    await broker.client().producer({ linger: 200 }).send({ topic: "t", value: "x" })
    console.log("stored")`)
  assert.deepEqual([waiting.status, waiting.stdout], [0, "stored\n"])
})

for (const isClosing of [false, true])
  test(`a broker that closes lets running handlers send with any client${isClosing ? ", also those of a closing client" : ""}`, async () => {
    const broker = await createBroker({ topics: { in: 1, out: 1 } })
    await broker.produce("in", "a")
    const [client, producer] = [broker.client(), broker.client().producer()]
    const [begun, released] = [deferred(), deferred()]
    let offset: bigint | undefined
    const running = client.consumer({ group: "g", topics: ["in"], from: "earliest" }).run(async ({ value }) => {
      begun.resolve()
      await released.promise
      await client.admin().listTopics()
      offset = (await producer.send({ topic: "out", value })).offset
    })
    await begun.promise
    if (isClosing) void client.close()
    const closed = broker.close()
    released.resolve()
    await closed
    assert.equal(offset, 0n)
    await running
  })
