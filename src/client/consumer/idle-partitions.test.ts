import assert from "node:assert/strict"
import { test } from "node:test"
import { type BrokerWorld, inBrokerWorld } from "../../programs/node/fixtures/broker-world.js"
import { ClientCore } from "../core.js"
import { unobserved } from "../tracing/observer.js"
import type { ConsumerConfig } from "../options/options.js"
import type { Consumer } from "./consumer.js"
import { Fetcher } from "./fetcher.js"

const count = 300

/** A consumer of a partition without records and of another one with more records than are read ahead. */
const withConsumer = (
  story: (t: BrokerWorld, consumer: Consumer, fetches: () => number) => Promise<void>,
  options: Partial<ConsumerConfig> = {},
) =>
  inBrokerWorld(async (t) => {
    await t.createTopic("t", 2)
    let fetches = 0
    const request = {
      hasSubscribers: true,
      publish: ({ api }: { api: string }) => (fetches += api === "Fetch" ? 1 : 0),
    }
    const client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9092` }, { ...unobserved, request })
    const value = "x".repeat(10_000)
    await client.producer().sendAll(Array.from({ length: count }, () => ({ topic: "t", partition: 1, value })))
    const consumer = client.consumer({ topics: ["t"], from: "earliest", maxPartitionBytes: 50_000, ...options })
    await story(t, consumer, () => fetches)
    await client.close()
  })

test("a partition without new records does not delay the others", () =>
  withConsumer(async (t, consumer) => {
    const { clock } = t.clients.env
    const startedMs = clock.monotonicMs()
    for (let read = 0; read < count;) {
      read += (await consumer.poll()).length
      // The program works on the records while the next ones are read ahead.
      await t.passTime(5)
    }
    const tookMs = clock.monotonicMs() - startedMs
    assert.ok(tookMs < 1_000, `${tookMs} ms`)
  }))

test("while the program reads nothing, requests for the other partitions are rare", () =>
  withConsumer(async (t, consumer, fetches) => {
    await consumer.poll({ max: 1 })
    const before = fetches()
    await t.passTime(10_000)
    assert.ok(fetches() - before < 40, `${fetches() - before} requests`)
  }))

test("while the program reads nothing, a few new records do not cause many requests if minBytes is larger", () =>
  withConsumer(
    async (t, consumer, fetches) => {
      await consumer.poll({ max: 1 })
      const before = fetches()
      for (let sent = 0; sent < 1_000; sent++) {
        await t.produce("x")
        await t.passTime(1)
      }
      assert.ok(fetches() - before < 40, `${fetches() - before} requests`)
    },
    { minBytes: 1_000_000 },
  ))

test("a partition without new records has a known lag also when it is read for the second time", () =>
  inBrokerWorld(async (t) => {
    await t.createTopic("t", 1)
    const { env } = t.clients
    const client = new ClientCore(env, { bootstrap: `${t.node.address}:9092` })
    const sizes = { minBytes: 1, maxBytes: 1_000, partitionMaxBytes: 1_000, bufferBytes: 1_000 }
    const reading = { maxWaitMs: 100, isReadCommitted: true, checkCrcs: true, rackId: "", resetTo: undefined }
    const events = { arrived() {}, failed: assert.fail }
    const fetcher = new Fetcher(env, client.cluster, { ...client.cluster.options, ...sizes, ...reading }, events)
    for (const time of ["first", "second"]) {
      const position = fetcher.add("t", 0, 0)
      await t.passTime(1_000)
      assert.equal(position.lag, 0, time)
      fetcher.remove("t", 0)
      await t.passTime(1_000)
    }
    fetcher.close()
    await client.close()
  }))
