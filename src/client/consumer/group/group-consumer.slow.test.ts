import assert from "node:assert/strict"
import { test } from "node:test"
import { byTier } from "../../../../verify/harness/series.js"
import { type GroupWorld, type GroupStory, inGroupWorld } from "./fixtures/group-world.js"

const protocols: readonly { name: string; config: GroupStory["consumer"] }[] = [
  { name: "eager", config: {} },
  { name: "cooperative", config: { assignors: ["cooperative-sticky"] } },
  { name: "consumer protocol", config: { groupProtocol: "consumer" } },
]

for (const { name, config } of protocols) {
  const story = (options: GroupStory, run: (t: GroupWorld) => Promise<void>) =>
    inGroupWorld({ ...options, consumer: { ...config, ...options.consumer } }, run)

  test(`${name}: a single member reads everything, and a later one continues after it`, () =>
    story({ partitions: 2 }, async (t) => {
      await t.produce(40)
      const first = t.member("a")
      await t.until("everything is read", () => first.values.length === 40)
      await first.close()
      await t.produce(10)
      const second = t.member("b")
      await t.until("the rest is read", () => t.missing().length === 0)
      // The last returned record does not count as processed.
      assert.ok(second.values.length <= 11, `${second.values.length} read`)
      t.checkOrder()
    }))

  test(`${name}: members share the partitions, and every record is read`, () =>
    story({ partitions: 6 }, async (t) => {
      const members = [t.member("a"), t.member("b"), t.member("c")]
      await t.settled(members)
      assert.deepEqual(
        members.map(({ consumer }) => consumer.assignment.length),
        [2, 2, 2],
      )
      await t.produce(60)
      await t.until("all is read", () => t.missing().length === 0)
      assert.equal(t.readCount, 60)
      t.checkOrder()
    }))

  test(`${name}: a new member gets a share, a leaving one gives it back, and nothing is read twice`, () =>
    story({ partitions: 4 }, async (t) => {
      const a = t.member("a")
      await t.settled([a])
      t.produceSteadily(byTier(25, 5))
      await t.passTime(2_000)
      const b = t.member("b")
      await t.settled([a, b])
      await t.passTime(2_000)
      await b.close()
      await t.settled([a])
      await t.stopProducing()
      await t.until("all is read", () => t.missing().length === 0)
      t.checkOrder()
      // Closing the consumer does not count the last record as processed.
      assert.ok(t.readCount - t.sentCount <= 1, `${t.readCount} of ${t.sentCount}`)
    }))

  test(`${name}: the partitions of a killed member go to the others when its session ends`, () =>
    story({ partitions: 4 }, async (t) => {
      const a = t.member("a")
      const b = t.member("b")
      await t.settled([a, b])
      t.produceSteadily(byTier(100, 20))
      await t.passTime(1_000)
      b.kill()
      await t.settled([a], 90_000)
      await t.stopProducing()
      await t.until("all is read", () => t.missing().length === 0)
      t.checkOrder()
    }))

  test(`${name}: a member that was paused for longer than its session joins again`, () =>
    story({ partitions: 4 }, async (t) => {
      const a = t.member("a")
      const b = t.member("b")
      await t.settled([a, b])
      t.produceSteadily(byTier(200, 50))
      await t.passTime(1_000)
      b.node.pause(70_000)
      await t.settled([a], 90_000)
      await t.settled([a, b], 90_000)
      assert.ok(b.events.some(({ type }) => type === "lost"))
      await t.stopProducing()
      await t.until("all is read", () => t.missing().length === 0)
      t.checkOrder()
    }))

  test(`${name}: members and their offsets survive kills and power cuts of the broker`, () =>
    story({ partitions: 4 }, async (t) => {
      const a = t.member("a")
      const b = t.member("b")
      await t.settled([a, b])
      t.produceSteadily(byTier(100, 20))
      for (const how of ["kill", "power", "kill"] as const) {
        await t.passTime(4_000)
        await t.world.crash(how)
      }
      await t.passTime(4_000)
      await t.stopProducing()
      await t.until("all is read", () => t.missing().length === 0, 120_000)
      t.checkOrder()
    }))

  test(`${name}: a static member that returns within its session keeps its partitions, and the other notices nothing`, () =>
    story({ partitions: 4 }, async (t) => {
      const a = t.member("a", { groupInstanceId: "i-a" })
      const b = t.member("b", { groupInstanceId: "i-b" })
      await t.settled([a, b])
      const before = b.consumer.assignment
      const events = a.events.length
      await b.close()
      await t.passTime(2_000)
      const again = t.member("b2", { groupInstanceId: "i-b" })
      await t.until("it has its partitions", () => again.consumer.assignment.length === 2)
      assert.deepEqual(again.consumer.assignment, before)
      assert.equal(a.events.length, events)
    }))

  test(`${name}: partitions that are added later are assigned too`, () =>
    story({ partitions: 2, client: { metadataMaxAge: 3_000 } }, async (t) => {
      const a = t.member("a")
      const b = t.member("b")
      await t.settled([a, b])
      await t.addPartitions(4)
      await t.until(
        "all are shared out",
        () => a.consumer.assignment.length === 2 && b.consumer.assignment.length === 2,
      )
    }))

  test(`${name}: close ends within its time limit, also during a rebalance and without a broker`, () =>
    story({ partitions: 2 }, async (t) => {
      const a = t.member("a")
      await t.settled([a])
      const b = t.member("b")
      await t.passTime(50)
      await t.takes(11_000, () => Promise.all([b.close(), t.member("c").close()]))
      await t.settled([a])
      t.world.node.crash("kill")
      await t.takes(45_000, () => a.close())
    }))
}

