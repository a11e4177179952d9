import assert from "node:assert/strict"
import { type TestContext, test } from "node:test"
import { describeProducers } from "../../core/protocol/messages/describe-producers.js"
import { batchOf, type BrokerWorld, inBrokerWorld } from "./fixtures/broker-world.js"
import { inSecuredWorld, isServed } from "./fixtures/secured-world.js"

async function servedOf(t: BrokerWorld, connections: number, port?: number): Promise<number> {
  let served = 0
  for (let count = 0; count < connections; count++) if (await isServed(await t.connect(port))) served++
  return served
}

test("a changed max.connections applies at once and after a restart", () =>
  inBrokerWorld(async (t) => {
    await t.alter(4, "", { "max.connections": "3" })
    assert.equal(await servedOf(t, 20), 2)
    await t.restart()
    assert.equal(await servedOf(t, 20), 2)
    t.client.close()
    await t.passTime(100)
    assert.equal(await servedOf(t, 20), 1)
  }))

test("clients cannot use up the connections of the listener between brokers", () =>
  inBrokerWorld(async (t) => {
    await t.restart({
      listeners: `PLAINTEXT://${t.node.address}:9092,BROKERS://${t.node.address}:9094`,
      "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,BROKERS:PLAINTEXT,CONTROLLER:PLAINTEXT",
      "inter.broker.listener.name": "BROKERS",
      "max.connections": "3",
    })
    assert.deepEqual([await servedOf(t, 5), await servedOf(t, 1, 9094)], [2, 1])
  }))

test("a changed producer.id.expiration.ms applies at the next check", () =>
  inBrokerWorld(async (t) => {
    await t.restart({ "producer.id.expiration.check.interval.ms": "1000" })
    await t.createTopic()
    await t.produce(
      batchOf(["a"], { producerId: 7, producerEpoch: 0, baseSequence: 0, timestamp: t.node.clock.wallMs() }),
    )
    const producersLater = async (): Promise<number> => {
      await t.passTime(5000)
      const { topics } = await t.client.send(describeProducers, 0, { topics: [{ name: "t", partitionIndexes: [0] }] })
      return topics[0]!.partitions[0]!.activeProducers.length
    }
    assert.equal(await producersLater(), 1)
    await t.alter(4, "", { "producer.id.expiration.ms": "2000" })
    assert.equal(await producersLater(), 0)
  }))

test("a start opens as many logs at once as the stored num.recovery.threads.per.data.dir says", ({ mock }) =>
  inBrokerWorld(async (t) => {
    await t.createTopic("t", 30)
    await t.alter(4, "", { "num.recovery.threads.per.data.dir": "20" })
    await t.broker.stop()
    const { disk } = t.node.env
    const list = disk.list.bind(disk)
    let [open, most] = [0, 0]
    mock.method(disk, "list", async (path: string) => {
      most = Math.max(most, ++open)
      await t.passTime(100)
      open--
      return list(path)
    })
    await t.start()
    assert.equal(most, 20)
  }))

test("a stored value that Ottla never uses is not said to override the file", async () => {
  const lines: string[] = []
  await inBrokerWorld(
    async (t) => {
      assert.equal((await t.alter(4, "1", { "ssl.client.auth": "required" })).errorCode, 0)
      await t.restart({ "ssl.client.auth": "none" })
      assert.doesNotMatch(lines.join(), /ssl\.client\.auth/)
    },
    { onLog: ({ message }) => lines.push(message) },
  )
})

test("sasl.server.max.receive.size=-1 does not limit a login", () =>
  inSecuredWorld(async (t) => assert.ok(await isServed(t.client)), { "sasl.server.max.receive.size": "-1" }))

type Probe = (t: BrokerWorld, settings: Record<string, string>, context: TestContext) => Promise<unknown>

const keepsIdleConnection: Probe = async (t, settings) => {
  await t.start(settings)
  await t.passTime(5000)
  return isServed(t.client)
}

const servedOfThree: Probe = async (t, settings) => {
  await t.start(settings)
  return servedOf(t, 3)
}

const backlog: Probe = async (t, settings, { mock }) => {
  const listen = mock.method(t.node.env.network, "listen")
  await t.start(settings)
  return listen.mock.calls.at(-1)!.arguments[0].backlog
}

/** Whether a file with this ending is written within seconds after a change of the metadata and of a log. */
const writes =
  (ending: string): Probe =>
  async (t, settings, { mock }) => {
    await t.start({ "log.retention.check.interval.ms": "500", ...settings })
    await t.createTopic()
    await t.passTime(6000)
    const rename = mock.method(t.node.env.disk, "rename")
    await t.produce("a")
    await t.alterTopic("t", { "retention.bytes": "0" })
    await t.passTime(6000)
    return rename.mock.calls.some((call) => call.arguments[1].endsWith(ending))
  }

const meanings: readonly [setting: string, what: string, probe: Probe, byValue: Record<string, unknown>][] = [
  ["connections.max.idle.ms", "an idle connection stays", keepsIdleConnection, { 1000: false, "-1": true }],
  ["max.connection.creation.rate", "connections are served", servedOfThree, { 0: 3 }],
  ["socket.listen.backlog.size", "the listener has a backlog", backlog, { 7: 7 }],
  ["metadata.log.max.snapshot.interval.ms", "a snapshot is written", writes(".checkpoint"), { 1000: true, 0: false }],
  [
    "log.flush.offset.checkpoint.interval.ms",
    "a checkpoint is written",
    writes("recovery-point-offset-checkpoint"),
    { 1000: true, 0: false },
  ],
  // A deletion writes the start offsets at once, so the other file shows the regular checkpoint.
  [
    "log.flush.start.offset.checkpoint.interval.ms",
    "a checkpoint is written",
    writes("recovery-point-offset-checkpoint"),
    { 1000: true, 0: false },
  ],
  [
    "replica.high.watermark.checkpoint.interval.ms",
    "a checkpoint is written",
    writes("replication-offset-checkpoint"),
    { 1000: true, 0: false, "-1": false },
  ],
]

for (const [name, what, probe, byValue] of meanings)
  for (const [value, expected] of Object.entries(byValue))
    test(`with ${name}=${value}, ${what}: ${expected}`, (context) =>
      inBrokerWorld(async (t) => assert.equal(await probe(t, { [name]: value }, context), expected), {
        notStarted: true,
      }))

test("a start with the largest max.connections ends a lock-out by a stored value", () =>
  inBrokerWorld(async (t) => {
    await t.alter(4, "", { "max.connections": "0" })
    assert.equal(await servedOf(t, 1), 0)
    await t.restart({ "max.connections": "2147483647" })
    assert.equal(await servedOf(t, 5), 5)
  }))
