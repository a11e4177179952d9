import assert from "node:assert/strict"
import { test } from "node:test"
import { untilSimulated } from "../../../verify/harness/simulated-until.js"
import { ClientCore } from "../../client/core.js"
import { pause } from "../../core/env/waiting.js"
import { type BrokerWorld, brokerPort, inBrokerWorld } from "../node/fixtures/broker-world.js"
import { type Program, type Reader, readers } from "./fixtures/readers.js"

class Scene {
  readonly finished: string[] = []
  readonly warnings: string[] = []
  readonly bootstrap
  readonly client
  readonly producer
  sent = 0
  bufferBytes = 32 << 20

  constructor(
    readonly t: BrokerWorld,
    readonly reader: Reader,
  ) {
    this.bootstrap = `${t.node.address}:${brokerPort}`
    this.client = new ClientCore(t.clients.env, { bootstrap: this.bootstrap })
    this.producer = this.client.producer()
  }

  async create(partitions: number, records: number, bytes = 1) {
    await this.t.createTopic("bulk", partitions)
    await this.t.createTopic("quiet", 1)
    for (let partition = 0; partition < partitions; partition++) await this.send("bulk", partition, records, bytes)
  }

  /** Returns the last key. */
  async send(topic: string, partition = 0, length = 1, bytes = 1) {
    const value = Buffer.alloc(bytes, "x")
    await this.producer.sendAll(Array.from({ length }, () => ({ topic, partition, key: `${this.sent++}`, value })))
    return `${this.sent - 1}`
  }

  async start(name: string, work: Program["handle"] = () => {}, startsAtEnd = false) {
    const node = this.t.world.addNode(name)
    const handle = (key: string) => {
      const finish = () => void this.finished.push(key)
      return work(key)?.then(finish) ?? finish()
    }
    const warn = (line: string) => void this.warnings.push(line)
    const { bootstrap, bufferBytes } = this
    const from = startsAtEnd ? undefined : "earliest"
    return {
      node,
      ...(await this.reader.start({ name, env: node.env, bootstrap, bufferBytes, from, handle, warn })),
    }
  }

  wait = (ms: number) => pause(this.t.clients.env.timers, ms)

  /** Time passes, and no event of the world runs. */
  block(ms: number) {
    const { scheduler } = this.t.world
    scheduler.passTo(scheduler.nowNs + ms * 1e6)
  }

  until(what: string, isSo: () => boolean, withinMs = 120_000) {
    const state = () => `${this.finished.length} of ${this.sent} are finished. ${this.warnings.join("; ")}`
    return untilSimulated(this.t.world, what, isSo, { withinMs, pass: () => this.wait(100), state })
  }

  has = (key: string) => this.finished.includes(key)
}

const inScene = (reader: Reader, story: (s: Scene) => Promise<void>) =>
  inBrokerWorld(
    async (t) => {
      const s = new Scene(t, reader)
      await story(s)
      assert.equal(s.finished.length, new Set(s.finished).size, "nothing finished is repeated")
    },
    {
      settings: {
        "group.initial.rebalance.delay.ms": "0",
        "offsets.topic.num.partitions": "1",
        "transaction.state.log.num.partitions": "1",
        "share.coordinator.state.topic.num.partitions": "1",
      },
    },
  )

const never = new Promise<void>(() => {})

const conditions: Record<string, (s: Scene) => Promise<void>> = {
  async "a quiet topic gets its turn beside a backlog"(s) {
    await s.create(3, 2_100)
    await s.start("a", () => s.wait(10))
    await s.until("it has begun", () => s.finished.length >= 50)
    const key = await s.send("quiet")
    const before = s.finished.length
    await s.until("the quiet topic is read", () => s.has(key))
    const others = s.finished.indexOf(key) - before
    assert.ok(others <= 2 * (s.reader.batchRecords ?? 100), `${others} records came first`)
  },

  async "synchronous work leaves time for heartbeats and timers"(s) {
    await s.create(1, 2_000)
    const ticks: number[] = []
    const tick = (): unknown => s.wait(100).then(() => ticks.push(s.finished.length) && tick())
    tick()
    await s.start("a", () => s.block(25))
    await s.until("all are finished", () => s.finished.length >= s.sent)
    await s.wait(10_000)
    const longest = Math.max(...ticks.map((count, index) => count - (ticks[index - 1] ?? 0)))
    const allowed = (s.reader.isSerial && s.reader.batchRecords) || 20
    assert.ok(longest <= allowed, `a timer has waited for ${longest} records`)
    assert.deepEqual(s.warnings, [])
  },

  async "a paused backlog leaves memory for the other topics"(s) {
    s.bufferBytes = 10_000
    await (s.reader.hasFixedBuffer ? s.create(21, 20, 100_000) : s.create(2, 1_500))
    let workMs = 1_000
    const { pause } = await s.start("a", () => s.wait(workMs))
    await s.until("it has begun", () => s.finished.length > 0)
    for (let partition = 0; partition < (s.reader.hasFixedBuffer ? 21 : 2); partition++) pause!("bulk", partition)
    workMs = 1
    for (let round = 0; round < 3; round++) {
      const key = await s.send("quiet")
      await s.until("the quiet topic is read", () => s.has(key), 10_000)
    }
  },

  async "a handler that hangs is named, and the other records arrive"(s) {
    await s.create(2, 3)
    const hanging = `${s.sent}`
    const { status } = await s.start("a", (key) => (key === hanging ? never : undefined))
    await s.until("it has begun", () => s.finished.length === s.sent)
    await s.wait(1_000)
    await s.send("bulk", 1)
    await s.wait(1_000)
    const others = [await s.send("bulk", 0), await s.send("quiet")]
    await s.wait(35_000)
    assert.match(s.warnings.join(), /offset 3 of bulk-1/)
    if (status !== undefined) {
      const { stuck, reason, ready } = status()
      assert.deepEqual([ready, stuck?.[0]?.topic, stuck?.[0]?.partition, stuck?.[0]?.offset], [true, "bulk", 1, 3])
      assert.match(reason!, /offset 3 of bulk-1/)
    }
    if (s.reader.isSerial) await s.start("b")
    await s.until("the others arrive", () => others.every(s.has), s.reader.isSerial ? 330_000 : 1)
  },

  async "a restart before the first commit of a record skips nothing"(s) {
    await s.create(3, 0)
    const { node } = await s.start("a", () => never, true)
    await s.wait(s.reader.cannotPause ? 12_000 : 1_000)
    node.crash("kill")
    for (const partition of [0, 1, 2]) await s.send("bulk", partition, 5)
    await s.start("b", undefined, true)
    await s.until("all arrive", () => s.finished.length === s.sent, 70_000)
  },
}

