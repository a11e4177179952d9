import assert from "node:assert/strict"
import { test } from "node:test"
import { ClientCore } from "../../client/core.js"
import { Errors } from "../../core/protocol/errors.js"
import { takeFreeSpace } from "../../broker/storage/fixtures/other-program.js"
import { type BrokerWorld, brokerPort, inBrokerWorld } from "./fixtures/broker-world.js"
import { clientPort, inClusterWorld } from "./fixtures/cluster-world.js"
import { FullDiskUser } from "./fixtures/full-disk-user.js"
import { commitOffset } from "./fixtures/group-member.js"
import type { Node } from "./node.js"

const capacityBytes = 8 << 20
const fewPartitions = {
  "offsets.topic.num.partitions": "2",
  "transaction.state.log.num.partitions": "2",
  "share.coordinator.state.topic.num.partitions": "2",
}

const levels = (node: Node): string[] =>
  node.conditions().flatMap(({ kind, level }) => (kind === "disk-space" ? level : []))

type Story = (t: BrokerWorld, user: FullDiskUser, client: ClientCore) => Promise<void>

const onSmallDisk = (story: Story, settings: Record<string, string> = {}): Promise<void> =>
  inBrokerWorld(
    async (t) => {
      const client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:${brokerPort}` })
      const user = new FullDiskUser(client)
      await user.createTopic("t")
      await t.passTime(1500)
      await story(t, user, client)
      await client.close()
      assert.deepEqual(t.fatal, [])
    },
    { disk: { capacityBytes }, settings: { ...fewPartitions, ...settings }, virtualMsMax: 7_200_000 },
  )

for (const way of ["a shorter retention", "DeleteRecords", "a deleted topic"])
  test(`${way} makes room within seconds on a disk with 0 free bytes`, () =>
    onSmallDisk(async (t, user) => {
      await user.fill()
      takeFreeSpace(t.disk)
      const beganMs = t.world.nowMs
      await user.waysToMakeRoom[way]!()
      await user.expectWrites()
      assert.ok(t.world.nowMs - beganMs < 10_000)
      assert.deepEqual(levels(t.broker), [])
    }))

test("transactions end, first groups work and the node restarts while another program takes all free space", () =>
  onSmallDisk(
    async (t, user) => {
      const keepTaking = (): void => {
        takeFreeSpace(t.disk)
        t.clients.env.timers.after(100, keepTaking)
      }
      await user.inTransaction(async () => {
        await user.expectWrites()
        keepTaking()
      })
      await user.readInGroup("first")
      await user.acceptInQueue("queue")
      await t.crash("kill")
      await t.broker.stop()
      assert.ok(t.disk.peek("/data/.kafka_cleanshutdown"))
      takeFreeSpace(t.disk)
      await t.start()
      await user.readInGroup("second")
      assert.deepEqual(levels(t.broker), ["reached"])
    },
    { "ottla.log.dir.reserve.bytes": "1500000" },
  ))

test("groups commit many times the size of the reserve on a full disk", () =>
  onSmallDisk(async (t, user) => {
    await user.expectWrites()
    await user.readInGroup("first")
    takeFreeSpace(t.disk)
    for (let offset = 0; offset < 600; offset++) {
      assert.equal(await commitOffset(t.client, "g", offset, { metadata: "m".repeat(4000) }), Errors.NONE)
      await t.passTime(1000)
    }
  }))

test("records that wait behind refused ones, or for memory, also fail with the reason", () =>
  onSmallDisk(async (t, _user, client) => {
    takeFreeSpace(t.disk)
    const producer = client.producer({
      deliveryTimeout: 3000,
      maxBlock: 1000,
      bufferBytes: 8 << 20,
      compression: "none",
    })
    const record = { topic: "t", partition: 0, value: Buffer.alloc(600_000) }
    await Promise.all(Array.from({ length: 20 }, () => assert.rejects(producer.send(record), /disk is full/)))
  }))

test("an idle node reports a disk that is almost full, and then one that is full", () =>
  onSmallDisk(async (t) => {
    assert.deepEqual(levels(t.broker), [])
    for (const [share, level] of [
      [0.15, "near"],
      [0.05, "reached"],
    ] as const) {
      takeFreeSpace(t.disk, share * capacityBytes)
      await t.passTime(6000)
      assert.deepEqual(levels(t.broker), [level])
    }
  }))

test("the first uploads of a topic free a full disk", () =>
  onSmallDisk(
    async (t, user, client) => {
      t.world.objects.bucket("bucket")
      await user.fill()
      takeFreeSpace(t.disk)
      const changes = [
        { name: "remote.storage.enable", value: "true" },
        { name: "local.retention.bytes", value: "1" },
      ]
      await client.admin().incrementalAlterConfigs([{ type: "topic", name: "t", changes }])
      await user.expectWrites()
      await user.readInGroup("g")
    },
    {
      "remote.log.storage.system.enable": "true",
      "rsm.config.storage.s3.bucket.name": "bucket",
      "rlmm.config.remote.log.metadata.topic.num.partitions": "1",
    },
  ))

test("a controller with its own metadata.log.dir starts on a disk that was filled while it was stopped", () =>
  inClusterWorld([1], async (t) => {
    const settings = {
      "process.roles": "controller",
      "controller.quorum.voters": t.voters([1]),
      "metadata.log.dir": "/metadata",
    }
    await t.start(1, settings)
    await t.world.sleep(1500)
    await t.stop(1)
    takeFreeSpace(t.of(1).machine.disk)
    const node = await t.start(1, settings)
    assert.ok(node.conditions().some(({ text }) => text.includes("/metadata is full")))
  }))

test("three equal disks that fill together keep all replicas in sync", () =>
  inClusterWorld([1, 2, 3], async (t) => {
    for (const { machine } of t.nodes.values()) machine.disk.options.capacityBytes = capacityBytes
    const replicas = { "default.replication.factor": "3", "min.insync.replicas": "2" }
    const [node] = await t.startAll({ "controller.quorum.voters": t.voters([1, 2, 3]), ...fewPartitions, ...replicas })
    const client = new ClientCore(t.clients.env, { bootstrap: `${t.addressOf(1)}:${clientPort}` })
    const user = new FullDiskUser(client)
    await user.createTopic("t")
    await user.fill()
    await t.world.sleep(60_000)
    assert.deepEqual(
      node!.image.topics.get("t")!.partitions.map(({ isr }) => isr.length),
      [3, 3, 3],
    )
    await user.readInGroup("first")
    await user.waysToMakeRoom.DeleteRecords!()
    await user.expectWrites()
    await client.close()
  }))

test("deleting all records frees a full disk also if each partition has only one segment", () =>
  onSmallDisk(async (_, user) => {
    await user.createTopic("large", { "segment.bytes": String(1 << 30) })
    await user.fill()
    await user.waysToMakeRoom.DeleteRecords!()
    await user.expectWrites()
  }))
