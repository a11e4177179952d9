import assert from "node:assert/strict"
import { test } from "node:test"
import { DiskError } from "../../core/env/env.js"
import { Errors } from "../../core/protocol/errors.js"
import { lostDirectory } from "../metadata/image.js"
import { replaceFile } from "../storage/files/checkpoint-files.js"
import { segmentName } from "../storage/segment/segment.js"
import { inReplicationWorld, type ReplicationTest } from "./fixtures/replication-test.js"

const isrOf = (t: ReplicationTest) => [...t.controller.partition("t").isr].sort()

test("a partition moves to other brokers: added replicas catch up, and removed ones are deleted", async () => {
  await inReplicationWorld(
    async (t) => {
      await t.createTopic("t", { replicas: [0, 1] })
      await t.produceAll(5)
      t.controller.change("t", 0, { replicas: [0, 1, 2, 3], addingReplicas: [2, 3], removingReplicas: [0, 1] })
      await t.until("2 and 3 have joined", () => isrOf(t).length === 4)
      t.controller.change("t", 0, {
        replicas: [2, 3],
        isr: [2, 3],
        addingReplicas: [],
        removingReplicas: [],
        leader: 2,
      })
      await t.pass(200)
      for (const id of [0, 1]) {
        assert.equal(t.lives[id]!.replicas.partition("t", 0), undefined)
        assert.equal(t.lives[id]!.logs.get("t", 0), undefined)
      }
      await t.produceAll(2, "w")
      await t.converged()
      assert.equal(await t.truth.acknowledgedIsThere(), 7)
      assert.equal((await t.produce("x", { to: 0 })).errorCode, Errors.NOT_LEADER_OR_FOLLOWER)
    },
    { brokers: 4 },
  )
})

test("replicas that were removed while a broker was down are deleted after its start, and unknown ones are kept", async () => {
  await inReplicationWorld(
    async (t) => {
      await t.createTopic("moved", { replicas: [0, 1] })
      const deleted = await t.createTopic("deleted", { replicas: [0, 1] })
      await t.createTopic("unknown", { replicas: [0, 1] })
      await t.createTopic("kept", { replicas: [0, 1] })
      const kept = t.controller.topic("kept").topicId
      t.crash(1)
      t.controller.change("moved", 0, { replicas: [0, 2] })
      t.controller.deleteTopic("deleted")
      t.controller.deleteTopic("unknown")
      await t.start(1)
      const { replicas, logs } = t.lives[1]!
      // A removal that was never committed does not count.
      replicas.clearStrays(new Set([deleted, kept]))
      // The second call finds that the log is deleted already.
      replicas.clearStrays(new Set([deleted, kept]))
      await replicas.applied()
      assert.deepEqual([...logs.logs()].map(({ topic }) => topic).sort(), ["kept", "unknown"])
      await t.converged("kept")
    },
    { brokers: 3 },
  )
})

test("a folder that was brought by hand to a broker without this replica is set aside, not deleted", async () => {
  await inReplicationWorld(
    async (t) => {
      await t.createTopic("t", { replicas: [0] })
      await t.produceAll(5)
      await t.lives[0]!.logs.get("t", 0)!.flush()
      const [from, to] = [0, 1].map((id) => t.lives[id]!.logs.directories[0]!)
      await to!.env.disk.makeDirectory(`${to!.path}/t-0`)
      for (const name of ["partition.metadata", `${segmentName(0)}.log`]) {
        const content = await from!.env.disk.readFile(`${from!.path}/t-0/${name}`, 1 << 20)
        await replaceFile(to!.env.disk, `${to!.path}/t-0`, name, content)
      }
      t.crash(1)
      await t.start(1)
      const { replicas, logs } = t.lives[1]!
      replicas.clearStrays(new Set())
      await replicas.applied()
      const folders = (await logs.env.disk.list(to!.path)).filter((name) => name.startsWith("t-0"))
      assert.match(folders.join(), /^t-0\.\w+-stray$/)
    },
    { brokers: 2 },
  )
})

test("a topic that is deleted and created again has no records of the old one on any replica", async () => {
  await inReplicationWorld(async (t) => {
    await t.createTopic()
    await t.produceAll(5, "old")
    t.controller.deleteTopic("t")
    await t.createTopic()
    await t.produceAll(2, "new")
    await t.converged()
    assert.deepEqual(await t.values(2), ["new0", "new1"])
  })
})

