import assert from "node:assert/strict"
import { test } from "node:test"
import { everyNth, isLong } from "../../../../verify/harness/series.js"
import { aclOf } from "../../../broker/requests/access/fixtures/acl-text.js"
import { inThreeNodes } from "../../../client/admin/fixtures/admin-world.js"
import { ClientCore } from "../../../client/core.js"
import { withOlderBrokers } from "../../../client/fixtures/older-brokers.js"
import { connectionSecurity } from "../../../client/options/security-options.js"
import type { Env } from "../../../core/env/env.js"
import type { BrokerPath, GatewayAccess } from "../../gateway/callers/access.js"
import {
  type BrokerWorld,
  batchOf,
  inBrokerWorld,
  produceRequest,
} from "../../../programs/node/fixtures/broker-world.js"
import { type ClusterWorld, inClusterWorld } from "../../../programs/node/fixtures/cluster-world.js"
import { auditLines, inSecuredWorld, plain, scram } from "../../../programs/node/fixtures/secured-world.js"
import { createAcls } from "../../../core/protocol/messages/create-acls.js"
import { apis } from "../../../core/protocol/messages/index.js"
import { produce } from "../../../core/protocol/messages/produce.js"
import { ConsoleCaller, consoleOn, inConsoleWorld, loadAllCode } from "../fixtures/console-world.js"
import { ChartRecording } from "../recording.js"
import type { Charts, Range, Subject } from "../shared/load.js"

await loadAllCode()

const recording = { console: { isReadOnly: false, recordsFromStart: true } }
const batch = batchOf(["a", "b", "c", "d", "e"])

/** Without DescribeCluster, the console does not learn that the brokers have DescribeLoad. */
const likeKafka = (env: Env) =>
  withOlderBrokers(
    env,
    Object.fromEntries(apis.filter(({ name }) => name !== "DescribeCluster").map((api) => [api.name, api.maxVersion])),
  )

const chartsOf = (c: ConsoleCaller, of: Subject["of"], name: string, range: Range = "hour") =>
  c.call("load.charts", { of, name, range })

const lineOf = ({ charts }: Charts, title: string, name = "In") =>
  charts.find((chart) => chart.title === title)!.lines.find((line) => line.name === name)!.values

function assertNear(value: number | null | undefined, expected: number): void {
  assert.ok(typeof value === "number" && Math.abs(value - expected) <= expected * 0.06, `${value}, not ${expected}`)
}

/** Sends `batch` ten times in each second: 50 records per second. */
async function steadily(t: BrokerWorld | ClusterWorld, seconds: number, send: () => Promise<unknown>): Promise<void> {
  for (let left = seconds * 10; left > 0; left--) await Promise.all([send(), t.passTime(100)])
}

