import assert from "node:assert/strict"
import { test } from "node:test"
import { byTier } from "../../../verify/harness/series.js"
import { describeLogDirs } from "../../core/protocol/messages/describe-log-dirs.js"
import { deleteRecords } from "../../core/protocol/messages/delete-records.js"
import { Errors } from "../../core/protocol/errors.js"
import { type BrokerWorld, batchOf, inBrokerWorld } from "../../programs/node/fixtures/broker-world.js"

const settings = { "log.dirs": "/a,/b" }

async function homeOf(t: BrokerWorld): Promise<string[]> {
  const { results } = await t.client.send(describeLogDirs, 4, { topics: null })
  return results.flatMap(({ logDir, topics }) =>
    topics
      .filter(({ name }) => name === "t")
      .flatMap(({ partitions }) => partitions.map(({ isFutureKey }) => (isFutureKey ? `${logDir} future` : logDir))),
  )
}

const otherThan = (path: string) => (path === "/a" ? "/b" : "/a")

async function settled(t: BrokerWorld): Promise<string> {
  for (let round = 0; round < 200; round++) {
    const homes = await homeOf(t)
    if (homes.length === 1) return homes[0]!
    await t.passTime(10)
  }
  throw new Error(`the move does not end: ${await homeOf(t)}`)
}

/**
 * Produces `count` values one after the other without waiting for responses. Returns the acknowledged ones when all
 * responses have arrived.
 */
async function load(t: BrokerWorld, count: number): Promise<string[]> {
  const acknowledged: string[] = []
  const sent: Promise<unknown>[] = []
  // One connection for all requests, because the order is guaranteed only there.
  const { client } = t
  for (let number = 0; number < count; number++) {
    const value = `v${number}`
    sent.push(
      t.produce(value, { client, acks: number % 2 === 0 ? 1 : -1 }).then(
        ({ errorCode }) => {
          assert.equal(errorCode, Errors.NONE)
          acknowledged.push(value)
        },
        () => {},
      ),
    )
    if (number % 5 === 4) await t.passTime(0.3)
  }
  await Promise.all(sent)
  return acknowledged
}

test("a replica moves to another directory under load without lost, duplicate or reordered records", async () => {
  for (let seed = 1; seed <= byTier(2, 8); seed++) {
    await inBrokerWorld(
      async (t) => {
        await t.createTopic()
        const before = await settled(t)
        const loading = load(t, 200)
        await t.passTime(5)
        const other = await t.connect()
        assert.equal(await t.moveReplica(otherThan(before), "t", [0], other), Errors.NONE)
        const acknowledged = await loading
        assert.equal(await settled(t), otherThan(before))
        assert.equal(acknowledged.length, 200)
        assert.deepEqual(
          await t.readAll(),
          Array.from({ length: 200 }, (_, number) => `v${number}`),
        )
        assert.equal((await t.produce("after")).baseOffset, 200)
        await t.crash("power")
        assert.deepEqual((await t.readAll()).length, 201)
        assert.deepEqual(await homeOf(t), [otherThan(before)])
      },
      { settings, seed },
    )
  }
})

test("a move that is interrupted by a crash loses no records, and ends after the next start", async () => {
  let first = 0
  let last = 0
  const story = async (t: BrokerWorld) => {
    first = t.disk.operationCount
    const home = await settled(t)
    assert.equal(await t.moveReplica(otherThan(home)), Errors.NONE)
    await settled(t)
    last = t.disk.operationCount
  }
  const begin = async (t: BrokerWorld) => {
    await t.createTopic()
    await load(t, 20)
  }
  await inBrokerWorld(
    async (t) => {
      await begin(t)
      await story(t)
    },
    { settings },
  )
  assert.ok(last - first > 15)
  for (let at = first + 1; at <= last; at += byTier(3, 1)) {
    const how = at % 2 === 0 ? "kill" : "power"
    await inBrokerWorld(
      async (t) => {
        await begin(t)
        t.disk.intercept = ({ number }) => (number === at ? { crash: how, when: "after" } : undefined)
        await t.orDeath(story(t), 3000)
        t.disk.intercept = undefined
        if (t.node.alive) return
        t.node.restart()
        await t.start()
        assert.deepEqual(
          await t.readAll(),
          Array.from({ length: 20 }, (_, number) => `v${number}`),
          `crash by ${how} at ${at}`,
        )
        await settled(t)
        assert.equal((await t.produce("after")).baseOffset, 20, `crash by ${how} at ${at}`)
        assert.equal((await t.readAll()).length, 21)
        assert.deepEqual(t.fatal, [])
      },
      { settings },
    )
  }
})

test("an interrupted copy that has lost a segment in its middle does not leave a gap", () =>
  inBrokerWorld(
    async (t) => {
      await t.createTopic("t", 1, { "internal.segment.bytes": "500" })
      const values = Array.from({ length: 8 }, (_, number) => `v${number}`.padEnd(300))
      for (const value of values) await t.produce(value)
      const target = otherThan(await settled(t))
      const segments = new Set<string>()
      t.disk.intercept = ({ path }) => {
        if (/-future\/\d+\.log$/.test(path)) segments.add(path)
        return segments.size > 3 ? { crash: "kill", when: "after" } : undefined
      }
      await t.orDeath(
        t.moveReplica(target).then(() => settled(t)),
        3000,
      )
      t.disk.intercept = undefined
      const { disk } = t.node.restart()
      const file = await disk.open([...segments][1]!)
      await file.truncate(0)
      await file.close()
      await t.start()
      assert.equal(await settled(t), target)
      assert.deepEqual(await t.readAll(), values)
    },
    { settings },
  ))