for (const [name, reader] of Object.entries(readers))
  for (const [rule, story] of Object.entries(conditions))
    if (!(reader.cannotPause && rule.includes("paused"))) test(`${name}: ${rule}`, () => inScene(reader, story))

// Harder cases of single readers

test("a quiet topic is fetched while a backlog fills the memory", () =>
  inScene(readers["for await"]!, async (s) => {
    s.bufferBytes = 10_000
    await s.create(2, 1_500)
    await s.start("a", () => s.wait(200))
    await s.wait(2_000)
    const key = await s.send("quiet")
    await s.until("the quiet topic is read", () => s.has(key), 1_500)
  }))

test("handlers that hang in five partitions with a backlog do not stop the sixth", () =>
  inScene(readers["run by partition"]!, async (s) => {
    await s.create(6, 1_100)
    await s.start("a", (key) => (Number(key) < 5_500 ? never : undefined))
    await s.until("the sixth is finished", () => s.finished.length === 1_100, 5_000)
  }))

test("run starts no record of a paused partition, and continues after resume", () =>
  inScene(readers["run by partition"]!, async (s) => {
    await s.create(1, 100)
    const consumer = s.client.consumer({ group: "g", topics: ["bulk"], from: "earliest" })
    void consumer.run(({ key }) => s.finished.push(String(key)) === 10 && consumer.pause("bulk", 0))
    await s.wait(6_000)
    assert.deepEqual([s.finished.length, (await consumer.committed())[0]!.offset], [10, 10n])
    consumer.resume("bulk", 0)
    await s.until("all are finished", () => s.finished.length === 100, 200)
  }))

test("eachMessage: a reset to the end is committed, so a restart skips nothing more", () =>
  inScene(readers.eachMessage!, async (s) => {
    await s.create(1, 0)
    const runAndKill = async (name: string) => {
      const { node } = await s.start(name, undefined, true)
      await s.wait(1_000)
      node.crash("kill")
    }
    await runAndKill("a")
    await s.send("bulk", 0, 5)
    await s.client.admin().deleteRecords([{ topic: "bulk", partition: 0, before: 2n }])
    await runAndKill("b")
    const key = await s.send("bulk")
    await runAndKill("c")
    assert.deepEqual(s.finished, [key])
  }))

test("the status names a record that is tried again, and says after 30 s that the consumer waits", () =>
  inScene(readers["run by partition"]!, async (s) => {
    await s.create(1, 1)
    const consumer = s.client.consumer({ group: "g", topics: ["bulk"], from: "earliest" })
    let isAway = true
    void consumer.run(() => assert.ok(!isAway, "no database"), { retry: { attempts: Infinity, maxDelay: "2s" } })
    await s.wait(1_000)
    assert.match(consumer.status.reason!, /offset 0 of bulk-0 has failed .* no database/)
    await s.wait(30_000)
    assert.deepEqual([consumer.status.state, consumer.status.ready], ["waiting", true])
    isAway = false
    await s.wait(3_000)
    assert.deepEqual(consumer.status, { state: "working", ready: true })
  }))

test("a batch that blocks the event loop for a whole session is logged, and the next ones are smaller", () =>
  inScene(readers.batches!, async (s) => {
    await s.create(1, 1_000)
    await s.start("a", (key) => (Number(key) % 500 === 0 ? s.wait(5) : s.block(100)))
    await s.until("the last is finished", () => s.has("999"), 200_000)
    await s.wait(10_000)
    assert.equal(s.warnings.filter((line) => /has removed this consumer/.test(line)).length, 1)
    s.finished.splice(0, s.finished.lastIndexOf("0"))
  }))

test("eachMessage: a member leaves its group after five minutes in one message, also if others are processed", () =>
  inScene(readers.eachMessage!, async (s) => {
    await s.create(2, 1)
    await s.start("a", (key) => (key === "1" ? never : undefined))
    await s.wait(310_000)
    assert.match(s.warnings.at(-1)!, /offset 0 of bulk-1. The consumer leaves its group/)
    const [group] = await s.client.admin().describeGroups(["g"])
    assert.deepEqual(group!.error ?? group!.members, [])
  }))