async function commit(t: BrokerWorld, group: string, topic: string, offset: bigint, sasl?: ReturnType<typeof plain>) {
  const client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9092`, ...(sasl && { sasl }) })
  const [result] = await client.admin().alterGroupOffsets(group, [{ topic, partition: 0, offset }])
  assert.equal(result!.error, undefined)
  await client.close()
}

const eventsOf = async (c: ConsoleCaller) =>
  (await c.call("load.activity", {})).events
    .toReversed()
    .map((each) => `${each.kind} ${"topic" in each ? each.topic : each.broker}`)

test("a known load gives its rates, latency and lag for the topic, the broker, the cluster and the group", () =>
  inConsoleWorld(async (c) => {
    const { t } = c.g
    await t.createTopic("t")
    await t.createTopic("idle")
    await commit(t, "g", "t", 0n)
    let offset = 0
    await steadily(t, 35, async () => {
      await t.produce(batch, { acks: -1 })
      await t.fetch(offset)
      offset += 5
    })
    for (const [of, name] of [
      ["topic", "t"],
      ["broker", "1"],
      ["cluster", ""],
    ] as const) {
      const charts = await chartsOf(c, of, name)
      assertNear(lineOf(charts, "Records").at(-1), 50)
      assertNear(lineOf(charts, "Bytes").at(-1), batch.length * 10)
      assertNear(lineOf(charts, "Bytes", "Out").at(-1), batch.length * 10)
      const meanMs = lineOf(charts, "Write latency", "Mean").at(-1)!
      assert.ok(meanMs > 0 && meanMs < 100, `${meanMs}`)
      if (of !== "topic") assert.ok(lineOf(charts, "Write latency", "99th percentile").at(-1)! >= meanMs)
      assert.deepEqual(charts.notes, [])
    }
    const { topics } = await c.call("load.activity", {})
    assert.deepEqual(
      topics.map(({ topic }) => topic),
      ["t"],
    )
    await commit(t, "g", "t", 750n)
    await t.passTime(21_000)
    assert.equal(lineOf(await chartsOf(c, "group", "g"), "Lag", "t").at(-1), 1000)
    const charts = await chartsOf(c, "topic", "t")
    assert.deepEqual([lineOf(charts, "Lag", "g").at(-1), lineOf(charts, "Records").at(-1)], [1000, 0])
    assert.equal(lineOf(charts, "Write latency", "Mean").at(-1), null)
    assert.deepEqual((await c.call("load.activity", {})).groups, [{ group: "g", lag: 1000 }])
    const idle = (await c.call("load.topicRates", {})).find(({ topic }) => topic === "idle")
    assert.deepEqual(idle, { topic: "idle", recordsInPerS: 0, bytesInPerS: 0, bytesOutPerS: 0 })
    assert.ok((await c.call("load.brokers", {}))[0]!.software!.some(({ name }) => name.startsWith("ottla")))
  }, recording))

if (isLong)
  test("the history has one hour without a call, and samples are frequent only while a page shows the live range", () =>
    inConsoleWorld(
      async (c) => {
        await c.g.t.passTime(4_000_000)
        const { times, nowMs } = await chartsOf(c, "cluster", "")
        assertNear(times.length, 360)
        assertNear(nowMs - times[0]!, 3_600_000)
        const lastStepMs = async (afterMs: number) => {
          await c.g.t.passTime(afterMs)
          const { times } = await chartsOf(c, "cluster", "", "live")
          assert.ok(times.at(-1)! - times[0]! <= 300_000)
          return times.at(-1)! - times.at(-2)!
        }
        assertNear(await lastStepMs(0), 10_000)
        assertNear(await lastStepMs(7000), 2000)
        assertNear(await lastStepMs(60_000), 10_000)
      },
      { ...recording, virtualMsMax: 5_000_000 },
    ))

test("the interval grows with the size of a sample", () =>
  inConsoleWorld(async (c) => {
    const { t } = c.g
    await t.createTopic("t", 100)
    const client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9092` })
    const offsets = Array.from({ length: 100 }, (_, partition) => ({ topic: "t", partition, offset: 0n }))
    for (let group = 0; group < 100; group++) await client.admin().alterGroupOffsets(`g${group}`, offsets)
    await client.close()
    await chartsOf(c, "topic", "t", "live")
    await t.passTime(10_000)
    const { times, intervalMs, notes } = await chartsOf(c, "topic", "t", "live")
    assertNear(intervalMs, 4000)
    assertNear(times.at(-1)! - times.at(-2)!, 4000)
    assert.deepEqual(notes, ["Lag: the chart has the 6 highest of 100 lines."])
  }))

test("without recordsFromStart, the history starts with a call and ends an hour after the last one", () =>
  inConsoleWorld(
    async (c) => {
      const countAfter = async (ms: number) => {
        await c.g.t.passTime(ms)
        return (await chartsOf(c, "cluster", "")).times.length
      }
      assert.deepEqual([await countAfter(60_000), await countAfter(65_000), await countAfter(3_620_000)], [1, 7, 1])
    },
    { virtualMsMax: 5_000_000 },
  ))

test("in a cluster of six brokers, only a console that is alone records without a call", () =>
  inClusterWorld([1, 2, 3, 4, 5, 6], async (t) => {
    const quorum = { "controller.quorum.voters": t.voters([1]) }
    await Promise.all([t.start(1, quorum), t.startAll({ ...quorum, "process.roles": "broker" }, [2, 3, 4, 5, 6])])
    const consoles = [false, true].map((isAlone) =>
      consoleOn(t.clients.env, t.addressOf(1), { console: { ...recording.console, isAlone } }),
    )
    await t.passTime(35_000)
    const charts = await Promise.all(consoles.map((c) => chartsOf(c, "cluster", "")))
    assert.deepEqual(
      charts.map(({ times }) => times.length),
      [1, 3],
    )
  }))

