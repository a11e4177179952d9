/** Writes and checks the kinds of data that brokers have since 67cfb06. */
import assert from "node:assert/strict"
import type { Delivery, Queue, SaslOptions, Transaction } from "ottla/client"
import { endTxn } from "../../src/core/protocol/messages/end-txn.js"
import { parseAddress, withClient } from "../../verify/harness/wire-client.js"
import { lastRelease } from "../../verify/promises/releases.js"
import { expect, expectEqual } from "../work.js"
import { optionsFor } from "./option-names.js"
import { type DataKind, numbered, type Stage, succeeded, waitFor } from "./stage.js"

/** The times of the records are so far apart that each one starts a segment. */
async function sendSegments(
  { producer }: Stage,
  topic: string,
  records: readonly [string, string | null][],
): Promise<void> {
  const firstMs = Date.now() - 60_000
  for (const [index, [key, value]] of records.entries())
    await producer.send({ topic, key, value, timestamp: firstMs + index * 2_000 })
}

const compaction: DataKind = async (old) => {
  const topic = "compacted"
  const holds = async (stage: Stage): Promise<string> =>
    (await stage.read(topic)).map(({ offset, key, value }) => `${offset}:${key}=${value}`).join(" ")
  await old.createTopic(topic, { "cleanup.policy": "compact", "segment.ms": "1000", "min.cleanable.dirty.ratio": "0" })
  await sendSegments(old, topic, [
    ["a", "1"],
    ["b", "1"],
    ["a", "2"],
    ["b", null],
    ["c", "1"],
  ])
  const compacted = "2:a=2 3:b=null 4:c=1"
  await waitFor("the release has compacted the topic", async () => (await holds(old)) === compacted)
  return async (now) => {
    expectEqual(await holds(now), compacted, "compacted records")
    await now.producer.send({ topic, key: "a", value: "3" })
    await now.producer.send({ topic, key: "d", value: "1", timestamp: Date.now() + 2_000 })
    await waitFor("compaction continues", async () => (await holds(now)) === "3:b=null 4:c=1 5:a=3 6:d=1")
  }
}

/** Sends the request with which the producer of an open transaction would commit it. */
async function commitWithoutProducer({ admin, cluster }: Stage, transactionalId: string): Promise<void> {
  await waitFor(`the transaction ${transactionalId} is committed`, async () => {
    const { producerId, producerEpoch, coordinator } = succeeded(
      await admin.describeTransactions([transactionalId]),
    )[0]!
    const request = { transactionalId, producerId: Number(producerId), producerEpoch, committed: true }
    const address = parseAddress(cluster.address(coordinator, "plain"))
    return (await withClient(address, (wire) => wire.request(endTxn, 3, request))).errorCode === 0
  })
}

const transactions: DataKind = async (old) => {
  const topic = "transactions"
  const groupId = "transactional"
  async function begin(name: string, offset: bigint): Promise<Transaction> {
    const options = optionsFor(old.root, "producer", { transactionalId: name, transactionTimeout: 900_000 })
    const transaction = await old.client.producer(options).begin()
    await transaction.send({ topic, value: name })
    // Only releases get this argument, so the current types do not apply.
    await transaction.sendOffsets({ groupId, offsets: [{ topic, partition: 0, offset }] } as never)
    return transaction
  }
  await old.createTopic(topic)
  await (await begin("committed", 1n)).commit()
  await (await begin("aborted", 2n)).abort()
  const open = await begin("open", 3n)
  await begin("abandoned", 4n)
  await old.send(topic, ["last"])
  return async (now) => {
    // Two records and their markers come before the open transaction.
    const [stable] = succeeded(await now.admin.listOffsets([{ topic, partition: 0 }], { readCommitted: true }))
    assert.equal(stable!.offset, 4n, "the first offset of the open transaction")
    await (old.root.endsWith(lastRelease) ? open.commit() : commitWithoutProducer(now, "open"))
    succeeded(await now.admin.fenceProducers(["abandoned"]))
    await now.expectValues(topic, ["committed", "open", "last"])
    await waitFor(
      "the offset of the open transaction is committed",
      async () => (await now.admin.listGroupOffsets(groupId))[0]?.offset === 3n,
    )
  }
}