test("a replica whose directory fails starts again in another one, when the metadata no longer relies on it", async () => {
  await inReplicationWorld(
    async (t) => {
      await t.createTopic()
      await t.produceAll(5)
      await t.converged()
      const { logs, replicas } = t.lives[2]!
      const failed = logs.directoryOf(t.log(2))
      failed.fail(new DiskError("EIO", "sync", failed.path))
      await t.pass(50)
      assert.deepEqual(replicas.failedDirectoryIds(), [failed.directoryId])
      // The metadata still names it as in sync, so an empty log must not replace it.
      assert.notEqual(t.log(2).offlineReason, undefined)
      t.controller.leaveIsr("t", 0, 2)
      await t.converged()
      assert.notEqual(logs.directoryOf(t.log(2)), failed)
      assert.equal((await t.values(2)).length, 5)
      assert.ok(t.controller.partition("t").directories.includes(logs.directoryOf(t.log(2)).directoryId))
    },
    { directories: ["/a", "/b"] },
  )
})

test("a replica in a failed directory is reported there, even if the metadata names another one: otherwise it would stay the leader for ever", async () => {
  await inReplicationWorld(
    async (t) => {
      await t.createTopic()
      await t.produceAll(5)
      await t.converged()
      const { logs } = t.lives[2]!
      const failed = logs.directoryOf(t.log(2))
      const other = logs.directories.find((each) => each !== failed)!
      const { directories } = t.controller.partition("t")
      t.controller.change("t", 0, { directories: directories.with(2, other.directoryId) })
      failed.fail(new DiskError("EIO", "sync", failed.path))
      await t.until("it is reported", () => t.controller.partition("t").directories[2] === failed.directoryId)
    },
    { directories: ["/a", "/b"] },
  )
})

test("the last leader's replica is not replaced by an empty one, because no other replica may have its records", async () => {
  await inReplicationWorld(
    async (t) => {
      await t.createTopic("t", { replicas: [2], configs: { "min.insync.replicas": "1" } })
      await t.produceAll(5)
      const { logs } = t.lives[2]!
      const log = t.log(2)
      const failed = logs.directoryOf(log)
      failed.fail(new DiskError("EIO", "sync", failed.path))
      // With a weaker flush policy than `flush`, the other replica may lack acknowledged records (KIP-966).
      t.controller.change("t", 0, { leader: -1, isr: [], elr: [], lastKnownElr: [2] })
      await t.pass(100)
      assert.equal(t.log(2), log)
    },
    { directories: ["/a", "/b"] },
  )
})

/** Damages the magic byte of the first batch, which the checksum does not cover. */
const damage = (t: ReplicationTest, id: number) =>
  t.nodes[id]!.disk.flipBit(`${t.log(id).path}/${segmentName(0)}.log`, 16)

test("a leader with a damaged log goes offline and starts again as a follower", async () => {
  await inReplicationWorld(async (t) => {
    await t.createTopic()
    await t.produceAll(5)
    await t.converged()
    const leader = t.controller.partition("t").leader
    const directory = t.lives[leader]!.logs.directoryOf(t.log(leader))
    // After a restart the records are read from the file, which is damaged.
    await t.restart(leader)
    await t.converged()
    t.controller.elect("t", 0, leader)
    await t.converged()
    damage(t, leader)
    assert.equal((await t.consume(leader, 0)).errorCode, Errors.CORRUPT_MESSAGE)
    await t.until("another leads", () => t.controller.partition("t").leader !== leader)
    await t.converged()
    assert.equal((await t.produce("more")).errorCode, Errors.NONE)
    await t.converged()
    assert.deepEqual(await t.values(leader), ["v0", "v1", "v2", "v3", "v4", "more"])
    assert.equal(t.controller.partition("t").directories[leader], directory.directoryId)
    const names = await t.nodes[leader]!.env.disk.list(directory.path)
    const kept = names.filter((name) => name.includes("-stray"))
    assert.equal(kept.length, 1, "the damaged files are kept")
  })
})

test("a replica that is found damaged when it is opened starts again from its leader", async () => {
  await inReplicationWorld(async (t) => {
    await t.createTopic()
    await t.produceAll(5)
    await t.converged()
    const leader = t.controller.partition("t").leader
    const follower = (leader + 1) % 3
    await t.log(follower).flush()
    await t.lives[follower]!.logs.directoryOf(t.log(follower)).checkpoint()
    damage(t, follower)
    await t.restart(follower, "power")
    await t.converged()
    assert.deepEqual(await t.values(follower), ["v0", "v1", "v2", "v3", "v4"])
  })
})

