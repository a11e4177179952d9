import assert from "node:assert/strict"
import { test } from "node:test"
import type { Peer } from "../../core/net/peer.js"
import { Errors } from "../../core/protocol/errors.js"
import type { RequestInputOf, ResponseOf } from "../../core/protocol/message.js"
import type { fetch } from "../../core/protocol/messages/fetch.js"
import type { listOffsets } from "../../core/protocol/messages/list-offsets.js"
import { buildBatch } from "../../core/protocol/record-batch.js"
import { World } from "../../core/sim/world.js"
import type { Cluster } from "../cluster/cluster.js"
import { UnreadableError } from "../errors.js"
import { Fetcher, type FetcherOptions } from "./fetcher.js"
import { TopicInterest } from "../cluster/topic-interest.js"

type Answer = Partial<ResponseOf<typeof fetch>["responses"][number]["partitions"][number]>
interface Asked {
  readonly nodeId: number
  readonly fetchOffset: number
}

const options: FetcherOptions = {
  ...{ maxWaitMs: 10, minBytes: 1, maxBytes: 1 << 20, partitionMaxBytes: 1 << 20, bufferBytes: 1 << 20 },
  ...{ isReadCommitted: false, checkCrcs: true, rackId: "", requestTimeoutMs: 1_000, retryBackoffMs: 100 },
  resetTo: "earliest",
}

const values = (baseOffset: number, ...texts: string[]): Buffer =>
  buildBatch({ baseOffset, leaderEpoch: 1, records: texts.map((text) => ({ value: Buffer.from(text) })) })

/** A partition with broker 1 as leader, and the responses of the brokers to fetch requests. */
async function withBrokers(
  answer: (asked: Asked, count: number) => Answer,
  story: (t: {
    readonly world: World
    readonly fetcher: Fetcher
    readonly asked: Asked[]
    readonly brokers: Set<number>
    readonly failures: unknown[]
    readonly logged: string[]
  }) => Promise<void>,
  offsetAt: (timestamp: number) => number = () => 0,
): Promise<void> {
  const world = new World(1)
  await world.run(async () => {
    const { env } = world.addNode("clients")
    const asked: Asked[] = []
    const brokers = new Set([1, 2])
    const failures: unknown[] = []
    const logged: string[] = []
    let sessionAsked = 0
    const connect = ({ port }: { readonly port: number }): Peer => {
      const request = async (_api: unknown, { topics }: RequestInputOf<typeof fetch>) => {
        await world.sleep(1)
        const one = topics[0]!.partitions[0]!
        const each = { nodeId: port, fetchOffset: Number(one.fetchOffset) }
        asked.push(each)
        const partition = {
          ...{ partitionIndex: 0, errorCode: 0, highWatermark: 100, lastStableOffset: 100, logStartOffset: 0 },
          ...{ divergingEpoch: { epoch: -1, endOffset: -1 }, preferredReadReplica: -1, records: null },
          ...answer(each, ++sessionAsked),
        }
        const responses = [{ topic: "t", topicId: "", partitions: [partition] }]
        return { response: { errorCode: 0, sessionId: 0, responses, nodeEndpoints: [] }, release() {}, version: 12 }
      }
      return { address: { host: "h", port }, request, close() {} } as unknown as Peer
    }
    const view = { topicId: "", errorCode: 0, partitions: [{ leaderId: 1, leaderEpoch: 1 }], described: [] }
    const led = { partitionIndex: 0, errorCode: 0, leaderId: 1 }
    const watchers: Cluster["watchers"] = new Set()
    const cluster = {
      interest: new TopicInterest(),
      watchers,
      topic: () => view,
      refreshAtOnce() {
        for (const watcher of watchers) watcher(new Map([["t", view]]))
      },
      addressOf: (nodeId: number) => (brokers.has(nodeId) ? { host: "h", port: nodeId } : undefined),
      env,
      options: { retryBackoffMaxMs: 200, requestTimeoutMs: 1_000 },
      // The search for a time reads the batch that the broker has named.
      askAny: async () => ({ topics: [{ name: "t", errorCode: 0, partitions: [led] }], brokers: [{ nodeId: 1 }] }),
      async ask() {
        const records = buildBatch({ baseOffset: 5, records: [{ value: null, timestamp: 1_000 }] })
        return { errorCode: 0, responses: [{ topic: "t", partitions: [{ ...led, records }] }] }
      },
      learn() {},
      refresh() {},
      onRefreshed() {},
      broker: () => ({
        async request(_api: unknown, { topics }: RequestInputOf<typeof listOffsets>) {
          const partitions = [
            { partitionIndex: 0, errorCode: 0, offset: offsetAt(Number(topics[0]!.partitions[0]!.timestamp)) },
          ]
          return { response: { topics: [{ name: "t", partitions }] }, release() {} }
        },
      }),
      leaderMoved: () => false,
      observer: {},
      connect,
    } as unknown as Cluster
    const log = { ...env.log, log: (_level: string, message: string) => void logged.push(message) }
    const fetcher = new Fetcher({ ...env, log } as typeof env, cluster, options, {
      arrived() {},
      failed: (error) => void failures.push(error),
    })
    await story({ world, fetcher, asked, brokers, failures, logged })
    fetcher.close()
  })
}

