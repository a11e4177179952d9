import assert from "node:assert/strict"
import { test } from "node:test"
import { byTier } from "../../../verify/harness/series.js"
import { ClientCore } from "../../client/core.js"
import { coordinatorPartition } from "../../core/base/coordinator-key.js"
import type { Api, RequestInputOf, ResponseOf } from "../../core/protocol/message.js"
import { Errors } from "../../core/protocol/errors.js"
import { createTopics } from "../../core/protocol/messages/create-topics.js"
import { endTxn } from "../../core/protocol/messages/end-txn.js"
import { findCoordinator } from "../../core/protocol/messages/find-coordinator.js"
import { initProducerId } from "../../core/protocol/messages/init-producer-id.js"
import { metadata } from "../../core/protocol/messages/metadata.js"
import { produce } from "../../core/protocol/messages/produce.js"
import { batchOf, produceRequest } from "./fixtures/broker-world.js"
import { type ClusterWorld, clientPort, inClusterWorld } from "./fixtures/cluster-world.js"

// Transactions over several partitions of a cluster whose nodes are killed: each transaction counts in all partitions
// or in none.

const ids = [1, 2, 3]
const partitions = [0, 1, 2]
const noId = "AAAAAAAAAAAAAAAAAAAAAA"

/** Sends a request to the leader of a partition, which may be unreachable. */
async function askLeader<A extends Api>(
  t: ClusterWorld,
  topic: string,
  partition: number,
  api: A,
  version: number,
  request: RequestInputOf<A>,
): Promise<ResponseOf<A> | undefined> {
  for (const id of ids) {
    if (t.of(id).node === undefined) continue
    try {
      const { topics } = await t.ask(id, metadata, {
        topics: [{ name: topic, topicId: noId }],
        allowAutoTopicCreation: false,
        includeClusterAuthorizedOperations: false,
        includeTopicAuthorizedOperations: false,
      })
      const leader = topics[0]?.partitions.find(({ partitionIndex }) => partitionIndex === partition)?.leaderId ?? -1
      if (leader > 0 && t.of(leader).node !== undefined) return await t.ask(leader, api, request, { version })
    } catch {
      // The node ended meanwhile.
    }
  }
  return undefined
}

class Transfer {
  producerId = -1
  producerEpoch = -1
  readonly #sequences = new Map<number, number>()

  constructor(
    readonly t: ClusterWorld,
    readonly transactionalId: string,
  ) {}

  #coordinator<A extends Api>(api: A, version: number, request: RequestInputOf<A>) {
    return askLeader(
      this.t,
      "__transaction_state",
      coordinatorPartition(this.transactionalId, 3),
      api,
      version,
      request,
    )
  }

  async init(): Promise<void> {
    await this.t.until(`${this.transactionalId} gets a producer id`, async () => {
      const { transactionalId } = this
      const answer = await this.#coordinator(initProducerId, 5, { transactionalId, transactionTimeoutMs: 60_000 })
      if (answer?.errorCode !== Errors.NONE) return undefined
      this.#continueAs(answer)
      return true
    })
  }

  #continueAs({ producerId, producerEpoch }: { producerId: number; producerEpoch: number }): void {
    Object.assign(this, { producerId, producerEpoch })
    this.#sequences.clear()
  }

  /** Returns false if the transaction must be aborted. */
  async write(value: string, partition: number): Promise<boolean> {
    const { producerId, producerEpoch, transactionalId } = this
    const baseSequence = this.#sequences.get(partition) ?? 0
    const batch = batchOf([value], { producerId, producerEpoch, baseSequence, isTransactional: true })
    const errorCode = await this.t.until(`${value} is written`, async () => {
      const request = { ...produceRequest(batch, { partition }), transactionalId }
      const answer = await askLeader(this.t, "t", partition, produce, 12, request)
      const code = answer?.responses[0]?.partitionResponses[0]?.errorCode
      const isTemporary =
        code === Errors.NOT_LEADER_OR_FOLLOWER ||
        code === Errors.NOT_ENOUGH_REPLICAS ||
        code === Errors.NOT_ENOUGH_REPLICAS_AFTER_APPEND ||
        code === Errors.CONCURRENT_TRANSACTIONS ||
        code === Errors.UNKNOWN_TOPIC_OR_PARTITION
      return isTemporary ? undefined : code
    })
    if (errorCode === Errors.NONE) this.#sequences.set(partition, baseSequence + 1)
    return errorCode === Errors.NONE
  }

  /** Returns false if the producer is fenced. */
  async end(committed: boolean): Promise<boolean> {
    const { producerId, producerEpoch, transactionalId } = this
    const answer = await this.t.until("the transaction ends", async () => {
      const result = await this.#coordinator(endTxn, 5, { transactionalId, producerId, producerEpoch, committed })
      const isTemporary =
        result === undefined ||
        result.errorCode === Errors.CONCURRENT_TRANSACTIONS ||
        result.errorCode === Errors.NOT_COORDINATOR ||
        result.errorCode === Errors.COORDINATOR_NOT_AVAILABLE ||
        result.errorCode === Errors.COORDINATOR_LOAD_IN_PROGRESS
      return isTemporary ? undefined : result
    })
    if (answer.errorCode !== Errors.NONE) return false
    this.#continueAs(answer)
    return true
  }
}

