import assert from "node:assert/strict"
import { test } from "node:test"
import { type ClusterWorld, inClusterWorld } from "../../node/fixtures/cluster-world.js"
import { copyDisk } from "../../node/fixtures/disk-copy.js"
import { allowMetadataFetch, type RestoreOptions, restoreMetadata } from "../../node/restore/restore-metadata.js"
import { backUpLogs, restoreLogs } from "../../node/restore/logs-copy.js"
import { readCopy, writeBackup } from "../../node/restore/metadata-copy.js"
import { ClientCore } from "../../../client/core.js"
import { loadServerConfig } from "../../../core/config/server-config.js"
import type { PeerAddress } from "../../../core/net/peer.js"
import { PeerConnection } from "../../../core/net/peer-connection.js"
import { BufferPool } from "../../../core/base/buffer-pool.js"
import { SharedReceiveBuffer } from "../../../core/net/frame-reader.js"
import { recover } from "./recover.js"

const ids = [1, 2, 3]
const settings = (t: ClusterWorld) => ({
  "controller.quorum.voters": t.voters(ids),
  "default.replication.factor": "3",
  "min.insync.replicas": "2",
})

const connectTo = (t: ClusterWorld) => new ClientCore(t.clients.env, { bootstrap: `${t.addressOf(1)}:9092` })

/** Values of the records of a topic's only partition. */
async function valuesOf(client: ClientCore, topic: string, count: number): Promise<string[]> {
  const consumer = client.consumer({ topics: [topic], from: "earliest" })
  const values: string[] = []
  while (values.length < count) for (const { value } of await consumer.poll()) values.push(String(value))
  await consumer.close()
  return values
}

/** Saves the metadata on the clients' machine. */
async function backUp(t: ClusterWorld, client: ClientCore, path: string): Promise<void> {
  const { endOffset, ...metadata } = await client.admin().readClusterMetadata()
  await writeBackup(t.clients.env.disk, path, { ...metadata, endOffset: Number(endOffset), createdMs: t.world.nowMs })
}

/** Copies a folder from the clients' machine. */
async function bring(t: ClusterWorld, id: number, path: string): Promise<void> {
  const { disk } = t.of(id).machine.env
  await disk.makeDirectory(path)
  for (const name of await t.clients.env.disk.list(path)) {
    const file = await disk.open(`${path}/${name}`, { create: true })
    await file.write([await t.clients.env.disk.readFile(`${path}/${name}`, 1 << 24)], 0)
    await file.close()
  }
}

/** Runs a command on the machine of a stopped node, followed by a power cut. */
async function onStopped<T>(t: ClusterWorld, id: number, command: (options: RestoreOptions) => Promise<T>): Promise<T> {
  const { machine } = t.of(id)
  const env = machine.restart()
  const { config } = loadServerConfig({
    overrides: {
      ...settings(t),
      "node.id": String(id),
      "process.roles": "broker,controller",
      listeners: `PLAINTEXT://${machine.address}:9092,CONTROLLER://${machine.address}:9093`,
      "log.dirs": "/data",
    },
  })
  const shared = new SharedReceiveBuffer()
  const pool = new BufferPool(0)
  const connect = (address: PeerAddress) => new PeerConnection(address, { env, clientId: "restore", shared, pool })
  const result = await command({ env, config: config!, hostname: machine.name, connect, home: "/data" })
  machine.crash("power", { keep: 0, keepNames: 0 })
  return result
}