const quotas: DataKind = async (old) => {
  const quota = { entity: { user: "alice", clientId: "import" }, values: { producer_byte_rate: 1_000_000 } }
  succeeded(await old.admin.alterQuotas([quota]))
  return async (now) => assert.deepEqual(await now.admin.describeQuotas(), [quota])
}

const security: DataKind = async (old) => {
  const login = { mechanism: "scram-sha-512", username: "alice", password: "the password of alice" } as const
  const bootstrap = old.cluster.address(1, "sasl")
  const rule = { principal: "User:alice", operation: "write", resourceType: "topic" } as const
  await old.admin.setUser({ name: login.username, password: login.password })
  succeeded(
    await old.admin.createAcls([
      { ...rule, resourceName: "shop-", patternType: "prefixed" },
      { ...rule, resourceName: "shop-private", permission: "deny" },
    ]),
  )
  await old.createTopic("shop-orders")
  await old.createTopic("shop-private")
  // All three replicas acknowledge this record, so all nodes know the user.
  await old.send("shop-private", ["first"])
  await using alice = old.connect({ bootstrap, sasl: login })
  const { tokenId, hmac } = await alice.admin().createDelegationToken()
  const token: SaslOptions = { ...login, username: tokenId, password: hmac, isDelegationToken: true }
  return async (now) => {
    for (const sasl of [login, token]) {
      await using client = now.connect({ bootstrap, sasl })
      await client.producer().send({ topic: "shop-orders", value: "allowed" })
      await assert.rejects(client.producer().send({ topic: "shop-private", value: "denied" }), {
        code: "TOPIC_AUTHORIZATION_FAILED",
      })
    }
  }
}

export async function receive(queue: Queue, count: number): Promise<Delivery[]> {
  const deliveries: Delivery[] = []
  await waitFor(`the queue delivers ${count} records`, async () => {
    deliveries.push(...(await queue.receive({ max: count - deliveries.length, wait: "1s" })))
    return deliveries.length === count
  })
  return deliveries
}

const shareState: DataKind = async (old) => {
  const config = { group: "workers", topics: ["shared"], from: "earliest" } as const
  await old.createTopic("shared")
  await old.send("shared", ["accepted", "released", "rejected", "accepted later"])
  await using queue = old.client.queue(config)
  const [first, second, third, fourth] = await receive(queue, 4)
  await Promise.all([first!.accept(), second!.release(), third!.reject(), fourth!.accept()])
  return async (now) => {
    await now.send("shared", ["new"])
    await using next = now.client.queue(config)
    const found = (await receive(next, 2)).map(({ record, deliveryCount }) => `${record.value} ${deliveryCount}`)
    expectEqual(found, ["released 2", "new 1"], "deliveries and their counts")
  }
}

const tieredObjects: DataKind = async (old) => {
  const topic = "tiered"
  const values = numbered(4)
  await old.createTopic(topic, { "remote.storage.enable": "true", "segment.ms": "1000", "local.retention.ms": "1000" })
  await sendSegments(
    old,
    topic,
    values.map((value) => ["k", value]),
  )
  await waitFor(
    "the release has moved segments to the store",
    async () => (await old.offset(topic, "earliestLocal")) >= 3n,
  )
  return async (now) => {
    expect((await now.offset(topic, "earliestLocal")) >= 3n, "the records are not only in the store")
    await now.send(topic, ["new"])
    await waitFor("tiering continues", async () => (await now.offset(topic, "earliestLocal")) >= 5n)
    await now.expectValues(topic, [...values, "new"])
  }
}

export const brokerData: Readonly<Record<string, DataKind>> = {
  compaction,
  transactions,
  quotas,
  "users, tokens and ACLs": security,
  "share state": shareState,
  "tiered objects": tieredObjects,
}