for (const seed of byTier([1, 2], [1, 2, 3, 4]))
  test(`a transaction counts in all partitions or in none while nodes are killed (seed ${seed})`, () =>
    inClusterWorld(
      ids,
      async (t) => {
        const settings = {
          "controller.quorum.voters": t.voters(ids),
          "transaction.state.log.num.partitions": "3",
          "offsets.topic.num.partitions": "1",
        }
        await t.startAll(settings)
        await t.until("the topic exists", async () => {
          const topic = { name: "t", numPartitions: 3, replicationFactor: 3, assignments: [], configs: [] }
          const { topics } = await t.ask(1, createTopics, { topics: [topic], timeoutMs: 5000 }, { version: 7 })
          return [Errors.NONE, Errors.TOPIC_ALREADY_EXISTS].includes(topics[0]!.errorCode as 0) || undefined
        })
        await t.until("there is a coordinator", async () => {
          const request = { key: "", keyType: 1, coordinatorKeys: ["a"] }
          return (await t.ask(2, findCoordinator, request)).coordinators[0]!.errorCode === Errors.NONE || undefined
        })
        const random = (below: number) => t.clients.env.random.int(below)
        const outcomes = new Map<string, "committed" | "aborted">()
        let isOver = false
        const killing = (async () => {
          while (!isOver) {
            await t.passTime(300 + random(1500))
            const id = ids[random(3)]!
            t.crash(id)
            await t.passTime(random(1500))
            await t.start(id, settings)
            await t.passTime(1000)
          }
        })()
        await Promise.all(
          ["a", "b"].map(async (name) => {
            const transfer = new Transfer(t, name)
            await transfer.init()
            for (let number = 0; number < 12; number++) {
              const value = `${name}${number}`
              let isWritten = true
              for (const partition of partitions) isWritten &&= await transfer.write(value, partition)
              const isCommit = isWritten && random(3) > 0
              const hasEnded = await transfer.end(isCommit)
              assert.ok(hasEnded || !isWritten, `${value}: the only producer of its id is fenced`)
              outcomes.set(value, isCommit && hasEnded ? "committed" : "aborted")
              if (!hasEnded) await transfer.init()
            }
          }),
        )
        isOver = true
        await killing
        const client = new ClientCore(t.clients.env, {
          bootstrap: ids.map((id) => `${t.addressOf(id)}:${clientPort}`),
          logger: {},
        })
        const committed = [...outcomes].flatMap(([value, outcome]) => (outcome === "committed" ? value : []))
        for (const partition of partitions) {
          const consumer = client.consumer({
            partitions: [{ topic: "t", partition }],
            from: "earliest",
            isolationLevel: "read_committed",
          })
          const found: string[] = []
          while (found.length < committed.length) {
            const records = await consumer.poll({ timeout: 20_000 })
            assert.ok(records.length > 0, `partition ${partition} has ${found.length} of ${committed.length} values`)
            found.push(...records.map(({ value }) => `${value}`))
          }
          assert.deepEqual(found.sort(), [...committed].sort())
          await consumer.close()
        }
        await client.close()
        for (const { fatal } of t.nodes.values()) assert.deepEqual(fatal, [])
      },
      { seed },
    ))
