import assert from "node:assert/strict"
import { test } from "node:test"
import { inScene, never } from "./fixtures/reader-scene.js"
import { readers } from "./fixtures/readers.js"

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
    await s.send("bulk", 0, 5)
    await s.client.admin().alterGroupOffsets("g", [{ topic: "bulk", partition: 0, offset: 100n }])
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
