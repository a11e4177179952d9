/** Writes records, transactions and committed offsets to a cluster. It tries each request once. */
import { type MirrorSite, topic } from "../../../src/programs/node/fixtures/mirror-site.js"
import { Errors } from "../../../src/core/protocol/errors.js"
import { deleteRecords } from "../../../src/core/protocol/messages/delete-records.js"
import { endTxn } from "../../../src/core/protocol/messages/end-txn.js"
import { findCoordinator } from "../../../src/core/protocol/messages/find-coordinator.js"
import { initProducerId } from "../../../src/core/protocol/messages/init-producer-id.js"
import { offsetCommit } from "../../../src/core/protocol/messages/offset-commit.js"
import { offsetFetch } from "../../../src/core/protocol/messages/offset-fetch.js"
import { type BatchInput, buildBatch } from "../../../src/core/protocol/record-batch.js"
import type { SeededRandom } from "../../../src/core/sim/random.js"

/** Both clusters have a producer with this id. */
export const sharedProducerId = 7
const name = "writer"

export class Writer {
  /** The offset of each acknowledged value, by partition. */
  readonly acknowledged: Map<string, number>[]
  #count = 0
  #producerEpoch = 0
  #open: { readonly producerId: number; readonly producerEpoch: number } | undefined

  constructor(
    private readonly site: MirrorSite,
    private readonly random: SeededRandom,
    partitions: number,
  ) {
    this.acknowledged = Array.from({ length: partitions }, () => new Map())
  }

  /** Returns the error code. Undefined: there was no response. */
  async write(index: number, header: Partial<BatchInput> = {}): Promise<number | undefined> {
    const values = Array.from({ length: this.random.between(1, 4) }, () => `${this.site.name}${this.#count++}`)
    const records = values.map((value) => ({ key: Buffer.from(`k${this.random.int(4)}`), value: Buffer.from(value) }))
    const timestamp = this.site.machines.get(1)!.clock.wallMs()
    const batch = buildBatch({ timestamp, records, ...header })
    const answer = await this.site.write(index, batch, header.isTransactional ? name : null)
    if (answer?.errorCode === Errors.NONE)
      for (const [delta, value] of values.entries()) this.acknowledged[index]!.set(value, answer.baseOffset + delta)
    return answer?.errorCode
  }

  async surely(index: number): Promise<void> {
    await this.site.until("a write is acknowledged", async () => (await this.write(index)) === Errors.NONE)
  }

  /** Each batch has a new epoch, so an unknown result does not matter. */
  idempotent(index: number): Promise<number | undefined> {
    return this.write(index, { producerId: sharedProducerId, producerEpoch: ++this.#producerEpoch, baseSequence: 0 })
  }

  async #coordinator(keyType: 0 | 1): Promise<number> {
    const answer = await this.site.askAny(findCoordinator, { key: "", keyType, coordinatorKeys: [name] })
    return answer?.coordinators[0]?.nodeId ?? -1
  }

  /** Begins a transaction, or ends the open one. */
  async transact(index: number): Promise<void> {
    const coordinator = await this.#coordinator(1)
    const open = this.#open
    this.#open = undefined
    if (open !== undefined) {
      await this.site.ask(coordinator, endTxn, { transactionalId: name, ...open, committed: this.random.chance(0.5) })
      return
    }
    const answer = await this.site.ask(coordinator, initProducerId, {
      transactionalId: name,
      transactionTimeoutMs: 900_000,
    })
    if (answer?.errorCode !== Errors.NONE) return
    this.#open = { producerId: answer.producerId, producerEpoch: answer.producerEpoch }
    await this.write(index, { ...this.#open, baseSequence: 0, isTransactional: true })
  }

  endOf(index: number): number {
    return Math.max(-1, ...this.acknowledged[index]!.values()) + 1
  }

  /** The offset may be inside a batch. */
  async deleteSome(index: number): Promise<void> {
    const partitions = [{ partitionIndex: index, offset: Math.max(0, this.endOf(index) - this.random.int(4)) }]
    await this.site.ask(this.site.partition(index).leader, deleteRecords, {
      topics: [{ name: topic, partitions }],
      timeoutMs: 1000,
    })
  }

  /** The group has read all records, so it is usually ahead of the mirror. */
  async commit(index: number): Promise<void> {
    const partitions = [{ partitionIndex: index, committedOffset: this.endOf(index), committedMetadata: null }]
    const topics = [{ name: topic, topicId: this.site.topicId, partitions }]
    await this.site.ask(await this.#coordinator(0), offsetCommit, { groupId: name, memberId: "", topics })
  }

  /** The group's offset. -1: it has none. */
  committed(index: number): Promise<number> {
    const topics = [{ name: topic, topicId: this.site.topicId, partitionIndexes: [index] }]
    return this.site.until("the group's offset is known", async () => {
      const request = { groupId: "", topics: [], groups: [{ groupId: name, topics }] }
      const group = (await this.site.ask(await this.#coordinator(0), offsetFetch, request))?.groups[0]
      return group?.errorCode === Errors.NONE && (group.topics[0]?.partitions[0]?.committedOffset ?? -1)
    })
  }
}