test("a copy that cannot be completed never replaces the original", async () => {
  for (const fault of ["target is full", "source cannot be read"] as const) {
    await inBrokerWorld(
      async (t) => {
        await t.createTopic()
        const home = await settled(t)
        for (let number = 0; number < 10; number++) await t.produce(`v${number}`)
        await t.restart()
        t.disk.intercept = ({ kind, path }) => {
          if (fault === "target is full")
            return kind === "write" && path.includes("-future/") && path.endsWith(".log")
              ? { error: "ENOSPC" }
              : undefined
          return kind === "read" && path === `${home}/t-0/${"0".repeat(20)}.log` ? { error: "EIO" } : undefined
        }
        await t.moveReplica(otherThan(home))
        await t.passTime(2000)
        t.disk.intercept = undefined
        if (fault === "target is full") {
          assert.deepEqual(await homeOf(t), [home])
          assert.equal((await t.readAll()).length, 10)
        } else assert.ok(!t.disk.paths().some((path) => path.startsWith(`${otherThan(home)}/t-0/`)))
      },
      { settings: { ...settings, "ottla.hot.cache.bytes": "0" } },
    )
  }
})

test("the only replica stays usable if its old directory fails at the end of a move", async () => {
  for (let ms = 0; ms < 6; ms += byTier(2, 0.25))
    await inBrokerWorld(
      async (t) => {
        for (const topic of ["t", "u"]) {
          await t.moveReplica("/b", topic)
          await t.createTopic(topic, 1, { "ottla.flush.policy": "flush" })
        }
        await t.produce("kept")
        await t.passTime(1000)
        await t.moveReplica("/a")
        await t.passTime(ms)
        t.disk.intercept = ({ path }) => (path.startsWith("/b/") ? { error: "EIO" } : undefined)
        await t.produce("fails", { topic: "u" })
        await t.passTime(3000)
        assert.equal((await t.produce("more")).errorCode, Errors.NONE, `after ${ms} ms`)
        t.disk.intercept = undefined
        await t.crash("kill")
        assert.deepEqual(await t.readAll(), ["kept", "more"], `after ${ms} ms`)
      },
      { settings },
    )
})

test("a log that starts inside a batch keeps this start when it moves", async () => {
  await inBrokerWorld(
    async (t) => {
      await t.createTopic()
      await t.produce(batchOf(["0", "1", "2", "3"]))
      await t.produce(batchOf(["4"]))
      await t.client.send(deleteRecords, 2, {
        topics: [{ name: "t", partitions: [{ partitionIndex: 0, offset: 2 }] }],
        timeoutMs: 1000,
      })
      const home = await settled(t)
      await t.moveReplica(otherThan(home))
      assert.equal(await settled(t), otherThan(home))
      assert.deepEqual(await t.readAll(), ["2", "3", "4"])
      await t.crash("power")
      assert.deepEqual(await t.readAll(), ["2", "3", "4"])
    },
    { settings },
  )
})

test("a retry after a move is stored once, even if its records were deleted before", async () => {
  await inBrokerWorld(
    async (t) => {
      await t.createTopic()
      const idempotent = batchOf(["once"], { producerId: 7, producerEpoch: 0, baseSequence: 0 })
      const sendIt = async () => (await t.produce(Buffer.from(idempotent))).baseOffset
      assert.equal(await sendIt(), 0)
      await t.produce(batchOf(["1", "2"]))
      await t.client.send(deleteRecords, 2, {
        topics: [{ name: "t", partitions: [{ partitionIndex: 0, offset: 2 }] }],
        timeoutMs: 1000,
      })
      assert.equal(await sendIt(), 0)
      const home = await settled(t)
      await t.moveReplica(otherThan(home))
      assert.equal(await settled(t), otherThan(home))
      assert.equal(await sendIt(), 0)
      await t.crash("power")
      assert.equal(await sendIt(), 0)
      assert.deepEqual(await t.readAll(), ["2"])
    },
    { settings },
  )
})

test("if a topic is deleted while its replica moves, both copies are deleted", async () => {
  for (let ms = 0; ms < 4; ms += 0.5) {
    await inBrokerWorld(
      async (t) => {
        await t.createTopic()
        await load(t, 20)
        const home = await settled(t)
        await t.moveReplica(otherThan(home))
        await t.passTime(ms)
        assert.equal(await t.deleteTopic("t"), Errors.NONE)
        await t.passTime(120_000)
        assert.deepEqual(
          t.disk.paths().filter((path) => path.includes("/t-0")),
          [],
        )
        assert.deepEqual(t.fatal, [])
      },
      { settings },
    )
  }
})

test("a move reports errors for an unknown directory, topic and partition", async () => {
  await inBrokerWorld(
    async (t) => {
      await t.createTopic()
      assert.equal(await t.moveReplica("/c"), Errors.LOG_DIR_NOT_FOUND)
      assert.equal(await t.moveReplica("/a", "nope"), Errors.UNKNOWN_TOPIC_OR_PARTITION)
      assert.equal(await t.moveReplica("/a", "t", [5]), Errors.UNKNOWN_TOPIC_OR_PARTITION)
      assert.equal(await t.moveReplica((await homeOf(t))[0]!), Errors.NONE)
    },
    { settings },
  )
})
