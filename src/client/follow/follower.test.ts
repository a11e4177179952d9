import assert from "node:assert/strict"
import { Readable } from "node:stream"
import { test } from "node:test"
import { recreate } from "../fixtures/recreated-topic.js"
import { json, string } from "../typed/codecs.js"
import { topic } from "../typed/topic.js"
import { inFollowWorld, valuesOf } from "./fixtures/follow-world.js"
import { wakesPerTurnMax } from "./wakeups.js"

const upTo = (end: number): string[] => Array.from({ length: end }, (_, index) => String(index))
const large = (key: string, count: number): string[] => upTo(count).map((at) => `${key}:${at.padEnd(50_000)}@0`)
const trimmed = (values: string[]): string[] => values.map((value) => value.trim())

test("a follower gets the records of its key after its position, in whichever partition they are", () =>
  inFollowWorld(async (f) => {
    await f.send("a:before@0")
    const from = await f.position()
    await f.send("a:1@0", "b:other@0", "ab:other@0", "a:2@0")
    const follower = f.follow("a", from)
    assert.deepEqual(await valuesOf(follower), ["1", "2"])
    await f.send("b:other@2", "a:3@2")
    assert.deepEqual(await valuesOf(follower), ["3"])
  }))

test("without a position, a follower starts at the end", () =>
  inFollowWorld(async (f) => {
    await f.send("a:before")
    const followers = [undefined, null, ""].map((from) => f.follow("a", undefined, { from }))
    for (const each of followers) await each.start()
    await f.send("a:1")
    for (const each of followers) assert.deepEqual(await valuesOf(each), ["1"])
  }))

test("the position after each record continues with the next one on another instance", () =>
  inFollowWorld(async (f) => {
    const other = f.instance()
    const first = f.follow("a", await f.position())
    await f.send(...upTo(9).map((at) => `a:${at}@${Number(at) % 3}`))
    const seen: string[] = []
    for (const _ of upTo(9)) {
      seen.push(...(await valuesOf(first, 1)))
      await using second = f.follow("a", first.position, {}, other)
      assert.deepEqual([...seen, ...(await valuesOf(second))].sort(), upTo(9))
    }
  }))

test("records of open and aborted transactions are left out, and a gap may end with a marker", () =>
  inFollowWorld(async (f) => {
    const from = await f.position()
    const producer = f.writer.producer({ transactionalId: "x" })
    const write = async (value: string) => {
      const transaction = await producer.begin()
      await transaction.send({ topic: "t", key: "a", value })
      return transaction
    }
    await (await write("1")).commit()
    await (await write("aborted")).abort()
    await f.t.passTime(1000)
    const open = await write("2")
    const follower = f.follow("a", from)
    assert.deepEqual(await valuesOf(follower), ["1"])
    await open.commit()
    assert.deepEqual(await valuesOf(follower), ["2"])
  }))

test("the position advances while the key is quiet", () =>
  inFollowWorld(async (f) => {
    const from = await f.position()
    const follower = f.follow("a", from)
    await Promise.all([valuesOf(follower), f.send(...upTo(50).map((at) => `b:${at}`))])
    assert.equal(follower.position, await f.position())
    await assert.rejects(valuesOf(f.follow("a", from, { maxGap: 49 })), { reason: "too-old" })
    assert.deepEqual(await valuesOf(f.follow("a", from, { maxGap: 50 })), [])
  }))

test("all followers share two consumers, and none is open without a follower", () =>
  inFollowWorld(async (f) => {
    const positions: string[] = []
    for (const key of upTo(20)) {
      positions.push(await f.position(key))
      await f.send(...upTo(20).map((each) => `${each}:${key}`))
    }
    const followers = positions.map((from, key) => f.follow(String(key), from))
    await followers[0]!.start()
    assert.equal(f.client.openCount, 0)
    let countMax = 0
    await Promise.all(
      followers.map(async (each, key) => {
        assert.deepEqual(await valuesOf(each, 20 - key), upTo(20).slice(key))
        countMax = Math.max(countMax, f.client.openCount)
      }),
    )
    assert.equal(countMax, 2)
    await f.t.passTime(10_000)
    assert.equal(f.client.openCount, 1)
    for (const each of followers) await each.close()
    assert.equal(f.client.openCount, 0)
  }))

