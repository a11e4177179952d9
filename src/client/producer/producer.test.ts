import assert from "node:assert/strict"
import { test } from "node:test"
import { type BrokerWorld, type BrokerWorldOptions, inBrokerWorld } from "../../programs/node/fixtures/broker-world.js"
import { batchesIn, recordsOf } from "../../core/protocol/record-batch.js"
import { ClientCore } from "../core.js"
import type { ClientError } from "../errors.js"
import type { ClientOptions, ProducerConfig } from "../options/options.js"
import { partitionOfKey } from "../../core/base/murmur2.js"
import { type SendEvent, unobserved } from "../tracing/observer.js"
import type { Producer } from "./producer.js"
import type { ProducerRecord } from "../producer-record.js"

interface Story extends BrokerWorldOptions {
  readonly client?: ClientOptions
  readonly producer?: ProducerConfig
}

/** A broker, and a producer on another machine. */
const inWorld = (options: Story, story: (t: BrokerWorld, producer: Producer) => Promise<void>): Promise<void> =>
  inBrokerWorld(async (t) => {
    const client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9092`, ...options.client })
    const producer = client.producer(options.producer)
    await story(t, producer)
    await client.close()
  }, options)

const codeOf = (sent: Promise<unknown>): Promise<string> =>
  sent.then(
    () => "stored",
    ({ code }: ClientError) => code,
  )

test("records are stored at the returned offset, and records without a key keep their order", () =>
  inWorld({}, async (t, producer) => {
    await t.createTopic()
    const sent = await producer.sendAll(["a", "b", "c"].map((value) => ({ topic: "t", value, timestamp: 7 })))
    assert.deepEqual(
      sent,
      [0n, 1n, 2n].map((offset) => ({ topic: "t", partition: 0, offset, timestamp: 7 })),
    )
    assert.deepEqual(await t.readAll(), ["a", "b", "c"])
  }))

test("records with a key go to the same partition as with Kafka's Java client, in order", () =>
  inWorld({ producer: { batchBytes: 300 } }, async (t, producer) => {
    await t.createTopic("t", 5)
    const keys = Array.from({ length: 12 }, (_, index) => `key ${index}`)
    const values = Array.from({ length: 20 }, (_, index) => `v${index}`)
    await producer.sendAll(
      values.flatMap((value) => keys.map((key) => ({ topic: "t", key, value: `${key} ${value}` }))),
    )
    for (let partition = 0; partition < 5; partition++) {
      const own = keys.filter((key) => partitionOfKey(Buffer.from(key), 5) === partition)
      const expected = values.flatMap((value) => own.map((key) => `${key} ${value}`))
      assert.deepEqual(await t.readAll("t", partition), expected)
    }
  }))

test("a busy producer uses a second connection to a broker, and each partition keeps its order; a quiet one uses a single connection", () =>
  inBrokerWorld(
    async (t) => {
      await t.createTopic("t", 4)
      let connections = 0
      const { env } = t.clients
      const connect: typeof env.network.connect = (address) => {
        connections++
        return env.network.connect(address)
      }
      const network = Object.assign(Object.create(env.network) as typeof env.network, { connect })
      const client = new ClientCore({ ...env, network }, { bootstrap: `${t.node.address}:9092` })
      const producer = client.producer({ batchBytes: 1024, maxRequestBytes: 1024 })
      for (let index = 0; index < 5; index++) await producer.send({ topic: "t", value: "one by one", partition: 0 })
      const quiet = connections
      const values = Array.from({ length: 4000 }, (_, index) => `v${index}`)
      await producer.sendAll(
        values.flatMap((value) => [1, 2, 3].map((partition) => ({ topic: "t", value, partition }))),
      )
      assert.equal(connections, quiet + 1)
      for (const partition of [1, 2, 3]) assert.deepEqual(await t.readAll("t", partition), values)
      await client.close()
    },
    { seed: 3 },
  ))

test("no batch is in flight together with the first one of a partition, because a broker that refuses the first would accept the second", () =>
  inBrokerWorld(async (t) => {
    await t.createTopic("t", 2)
    let requests = 0
    const { env } = t.clients
    const connect: typeof env.network.connect = async (address) => {
      const connection = await env.network.connect(address)
      const { send } = connection
      const counted: typeof send = (...sent) => {
        requests++
        send.apply(connection, sent)
      }
      return Object.assign(connection, { send: counted })
    }
    const network = Object.assign(Object.create(env.network) as typeof env.network, { connect })
    const client = new ClientCore({ ...env, network }, { bootstrap: `${t.node.address}:9092` })
    const producer = client.producer({ linger: 0 })
    await producer.send({ topic: "t", value: "known", partition: 1 })
    const onTheirWay = async () => {
      const before = requests
      const sent: Promise<unknown>[] = []
      for (const value of ["a", "b", "c"]) {
        sent.push(producer.send({ topic: "t", value, partition: 0 }))
        await new Promise<void>((resolve) => env.timers.soon(() => env.timers.soon(resolve)))
      }
      const found = requests - before
      await Promise.all(sent)
      return found
    }
    assert.equal(await onTheirWay(), 1)
    assert.equal(await onTheirWay(), 3)
    await client.close()
  }))

for (const compression of ["none", "gzip", "snappy", "lz4", "zstd"] as const)
  test(`all contents of a record are stored, with compression ${compression}`, () =>
    inWorld({ producer: { compression } }, async (t, producer) => {
      await t.createTopic("t", 1, { "message.timestamp.after.max.ms": `${2n ** 63n - 1n}` })
      await producer.sendAll([
        { topic: "t", key: "ключ", value: Buffer.from([0, 255, 1]), headers: { trace: "1", none: null, "": "" } },
        { topic: "t", value: "several", headers: { name: ["1", Buffer.from("2")], other: "3" } },
        {
          topic: "t",
          value: "listed",
          headers: [
            { key: "b", value: "1" },
            { key: "a", value: null },
            { key: "b", value: "2" },
          ],
        },
        { topic: "t", key: Buffer.from("k"), value: null },
        { topic: "t", value: "x".repeat(3000), timestamp: 0 },
        { topic: "t", value: "", timestamp: 2 ** 41 - 1 },
      ])
      const fetched = await t.fetch(0)
      const records = [...batchesIn(fetched.records!)].flatMap(({ start, end }) => [
        ...recordsOf(fetched.records!.subarray(start, end)),
      ])
      assert.deepEqual(
        records.map(({ key, value, headers }) => [
          key?.toString() ?? null,
          value?.toString("hex") ?? null,
          headers.map((header) => [header.key, header.value?.toString() ?? null]),
        ]),
        [
          [
            "ключ",
            "00ff01",
            [
              ["trace", "1"],
              ["none", null],
              ["", ""],
            ],
          ],
          [
            null,
            Buffer.from("several").toString("hex"),
            [
              ["name", "1"],
              ["name", "2"],
              ["other", "3"],
            ],
          ],
          [
            null,
            Buffer.from("listed").toString("hex"),
            [
              ["b", "1"],
              ["a", null],
              ["b", "2"],
            ],
          ],
          ["k", null, []],
          [null, Buffer.from("x".repeat(3000)).toString("hex"), []],
          [null, "", []],
        ],
      )
      assert.deepEqual(
        records.slice(4).map(({ timestamp }) => timestamp),
        [0, 2 ** 41 - 1],
      )
    }))

test("after a broker is killed and restarted, it has every record once and in order", () =>
  inWorld({ producer: { linger: 1, batchBytes: 400 } }, async (t, producer) => {
    await t.createTopic("t", 2)
    const sent: Promise<unknown>[] = []
    for (let round = 0; round < 5; round++) {
      for (let index = 0; index < 60; index++) {
        sent.push(producer.send({ topic: "t", partition: index % 2, value: `${round}.${index}` }))
        await t.passTime(0.3)
      }
      await t.crash(round % 2 === 0 ? "kill" : "power")
    }
    await Promise.all(sent)
    for (const partition of [0, 1]) {
      const expected = Array.from({ length: 300 }, (_, number) => [Math.floor(number / 60), number % 60] as const)
        .filter(([, index]) => index % 2 === partition)
        .map(([round, index]) => `${round}.${index}`)
      assert.deepEqual(await t.readAll("t", partition), expected)
    }
  }))

test("records wait for a topic that does not exist yet, and fail if it is not created in time", () =>
  inWorld({ producer: { maxBlock: 2_000 }, client: { allowAutoTopicCreation: false } }, async (t, producer) => {
    const early = producer.send({ topic: "t", value: "early" })
    const never = codeOf(producer.send({ topic: "never", value: "x" }))
    await t.passTime(500)
    await t.createTopic()
    assert.equal((await early).offset, 0n)
    assert.equal(await never, "TIMED_OUT")
  }))

test("a record for a new partition is stored, and one for a partition that does not exist is refused", () =>
  inWorld({ producer: { linger: 0 } }, async (t, producer) => {
    const admin = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9092` }).admin()
    await t.createTopic("t", 1)
    await producer.send({ topic: "t", value: "a" })
    await admin.createPartitions([{ name: "t", count: 3 }])
    const sent = [
      producer.send({ topic: "t", value: "b", partition: 2 }),
      producer.send({ topic: "t", value: "c", partition: 0 }),
    ]
    assert.deepEqual(
      (await Promise.all(sent)).map(({ partition, offset }) => [partition, offset]),
      [
        [2, 0n],
        [0, 1n],
      ],
    )
    await assert.rejects(producer.send({ topic: "t", value: "d", partition: 3 }), {
      code: "INVALID_CONFIG",
      message: /topic t has no partition 3\. Its partitions are 0 to 2/,
    })
    await producer.send({ topic: "t", value: "e", partition: 1 })
  }))

