import assert from "node:assert/strict"
import { test } from "node:test"
import type { Admin } from "../../../client/admin/admin.js"
import { ClientCore } from "../../../client/core.js"
import { standardAuthorizer } from "../../../core/config/security.js"
import { consoleOn, loadAllCode } from "../../../services/console/fixtures/console-world.js"
import { listBrokers } from "../../../services/console/load/brokers.js"
import { lagKey } from "../../../services/console/load/sample.js"
import { takeSample } from "../../../services/console/load/take-sample.js"
import { clientPort, type ClusterWorld, inClusterWorld } from "../../node/fixtures/cluster-world.js"
import { exposition } from "../../../core/observe/exposition.js"
import type { TestCluster } from "../../testing/cluster.js"
import { describeGroup } from "../../testing/group-state.js"
import { Observer } from "../../testing/observer.js"
import { explainGroup } from "./explain.js"
import { lagRows } from "./lag.js"

const ids = [1, 2, 3]
const partitions = [0, 1, 2]
const sum = (values: readonly unknown[]): number => values.reduce<number>((all, each) => all + Number(each), 0)
const total = (rows: readonly { readonly lag?: unknown }[]): number => sum(rows.map(({ lag }) => lag))

/** The brokers log in to each other. */
const inCluster = (replicas: number, story: (t: ClusterWorld, client: ClientCore) => Promise<void>): Promise<void> =>
  inClusterWorld(ids, async (t) => {
    const settingsOf = (host: string): Record<string, string> => ({
      listeners: `PLAINTEXT://${host}:9092,CONTROLLER://${host}:9093,SECURE://${host}:9094`,
      "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SECURE:SASL_PLAINTEXT",
      "inter.broker.listener.name": "SECURE",
      "sasl.enabled.mechanisms": "SCRAM-SHA-256",
      "sasl.mechanism.inter.broker.protocol": "SCRAM-SHA-256",
      "sasl.jaas.config": 'ScramLoginModule required username="node" password="node-secret";',
      "ottla.initial.users": "SCRAM-SHA-256=[name=node,password=node-secret]",
      "authorizer.class.name": standardAuthorizer,
      "super.users": "User:node;User:ANONYMOUS",
      "controller.quorum.voters": t.voters(ids),
      "default.replication.factor": String(replicas),
      "offsets.topic.num.partitions": "3",
      "transaction.state.log.num.partitions": "1",
      "share.coordinator.state.topic.num.partitions": "3",
      "group.initial.rebalance.delay.ms": "0",
    })
    await Promise.all(ids.map((id) => t.start(id, settingsOf(t.addressOf(id)))))
    const client = new ClientCore(t.clients.env, { bootstrap: ids.map((id) => `${t.addressOf(id)}:${clientPort}`) })
    await story(t, client)
    await client.close()
  })

/** Scrapes all running nodes. The result returns the values of `ottla_group_lag_NAME`. */
async function scrape(t: ClusterWorld): Promise<(name: string, group: string) => number[]> {
  const series = await Promise.all(ids.map((id) => t.of(id).node?.metrics() ?? []))
  const lines = exposition(series.flat()).toString().split("\n")
  return (name, group) =>
    lines
      .filter((line) => line.startsWith(`ottla_group_lag_${name}{`) && line.includes(`group="${group}"`))
      .map((line) => Number(line.split(" ").at(-1)))
}

const oneInEach = (topic: string) => partitions.map((partition) => ({ topic, partition, value: "v" }))
const offsetsIn = (topic: string, offsets: readonly number[]) =>
  offsets.map((offset, partition) => ({ topic, partition, offset: BigInt(offset) }))
const commit = (admin: Admin, name: string, offsets: readonly number[]) =>
  admin.alterGroupOffsets(name, offsetsIn(name, offsets))

/** Stores ten records in each of the first three partitions. */
async function fill(client: ClientCore, name: string, count: number = 3): Promise<void> {
  await client.admin().createTopics([{ name, partitions: count }])
  await client.producer().sendAll(Array.from({ length: 10 }, () => oneInEach(name)).flat())
}

/** Each group reads the topic with its name. `waits`: the lag in time is not 0. */
const cases = [
  { group: "plain", commits: [0, 4, 10], lag: 16, waits: true, reason: "No members" },
  { group: "one-commit", commits: [7], lag: 23, waits: true, reason: "No commit yet" },
  { group: "no-commit", commits: [], lag: 30, waits: true, reason: "No commit yet" },
  { group: "deleted", commits: [2, 10, 10], lag: 4, waits: true, reason: "Records were deleted unread" },
  { group: "after-end", commits: [99, 10, 10], lag: 0, waits: false, reason: "Offset after the end" },
  { group: "open", commits: [10, 10, 10], lag: 6, waits: true, reason: "Open transaction" },
  { group: "aborted", commits: [10, 10, 10], lag: 6, waits: false, reason: "Only transaction markers" },
  { group: "marker", commits: [11, 11, 11], lag: 3, waits: false, reason: "Only transaction markers" },
  { group: "share", commits: [], lag: 17, waits: true, reason: "No members" },
] as const

