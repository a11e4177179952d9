import assert from "node:assert/strict"
import { test } from "node:test"
import type { File } from "../../core/env/env.js"
import type { ResourceFigures, Resources } from "../../core/env/resources.js"
import { WireClient } from "../../core/net/wire-client.js"
import { reachedForMs } from "../../core/observe/budget.js"
import { Errors } from "../../core/protocol/errors.js"
import { apiVersions } from "../../core/protocol/messages/api-versions.js"
import { fetch } from "../../core/protocol/messages/fetch.js"
import { createTopics } from "../../core/protocol/messages/create-topics.js"
import { metadata } from "../../core/protocol/messages/metadata.js"
import { produce } from "../../core/protocol/messages/produce.js"
import { encodeRequest } from "../../core/protocol/request-header.js"
import { FilePool } from "../../broker/storage/files/file-pool.js"
import { awaitedProducersMax } from "../../broker/storage/producers/refused-batches.js"
import {
  type BrokerWorld,
  type BrokerWorldOptions,
  batchOf,
  inBrokerWorld,
  produceRequest,
  recordsIn,
} from "./fixtures/broker-world.js"
import { clientPort, type ClusterWorld, inClusterWorld } from "./fixtures/cluster-world.js"
import { inSecuredWorld, isServed, logIn, plain } from "./fixtures/secured-world.js"
import { watchIntervalMs } from "./node-budgets.js"
import type { Node } from "./node.js"

const unknown: ResourceFigures = { descriptors: undefined, memoryBytes: undefined, heapBytes: undefined }
const limitedTo = (limits: Partial<ResourceFigures>): Resources => ({
  limits: { ...unknown, ...limits },
  nodes: 1,
  used: () => unknown,
})
const levelsOf = (node: Node): string[] => node.conditions().map(({ kind, level }) => `${kind} ${level}`)
const range = (length: number): number[] => Array.from({ length }, (_, index) => index)
const frameOf = (bytes: number): Buffer =>
  Buffer.concat(encodeRequest(produce, 12, 1, "slow", produceRequest("x".repeat(bytes))) as Buffer[])
const isServedAs = (client: WireClient, clientId: string): Promise<boolean> =>
  client.send(metadata, 12, metadata.request.create({ topics: [] }), clientId).then(
    () => true,
    () => false,
  )

function withLog(
  options: BrokerWorldOptions,
  story: (t: BrokerWorld, lines: string[]) => Promise<void>,
): Promise<void> {
  const lines: string[] = []
  return inBrokerWorld((t) => story(t, lines), {
    ...options,
    onLog: ({ message, fields }) => void lines.push(`${message} ${JSON.stringify(fields)}`),
  })
}

async function startThree(t: ClusterWorld, more: Record<string, string>): Promise<Record<string, string>> {
  const settings = { "controller.quorum.voters": t.voters([1, 2, 3]), ...more }
  await t.startAll(settings)
  const assignments = [{ partitionIndex: 0, brokerIds: [1, 2, 3] }]
  await t.ask(1, createTopics, {
    topics: [{ name: "t", numPartitions: -1, replicationFactor: -1, assignments, configs: [] }],
    timeoutMs: 5000,
  })
  await t.passTime(1000)
  return settings
}

const toLeader = (t: ClusterWorld): Promise<WireClient> =>
  WireClient.connect(t.clients.env.network, { host: t.addressOf(1), port: clientPort })

const fewDescriptors = { resources: limitedTo({ descriptors: 200 }), disk: { openFilesMax: 80 } }

for (const policy of ["flush", "replicated"])
  test(`more partitions than descriptors are written and read in one request, with the policy ${policy}`, () =>
    withLog({ ...fewDescriptors, settings: { "ottla.hot.cache.bytes": "0" } }, async (t, lines) => {
      const topicId = await t.createTopic("t", 150, { "ottla.flush.policy": policy })
      await t.passTime(5000)
      const partitionData = range(150).map((index) => ({ index, records: batchOf(["a"]) }))
      const produced = await t.client.send(produce, 12, {
        ...produceRequest(""),
        topicData: [{ name: "t", topicId, partitionData }],
      })
      assert.deepEqual(
        produced.responses[0]!.partitionResponses.filter(({ errorCode }) => errorCode !== 0),
        [],
      )
      await t.crash("kill")
      const partitions = range(150).map((partition) => ({ partition, fetchOffset: 0, partitionMaxBytes: 1000 }))
      const fetched = await t.client.send(fetch, 12, {
        maxWaitMs: 0,
        minBytes: 1,
        topics: [{ topic: "t", topicId, partitions }],
        forgottenTopicsData: [],
      })
      assert.equal(fetched.responses[0]!.partitions.flatMap(({ records }) => recordsIn(records).values).length, 150)
      assert.deepEqual(
        lines.filter((line) => line.includes("EMFILE")),
        [],
      )
    }))

