import assert from "node:assert/strict"
import { test } from "node:test"
import { committedOffset } from "../../../programs/node/fixtures/group-member.js"
import { GroupError } from "../../errors.js"
import { type GroupConfig, type GroupWorld, inGroupWorld } from "./fixtures/group-world.js"

const committed = async (t: GroupWorld, partition = 0) =>
  (await committedOffset(t.world.client, "g", "t", partition)).offset

const protocols: readonly { name: string; config: GroupConfig }[] = [
  { name: "classic", config: {} },
  { name: "consumer protocol", config: { groupProtocol: "consumer" } },
]

for (const { name, config } of protocols) {
  test(`${name}: the records of a poll are processed when the next poll starts, and are then committed automatically`, () =>
    inGroupWorld({ consumer: config }, async (t) => {
      await t.produce(10)
      const { consumer } = t.idle("a")
      assert.equal((await consumer.poll({ max: 4 })).length, 4)
      await t.passTime(6_000)
      assert.equal(await committed(t), 0, "where reading began is committed, so that others begin there too")
      assert.equal((await consumer.poll({ max: 4 })).length, 4)
      await t.passTime(6_000)
      assert.equal(await committed(t), 4)
      await consumer.close()
      assert.equal(await committed(t), 4, "closing does not take the last poll for processed")
    }))

  test(`${name}: in an iteration, a record is processed when the next one is requested`, () =>
    inGroupWorld({ consumer: config }, async (t) => {
      await t.produce(10)
      const { consumer } = t.idle("a")
      let seen = 0
      for await (const _ of consumer) if (++seen === 3) break
      await consumer.close()
      assert.equal(await committed(t), 2)
    }))

  test(`${name}: when a signal ends an iteration, all records that it returned are processed`, () =>
    inGroupWorld({ consumer: config }, async (t) => {
      await t.produce(10)
      const { consumer } = t.idle("a")
      const stop = new AbortController()
      let seen = 0
      for await (const _ of consumer.records({ signal: stop.signal })) if (++seen === 3) stop.abort()
      for await (const records of consumer.batches({ max: 2, signal: AbortSignal.any([]) })) {
        seen += records.length
        break
      }
      await consumer.close()
      assert.deepEqual([seen, await committed(t)], [5, 3])
    }))

  test(`${name}: a commit that takes longer than the interval succeeds, and the member stays in the group`, () =>
    inGroupWorld(
      {
        consumer: { ...config, autoCommitInterval: 200 },
        network: { latencyNs: { least: 150e6, spread: 0 } },
      },
      async (t) => {
        const member = t.member("a")
        await t.settled([member])
        await t.produce(10)
        await t.until("all is read", () => t.readCount === 10)
        await t.passTime(3_000)
        assert.equal(await committed(t), 10)
        const refused = t.world.world.logLines.filter(
          ({ message }) => message === "what was processed is not committed",
        )
        assert.deepEqual(refused, [])
      },
    ))

  test(`${name}: commit without offsets commits all returned records`, () =>
    inGroupWorld({ consumer: { ...config, autoCommit: false } }, async (t) => {
      await t.produce(10)
      const { consumer } = t.idle("a")
      await consumer.poll({ max: 4 })
      await t.passTime(6_000)
      assert.equal(await committed(t), -1)
      await consumer.commit()
      assert.equal(await committed(t), 4)
      assert.deepEqual(await consumer.committed(), [{ topic: "t", partition: 0, offset: 4n, metadata: "" }])
      await consumer.commit([{ topic: "t", partition: 0, offset: 2n, metadata: "here" }])
      assert.deepEqual(await consumer.committed(), [{ topic: "t", partition: 0, offset: 2n, metadata: "here" }])
      await consumer.close()
      assert.equal(await committed(t), 2, "nothing is committed by itself")
      const again = t.idle("b").consumer
      assert.equal((await again.poll())[0]!.offset, 2n)
    }))

  test(`${name}: a commit waits for an unavailable broker, and commits keep their order`, () =>
    inGroupWorld({ consumer: { ...config, autoCommit: false } }, async (t) => {
      await t.produce(10)
      const { consumer } = t.idle("a")
      await consumer.poll({ max: 1 })
      t.world.node.crash("kill")
      const commits = [1n, 2n, 3n].map((offset) => consumer.commit([{ topic: "t", partition: 0, offset }]))
      await t.passTime(3_000)
      t.world.node.restart()
      await t.world.start()
      await Promise.all(commits)
      assert.equal(await committed(t), 3)
    }))

  test(`${name}: without a broker, a commit fails within its time limit with a retriable error`, () =>
    inGroupWorld({ consumer: { ...config, autoCommit: false }, client: { requestTimeout: 5_000 } }, async (t) => {
      await t.produce(1)
      const { consumer } = t.idle("a")
      await consumer.poll()
      t.world.node.crash("kill")
      await t.takes(7_000, () => assert.rejects(consumer.commit(), { name: "ConnectionError", retriable: true }))
    }))

  test(`${name}: a consumer that was removed from its group cannot commit, and the error explains why`, () =>
    inGroupWorld({ consumer: { ...config, autoCommit: false } }, async (t) => {
      await t.produce(2)
      const a = t.idle("a")
      await a.consumer.poll({ max: 1 })
      a.node.pause(70_000)
      // Its name comes first, so that it keeps the partition.
      const b = t.member("0")
      await t.settled([b], 90_000)
      await t.passTime(70_000)
      const refused = a.consumer.commit([{ topic: "t", partition: 0, offset: 1n }])
      await assert.rejects(refused, (error: unknown) => {
        assert.ok(error instanceof GroupError, String(error))
        assert.match(error.code, /UNKNOWN_MEMBER_ID|ILLEGAL_GENERATION|STALE_MEMBER_EPOCH/)
        assert.match(error.message, /group g: offsets of t-0 are not committed.*read again/)
        return true
      })
    }))

  test(`${name}: a consumer that does not poll within maxPollInterval leaves the group and joins again with the next poll`, () =>
    inGroupWorld({ partitions: 2, consumer: { ...config, maxPollInterval: 20_000 } }, async (t) => {
      await t.produce(4)
      const a = t.idle("a")
      const [record] = await a.consumer.poll({ max: 1 })
      const b = t.member("b")
      await t.settled([b], 40_000)
      assert.ok(a.events.some(({ type }) => type === "lost" || type === "revoked"))
      await t.until("all is read by the other", () => t.missing().length === 0)
      assert.ok(record !== undefined)
      a.read()
      await t.settled([a, b])
    }))

  test(`${name}: reading begins at \`from\` where nothing is committed, and that is committed too`, () =>
    inGroupWorld({ consumer: { ...config, from: "latest" } }, async (t) => {
      await t.produce(5)
      const a = t.member("a")
      await t.settled([a])
      await t.passTime(6_000)
      assert.equal(await committed(t), 5)
      a.kill()
      await t.produce(3)
      const b = t.member("b")
      await t.until("what came meanwhile is read", () => b.values.length === 3, 90_000)
    }))
}

test("a rebalance waits while a member processes records, so that none is processed twice", () =>
  inGroupWorld({ partitions: 2 }, async (t) => {
    await t.produce(4)
    const a = t.idle("a")
    const polled = await a.consumer.poll({ max: 2 })
    const b = t.member("b")
    await t.passTime(30_000)
    assert.equal(a.events.filter(({ type }) => type === "revoked").length, 0)
    const { partition } = polled[0]!
    a.read()
    await t.settled([a, b])
    assert.equal(await committed(t, partition), 2)
    await t.until("the rest is read", () => t.readCount === 2)
  }))

test("after a seek, reading and commits continue at the new position", () =>
  inGroupWorld({}, async (t) => {
    await t.produce(10)
    const { consumer } = t.idle("a")
    await consumer.poll()
    consumer.seek("t", 0, 3n)
    assert.equal((await consumer.poll({ max: 1 }))[0]!.offset, 3n)
    await consumer.poll({ max: 1 })
    await consumer.close()
    assert.equal(await committed(t), 4)
  }))