async function askAllPlaces(t: ClusterWorld, admin: Admin): Promise<void> {
  const members = [...t.nodes.values()].map((each) => ({ ...each, internalPort: clientPort }))
  const cluster = { members, member: (id: number) => members[id - 1], time: { envOf: () => t.clients.env } }
  const observer = new Observer(cluster as unknown as TestCluster, () => t.clients.env.network)
  const web = consoleOn(t.clients.env, t.addressOf(1))
  const metric = await scrape(t)
  const { rows } = await web.call("groups.list", {})
  const { lags } = await takeSample(admin.cluster, await listBrokers(admin.cluster))
  assert.equal(sum([...lags.ofBrokers.values()]), lags.total)
  for (const { group, lag, waits, reason } of cases) {
    const explained = await explainGroup(admin, group)
    const page = await web.call("groups.describe", { group })
    const state = await describeGroup(observer, group)
    const places = {
      admin: total(await admin.groupLag(group)),
      command: total(await lagRows(admin, group)),
      explain: total(explained.topics[0]!.partitions),
      http: JSON.parse((await web.g.get(`/groups/${group}/lag`)).text).total_lag,
      page: page.lag,
      list: rows.find(({ id }) => id === group)!.lag,
      ...(group !== "share" && { chart: lags.ofReaders.get(lagKey(group, group)) }),
      testBroker: total([...state.offsets, ...state.uncommitted]),
      metric: sum(metric("records", group)),
      metricOfGroup: sum(metric("sum_records", group)),
    }
    for (const [place, found] of Object.entries(places)) assert.equal(found, lag, `${group}, ${place}: ${found}`)
    assert.equal(metric("seconds", group).length, partitions.length, group)
    assert.deepEqual(metric("max_seconds", group).map(Boolean), [waits], group)
    for (const { findings } of [explained, page])
      assert.ok(
        findings.some(({ title }) => title === reason),
        `${group}: ${reason}`,
      )
  }
}

for (const replicas of [1, 3])
  test(`all places report the same lag in a cluster with replication factor ${replicas}`, async () => {
    await loadAllCode()
    await inCluster(replicas, async (t, client) => {
      const admin = client.admin()
      for (const { group, commits } of cases) {
        await fill(client, group)
        await commit(admin, group, commits)
      }
      await admin.alterShareGroupOffsets("share", offsetsIn("share", [2, 7]))
      await admin.deleteRecords(["deleted", "share"].map((topic) => ({ topic, partition: 0, before: 6n })))
      await client.consumer({ group: "no-commit", topics: ["no-commit"], from: "earliest", autoCommit: false }).poll()
      const producer = client.producer({ transactionalId: "pay" })
      await producer.transaction((transaction) => transaction.sendAll(oneInEach("marker")))
      const aborted = producer.transaction(async (transaction) => {
        await transaction.sendAll(oneInEach("aborted"))
        throw new Error("on purpose")
      })
      await assert.rejects(aborted, /on purpose/)
      await producer.transaction(async (transaction) => {
        await transaction.sendAll(oneInEach("open"))
        await client.producer().sendAll(oneInEach("open"))
        await t.passTime(1000)
        await askAllPlaces(t, admin)
        if (replicas === 1) return
        t.crash(3)
        await t.passTime(5000)
        await askAllPlaces(t, admin)
      })
    })
  })

test("a scrape does not wait long for a node that is cut off, and no group is counted twice", () =>
  inCluster(3, async (t, client) => {
    // Each node coordinates one of them.
    const groups = ["a", "b", "c"]
    await fill(client, "t")
    for (const group of groups) await client.admin().alterGroupOffsets(group, offsetsIn("t", [0]))
    t.world.network.partition([["node-1", "node-2", "clients"], ["node-3"]])
    const beganMs = t.world.nowMs
    const during = await scrape(t)
    assert.ok(t.world.nowMs - beganMs < 2500)
    assert.deepEqual(groups.flatMap((group) => during("unknown_partitions", group)).sort(), [1, 1, 2])
    await t.passTime(3000)
    const after = await scrape(t)
    for (const group of groups) assert.deepEqual(after("sum_records", group), [30])
  }))

test("when series are dropped, each group keeps its sum and maximum, and a group with members keeps all", () =>
  inCluster(1, async (t, client) => {
    await fill(client, "t", 100)
    const admin = client.admin()
    const old = Array.from({ length: 330 }, (_, index) => `old-${index}`)
    await Promise.all(old.map((group) => admin.alterGroupOffsets(group, offsetsIn("t", [4]))))
    await client.consumer({ group: "new", topics: ["t"], from: "earliest", autoCommit: false }).poll()
    const metric = await scrape(t)
    const last = old.findLast((group) => metric("records", group).length === 0)!
    assert.equal(metric("records", "new").length, 100)
    assert.deepEqual(
      ["records", "sum_records", "max_records"].map((name) => metric(name, last)),
      [[], [26], [10]],
    )
    assert.ok(metric("max_seconds", last)[0]! > 0)
  }))

test("a partition without a leader does not delay the lag of the others for long", () =>
  inCluster(3, async (t, client) => {
    const admin = client.admin()
    await admin.createTopics([{ name: "t", partitions: 3, replicationFactor: 1 }])
    await client.producer().sendAll(oneInEach("t"))
    await commit(admin, "t", [0])
    t.crash(3, "kill")
    await t.passTime(5000)
    const beganMs = t.world.nowMs
    assert.deepEqual((await admin.groupLag("t")).map(({ lag }) => lag).sort(), [1n, 1n, undefined])
    assert.ok(t.world.nowMs - beganMs < 3000)
  }))