test("idle files are closed when something else has taken the free descriptors", () =>
  inBrokerWorld(async (t) => {
    await t.createTopic("t", 11)
    const large = "x".repeat(200_000)
    for (const partition of range(10)) await t.produce(large, { partition })
    const taken: File[] = []
    while (t.disk.openFiles < 80) taken.push(await t.node.env.disk.open("/other", { create: true }))
    assert.equal((await t.produce(large, { partition: 10 })).errorCode, Errors.NONE)
  }, fewDescriptors))

test("without any descriptor, the producer and the operator learn that reason", () =>
  inBrokerWorld(async (t) => {
    await t.createTopic()
    await t.passTime(2000)
    t.disk.options.openFilesMax = 0
    await t.produce("x".repeat(200_000))
    assert.match((await t.produce("a")).errorMessage!, /file descriptors/)
    assert.deepEqual(levelsOf(t.broker), ["file-descriptors reached"])
  }, fewDescriptors))

test("clients get only their share of the descriptors; the log names them once, and the command line connects", () =>
  withLog(fewDescriptors, async (t, lines) => {
    const served: WireClient[] = []
    for (const _ of range(100)) {
      const client = await t.connect()
      if (await isServedAs(client, "leak")) served.push(client)
    }
    assert.equal(served.length, 31)
    assert.equal(lines.filter((line) => /refused.*"clientId":"leak"/.test(line)).length, 1)
    assert.deepEqual(levelsOf(t.broker), ["connections reached"])
    for (const id of ["ottla-cli", "ottla-gateway", "ottla-registry"])
      assert.ok(await isServedAs(await t.connect(), id))
    await t.passTime(reachedForMs)
    assert.deepEqual(levelsOf(t.broker), ["connections near"])
    for (const client of served) client.close()
    await t.passTime(100)
    assert.deepEqual(levelsOf(t.broker), [])
  }))

test("the limit of a listener applies from the file, and changes while the node runs", () =>
  inBrokerWorld(
    async (t) => {
      assert.equal(await isServed(await t.connect()), false)
      assert.equal((await t.alter(4, "", { "listener.name.plaintext.max.connections": "2" })).errorCode, Errors.NONE)
      assert.deepEqual([await isServed(await t.connect()), await isServed(await t.connect())], [true, false])
    },
    { settings: { "listener.name.plaintext.max.connections": "1" } },
  ))

test("a follower returns while clients fill the listener that it shares with them", () =>
  inClusterWorld([1, 2, 3], async (t) => {
    const settings = await startThree(t, { "max.connections": "10" })
    const inSync = (count: number) =>
      t.until(
        `${count} replicas are in sync`,
        () => t.of(1).node!.image.topics.get("t")!.partitions[0]!.isr.length === count || undefined,
      )
    t.crash(3)
    await inSync(2)
    for (const _ of range(20)) await toLeader(t)
    await t.start(3, settings)
    await inSync(3)
    assert.equal(await isServed(await toLeader(t)), false)
  }))

test("above the limit, the client id of a node counts only with the rights of a node", () =>
  inSecuredWorld(
    async (t) => {
      for (const user of ["bob", "admin"]) {
        const client = await t.connect()
        await client.send(apiVersions, 0, apiVersions.request.create({}), "node-2")
        await logIn(t, client, plain(user))
        assert.equal(await isServed(client), user === "admin")
      }
    },
    { "max.connections": "1", "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer" },
  ))

test("stalled senders lose the request memory; small requests do not wait for them, and large ones only briefly", () =>
  inBrokerWorld(
    async (t) => {
      await t.createTopic()
      for (const _ of range(40)) (await t.connect()).sendBytes(frameOf(200_000).subarray(0, -1000))
      await t.passTime(100)
      const tookMs = async (bytes: number): Promise<number> => {
        const sinceMs = t.node.env.clock.monotonicMs()
        assert.equal((await t.produce("x".repeat(bytes))).errorCode, Errors.NONE)
        return t.node.env.clock.monotonicMs() - sinceMs
      }
      assert.ok((await tookMs(10)) < 500)
      const largeMs = await tookMs(900_000)
      assert.ok(largeMs > 1000 && largeMs < 4000, `${largeMs} ms`)
      assert.deepEqual(levelsOf(t.broker), ["request-memory reached"])
    },
    { settings: { "queued.max.request.bytes": "500000" } },
  ))