test("a batch that the broker reports as corrupt is an error after the records before it, until the broker can read it", () =>
  withBrokers(
    ({ fetchOffset }, count) =>
      fetchOffset === 0
        ? { records: values(0, "a", "b") }
        : count < 4
          ? { errorCode: Errors.CORRUPT_MESSAGE }
          : { records: fetchOffset === 2 ? values(2, "c") : null },
    async ({ world, fetcher }) => {
      fetcher.add("t", 0, 0)
      await world.sleep(100)
      const position = fetcher.ready()!
      assert.deepEqual(
        [position.next(), position.next()].map((record) => String(record?.value)),
        ["a", "b"],
      )
      for (const _ of [1, 2])
        assert.throws(
          () => fetcher.ready()!.next(),
          (error) => error instanceof UnreadableError && error.offset === 2n && error.code === "CORRUPT_MESSAGE",
        )
      assert.equal(position.offset, 2)
      await world.sleep(5_000)
      assert.equal(String(fetcher.ready()!.next()?.value), "c")
    },
  ))

test("UNKNOWN_SERVER_ERROR is logged and the request is retried", () =>
  withBrokers(
    (_, count) => (count < 3 ? { errorCode: Errors.UNKNOWN_SERVER_ERROR } : { records: values(0, "a") }),
    async ({ world, fetcher, failures, logged }) => {
      fetcher.add("t", 0, 0)
      await world.sleep(1_000)
      assert.equal(String(fetcher.ready()?.next()?.value), "a")
      assert.deepEqual([failures, logged.length], [[], 2])
    },
  ))

test("if a preferred follower has left the cluster, the leader is asked immediately", () =>
  withBrokers(
    ({ nodeId }, count) =>
      count === 1 ? { preferredReadReplica: 2 } : { records: nodeId === 1 ? values(0, "a") : null },
    async ({ world, fetcher, brokers, asked }) => {
      const position = fetcher.add("t", 0, 0)
      await world.sleep(50)
      assert.deepEqual(
        asked.slice(0, 2).map(({ nodeId }) => nodeId),
        [1, 2],
      )
      position.isPaused = true
      await world.sleep(50)
      brokers.delete(2)
      position.isPaused = false
      fetcher.stir()
      await world.sleep(50)
      assert.equal(String(fetcher.ready()?.next()?.value), "a")
    },
  ))

test("if the log of the leader diverges, only the records that were read ahead from there are read again", () =>
  withBrokers(
    ({ fetchOffset }, count) => {
      if (count === 1) return { records: Buffer.concat([values(0, "a", "b"), values(2, "c", "lost")]) }
      if (count === 2) return { divergingEpoch: { epoch: 1, endOffset: 3 } }
      return { records: fetchOffset === 2 ? values(2, "c", "new") : null }
    },
    async ({ world, fetcher }) => {
      const position = fetcher.add("t", 0, 0)
      await world.sleep(1.5)
      assert.equal(String(position.next()?.value), "a")
      await world.sleep(100)
      const rest = [1, 2, 3].map(() => String(position.next()?.value))
      assert.deepEqual(rest, ["b", "c", "new"])
    },
  ))

test("no pause after a failed fetch exceeds maxRetryBackoff", () =>
  withBrokers(
    () => {
      throw new Error("the connection is closed")
    },
    async ({ world, fetcher, asked }) => {
      fetcher.add("t", 0, 0)
      await world.sleep(4_000)
      assert.ok(asked.length >= 19 && asked.length <= 22, `${asked.length} requests`)
    },
  ))

for (const [arrival, expected] of [
  ["none arrives", 6],
  ["one arrives before the end is known", 5],
] as const)
  test(`if no record is as new as the start time and ${arrival}, reading starts at offset ${expected}`, () => {
    let searches = 0
    return withBrokers(
      () => ({}),
      async ({ world, fetcher }) => {
        const position = fetcher.add("t", 0, { timestamp: 1_000 })
        await world.sleep(10)
        assert.equal(position.offset, expected)
      },
      (timestamp) => (timestamp === -1 ? 6 : ++searches > 1 && arrival !== "none arrives" ? 5 : -1),
    )
  })