test("a record that the broker refuses fails alone, and the records after it are stored", () =>
  inWorld({ producer: { batchBytes: 256, linger: 0 } }, async (t, producer) => {
    await t.createTopic("t", 1, { "max.message.bytes": "2000" })
    const sent = ["a", "x".repeat(3000), "b", "c"].map((value) => codeOf(producer.send({ topic: "t", value })))
    assert.deepEqual(await Promise.all(sent), ["stored", "MESSAGE_TOO_LARGE", "stored", "stored"])
    assert.deepEqual(await t.readAll(), ["a", "b", "c"])
    assert.equal(await codeOf(producer.send({ topic: "t", value: "x".repeat(2 << 20) })), "RECORD_TOO_LARGE")
    assert.equal(await codeOf(producer.send({ topic: "t", value: "d", partition: 3 })), "INVALID_CONFIG")
  }))

test("if the memory is full, records wait for free memory, and none is lost", () =>
  inWorld({ producer: { bufferBytes: 4096, batchBytes: 1024 } }, async (t, producer) => {
    await t.createTopic()
    const values = Array.from({ length: 200 }, (_, index) => `${index} ${"x".repeat(100)}`)
    const sent = producer.sendAll(values.map((value) => ({ topic: "t", value })))
    assert.ok(producer.bufferedBytes <= 4096)
    await sent
    assert.deepEqual(await t.readAll(), values)
    assert.equal(producer.bufferedBytes, 0)
  }))