test("many small incomplete requests have a limit too", () =>
  inBrokerWorld(
    async (t) => {
      const clients = await Promise.all(range(100).map(() => t.connect()))
      for (const client of clients) client.sendBytes(frameOf(60_000).subarray(0, -10))
      await t.passTime(500)
      const open = clients.filter(({ isClosed }) => !isClosed).length
      assert.ok(open > 50 && open * 60_000 <= 4 << 20, `${open} are open`)
    },
    { resources: limitedTo({ memoryBytes: 160 << 20 }) },
  ))

test("requests that fill the memory while they wait for followers all succeed, without a condition", () =>
  inClusterWorld([1, 2, 3], async (t) => {
    await startThree(t, { "queued.max.request.bytes": "100000" })
    const clients = await Promise.all(range(8).map(() => toLeader(t)))
    const sends = clients.flatMap((client) =>
      [200_000, 100, 70_000].map((bytes) => client.send(produce, 12, produceRequest("x".repeat(bytes)))),
    )
    for (const { responses } of await Promise.all(sends))
      assert.equal(responses[0]!.partitionResponses[0]!.errorCode, Errors.NONE)
    assert.deepEqual(levelsOf(t.of(1).node!), [])
  }))

test("a slow request is stored while it makes progress, and one that stops is logged", () =>
  withLog({}, async (t, lines) => {
    await t.createTopic()
    const [slow, stopped, frame] = [await t.connect(), await t.connect(), frameOf(900_000)]
    const answered = slow.expect(1, () => undefined)
    stopped.sendBytes(frame.subarray(0, 100_000))
    for (let at = 0; at < frame.length; at += 20_000) {
      slow.sendBytes(frame.subarray(at, at + 20_000))
      await t.passTime(1000)
    }
    await answered
    assert.equal((await t.readAll()).length, 1)
    assert.ok(stopped.isClosed && lines.some((line) => line.includes("made no progress")))
  }))

async function sendAs(t: BrokerWorld, clientId: string, producerId: number, baseSequence = 0): Promise<number> {
  const batch = batchOf([`${producerId}/${baseSequence}`], {
    producerId,
    producerEpoch: 0,
    baseSequence,
    timestamp: t.node.clock.wallMs(),
  })
  return (await t.client.send(produce, 12, produceRequest(batch), clientId)).responses[0]!.partitionResponses[0]!
    .errorCode
}

const afterLeak = (story: (t: BrokerWorld) => Promise<void>): Promise<void> =>
  inBrokerWorld(
    async (t) => {
      await t.createTopic()
      for (const id of range(120)) {
        if (id === 85) assert.deepEqual(levelsOf(t.broker), ["producer-entries near"])
        assert.equal(await sendAs(t, `leak-${id}`, id), id < 90 ? Errors.NONE : Errors.NOT_ENOUGH_REPLICAS)
      }
      await story(t)
    },
    { settings: { "ottla.producer.entries.max": "100" } },
  )

test("a client that leaks producers is refused and named; its known producers and other clients continue", () =>
  afterLeak(async (t) => {
    assert.match(t.broker.conditions()[0]!.text, /90 of 100 .*leak-119/)
    assert.deepEqual(
      [await sendAs(t, "leak-0", 0), await sendAs(t, "leak-0", 0, 1), await sendAs(t, "shop", 500)],
      [0, 0, 0],
    )
    assert.deepEqual((await t.readAll()).slice(90), ["0/1", "500/0"])
  }))

test("a restart with a lower budget keeps all producers", () =>
  afterLeak(async (t) => {
    await t.restart({ "ottla.producer.entries.max": "10" })
    assert.deepEqual(
      [await sendAs(t, "shop", 0), await sendAs(t, "shop", 500)],
      [Errors.NONE, Errors.NOT_ENOUGH_REPLICAS],
    )
    assert.equal((await t.readAll()).length, 90)
  }))

test("a lower producer.id.expiration.ms soon ends the refusals, and a refused batch keeps its place", () =>
  afterLeak(async (t) => {
    await t.alter(4, "", { "producer.id.expiration.ms": "1000" })
    await t.passTime(2 * watchIntervalMs)
    for (const sequence of [1, 0, 1]) await sendAs(t, "leak-100", 100, sequence)
    assert.deepEqual((await t.readAll()).slice(90), ["100/0", "100/1"])
  }))