test("after all controllers have lost their metadata, an older backup continues without losing records or repeating producer ids", () =>
  inClusterWorld(ids, async (t) => {
    await t.startAll(settings(t))
    let client = connectTo(t)
    await client.admin().createTopics([{ name: "orders", partitions: 1 }])
    await client.producer().send({ topic: "orders", value: "before" })
    await backUp(t, client, "/backup")
    // The cluster continues: the backup lacks these leaders, epochs and producers.
    for (const id of [1, 2, 3]) {
      await t.stop(id)
      await t.start(id, settings(t))
    }
    await client.close()
    client = connectTo(t)
    await client.producer().send({ topic: "orders", value: "after" })
    await client.close()

    for (const id of ids) await t.stop(id)
    for (const id of ids) {
      const { disk } = t.of(id).machine.restart()
      await disk.removeDirectory("/data/__cluster_metadata-0")
      await disk.syncDirectory("/data")
      t.crash(id)
    }
    const restored = await onStopped(t, 1, async (options) => {
      await bring(t, 1, "/backup")
      return restoreMetadata({ ...options, from: "/backup" })
    })
    assert.deepEqual([restored.topics, restored.partitions, restored.former], [1, 1, undefined])
    await t.start(1, settings(t))
    for (const id of [2, 3]) {
      assert.match(await t.refusal(id, settings(t)), /ottla cluster restore/)
      await onStopped(t, id, allowMetadataFetch)
      await t.start(id, settings(t))
    }
    client = connectTo(t)
    const session = { admin: client.admin(), env: t.clients.env, say() {} }
    await t.until(
      "each broker is asked",
      async () => (await recover(session, { dryRun: false, acceptMissing: false })).exitCode === 0 || undefined,
    )
    await client.producer().send({ topic: "orders", value: "restored" })
    assert.deepEqual(await valuesOf(client, "orders", 3), ["before", "after", "restored"])
    await t.until(
      "all controllers vote again",
      async () => (await client.admin().describeQuorum()).voters.length === 3 || undefined,
    )
    await client.close()
  }))

test("a restore names what its settings remove, and nothing is removed before the recovery", () =>
  inClusterWorld(ids, async (t) => {
    const often = { ...settings(t), "log.retention.check.interval.ms": "500" }
    const keepAll = (client: ClientCore) =>
      client
        .admin()
        .incrementalAlterConfigs([{ type: "topic", name: "orders", changes: [{ name: "retention.ms", value: "-1" }] }])
    await t.startAll(often)
    let client = connectTo(t)
    await client.admin().createTopics([{ name: "orders", partitions: 1, configs: { "retention.ms": "1000" } }])
    await backUp(t, client, "/backup")
    await keepAll(client)
    await client.producer().send({ topic: "orders", value: "kept" })
    await t.passTime(1000)
    await client.close()
    for (const id of ids) await t.stop(id)
    const { cleanupNotes } = await onStopped(t, 1, async (options) => {
      await bring(t, 1, "/backup")
      return restoreMetadata({ ...options, from: "/backup" })
    })
    for (const id of ids) await t.start(id, often)
    await t.passTime(3000)
    client = connectTo(t)
    await keepAll(client)
    const session = { admin: client.admin(), env: t.clients.env, say() {} }
    assert.equal((await recover(session, { dryRun: false, acceptMissing: false })).exitCode, 0)
    await client.producer().send({ topic: "orders", value: "restored" })
    assert.equal((await valuesOf(client, "orders", 1))[0], "kept")
    assert.match(cleanupNotes.join("\n"), /records before 20\S+: orders\n.*before recover: ottla topic alter/)
    await client.close()
  }))

test("partitions whose first replica was on a machine that is lost continue on the others", () =>
  inClusterWorld(ids, async (t) => {
    await t.startAll(settings(t))
    let client = connectTo(t)
    await client.admin().createTopics([{ name: "orders", assignments: [[3, 2, 1]] }])
    await client.producer().send({ topic: "orders", value: "before" })
    await backUp(t, client, "/backup")
    await client.close()
    for (const id of ids) await t.stop(id)
    await onStopped(t, 1, async (options) => {
      await options.env.disk.removeDirectory("/data/__cluster_metadata-0")
      await bring(t, 1, "/backup")
      return restoreMetadata({ ...options, from: "/backup" })
    })
    await t.start(1, settings(t))
    await onStopped(t, 2, allowMetadataFetch)
    await t.start(2, settings(t))
    client = connectTo(t)
    const lines: string[] = []
    const session = { admin: client.admin(), env: t.clients.env, say: (line: string) => void lines.push(line) }
    assert.equal((await recover(session, { dryRun: false, acceptMissing: false })).exitCode, 1)
    assert.equal((await recover(session, { dryRun: false, acceptMissing: true })).exitCode, 0)
    assert.match(lines.at(-1)!, /1 partition .*broker 3.*ottla cluster reassign/)
    await client.producer().send({ topic: "orders", value: "after" })
    assert.deepEqual(await valuesOf(client, "orders", 2), ["before", "after"])
    await client.close()
  }))