test("a restart gives a gap, a topic with the name of a deleted one starts at 0, and both are events", () =>
  inConsoleWorld(async (c) => {
    const { t } = c.g
    const load = () => steadily(t, 25, () => t.produce(batch))
    await t.createTopic("t")
    await load()
    await t.restart()
    await load()
    await t.deleteTopic("t")
    await t.createTopic("t")
    await load()
    for (const [of, name] of [
      ["topic", "t"],
      ["broker", "1"],
    ] as const) {
      const values = lineOf(await chartsOf(c, of, name), "Records")
      assert.ok(
        values.slice(2).includes(null) && values.every((each) => each === null || (each > 0 && each < 53)),
        `${values}`,
      )
      assertNear(values.at(-1), 50)
    }
    assert.deepEqual(await eventsOf(c), ["broker-restarted 1", "topic-deleted t", "topic-created t"])
  }, recording))

test("the first records of a new topic are counted", () =>
  inConsoleWorld(async (c) => {
    await c.g.t.passTime(25_000)
    await c.g.t.createTopic("t")
    await c.g.t.produce(batch)
    await c.g.t.passTime(10_000)
    assertNear(lineOf(await chartsOf(c, "topic", "t"), "Records").at(-1), 0.5)
  }, recording))

test("while no broker responds, the charts have gaps and the reason", () =>
  inConsoleWorld(async (c) => {
    await c.g.t.passTime(25_000)
    c.g.t.node.crash("kill")
    await c.g.t.passTime(20_000)
    const charts = await chartsOf(c, "cluster", "")
    assert.deepEqual(lineOf(charts, "Records").slice(0, 3), [null, 0, null])
    assert.match(charts.notes[0]!, /^The last sample has failed: no broker responds/)
  }, recording))

for (const source of everyNth(2, ["Ottla", "Kafka"]))
  test(`with the APIs of ${source}, a moved leader and a stopped broker give no false rate`, () =>
    inThreeNodes(async (t, admin) => {
      const env = source === "Ottla" ? t.clients.env : likeKafka(t.clients.env)
      const c = consoleOn(env, t.addressOf(1))
      await admin.createTopics([{ name: "t", partitions: 1, replicationFactor: 3 }])
      const moveTo = async (replicas: number[]) => {
        await admin.alterPartitionReassignments([{ topic: "t", partition: 0, replicas }])
        await admin.electLeaders([{ topic: "t", partition: 0 }])
        await t.passTime(200)
        await steadily(t, 25, () => t.ask(replicas[0]!, produce, produceRequest(batch, {}), { version: 12 }))
      }
      await moveTo([1, 2, 3])
      await moveTo([2, 1, 3])
      await t.stop(3)
      await moveTo([1, 2, 3])
      const charts = await chartsOf(c, "topic", "t")
      const values = lineOf(charts, "Records")
      assert.ok(
        values.every((each) => each === null || (each > 35 && each < 53)),
        `${values}`,
      )
      assertNear(values.at(-1), 50)
      assertNear(lineOf(charts, "Bytes").at(-1), batch.length * 10)
      assert.equal(
        charts.notes.some((note) => note.includes("estimated")),
        source === "Kafka",
      )
      assert.equal(lineOf(await chartsOf(c, "broker", "2"), "Records").at(-1), 0)
      assert.ok((await eventsOf(c)).includes("broker-gone 3"))
      const { problems } = await c.call("cluster.describe", {})
      assert.deepEqual(
        problems.flatMap(({ brokers, topics }) => [...brokers, ...topics]),
        [3, "t"],
      )
    }))

test("with the APIs of Kafka, the lag comes from committed offsets, and the latency is the round trip", () =>
  inBrokerWorld(async (t) => {
    const c = consoleOn(likeKafka(t.clients.env), t.node.address)
    await t.createTopic("t")
    await t.produce(batch)
    await commit(t, "g", "t", 2n)
    await t.passTime(25_000)
    assert.equal(lineOf(await chartsOf(c, "group", "g"), "Lag", "t").at(-1), 3)
    assert.ok(lineOf(await chartsOf(c, "broker", "1"), "Round trip from the console", "Broker 1").at(-1)! > 0)
  }))