test("close stores the records that were sent before it, and refuses later ones", () =>
  inWorld({ producer: { linger: 10_000 } }, async (t, producer) => {
    await t.createTopic()
    const sent = producer.send({ topic: "t", value: "last" })
    await producer.close()
    assert.equal((await sent).offset, 0n)
    assert.equal(await codeOf(producer.send({ topic: "t", value: "later" })), "CLOSED")
  }))

test("without a broker, the error has the address and the reason", () =>
  inWorld({ producer: { maxBlock: 1_000 }, client: { bootstrap: "10.0.0.9:1234" } }, async (_t, producer) => {
    await assert.rejects(producer.send({ topic: "t", value: "x" }), /10\.0\.0\.9:1234/)
  }))

test("acks 0: a record is finished when it is sent, without an offset, and is stored in order next to acknowledged records", () =>
  inWorld({ producer: { acks: 0, linger: 0, batchBytes: 300, maxInFlightRequests: 5 } }, async (t, producer) => {
    await t.createTopic()
    const client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9092` })
    const beside = client.producer({ acks: 0 })
    const values = Array.from({ length: 100 }, (_, index) => `v${index}`)
    const sent = await producer.sendAll(values.map((value) => ({ topic: "t", value, timestamp: 7 })))
    assert.deepEqual(sent[99], { topic: "t", partition: 0, offset: -1n, timestamp: 7 })
    assert.equal(producer.bufferedBytes, 0)
    await t.passTime(100)
    await beside.send({ topic: "t", value: "beside" })
    await t.passTime(100)
    assert.equal((await client.admin().listTopics()).length, 1)
    await client.producer().send({ topic: "t", value: "answered" })
    await client.close()
    assert.deepEqual(await t.readAll(), [...values, "beside", "answered"])
  }))

test("acks 0: records that the broker refuses or that a kill destroys are lost, and later ones are stored after the earlier ones", () =>
  inWorld({ producer: { acks: 0, linger: 0, batchBytes: 256 } }, async (t, producer) => {
    await t.createTopic("t", 1, { "max.message.bytes": "2000" })
    for (const value of ["0", "x".repeat(3000), "1"]) {
      assert.equal(await codeOf(producer.send({ topic: "t", value })), "stored")
      await t.passTime(200)
    }
    assert.deepEqual(await t.readAll(), ["0", "1"])
    const sent: Promise<unknown>[] = []
    for (let index = 2; index < 200; index++) {
      sent.push(producer.send({ topic: "t", value: `${index}` }))
      await t.passTime(1)
      if (index % 60 === 0) await t.crash("kill")
    }
    await Promise.all(sent)
    await t.passTime(100)
    const stored = (await t.readAll()).map(Number)
    assert.deepEqual(
      stored,
      stored.toSorted((a, b) => a - b),
    )
    assert.equal(stored.at(-1), 199)
    assert.ok(stored.length > 180, `${stored.length} stored`)
  }))

test("acks 0 cannot be idempotent, and other values are refused with a list of the valid ones", () =>
  inWorld({}, async (t) => {
    const client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9092` })
    assert.throws(() => client.producer({ acks: 0, idempotent: true }), /idempotent: true needs acks "all", not 0/)
    assert.throws(() => client.producer({ acks: 2 as 1 }), /acks: 2 is neither "all", 1 nor 0/)
  }))