test("one intact disk of three restores the metadata, and partitions keep their records", () =>
  inClusterWorld(ids, async (t) => {
    await t.startAll(settings(t))
    let client = connectTo(t)
    await client.admin().createTopics([{ name: "orders", partitions: 3 }])
    for (const key of ["a", "b", "c", "d"]) await client.producer().send({ topic: "orders", key, value: key })
    await client.close()
    for (const id of ids) await t.stop(id)
    for (const id of [2, 3]) {
      await t.of(id).machine.restart().disk.removeDirectory("/data")
      t.crash(id)
    }
    const restored = await onStopped(t, 1, (options) => restoreMetadata({ ...options, from: "/data" }))
    assert.equal(restored.partitions, 3)
    assert.match(restored.former!, /__cluster_metadata-0\.[0-9a-f]{32}-stray$/)
    await t.startAll(settings(t))
    client = connectTo(t)
    const session = { admin: client.admin(), env: t.clients.env, say() {} }
    await t.until(
      "each broker is asked",
      async () => (await recover(session, { dryRun: false, acceptMissing: false })).exitCode === 0 || undefined,
    )
    assert.deepEqual((await valuesOf(client, "orders", 4)).sort(), ["a", "b", "c", "d"])
    await client.close()
  }))

test("a restored cluster deletes no object of tiered storage until this is allowed", () =>
  inClusterWorld(ids, async (t) => {
    const bucket = t.world.objects.bucket("bucket")
    const tiered = {
      "controller.quorum.voters": t.voters([1]),
      "remote.log.storage.system.enable": "true",
      "rsm.config.storage.s3.bucket.name": "bucket",
      "rlmm.config.remote.log.metadata.topic.num.partitions": "1",
      "remote.log.manager.task.interval.ms": "200",
      "ottla.remote.delete.delay.ms": "1000",
    }
    await t.start(1, tiered)
    let client = connectTo(t)
    const configs = { "remote.storage.enable": "true", "local.retention.ms": "1000" }
    for (const name of ["expired", "deleted"]) {
      await client.admin().createTopics([{ name, partitions: 1, configs }])
      await client.producer().send({ topic: name, value: "old" })
    }
    await t.passTime(3000)
    await t.until("both are copied", async () => bucket.segments.length === 2 || undefined)
    // What the original cluster has allowed does not count, for one broker or for all.
    const changes = [{ name: "ottla.remote.delete.enable", value: "true" }]
    for (const name of ["1", ""]) await client.admin().incrementalAlterConfigs([{ type: "broker", name, changes }])
    await client.close()
    await t.stop(1)
    await onStopped(t, 1, (options) => restoreMetadata({ ...options, from: "/data" }))
    await t.start(1, tiered)
    client = connectTo(t)
    const admin = client.admin()
    const session = { admin, env: t.clients.env, say() {} }
    await t.until(
      "the broker is asked",
      async () => (await recover(session, { dryRun: false, acceptMissing: false })).exitCode === 0 || undefined,
    )
    await t.passTime(1000)
    await admin.deleteTopics(["deleted"])
    await admin.deleteRecords([{ topic: "expired", partition: 0, before: 1n }])
    await t.passTime(20_000)
    assert.equal(bucket.segments.length, 2)
    const warnings = t.world.logLines.filter((line) => JSON.stringify(line).includes("ottla.remote.delete.enable=true"))
    assert.equal(warnings.length, 1)
    await admin.incrementalAlterConfigs([{ type: "broker", name: "", changes }])
    await t.until("both are deleted", async () => bucket.segments.length === 0 || undefined)
    await client.close()
  }))