test("an intact replica reports its directory again if an old report of its loss arrives late", async () => {
  await inReplicationWorld(async (t) => {
    const topicId = await t.createTopic()
    await t.produceAll(5)
    await t.converged()
    const { directoryId } = t.lives[1]!.logs.directoryOf(t.log(1))
    t.controller.assign(1, [{ topicId, partition: 0, directoryId: lostDirectory }])
    await t.pass(100)
    assert.equal(t.controller.partition("t").directories[1], directoryId)
    await t.converged()
    assert.deepEqual(isrOf(t), [0, 1, 2])
  })
})

test("a damaged replica that is the last one in sync stays online", async () => {
  await inReplicationWorld(async (t) => {
    await t.createTopic("t", { configs: { "min.insync.replicas": "1" } })
    await t.produceAll(5)
    await t.converged()
    const leader = t.controller.partition("t").leader
    for (const id of [0, 1, 2]) if (id !== leader) t.crash(id)
    await t.restart(leader)
    damage(t, leader)
    assert.deepEqual(t.controller.partition("t").isr, [leader])
    assert.equal((await t.consume(leader, 0)).errorCode, Errors.CORRUPT_MESSAGE)
    await t.pass(1000)
    assert.equal(t.log(leader).offlineReason, undefined)
    assert.equal((await t.produce("more")).errorCode, Errors.NONE)
    assert.deepEqual((await t.consume(leader, 5)).values, ["more"], "the readable records are served")
  })
})

test("a follower that is truncated while it moves to another directory has the truncated log there", async () => {
  for (let ms = 0; ms < 12; ms++) {
    await inReplicationWorld(
      async (t) => {
        await t.createTopic("t", { configs: { "min.insync.replicas": "1" } })
        await t.produceAll(20)
        await t.converged()
        t.cut(0, 1)
        t.cut(0, 2)
        for (let number = 0; number < 5; number++) await t.produce(`lost${number}`, { acks: 1, to: 0 })
        t.controller.electUncleanly("t", 0, 1)
        await t.pass(20)
        await t.produceAll(3, "kept")
        const { logs, replicas } = t.lives[0]!
        const from = logs.directoryOf(t.log(0)).path
        t.heal()
        await t.pass(ms)
        assert.equal(await replicas.moveToDirectory("t", 0, from === "/a" ? "/b" : "/a"), Errors.NONE)
        await t.converged()
        await t.until("it has moved", () => logs.directoryOf(t.log(0)).path !== from)
        await t.produceAll(1, "after")
        await t.converged()
        assert.deepEqual((await t.values(0)).slice(20), ["kept0", "kept1", "kept2", "after0"])
      },
      { directories: ["/a", "/b"], isUnclean: true, seed: ms },
    )
  }
})

test("a replica that is removed while its log is created leaves no log behind", async () => {
  for (let ms = 0; ms < 8; ms += 0.5) {
    await inReplicationWorld(async (t) => {
      await t.createTopic("t", { replicas: [0, 1] })
      t.nodes[2]!.disk.options.syncLatencyNs = { least: 1e6, spread: 4e6 }
      t.controller.change("t", 0, { replicas: [0, 1, 2], addingReplicas: [2] })
      await t.pass(ms)
      t.controller.change("t", 0, { replicas: [0, 1], addingReplicas: [] })
      await t.pass(300)
      assert.equal(t.lives[2]!.logs.get("t", 0), undefined)
    })
  }
})

test("a replica that moves to another directory keeps the settings that arrive during the swap", () =>
  inReplicationWorld(
    async (t) => {
      await t.createTopic("t")
      await t.produceAll(3)
      const { logs, replicas } = t.lives[0]!
      const old = t.log(0)
      await replicas.moveToDirectory("t", 0, old.path.startsWith("/a") ? "/b" : "/a")
      while (logs.get("t", 0) === old) await t.world.sleep(0.01)
      assert.equal(t.replica(0).log, old)
      old.config = { ...old.config, retentionMs: 123_456_789 }
      await t.until("it has moved", () => t.replica(0).log !== old)
      assert.equal(t.replica(0).log.config.retentionMs, 123_456_789)
    },
    { directories: ["/a", "/b"] },
  ))