test("an invalid record is refused with the name of its field, and waiting records are stored", () =>
  inWorld({ producer: { linger: 0 } }, async (t, producer) => {
    const malformed: readonly [unknown, RegExp][] = [
      [undefined, /^record: undefined/],
      [{ value: "v" }, /^topic: /],
      [{ topic: "t", value: "v", key: 7 }, /^key: 7 /],
      [{ topic: "t", value: { a: 1 } }, /^value: Object /],
      [{ topic: "t", value: "v", partition: -1 }, /^partition: -1 /],
      [{ topic: "t", value: "v", timestamp: 1.5 }, /^timestamp: 1.5 /],
      [{ topic: "t", value: "v", timestamp: Number.POSITIVE_INFINITY }, /^timestamp: Infinity /],
      [{ topic: "t", value: "v", headers: 7 }, /^headers: 7 /],
      [{ topic: "t", value: "v", headers: null }, /^headers: null /],
      [{ topic: "t", value: "v", headers: "trace" }, /^headers: trace /],
      [{ topic: "t", value: "v", headers: new Map([["a", "b"]]) }, /^headers: Map /],
      [{ topic: "t", value: "v", headers: { trace: 7 } }, /^headers: the value of "trace": 7 /],
      [{ topic: "t", value: "v", headers: { trace: undefined } }, /^headers: the value of "trace": undefined /],
      [{ topic: "t", value: "v", headers: { trace: ["1", {}] } }, /^headers: the value of "trace": Object /],
      [{ topic: "t", value: "v", headers: [{ trace: "1" }] }, /^headers: \[0\]\.key: undefined /],
      [
        { topic: "t", value: "v", headers: [{ key: "a", value: "1" }, { key: "b" }] },
        /^headers: \[1\]\.value: undefined /,
      ],
      [{ topic: "t", value: "v", headers: [null] }, /^headers: \[0\]: null /],
    ]
    const early = producer.send({ topic: "t", value: "waits for its topic" })
    for (const [record, message] of malformed)
      await assert.rejects(producer.send(record as ProducerRecord), { code: "INVALID_CONFIG", message })
    await t.createTopic()
    for (const [record, message] of malformed)
      await assert.rejects(producer.send(record as ProducerRecord), { name: "ConfigError", message })
    await early
    await producer.send({ topic: "t", value: "good", headers: [] })
    assert.deepEqual(await t.readAll(), ["waits for its topic", "good"])
  }))