test("a backup that is older than the node's own metadata is refused", () =>
  inClusterWorld(ids, async (t) => {
    const alone = { "controller.quorum.voters": t.voters([1]) }
    await t.start(1, alone)
    const client = connectTo(t)
    await backUp(t, client, "/backup")
    await client.admin().createTopics([{ name: "later", partitions: 1 }])
    await client.close()
    await t.stop(1)
    await onStopped(t, 1, async (options) => {
      await bring(t, 1, "/backup")
      const fromBackup = () => restoreMetadata({ ...options, from: "/backup" })
      await assert.rejects(fromBackup(), /missing in \/backup: later\. Restore with --from \/data, or/)
      assert.equal((await restoreMetadata({ ...options, from: "/data" })).topics, 1)
      await options.env.disk.removeDirectory("/data/__cluster_metadata-0")
      assert.equal((await fromBackup()).topics, 0)
      assert.equal((await fromBackup()).topics, 0)
    })
  }))

test("a restore is refused while a controller runs, and on a directory of another cluster", () =>
  inClusterWorld([1, 2, 3], async (t) => {
    await t.startAll(settings(t))
    const client = connectTo(t)
    await backUp(t, client, "/backup")
    await assert.rejects(backUp(t, client, "/backup"), /is not empty/)
    await client.close()
    await t.stop(1)
    // Until the others have elected a controller.
    await t.passTime(5000)
    const again = (options: RestoreOptions) => restoreMetadata({ ...options, from: "/data" })
    await onStopped(t, 1, async (options) => {
      await assert.rejects(again(options), /node-2|controller at .* is running: stop all nodes/)
      await t.until("another controller leads", () =>
        allowMetadataFetch(options).catch((error: Error) =>
          /leads the cluster/.test(error.message) ? undefined : error,
        ),
      )
      await assert.rejects(allowMetadataFetch(options), /is still a voter with this disk.*remove-controller 1/)
    })
    await t.stop(2)
    await t.stop(3)
    await onStopped(t, 1, async (options) => {
      await bring(t, 1, "/backup")
      await options.env.disk.unlink("/data/meta.properties")
      const other = "cluster.id=AAAAAAAAAAAAAAAAAAAAAA\ndirectory.id=BBBBBBBBBBBBBBBBBBBBBB\nnode.id=1\nversion=1\n"
      const file = await options.env.disk.open("/data/meta.properties", { create: true })
      await file.write([Buffer.from(other)], 0)
      await file.close()
      await assert.rejects(restoreMetadata({ ...options, from: "/backup" }), /belongs to cluster AAAA/)
      await assert.rejects(restoreMetadata({ ...options, from: "/nowhere" }), /does not exist/)
    })
  }))

test("a backup inside a log directory is refused", () =>
  inClusterWorld([1], async (t) => {
    await t.start(1, {})
    const { env } = t.of(1).machine
    const { config } = loadServerConfig({ overrides: { "node.id": "1", "log.dirs": "/data" } })
    for (const path of ["/data", "/data/backups/today"]) {
      const metadata = { clusterId: "", endOffset: 0, epoch: 0, snapshot: Buffer.alloc(0), createdMs: 0 }
      await assert.rejects(
        writeBackup(env.disk, path, metadata),
        /is in \/data, a log directory of a node: use a folder/,
      )
      await assert.rejects(backUpLogs(env, config!, path), /use a folder outside of it/)
    }
    assert.equal(await env.disk.stat("/data/backups"), undefined)
  }))

test("a node does not start on a backup", () =>
  inClusterWorld([1], async (t) => {
    await t.start(1, {})
    const client = connectTo(t)
    await backUp(t, client, "/backup")
    await client.close()
    await t.stop(1)
    const { machine } = t.of(1)
    machine.restart()
    await bring(t, 1, "/backup")
    assert.match(await t.refusal(1, { "log.dirs": "/backup" }), /is a backup.*ottla cluster restore/)
  }))