for (const hasOwnLogin of [true, false])
  test(`${hasOwnLogin ? "with" : "without"} a login of the console, a user gets only what the ACLs allow`, () =>
    inSecuredWorld(async (t) => {
      const { env } = t.clients
      const creations = [
        aclOf("alice", "allow clusterAction cluster"),
        ...["allow describe topic open", "allow describe group g"].map((text) => aclOf("bob", text)),
      ]
      await t.client.send(createAcls, 3, { creations })
      const bootstrap = [`${t.node.address}:9092`]
      const path: BrokerPath = { bootstrap, securityFor: (_address, login) => ({ login }) }
      const access: GatewayAccess = {
        methods: [{ mechanism: "PLAIN", path }],
        anonymous: undefined,
        own: hasOwnLogin ? { bootstrap, security: connectionSecurity(env, { sasl: scram("alice") }) } : undefined,
        isInsecure: false,
      }
      const c = consoleOn(env, t.node.address, { access })
      const logIn = async (user: string) => {
        const { headers } = await c.send("session.login", { method: "user", user, password: `${user}-secret` })
        const caller = new ConsoleCaller(c.g, { cookie: headers.get("set-cookie")!.split(";")[0]! })
        await caller.call("load.activity", {})
        return caller
      }
      const [bob, admin] = [await logIn("bob"), await logIn("admin")]
      await t.createTopic("hidden-deleted")
      await t.passTime(12_000)
      await t.deleteTopic("hidden-deleted")
      for (const topic of ["open", "hidden"]) {
        await t.createTopic(topic)
        await t.produce(batch, { topic })
        for (const group of ["g", "hidden-group"]) await commit(t, group, topic, 1n, plain("admin"))
      }
      await t.passTime(25_000)
      const seenBy = (user: ConsoleCaller) =>
        Promise.all([
          user.call("load.activity", {}),
          user.call("load.topicRates", {}),
          user.call("load.brokers", {}),
          user.call("cluster.describe", {}),
          user.call("cluster.disks", {}),
          user.call("cluster.replicas", { broker: 1 }),
          chartsOf(user, "topic", "open"),
          chartsOf(user, "group", "g"),
        ])
      const seen = await seenBy(bob)
      assert.doesNotMatch(JSON.stringify(seen), /hidden/)
      assert.deepEqual([seen[0].groups, seen[2], seen[3].problems, seen[4]], [[{ group: "g", lag: 4 }], [], [], null])
      for (const [of, name] of [
        ["topic", "hidden"],
        ["group", "hidden-group"],
        ["broker", "1"],
        ["cluster", ""],
      ] as const) {
        const linesFor = async (user: ConsoleCaller) =>
          (await chartsOf(user, of, name)).charts.flatMap(({ lines }) => lines)
        assert.deepEqual(await linesFor(bob), [])
        assert.ok(
          (await linesFor(admin)).some(({ values }) => values.some(Boolean)),
          `${of} ${name}`,
        )
      }
      const refusals = await auditLines(t, "refusals").catch(() => [])
      assert.deepEqual(refusals, [])
    }))

test("a history continues from a copy of the state of another one, without a gap", () =>
  inBrokerWorld(async (t) => {
    const options = { own: { bootstrap: [`${t.node.address}:9092`], security: undefined }, recordsFromStart: true }
    await t.createTopic("t")
    const first = new ChartRecording(t.clients.env, options)
    await steadily(t, 35, () => t.produce(batch, { acks: -1 }))
    const ratesOf = (each: ChartRecording) => each.histories().startOwn()!.tracks.hour.topics.read("t", 0)
    const before = ratesOf(first)
    const history = structuredClone(first.state())
    first.close()
    await t.createTopic("between")
    const second = new ChartRecording(t.clients.env, { ...options, history })
    await steadily(t, 10, () => t.produce(batch, { acks: -1 }))
    assert.deepEqual(ratesOf(second).slice(0, -1), before)
    assertNear(ratesOf(second).at(-1), 50)
    assert.deepEqual(
      second.state()!.events.map(({ kind }) => kind),
      ["topic-created"],
    )
    second.close()
  }))