test("expired producers do not fill the budget again after a crash", () =>
  afterLeak(async (t) => {
    await t.alter(4, "", { "producer.id.expiration.ms": "1000" })
    await t.passTime(2 * watchIntervalMs)
    await t.crash("kill")
    assert.deepEqual(levelsOf(t.broker), [])
  }))

test("the condition of the heap ignores garbage, and does not alternate", () => {
  let retained = 0
  const resources = {
    ...limitedTo({ heapBytes: 100 }),
    used: () => ({ ...unknown, heapBytes: 95 }),
    retainedHeapBytes: () => retained,
  }
  return inBrokerWorld(
    async (t) => {
      const levels = [59, 61, 59, 81, 79, 20].map((bytes) => {
        retained = bytes
        return t.broker.conditions()[0]?.level
      })
      assert.deepEqual(levels, [undefined, "near", "near", "reached", "reached", undefined])
    },
    { resources },
  )
})

test("producers whose requests wait for a busy broker keep their connections", () =>
  inBrokerWorld(
    async (t) => {
      await t.createTopic()
      const clients = await Promise.all(range(250).map(() => t.connect()))
      const batch = batchOf(["x".repeat(100_000)])
      t.disk.hang(500)
      const answers = await Promise.all(clients.map((client) => t.produce(batch, { client })))
      assert.ok(answers.every(({ errorCode }) => errorCode === Errors.NONE))
    },
    { resources: limitedTo({ memoryBytes: 160 << 20 }) },
  ))

test("a refused batch stays the first of its producer, however many other producers are refused", () =>
  inBrokerWorld(
    async (t) => {
      await t.createTopic()
      const [own, leaking] = [await t.connect(), await t.connect()]
      const send = async (client: WireClient, producerId: number, baseSequence = 0) => {
        const batch = batchOf(["a"], { producerId, producerEpoch: 0, baseSequence, timestamp: t.node.clock.wallMs() })
        return (await t.produce(batch, { client })).errorCode
      }
      for (const id of range(10)) await send(leaking, id)
      assert.equal(await send(own, 5000), Errors.NOT_ENOUGH_REPLICAS)
      for (const id of range(awaitedProducersMax)) await send(leaking, 100 + id)
      await t.alter(4, "", { "producer.id.expiration.ms": "3000" })
      await t.passTime(2 * watchIntervalMs)
      const errors = [await send(own, 5000, 1), await send(own, 5000), await send(own, 5000, 1)]
      assert.deepEqual(errors, [Errors.NOT_ENOUGH_REPLICAS, Errors.NONE, Errors.NONE])
    },
    { settings: { "ottla.producer.entries.max": "10" } },
  ))

test("the reserves of many directories leave most of their common disk to records", () =>
  inBrokerWorld(
    async (t) => {
      await t.createTopic()
      await t.passTime(10_000)
      assert.equal((await t.produce("a")).errorCode, Errors.NONE)
      assert.ok(t.disk.usedBytes < t.disk.options.capacityBytes / 4)
    },
    {
      settings: {
        "log.dirs": range(16)
          .map((index) => `/data${index}`)
          .join(),
      },
    },
  ))

test("deleted files that a reader still holds do not make writers wait for idle files", async () => {
  const pool = new FilePool(4, 6)
  const open = async () => ({ close: async () => {} }) as File
  for (const key of [{}, {}, {}]) {
    await pool.acquire(key, open)
    pool.retire(key)
  }
  for (const _ of range(10)) {
    const written = await pool.acquireInTurn({}, open)
    written.release()
    assert.ok(pool.openFiles <= 4)
  }
})

test("the files of partitions that nothing uses are closed after some minutes", () =>
  inBrokerWorld(async (t) => {
    await t.createTopic("t", 30)
    for (const partition of range(30)) await t.produce("a", { partition })
    await t.passTime(10_000)
    assert.ok(t.disk.openFiles >= 30)
    await t.passTime(240_000)
    assert.ok(t.disk.openFiles < 10, `${t.disk.openFiles}`)
  }))

test("an idle node without descriptors says so until it has some again", () =>
  inBrokerWorld(
    async (t) => {
      await t.passTime(10_000)
      t.disk.options.openFilesMax = 0
      await t.passTime(6000)
      for (const _ of range(8)) {
        assert.deepEqual(levelsOf(t.broker), ["file-descriptors reached"])
        await t.passTime(500)
      }
      t.disk.options.openFilesMax = 4096
      await t.passTime(2000)
      assert.deepEqual(levelsOf(t.broker), [])
    },
    { settings: { "ottla.log.dir.reserve.bytes": "0" } },
  ))
