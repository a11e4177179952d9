import assert from "node:assert/strict"
import { test } from "node:test"
import { ClientCore } from "../../../client/core.js"
import { loadServerConfig } from "../../../core/config/server-config.js"
import { type ClusterWorld, inClusterWorld } from "../../node/fixtures/cluster-world.js"
import { backUpLogs, restoreLogs } from "../../node/restore/logs-copy.js"
import { recover } from "./recover.js"

const paths = ["/data", "/more"]

/** Node 1 is the controller. Node 2 is a broker with two log directories. */
const startBoth = async (t: ClusterWorld) => {
  await t.start(1, { "controller.quorum.voters": t.voters([1]) })
  await startBroker(t)
}

const startBroker = (t: ClusterWorld) =>
  t.start(2, {
    "controller.quorum.voters": t.voters([1]),
    "process.roles": "broker",
    "log.dirs": paths.join(),
  })

async function startBrokerOnNewDisks(t: ClusterWorld): Promise<void> {
  await t.stop(2)
  const { disk } = t.of(2).machine.restart()
  for (const path of paths) await disk.removeDirectory(path)
  await startBroker(t)
}

/** Resolves with the topics that wait for the operator, when broker 2 answers. */
async function recoverAll(t: ClusterWorld, client: ClientCore): Promise<string[]> {
  const session = { admin: client.admin(), env: t.clients.env, say() {} }
  return t.until("broker 2 answers", async () => {
    const { data } = await recover(session, { dryRun: false, acceptMissing: false })
    const { waiting } = data as { waiting: { topic: string; missing: number[] }[] }
    return waiting.some(({ missing }) => missing.length > 0) ? undefined : waiting.map(({ topic }) => topic)
  })
}

async function moveAll(t: ClusterWorld, client: ClientCore, topics: string[], path: string): Promise<void> {
  const moves = await client
    .admin()
    .alterReplicaLogDirs(topics.map((topic) => ({ broker: 2, topic, partition: 0, path })))
  for (const { error } of moves) assert.equal(error, undefined)
  const { disk } = t.of(2).machine.env
  const others = paths.filter((other) => other !== path)
  await t.until("the logs have moved", async () => {
    const left = (await Promise.all(others.map((other) => disk.list(other)))).flat()
    return topics.some((topic) => left.includes(`${topic}-0`)) ? undefined : true
  })
}

test("an empty replica on a new disk that moves to another directory still waits for the operator", () =>
  inClusterWorld([1, 2], async (t) => {
    await startBoth(t)
    const client = new ClientCore(t.clients.env, { bootstrap: `${t.addressOf(1)}:9092` })
    await client.admin().createTopics([{ name: "orders", assignments: [[2]] }])
    await client.producer().send({ topic: "orders", value: "a" })
    await startBrokerOnNewDisks(t)
    assert.deepEqual(await recoverAll(t, client), ["orders"])
    for (const path of paths) await moveAll(t, client, ["orders"], path)
    assert.deepEqual(await recoverAll(t, client), ["orders"])
    await client.close()
  }))

test("logs from a backup replace the empty ones of a start on new disks, in whichever directory these are", () =>
  inClusterWorld([1, 2], async (t) => {
    await startBoth(t)
    const client = new ClientCore(t.clients.env, { bootstrap: `${t.addressOf(1)}:9092` })
    const topics = ["a", "b", "c", "d"]
    await client.admin().createTopics(topics.map((name) => ({ name, assignments: [[2]] })))
    await client.producer().send({ topic: "a", value: "a" })
    await moveAll(t, client, topics, paths[0]!)
    const { config } = loadServerConfig({ overrides: { "node.id": "2", "log.dirs": paths.join() } })
    await backUpLogs(t.of(2).machine.env, config!, "/backup")
    await startBrokerOnNewDisks(t)
    assert.deepEqual(await recoverAll(t, client), topics)
    await t.stop(2)
    await restoreLogs(t.of(2).machine.restart(), config!, "/backup")
    await startBroker(t)
    assert.deepEqual(await recoverAll(t, client), [])
    assert.ok(!t.hasLogged(/folders of partitions are missing/))
    assert.equal((await client.producer().send({ topic: "a", value: "b" })).offset, 1n)
    await client.close()
  }))

test("logs from a backup do not lead in place of newer ones, in a directory that the cluster relies on", () =>
  inClusterWorld([1, 2, 3], async (t) => {
    const start = (id: number) =>
      t.start(id, {
        "controller.quorum.voters": t.voters([1]),
        "process.roles": id === 1 ? "broker,controller" : "broker",
        "min.insync.replicas": "2",
      })
    for (const id of [1, 2, 3]) await start(id)
    const client = new ClientCore(t.clients.env, { bootstrap: `${t.addressOf(1)}:9092` })
    await client.admin().createTopics([{ name: "orders", assignments: [[2, 3]] }])
    await client.producer().send({ topic: "orders", value: "a" })
    const { config } = loadServerConfig({ overrides: { "node.id": "2", "log.dirs": "/data" } })
    await backUpLogs(t.of(2).machine.env, config!, "/backup")
    await client.producer().send({ topic: "orders", value: "b" })
    t.crash(2)
    await t.passTime(20_000)
    await t.stop(3)
    const env = t.of(2).machine.restart()
    await env.disk.removeDirectory("/data/orders-0")
    await assert.rejects(restoreLogs(env, config!, "/backup"), /orders-0\. Move these folders back/)
    await (await env.disk.open("/data/accept-missing-folders", { create: true })).close()
    await restoreLogs(env, config!, "/backup")
    await start(2)
    await t.passTime(5000)
    await start(3)
    assert.equal((await client.producer().send({ topic: "orders", value: "c" })).offset, 2n)
    await client.close()
  }))

test("logs of one lost disk are restored beside those of another disk, which stay as they are", () =>
  inClusterWorld([1, 2], async (t) => {
    await startBoth(t)
    const client = new ClientCore(t.clients.env, { bootstrap: `${t.addressOf(1)}:9092` })
    const topics = ["stays", "lost"]
    await client.admin().createTopics(topics.map((name) => ({ name, assignments: [[2]] })))
    for (const [index, topic] of topics.entries()) await moveAll(t, client, [topic], paths[index]!)
    for (const topic of topics) await client.producer().send({ topic, value: "a" })
    const { config } = loadServerConfig({ overrides: { "node.id": "2", "log.dirs": paths.join() } })
    await backUpLogs(t.of(2).machine.env, config!, "/backup")
    await client.producer().send({ topic: "stays", value: "b" })
    await t.stop(2)
    await t.of(2).machine.restart().disk.removeDirectory(paths[1]!)
    await startBroker(t)
    assert.deepEqual(await recoverAll(t, client), ["lost"])
    await t.stop(2)
    const restored = await restoreLogs(t.of(2).machine.restart(), config!, "/backup")
    assert.equal(restored.logs, 1)
    await startBroker(t)
    assert.deepEqual(await recoverAll(t, client), [])
    assert.equal((await client.producer().send({ topic: "lost", value: "b" })).offset, 1n)
    assert.equal((await client.producer().send({ topic: "stays", value: "c" })).offset, 2n)
    await client.close()
  }))