test("only the values of followed keys are decoded, and the position stays before one that is invalid", () =>
  inFollowWorld(async (f) => {
    const orders = topic("t", { key: string, value: json<number>() })
    const from = await f.client.position({ topic: orders, key: "a" })
    await f.send("b:{@0", "a:1@0", "a:{@0")
    const follower = f.client.follow({ topic: orders, key: "a", from })
    const values: unknown[] = []
    await assert.rejects(async () => {
      for await (const { key, value } of follower) values.push([key, value])
    }, /offset 2 of t-0 cannot be decoded/)
    assert.deepEqual(values, [["a", 1]])
    assert.deepEqual(await valuesOf(f.follow("a", follower.position)), ["{"])
  }))

test("a follower that pauses delays no other and gets all records later, unless it is behind by more than maxGap", () =>
  inFollowWorld(async (f) => {
    const from = await f.position()
    const [fast, slow, tooSlow] = [f.follow("a", from), f.follow("a", from), f.follow("a", from, { maxGap: 10 })]
    for (const each of [fast, slow, tooSlow]) await valuesOf(each)
    const [values] = await Promise.all([valuesOf(fast), f.send(...large("a", 60))])
    assert.deepEqual(trimmed(values), upTo(60))
    assert.deepEqual(trimmed(await valuesOf(slow)), upTo(60))
    await assert.rejects(valuesOf(tooSlow), { name: "PositionError", reason: "too-slow" })
    const rest = trimmed(await valuesOf(f.follow("a", tooSlow.position)))
    assert.deepEqual(rest, upTo(60).slice(-rest.length))
    assert.ok(rest.length > 10 && rest.length < 60)
  }))

test("a follower with a position beyond the live consumer of its instance gets no record again", () =>
  inFollowWorld(async (f) => {
    const paused = f.follow("a", await f.position())
    await Promise.all([paused.next(1), f.send("a:1@0", "a:2@0")])
    await f.send("b:before@0", "b:before@1")
    const follower = f.follow("b", await f.position("b"))
    await f.send("b:1@0")
    assert.deepEqual(await valuesOf(follower), ["1"])
  }))

test("a key is followed into an added partition, also from a position that is older than the partition", () =>
  inFollowWorld(async (f) => {
    const from = await f.position()
    const follower = f.follow("a", from)
    await valuesOf(follower)
    await f.writer.admin().createPartitions([{ name: "t", count: 4 }])
    await f.send("a:1@3")
    assert.deepEqual(await valuesOf(follower), ["1"])
    assert.deepEqual(await valuesOf(f.follow("a", from, {}, f.instance())), ["1"])
  }))

test("a position before the start of the log fails, and a later one beside it continues", () =>
  inFollowWorld(async (f) => {
    const old = await f.position()
    await f.send("a:1@0")
    const recent = await f.position()
    await f.send("a:2@0")
    await f.writer.admin().deleteRecords([{ topic: "t", partition: 0, before: 1n }])
    const [failed, values] = await Promise.allSettled([old, recent].map((from) => valuesOf(f.follow("a", from))))
    assert.equal((failed as PromiseRejectedResult).reason.reason, "deleted")
    assert.deepEqual(values, { status: "fulfilled", value: ["2"] })
  }))

test("a position fails in deleted records that the live consumer has skipped before the follower came", () =>
  inFollowWorld(async (f) => {
    const from = await f.position()
    const first = f.follow("a", from)
    await first.start()
    await f.send("a:1@0")
    await f.writer.admin().deleteRecords([{ topic: "t", partition: 0, before: 1n }])
    const other = f.follow("b")
    await other.start()
    await Promise.all([assert.rejects(valuesOf(first), { reason: "deleted" }), valuesOf(other)])
    await assert.rejects(valuesOf(f.follow("a", from)), { reason: "deleted" })
  }))

test("a gap from which compaction has removed records fails", () =>
  inFollowWorld(async (f) => {
    const settings = { "cleanup.policy": "compact", "segment.ms": "1000", "min.cleanable.dirty.ratio": "0" }
    await f.t.alterTopic("t", settings)
    const from = await f.position()
    for (const value of upTo(3)) await f.send(`a:${value}@0`).then(() => f.t.passTime(60_000))
    assert.deepEqual(await f.t.readAll(), ["1", "2"])
    await assert.rejects(valuesOf(f.follow("a", from)), { reason: "compacted" })
  }))