test("acks 0: a request that the broker refuses does not affect other requests of the client", () =>
  inWorld({}, async (t) => {
    await t.createTopic("t", 1, { "max.message.bytes": "2000" })
    const attempts: number[] = []
    // The refused records may need a second attempt: the broker closes their connection.
    const publish = (event: SendEvent) => void (event.bytes < 2000 && attempts.push(event.attempts))
    const send = { hasSubscribers: true, publish }
    const client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9092` }, { ...unobserved, send })
    const [unanswered, answered] = [client.producer({ acks: 0, linger: 0 }), client.producer({ acks: 1, linger: 0 })]
    for (let round = 0; round < 5; round++)
      await Promise.all([
        unanswered.send({ topic: "t", value: "x".repeat(3000) }),
        answered.send({ topic: "t", value: `${round}` }),
      ])
    assert.deepEqual(attempts, new Array(5).fill(1))
    assert.deepEqual(await t.readAll(), ["0", "1", "2", "3", "4"])
    await client.close()
  }))

test("sendAllSettled returns the offset or the error of each record at its index", () =>
  inWorld({}, async (t, producer) => {
    await t.createTopic("t", 2)
    const record = (value: string, partition: number) => ({ topic: "t", value, partition, timestamp: 7 })
    const settled = await producer.sendAllSettled([
      ...[record("a", 1), record("x".repeat(2 << 20), 0), record("b", 1)],
      ...[record("c", 0), record("d", 5)],
    ])
    assert.deepEqual(settled.offsets, [0, -1, 1, 0, -1])
    assert.deepEqual(settled.partitions, [1, -1, 1, 0, -1])
    assert.deepEqual(settled.timestamps, [7, -1, 7, 7, -1])
    const failed = [...settled.failed].map(([index, error]) => [index, (error as ClientError).code])
    assert.deepEqual(
      new Map(failed as [number, string][]),
      new Map([
        [1, "RECORD_TOO_LARGE"],
        [4, "INVALID_CONFIG"],
      ]),
    )
    assert.deepEqual((await producer.sendAllSettled([])).offsets, [])
    assert.deepEqual(await t.readAll("t", 1), ["a", "b"])
  }))

test("a signal ends the wait for a record: it is not sent if it was waiting for its topic or for more records", () =>
  inWorld({ producer: { linger: 50 } }, async (t, producer) => {
    const stop = new AbortController()
    const reason = new Error("the user has gone")
    const { signal } = stop
    const early = [producer.send({ topic: "t", value: "early" }, { signal }), producer.flush({ signal })]
    const kept = producer.send({ topic: "t", value: "kept" })
    stop.abort(reason)
    for (const each of early) await assert.rejects(each, reason)
    await assert.rejects(producer.sendAll([{ topic: "t", value: "late" }], { signal }), reason)
    assert.equal((await producer.sendAllSettled([{ topic: "t", value: "late" }], { signal })).failed.get(0), reason)
    await kept
    assert.deepEqual(await t.readAll(), ["kept"])

    const second = new AbortController()
    const lingering = producer.send({ topic: "t", value: "lingers" }, second)
    const after = producer.send({ topic: "t", value: "after" }, second)
    second.abort(reason)
    await assert.rejects(lingering, reason)
    await assert.rejects(after, reason)
    await producer.flush()
    assert.deepEqual(await t.readAll(), ["kept"])
    assert.equal(producer.bufferedBytes, 0)
  }))
