import assert from "node:assert/strict"
import { test, type TestContext } from "node:test"
import { startOttla } from "../../../../verify/harness/broker-process.js"
import { freePort } from "../../../../verify/harness/free-port.js"
import type { RunningTool } from "../../../../verify/harness/running-tool.js"
import { Client } from "../../../client/index.js"
import { type Broker, createBroker } from "../../testing/index.js"
import { jsonKeys } from "../json-schema.js"
import { runOttla } from "../fixtures/command.js"
import type { Exchange } from "./exchange.js"

/** `ottla tap` as a child process. The brokers run in the process of the test. */
async function startTap(t: TestContext, broker: Broker, ...args: string[]): Promise<[RunningTool, bootstrap: string]> {
  const tap = startOttla(["tap", "-b", broker.bootstrap, "--listen", "127.0.0.1:0", ...args])
  t.after(() => tap.kill())
  return [tap, (await tap.printed(/connect to (\S+)/))[1]!]
}

test("a client that knows one port of the tap reaches all brokers through it, and every exchange is reported", async (t) => {
  await using broker = await createBroker({
    brokers: 3,
    port: 0,
    topics: { orders: { partitions: 3, replicationFactor: 1 } },
    settings: { "offsets.topic.replication.factor": 1 },
  })
  const [tap, bootstrap] = await startTap(t, broker, "-o", "json", "--records")
  const client = new Client({ bootstrap, clientId: "shop" })
  const brokers = (await client.admin().describeCluster()).brokers.map(({ host, port }) => `${host}:${port}`)
  assert.equal(brokers.filter((address) => broker.bootstrap.includes(address)).length, 0)
  const producer = client.producer()
  for (const partition of [0, 1, 2])
    await producer.send({ topic: "orders", partition, key: "ann", value: `${partition}` })
  const consumer = client.consumer({ group: "billing", topics: ["orders"], from: "earliest" })
  for (let count = 0; count < 3;) count += (await consumer.poll({ timeout: 10_000 })).length
  await consumer.commit()
  await client.close()
  assert.equal(await tap.end("SIGINT"), 0)

  const exchanges: Exchange[] = tap.stdout
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line))
  const [first] = exchanges
  assert.deepEqual(Object.keys(first!), jsonKeys.tap)
  assert.equal(first!.clientId, "shop")
  const of = (api: string) => exchanges.filter((each) => each.api === api)
  const produced = of("Produce")
  assert.deepEqual(Object.keys(produced[0]!.partitions[0]!), jsonKeys["tap partition"])
  assert.deepEqual(Object.keys(produced[0]!.records![0]!), jsonKeys["tap record"])
  assert.equal(new Set(produced.map((each) => each.broker)).size, 3)
  const values = (api: string) => of(api).flatMap(({ records }) => (records ?? []).map(({ value }) => value))
  assert.deepEqual(values("Produce").sort(), ["0", "1", "2"])
  assert.deepEqual(values("Fetch").sort(), ["0", "1", "2"])
  assert.deepEqual(of("OffsetCommit")[0]!.groupIds, ["billing"])
})

test("only exchanges that match the options are reported, and the tap ends after the requested number", async (t) => {
  await using broker = await createBroker({ port: 0, topics: { orders: 1, other: 1 } })
  const [tap, bootstrap] = await startTap(t, broker, "--api", "produce", "--topic", "orders", "-n", "1")
  const client = new Client({ bootstrap, clientId: "shop" })
  const producer = client.producer()
  await producer.send({ topic: "other", value: "1" })
  await producer.send({ topic: "orders", value: "1" })
  assert.equal(await tap.ended(), 0)
  await client.close()
  assert.match(tap.stdout, /^\d\d:\d\d:\d\d\.\d{3} +[\d.]+ ms {2}shop > \S+ +Produce \d+ +orders-0@0 1 record \d+ B\n$/)
})

test("an unknown API, an address that clients cannot use and an unreachable broker cause an error", async () => {
  const nowhere = `127.0.0.1:${await freePort()}`
  const fails = async (code: number, pattern: RegExp, ...args: string[]) => {
    const ran = await runOttla(["tap", "-b", nowhere, ...args])
    assert.match(ran.err, pattern)
    assert.equal(ran.code, code)
  }
  await fails(2, /no such API; did you mean Produce\?/, "--api", "Produc")
  await fails(2, /give one that they can reach/, "--listen", "0.0.0.0:0")
  await fails(2, /allow this with --insecure/, "--listen", "192.0.2.1:9092")
  await fails(1, /127\.0\.0\.1:\d+: nothing listens there/, "--listen", "127.0.0.1:0")
})