test("a topic that was created again ends its followers, and its positions", () =>
  inFollowWorld(async (f) => {
    const from = await f.position()
    const follower = f.follow("a", from)
    await valuesOf(follower)
    await recreate(f.t, { name: "new", counts: [1, 1, 1] })
    await assert.rejects(valuesOf(follower), { reason: "recreated" })
    await assert.rejects(valuesOf(f.follow("a", from)), { reason: "recreated" })
  }))

test("a log that has lost records before the position ends its followers, and its positions", () =>
  inFollowWorld(async (f) => {
    await f.t.alterTopic("t", { "ottla.flush.policy": "memory" })
    const follower = f.follow("a", await f.position())
    await f.send("a:1@0", "a:2@0")
    await valuesOf(follower, 2)
    const from = follower.position
    await f.t.loseUnsynced()
    assert.deepEqual(await f.t.readAll(), [])
    await assert.rejects(valuesOf(follower), { reason: "lost" })
    await assert.rejects(valuesOf(f.follow("a", from)), { reason: "lost" })
  }))

test("a damaged record fails only the followers whose gap contains it", () =>
  inFollowWorld(
    async (f) => {
      const old = await f.position()
      await f.send("b:1@0")
      const recent = await f.position()
      await f.send("a:2@0")
      await f.t.restart()
      f.t.disk.flipBit(f.t.disk.paths().find((each) => /\/t-0\/0+\.log$/.test(each))!, 66)
      const [failed, values] = await Promise.allSettled([old, recent].map((from) => valuesOf(f.follow("a", from))))
      assert.equal((failed as PromiseRejectedResult).reason.reason, "unreadable")
      assert.deepEqual(values, { status: "fulfilled", value: ["2"] })
    },
    { "ottla.hot.cache.bytes": "0" },
  ))

test("the iteration ends with its signal and with its client", () =>
  inFollowWorld(async (f) => {
    const stop = new AbortController()
    const all = (follower: AsyncIterable<unknown>) => Readable.from(follower).toArray()
    const [first, second] = [all(f.follow("a", undefined, { signal: stop.signal })), all(f.follow("a"))]
    await f.t.passTime(1000)
    stop.abort()
    assert.deepEqual(await first, [])
    await f.client.close()
    assert.deepEqual(await second, [])
    assert.deepEqual(await all(f.follow("a")), [])
  }))

test("a follower needs a key, and refuses unknown options", () =>
  inFollowWorld(async (f) => {
    for (const key of [undefined, null, 7, new Uint16Array(1)])
      assert.throws(() => f.follow(key as never), /^ConfigError: key: /)
    const typed = topic("t", { key: string, value: string })
    await assert.rejects(f.client.position({ topic: typed, key: 7 as never }), /^CodecError: the key /)
    assert.throws(() => f.follow("a", "", { signal: new AbortController() as never }), /^ConfigError: signal: /)
    assert.throws(() => f.follow("a", "", { position: "" } as never), /position: a follower has no such option/)
  }))

test("a waiting record is kept once for all followers of its key, and each gets a copy that it may change", () =>
  inFollowWorld(async (f) => {
    const from = await f.position()
    await f.send("a:1", "a:2")
    const followers = [f.follow("a", from), f.follow("a", from)]
    const waiting = await Promise.all(followers.map((each) => each.next(undefined, async (shared) => shared)))
    assert.equal(waiting[0]!.value, waiting[1]!.value)
    const { value: changed } = await followers[0]!.next()
    changed!.value!.fill("x")
    changed!.key!.fill("x")
    ;(changed!.headers as unknown[]).push({ key: "x", value: null })
    const { value: record } = await followers[1]!.next()
    assert.deepEqual([String(record!.key), String(record!.value), record!.headers], ["a", "2", []])
  }))

test("the followers of a crowded key take their waiting records in groups, so few copies exist at a time", () =>
  inFollowWorld(async (f) => {
    const from = await f.position()
    await f.send("a:1", "a:2", "a:3")
    let [reading, readingMax] = [0, 0]
    const read = async (): Promise<void> => {
      for await (const { value } of f.follow("a", from)) {
        if (String(value) === "1") readingMax = Math.max(readingMax, ++reading)
        if (String(value) === "3") break
      }
      reading--
    }
    await Promise.all(Array.from({ length: 3 * wakesPerTurnMax }, read))
    assert.equal(readingMax, wakesPerTurnMax)
  }))
