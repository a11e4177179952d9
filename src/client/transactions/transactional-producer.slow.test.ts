import assert from "node:assert/strict"
import { test } from "node:test"
import { expiringIds, idExpiredMs } from "../fixtures/expiring-ids.js"
import { type SimulatedWorld, simulate } from "../../programs/testing/index.js"
import { type Codec, string } from "../typed/codecs.js"
import type { GroupConsumer } from "../consumer/group/group-consumer.js"
import { CodecError, TransactionError } from "../errors.js"
import type { TransactionalProducerConfig } from "../options/options.js"
import { type Topic, topic } from "../typed/topic.js"
import type { Transaction } from "./transaction.js"
import type { TransactionalProducer } from "./transactional-producer.js"

interface Scene extends SimulatedWorld {
  readonly producer: TransactionalProducer
  create(config?: Partial<TransactionalProducerConfig>): TransactionalProducer
  committed(topic?: string): Promise<string[]>
}

const inScene = async (story: (t: Scene) => Promise<void>, version = 2, settings = {}): Promise<void> => {
  await simulate({ seed: 1, topics: { t: 1, u: 2 }, settings }, async (world) => {
    const { client } = world
    if (version !== 2) {
      const admin = client().admin()
      const [changed] = await admin.updateFeatures([
        { name: "transaction.version", level: version, type: "safe-downgrade" },
      ])
      assert.equal(changed?.error, undefined)
    }
    const own = client({ requestTimeout: 5_000, metadataMaxAge: 1_000 })
    const create = (config: Partial<TransactionalProducerConfig> = {}) =>
      own.producer({ transactionalId: "payments", linger: 0, ...config })
    const committed = async (topic = "t") => {
      const reader = client().consumer({ topics: [topic], from: "earliest", isolationLevel: "read_committed" })
      const values: string[] = []
      for (;;) {
        const records = await reader.poll({ timeout: 2_000 })
        if (records.length === 0) break
        values.push(...records.map(({ value }) => String(value)))
      }
      await reader.close()
      return values
    }
    await story({ ...world, producer: create(), create, committed })
  })
}

const errorOf = (work: Promise<unknown>): Promise<TransactionError> =>
  work.then(
    () => assert.fail("there is no error"),
    (error: unknown) => {
      assert.ok(error instanceof TransactionError, String(error))
      return error
    },
  )

for (const version of [2, 0]) {
  const title = `(transaction.version ${version})`
  test(`records of a function are visible when it has resolved, and not if it throws ${title}`, () =>
    inScene(async ({ producer, committed }) => {
      const result = await producer.transaction(async (tx) => {
        await tx.send({ topic: "t", value: "a" })
        // Commit waits for records that are not awaited.
        void tx.sendAll([0, 1].map((partition) => ({ topic: "u", partition, value: `u${partition}` })))
        return 7
      })
      assert.equal(result, 7)
      const mistake = new Error("mistake")
      await assert.rejects(
        producer.transaction(async (tx) => {
          await tx.send({ topic: "t", value: "b" })
          throw mistake
        }),
        (error) => error === mistake,
      )
      await producer.transaction(() => {})
      await producer.transaction((tx) => tx.send({ topic: "t", value: "c" }))
      assert.deepEqual(await committed(), ["a", "c"])
      assert.deepEqual((await committed("u")).sort(), ["u0", "u1"])
    }, version))

  test(`a new producer fences the old one, which then sends nothing more ${title}`, () =>
    inScene(async ({ producer, create, committed }) => {
      const old = await producer.begin()
      await old.send({ topic: "t", value: "lost" })
      const next = create()
      await next.transaction((tx) => tx.send({ topic: "t", value: "a" }))
      const { nextStep, message } = await errorOf(old.send({ topic: "t", value: "late" }).then(() => old.commit()))
      assert.notEqual(nextStep, "retry", message)
      assert.match(message, /another producer has the same transactionalId/)
      const refused = await errorOf(old.abort())
      assert.equal(refused.nextStep, "new producer")
      assert.match(refused.message, /another producer has the same transactionalId.*create a new one/)
      assert.equal((await errorOf(producer.begin())).nextStep, "new producer")
      assert.equal((await errorOf(producer.transaction(() => {}))).code, refused.code)
      await next.transaction((tx) => tx.send({ topic: "t", value: "b" }))
      assert.deepEqual(await committed(), ["a", "b"])
    }, version))

  for (const api of ["EndTxn", "InitProducerId", "Produce", "AddPartitionsToTxn", "FindCoordinator"])
    test(`a transaction is committed once although the response to ${api} is lost ${title}`, () =>
      inScene(async ({ broker, create, committed }) => {
        broker.faults.on({ api, nth: 1 }, { drop: "answer" })
        const producer = create({ transactionalId: "other" })
        for (const value of ["a", "b", "c"]) await producer.transaction((tx) => tx.send({ topic: "t", value }))
        assert.deepEqual(await committed(), ["a", "b", "c"])
      }, version))

  test(`a transaction continues when its coordinator restarts ${title}`, () =>
    inScene(async ({ broker, producer, committed }) => {
      await producer.transaction((tx) => tx.send({ topic: "t", value: "a" }))
      await producer.transaction(async (tx) => {
        await tx.send({ topic: "t", value: "b" })
        await broker.crash()
        await broker.restart()
        await tx.send({ topic: "t", value: "c" })
      })
      await producer.transaction((tx) => tx.send({ topic: "t", value: "d" }))
      assert.deepEqual(await committed(), ["a", "b", "c", "d"])
    }, version))

  test(`after a refused record a transaction can only be aborted, and the producer continues ${title}`, () =>
    inScene(async ({ broker, producer, committed }) => {
      const tx = await producer.begin()
      await tx.send({ topic: "t", value: "a" })
      broker.faults.on({ api: "Produce", nth: 1 }, { error: "OUT_OF_ORDER_SEQUENCE_NUMBER" })
      const refused = await errorOf(tx.send({ topic: "t", value: "b" }))
      assert.deepEqual([refused.nextStep, refused.retriable], ["abort", true])
      assert.match(refused.message, /must be aborted/)
      for (const work of [tx.send({ topic: "t", value: "c" }), tx.commit()])
        assert.equal((await errorOf(work)).nextStep, "abort")
      await tx.abort()
      assert.equal(tx.isOpen, false)
      await producer.transaction((next) => next.send({ topic: "t", value: "d" }))
      assert.deepEqual(await committed(), ["d"])
    }, version))
}

