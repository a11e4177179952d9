import assert from "node:assert/strict"
import { Buffer } from "node:buffer"
import { test } from "node:test"
import { pause } from "../../../core/env/waiting.js"
import { type GatewayWorld, inGatewayWorld } from "../fixtures/gateway-world.js"
import { ClientCore } from "../../../client/core.js"
import { recreate } from "../../../client/fixtures/recreated-topic.js"
import { unobserved } from "../../../client/tracing/observer.js"
import type { SchemaRecords } from "./schema-records.js"
import { cursorOf, StreamFeeds, type StreamKind } from "./stream-feeds.js"
import { brokerPort } from "../../../programs/node/fixtures/broker-world.js"

const usual: StreamKind = { topic: "t", isWhole: true, isolation: "read_uncommitted", value: "base64", asLines: false }
const upTo = (end: number): number[] => Array.from({ length: end }, (_, offset) => offset)

async function feedsIn(g: GatewayWorld) {
  await g.t.createTopic("t", 2)
  const { env } = g.t.clients
  const counts = { consumers: 0, encoded: 0 }
  const outputTexts: SchemaRecords["outputTexts"] = (records, { value }) => {
    counts.encoded += records.length
    return records.map((record) => ({ record, form: value }))
  }
  const feeds = new StreamFeeds({
    schemaRecords: { outputTexts } as SchemaRecords,
    reader(topic, partitions) {
      const client = new ClientCore(env, { bootstrap: `${g.t.node.address}:${brokerPort}` }, unobserved)
      counts.consumers++
      return {
        consumer: client.consumer({ partitions: partitions.map((partition) => ({ topic, partition })) }),
        close() {
          counts.consumers--
          return client.close()
        },
      }
    },
  })
  const open = (kind: Partial<StreamKind> = {}) => {
    const reader = feeds.open({ ...usual, ...kind }, { cursor: cursorOf("0:0,1:0") }, () => {}).getReader()
    const offsets: [number[], number[]] = [[], []]
    const readTo = async (count: number): Promise<void> => {
      while (offsets.flat().length < count) {
        const text = Buffer.from((await reader.read()).value!).toString()
        for (const [, id, partition, offset] of text.matchAll(
          /id: (.*)\nevent: record\n.*?"partition":(\d),"offset":(\d+)/g,
        )) {
          offsets[Number(partition)]!.push(Number(offset))
          assert.equal(id, `0:${offsets[0].length},1:${offsets[1].length}`)
        }
      }
      assert.deepEqual(
        offsets,
        offsets.map(({ length }) => upTo(length)),
      )
    }
    return { readTo, close: () => reader.cancel() }
  }
  const produce = async (count: number, bytes = 1): Promise<void> => {
    for (const index of upTo(count)) await g.t.produce("x".repeat(bytes), { partition: index % 2 })
  }
  return { counts, feeds, open, produce, env }
}

test("streams of the same kind share one consumer, which closes with the last of them", () =>
  inGatewayWorld(async (g) => {
    const { counts, open, produce } = await feedsIn(g)
    const streams = [open(), open(), open(), open({ value: "text" }), open({ isolation: "read_committed" })]
    await Promise.all([...streams.map((each) => each.readTo(4)), produce(4)])
    assert.deepEqual(counts, { consumers: 3, encoded: 12 })
    await streams[0]!.close()
    await Promise.all([streams[1]!.readTo(5), produce(1)])
    for (const each of streams) await each.close()
    assert.equal(counts.consumers, 0)
  }))

test("a stream that is not read holds up no other, later reads what was dropped, and then shares again", () =>
  inGatewayWorld(async (g) => {
    const { counts, open, produce } = await feedsIn(g)
    const [fast, slow] = [open(), open()]
    await Promise.all([fast.readTo(1), slow.readTo(1), produce(1)])
    await Promise.all([fast.readTo(11), produce(10, 50_000)])
    assert.equal(counts.encoded, 11)
    await slow.readTo(11)
    assert.ok(counts.encoded > 11, "the feed has kept all chunks")
    await Promise.all([fast.readTo(12), slow.readTo(12), produce(1)])
    assert.equal(counts.consumers, 1)
    for (const each of [fast, slow]) await each.close()
  }))

test("a stream that is not read keeps few records, however many streams there are", () =>
  inGatewayWorld(async (g) => {
    const { counts, open, produce } = await feedsIn(g)
    const [slow, ...others] = upTo(16).map(() => open())
    await Promise.all([...[slow!, ...others].map((each) => each.readTo(1)), produce(1)])
    await Promise.all([others[0]!.readTo(25), produce(24, 100_000)])
    await slow!.readTo(25)
    const readAgain = counts.encoded - 25
    assert.ok(readAgain >= 16, `it has kept ${24 - readAgain} records`)
    for (const each of [slow!, ...others]) await each.close()
  }))

test("streams that start, pause and end at any time get each record once, in order", () =>
  inGatewayWorld(async (g) => {
    const { counts, open, produce, env } = await feedsIn(g)
    const wait = (msMax: number) => pause(env.timers, 1 + env.random.int(msMax))
    const reading = upTo(8).map(async (index) => {
      await wait(200)
      const stream = open()
      for (const count of upTo(61 - 5 * index)) {
        await stream.readTo(count)
        if (env.random.int(15) === 0) await wait(1000)
      }
      await stream.close()
    })
    for (const _ of upTo(30)) await wait(100).then(() => produce(2, 1 + env.random.int(30_000)))
    await Promise.all(reading)
    assert.equal(counts.consumers, 0)
  }))

test("streams read a topic that is created again from its start, also one that is behind, and their ids begin again", () =>
  inGatewayWorld(async (g) => {
    const { feeds } = await feedsIn(g)
    const open = () => {
      const reader = feeds.open(usual, { cursor: cursorOf("0:0,1:0") }, () => {}).getReader()
      const idsUpTo = async (last: string): Promise<string[]> => {
        const ids: string[] = []
        while (ids.at(-1) !== last) {
          const text = Buffer.from((await reader.read()).value!).toString()
          for (const [, id] of text.matchAll(/id: (.*)\nevent: record/g)) ids.push(id!)
        }
        return ids
      }
      return { idsUpTo, close: () => reader.cancel() }
    }
    await recreate(g.t, { name: "old", counts: [2, 2] })
    const [fast, slow] = [open(), open()]
    await Promise.all([fast.idsUpTo("0:2,1:2"), slow.idsUpTo("0:2,1:2")])
    await recreate(g.t, { name: "new", counts: [0, 0] })
    const large = "x".repeat(200_000)
    for (const offset of upTo(4)) {
      await g.t.produce(large)
      assert.deepEqual(await fast.idsUpTo(`0:${offset + 1},1:0`), [`0:${offset + 1},1:0`])
    }
    assert.deepEqual(await slow.idsUpTo("0:4,1:0"), ["0:1,1:0", "0:2,1:0", "0:3,1:0", "0:4,1:0"])
    await Promise.all([fast.close(), slow.close()])
  }))