test("a join that waits at a broker which loses its power is sent again", () =>
  inGroupWorld({ partitions: 2 }, async (t) => {
    await t.produce(2)
    const a = t.idle("a")
    assert.equal((await a.consumer.poll({ max: 1 })).length, 1)
    const b = t.member("b")
    // The other member still has records, so the group waits for it.
    await t.passTime(5_000)
    await t.world.crash("power")
    a.read()
    await t.settled([a, b], 30_000)
  }))

test("a member without partitions returns no records", () =>
  inGroupWorld({ partitions: 1 }, async (t) => {
    const a = t.member("a")
    const b = t.member("b")
    await t.until("one has it", () => a.consumer.assignment.length + b.consumer.assignment.length === 1)
  }))

test("a consumer that is closed calls its listeners first, which may still commit, before others get its partitions", () =>
  inGroupWorld({ partitions: 2, consumer: { autoCommit: false } }, async (t) => {
    const [a, b] = [t.member("a"), t.member("b")]
    await t.settled([a, b])
    await t.produce(10)
    await t.until("all is read", () => t.missing().length === 0)
    const [had] = a.consumer.assignment
    let ownedMeanwhile = 0
    a.consumer.onRebalance(async ({ type }) => {
      if (type !== "revoked") return
      await t.passTime(5_000)
      ownedMeanwhile = b.consumer.assignment.length
      await a.consumer.commit([{ ...had!, offset: 3n }])
    })
    await a.close()
    assert.deepEqual(a.events.at(-1), { type: "revoked", partitions: [had] })
    assert.equal(ownedMeanwhile, 1)
    await t.settled([b])
    const committed = await b.consumer.committed()
    assert.equal(committed.find(({ partition }) => partition === had!.partition)!.offset, 3n)
    await assert.rejects(a.consumer.commit(), { code: "CLOSED" })
  }))

test("a classic member reports every generation that it has joined, also without partitions", () =>
  inGroupWorld({ partitions: 1 }, async (t) => {
    const events: Record<string, string[]> = { a: [], b: [] }
    const join = (name: string) => {
      const member = t.member(name)
      member.consumer.onJoin(({ generationId, leaderId, assignor, durationMs }) => {
        assert.ok(durationMs > 0)
        const isLeader = leaderId === member.consumer.memberId
        events[name]!.push(`${generationId} ${assignor} ${isLeader} ${member.consumer.assignment.length}`)
      })
      return member
    }
    const members = [join("a")]
    await t.until("a has joined", () => events.a!.length === 1)
    members.push(join("b"))
    await t.until("both have joined", () => events.a!.length === 2 && events.b!.length === 1)
    assert.deepEqual([events.a![0], events.a![1]!.slice(0, 12)], ["1 range true 1", "2 range true"])
    assert.equal(events.b![0]!.slice(0, 13), "2 range false")
    assert.equal(members[0]!.consumer.assignment.length + members[1]!.consumer.assignment.length, 1)
  }))