test("an interrupted restore leaves a controller that has its topics or does not start", () =>
  inClusterWorld(ids, async (t) => {
    const quorum = { "controller.quorum.voters": t.voters([1]) }
    const controller = { ...quorum, "process.roles": "controller" }
    await Promise.all([t.start(1, controller), t.start(2, { ...quorum, "process.roles": "broker" })])
    const client = new ClientCore(t.clients.env, { bootstrap: `${t.addressOf(2)}:9092` })
    await client.admin().createTopics([{ name: "orders", partitions: 1 }])
    await client.close()
    for (const id of [2, 1]) await t.stop(id)
    const { machine } = t.of(1)
    await copyDisk(machine, "/data", machine, "/before")
    let isWhole = false
    for (let left = 1; !isWhole; left++) {
      await copyDisk(machine, "/before", machine, "/data")
      t.crash(1)
      const lastOperation = machine.disk.operationCount + left
      machine.disk.intercept = ({ number }) => (number === lastOperation ? { crash: "kill", when: "after" } : undefined)
      const restored = onStopped(t, 1, (options) => restoreMetadata({ ...options, from: "/data" }))
      isWhole = (await Promise.race([restored, t.until("it is cut off", () => !machine.alive || undefined)])) !== true
      machine.disk.intercept = undefined
      const outcome = await t.start(1, controller).then(
        async () => `${(await readCopy(machine.env.disk, "/data")).image.topics.size} topics`,
        (error: Error) => error.message,
      )
      t.crash(1)
      assert.match(outcome, /^1 topics|ottla cluster restore/, `cut off after operation ${left}`)
    }
  }))

test("logs that were copied while a broker wrote them can be restored on an empty disk", () =>
  inClusterWorld(ids, async (t) => {
    const one = { "controller.quorum.voters": t.voters([1]) }
    await t.start(1, one)
    let client = connectTo(t)
    await client.admin().createTopics([{ name: "orders", partitions: 1, configs: { "segment.bytes": "100000" } }])
    const producer = client.producer()
    const send = (from: number, to: number) =>
      producer.sendAll(
        Array.from({ length: to - from }, (_, index) => ({
          topic: "orders",
          value: `${from + index}`.padStart(1000, "-"),
        })),
      )
    await send(0, 500)
    const { env } = t.of(1).machine
    const { config } = loadServerConfig({ overrides: { "node.id": "1", "log.dirs": "/data" } })
    const [copied] = await Promise.all([backUpLogs(env, config!, "/backup"), send(500, 1000)])
    assert.ok(copied.logs >= 1)
    await backUp(t, client, "/metadata")
    await client.close()
    await t.stop(1)

    await onStopped(t, 1, async (options) => {
      await options.env.disk.removeDirectory("/data")
      await bring(t, 1, "/metadata")
      await restoreLogs(options.env, options.config, "/backup")
      await assert.rejects(restoreLogs(options.env, options.config, "/backup"), /already has logs/)
      await restoreMetadata({ ...options, from: "/metadata" })
    })
    await t.start(1, one)
    client = connectTo(t)
    await t.until(
      "the broker is asked",
      async () =>
        (await recover({ admin: client.admin(), env, say() {} }, { dryRun: false, acceptMissing: false })).exitCode ===
          0 || undefined,
    )
    const values = (await valuesOf(client, "orders", 500)).map((value) => Number(value.replaceAll("-", "")))
    assert.deepEqual(
      values,
      Array.from(values, (_, index) => index),
    )
    await client.close()
  }))

/** Node 1 votes; the disks of the other two are replaced. */
const startBeside = (t: ClusterWorld, id: number) =>
  t.start(id, {
    "controller.quorum.voters": t.voters([1]),
    "process.roles": id === 1 ? "broker,controller" : "broker",
  })