test("a producer has one transaction at a time, and an ended one is refused", () =>
  inScene(async ({ producer }) => {
    const first = await producer.begin()
    assert.match((await errorOf(producer.begin())).message, /the previous transaction is still open/)
    await first.commit()
    const ended: ((tx: Transaction) => Promise<unknown>)[] = [
      (tx) => tx.commit(),
      (tx) => tx.abort(),
      (tx) => tx.send({ topic: "t", value: "a" }),
      (tx) => tx.sendOffsets({ groupId: "g", offsets: [] }),
    ]
    for (const call of ended) assert.match((await errorOf(call(first))).message, /has ended\. Begin a new one\.$/)
    await (await producer.begin()).abort()
  }))

test("an option or consumer that transactions cannot use is refused, and the error names it", () =>
  inScene(async ({ create, client }) => {
    for (const config of [{ idempotent: false }, { acks: 1 }] as object[])
      assert.throws(() => create(config), /transactionalId: it needs idempotent: true and acks: "all"/)
    const patient = create({ transactionalId: "patient", transactionTimeout: 3_600_000 })
    const refused = await errorOf(patient.begin())
    assert.match(refused.message, /transactionTimeout is larger than the broker's transaction\.max\.timeout\.ms/)
    const single = client().consumer({ topics: ["t"] }) as object as GroupConsumer
    await assert.rejects(
      create().process(single, () => {}),
      /the consumer has no group/,
    )
  }))

test("a transaction that exceeds its time limit can be aborted, and the producer continues", () =>
  inScene(async ({ create, sleep, committed }) => {
    const producer = create({ transactionalId: "slow", transactionTimeout: 1_000 })
    const tx = await producer.begin()
    await tx.send({ topic: "t", value: "a" })
    await sleep(2_000)
    const error = await errorOf(tx.commit())
    assert.deepEqual([error.code, error.nextStep, error.retriable], ["INVALID_TXN_STATE", "abort", true])
    await tx.abort()
    await producer.transaction((next) => next.send({ topic: "t", value: "b" }))
    assert.deepEqual(await committed(), ["b"])
  }))

test("a record that is not stored in time ends its transaction, not the producer", () =>
  inScene(async ({ producer, create, committed }) => {
    assert.ok(producer)
    const short = create({ transactionalId: "short", maxBlock: 1_000 })
    const error = await errorOf(short.transaction((tx) => tx.send({ topic: "t", partition: 7, value: "a" })))
    assert.equal(error.nextStep, "abort")
    await short.transaction((tx) => tx.send({ topic: "t", value: "b" }))
    assert.deepEqual(await committed(), ["b"])
  }))

test("a transaction whose commit gets no response until maxBlock is over needs a new producer", () =>
  inScene(async ({ broker, create, committed }) => {
    const producer = create({ transactionalId: "other", maxBlock: 2_000 })
    const tx = await producer.begin()
    await tx.send({ topic: "t", value: "a" })
    const lost = broker.faults.on({ api: "EndTxn" }, { drop: "answer" })
    assert.equal((await errorOf(tx.commit())).nextStep, "retry")
    assert.match((await errorOf(tx.abort())).message, /call commit again/)
    lost.off()
    await tx.commit()
    broker.faults.on({ api: "EndTxn" }, { drop: "answer" })
    const unknown = await errorOf(producer.transaction((next) => next.send({ topic: "t", value: "b" })))
    assert.equal(unknown.nextStep, "new producer")
    assert.match(unknown.message, /not known whether the transaction is committed/)
    broker.faults.clear()
    assert.deepEqual(await committed(), ["a", "b"])
  }))

test("a function that ignores an error of its transaction gets it from the commit", () =>
  inScene(async ({ broker, producer, create }) => {
    await producer.transaction((tx) => tx.send({ topic: "t", value: "a" }))
    const refused = broker.faults.on({ api: "Produce", nth: 1 }, { error: "TOPIC_AUTHORIZATION_FAILED" })
    const error = await errorOf(producer.transaction((tx) => void tx.send({ topic: "t", value: "b" })))
    assert.deepEqual([error.nextStep, error.retriable, refused.count], ["abort", false, 1])
    const fenced = producer.transaction(async (tx) => {
      await tx.send({ topic: "t", value: "c" })
      await create().transaction(() => {})
      await tx.commit().catch(() => {})
    })
    assert.equal((await errorOf(fenced)).nextStep, "new producer")
  }))

test("a commit waits for typed records that are not awaited, and fails if one cannot be encoded or stored", () =>
  inScene(async ({ producer, committed }) => {
    const slow: Codec<string> = {
      encode: async (value) => {
        await new Promise((resolve) => setTimeout(resolve, 50))
        if (value === "invalid") throw new Error(value)
        return value
      },
      decode: string.decode,
    }
    const texts: Topic<string, string> = topic("t", { key: string, value: string })
    const slowTexts: Topic<string, string> = topic("t", { key: string, value: slow })
    await producer.transaction((tx) => {
      void slowTexts.send(tx, { value: "a" })
      void slowTexts.send(tx, { value: "b" })
      void texts.send(tx, { value: "c" })
    })
    const invalid = await errorOf(producer.transaction((tx) => void slowTexts.send(tx, { value: "invalid" })))
    assert.deepEqual([invalid.nextStep, invalid.cause instanceof CodecError], ["abort", true])
    const large = producer.transaction((tx) => void texts.send(tx, { value: "x".repeat(2 << 20) }))
    assert.equal((await errorOf(large)).code, "RECORD_TOO_LARGE")
    const aborted = await producer.begin()
    const late = errorOf(slowTexts.send(aborted, { value: "late" }))
    await aborted.abort()
    await producer.transaction((tx) => slowTexts.send(tx, { value: "d" }))
    assert.match((await late).message, /the transaction has ended/)
    assert.deepEqual((await committed()).sort(), ["a", "b", "c", "d"])
  }))

test("a record that is sent after the call of commit is refused, and is in no transaction", () =>
  inScene(async ({ create, committed }) => {
    const producer = create({ transactionalId: "late", linger: 100 })
    const tx = await producer.begin()
    void tx.send({ topic: "t", value: "a" })
    const committing = tx.commit()
    const late = errorOf(tx.send({ topic: "u", value: "late" }))
    await committing
    assert.match((await late).message, /the transaction is being ended/)
    await producer.transaction((next) => next.send({ topic: "t", value: "b" }))
    assert.deepEqual([await committed(), await committed("u")], [["a", "b"], []])
  }))

test("closing a client aborts its open transaction", () =>
  inScene(async ({ client, committed }) => {
    const own = client()
    const producer = own.producer({ transactionalId: "closed" })
    await (await producer.begin()).send({ topic: "t", value: "a" })
    await own.close()
    const next = client().producer({ transactionalId: "next" })
    await next.transaction((tx) => tx.send({ topic: "t", value: "b" }))
    assert.deepEqual(await committed(), ["b"])
  }))

const firstSteps: Record<string, (tx: Transaction) => Promise<unknown>> = {
  record: (tx) => tx.send({ topic: "t", value: "v" }),
  offset: (tx) => tx.sendOffsets({ groupId: "g", offsets: [{ topic: "t", partition: 0, offset: 1n }] }),
}
for (const version of [2, 0])
  for (const [what, step] of Object.entries(firstSteps))
    test(`a replaced producer commits no ${what} after its id has expired (transaction.version ${version})`, () =>
      inScene(
        async ({ producer, create }) => {
          await producer.transaction(step)
          await create().transaction(step)
          await new Promise((resolve) => setTimeout(resolve, idExpiredMs))
          const final = { code: "INVALID_PRODUCER_ID_MAPPING", nextStep: "new producer", retriable: false }
          await assert.rejects(producer.transaction(step), final)
          await assert.rejects(producer.transaction(step), final)
          await create().transaction(step)
        },
        version,
        expiringIds,
      ))