test("a partition whose disks were all replaced waits until its logs are restored or given up", () =>
  inClusterWorld(ids, async (t) => {
    for (const id of ids) await startBeside(t, id)
    const client = connectTo(t)
    const admin = client.admin()
    await admin.createTopics([{ name: "orders", assignments: [[2, 3]] }])
    for (const value of ["a", "b"]) await client.producer().send({ topic: "orders", value })
    const { config } = loadServerConfig({ overrides: { "node.id": "2", "log.dirs": "/data" } })
    await backUpLogs(t.of(2).machine.env, config!, "/backup")
    await admin.createTopics([{ name: "later", assignments: [[3, 2]] }])
    for (const id of [2, 3]) await t.stop(id)
    for (const id of [2, 3]) {
      await t.of(id).machine.restart().disk.removeDirectory("/data")
      await startBeside(t, id)
    }
    // The mark of new logs survives a power cut.
    t.crash(3, "power")
    await startBeside(t, 3)

    const printed: string[] = []
    const run = async (flags: { acceptMissing?: boolean } = {}) => {
      const session = { admin, env: t.clients.env, say: (line: string) => printed.push(line) }
      const { data, exitCode } = await recover(session, { dryRun: false, acceptMissing: false, ...flags })
      const { waiting, partitions } = data as Record<"waiting" | "partitions", { topic: string }[]>
      return { exitCode, waiting: waiting.map(({ topic }) => topic), elected: partitions.map(({ topic }) => topic) }
    }
    await t.until("each broker is asked", async () => {
      printed.length = 0
      const { exitCode, elected } = await run()
      assert.deepEqual([exitCode, elected], [1, []])
      return printed.every((line) => /2 partitions without any record.*: later-0, orders-0/.test(line)) || undefined
    })
    assert.match(printed.join(), /ottla cluster restore --logs.*--accept-missing/)

    await t.stop(2)
    await onStopped(t, 2, ({ env }) => restoreLogs(env, config!, "/backup"))
    await startBeside(t, 2)
    await t.until("the logs are back", async () => (await run()).elected.includes("orders") || undefined)
    assert.deepEqual(await valuesOf(client, "orders", 2), ["a", "b"])
    assert.deepEqual(await run({ acceptMissing: true }), { exitCode: 0, waiting: [], elected: ["later"] })
    assert.equal((await client.producer().send({ topic: "later", value: "new" })).offset, 0n)
    await client.close()
  }))

test("a replica on a new disk proves nothing about its partition until it has been in sync", () =>
  inClusterWorld(ids, async (t) => {
    for (const id of ids) await startBeside(t, id)
    const client = connectTo(t)
    const admin = client.admin()
    await admin.createTopics([{ name: "unused", assignments: [[2, 3]] }])
    const wasInSync = async (broker: number) => {
      const [log] = await admin.describeReplicaLogs([{ topic: "unused", partition: 0, broker }])
      return log?.error === undefined ? log?.wasInSync : undefined
    }
    assert.equal(await wasInSync(3), true)
    for (const id of [3, 2]) await t.stop(id)
    await t.of(3).machine.restart().disk.removeDirectory("/data")
    await startBeside(t, 3)
    assert.equal(
      await t.until("broker 3 answers", async () => ((await wasInSync(3)) === false ? "no" : undefined)),
      "no",
    )
    await startBeside(t, 2)
    await t.until("broker 3 is in sync", async () => (await wasInSync(3)) || undefined)
    const { disk } = t.of(3).machine.env
    await t.until("also on its disk", async () =>
      (await disk.list("/data/unused-0")).includes("never-in-sync") ? undefined : true,
    )
    await client.close()
  }))

test("nodes that keep their former metadata follow the restored one", () =>
  inClusterWorld(ids, async (t) => {
    await t.startAll(settings(t))
    const printed: string[] = []
    const client = connectTo(t)
    await client.admin().createTopics([{ name: "orders", partitions: 1 }])
    await client.close()
    for (const id of ids) await t.stop(id)
    await onStopped(t, 1, (options) => restoreMetadata({ ...options, from: "/data" }))
    await t.start(1, settings(t))
    await t.startAll(settings(t), [2, 3])
    const { topics, partitions } = await t.until("all vote again", async () => {
      const admin = connectTo(t).admin()
      if ((await admin.describeQuorum()).voters.length < 3) return undefined
      await recover(
        { admin, env: t.clients.env, say: (line) => printed.push(line) },
        { dryRun: false, acceptMissing: false },
      )
      const [orders] = await admin.describeTopics(["orders"])
      return orders?.error === undefined ? { topics: 1, partitions: orders?.partitions.length } : undefined
    })
    assert.deepEqual([topics, partitions], [1, 1])
    // These logs were in sync and prove that the partition is unused.
    assert.doesNotMatch(printed.join(), /without any record/)
    assert.deepEqual(
      ids.flatMap((id) => t.of(id).fatal),
      [],
    )
  }))
