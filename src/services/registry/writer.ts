/**
 * Appends to the topic of the registry as its only writer.
 *
 * A node becomes the writer in two steps. It initialises the registry's transactional id, which returns a new epoch of
 * one producer id. Then it appends an empty record with this epoch. From then on the partition refuses the earlier
 * epochs, so the previous writer is fenced. The records are not in transactions: other registries would read aborted
 * ones, and wait for the offsets of markers.
 */
import type { Admin } from "../../client/admin/admin.js"
import { BrokerError, ClientError } from "../../client/errors.js"
import type { Lookup } from "../../client/cluster/lookup.js"
import { idRenewalMs } from "../../client/transactions/id-renewal.js"
import { isFenced, TransactionRequests } from "../../client/transactions/transaction-requests.js"
import type { Env } from "../../core/env/env.js"
import { Errors } from "../../core/protocol/errors.js"
import { produce } from "../../core/protocol/messages/produce.js"
import { buildBatch } from "../../core/protocol/record-batch.js"
import { errors } from "./errors.js"
import { records, type StoredRecord } from "./records.js"
import { prepareTopic } from "./topic.js"

/** A change with more bytes is split, because a topic limits the size of a batch. Each batch is atomic. */
const batchBytesMax = 512 << 10
/**
 * After epoch 32,766 the coordinator changes the producer id, which does not fence the old id. So the last epochs
 * are used only for the empty record.
 */
const epochMax = 32_750
/** Time for which the result of `prepareTopic` is used. */
const preparedMsMax = 5_000

/** Another node has become the writer. The refused batch is not stored. */
export class FencedError extends Error {
  override name = "FencedError"
}

interface Role {
  readonly producerId: number
  readonly producerEpoch: number
  readonly topicId: string
  /** Monotonic time. Appends do not keep the transactional id, and after its expiry no node could fence this role. */
  readonly untilMs: number
  sequence: number
  /** The offset after the last own record. */
  endOffset: number
}

const lostRole = (errorCode: number): boolean =>
  isFenced(errorCode) || errorCode === Errors.OUT_OF_ORDER_SEQUENCE_NUMBER || errorCode === Errors.UNKNOWN_PRODUCER_ID

export class RegistryWriter {
  readonly #coordinator: TransactionRequests
  #role: Role | undefined
  #preparedMs = Number.NEGATIVE_INFINITY

  constructor(
    private readonly env: Env,
    private readonly lookup: Lookup,
    private readonly admin: Admin,
    private readonly topic: string,
  ) {
    const { requestTimeoutMs } = lookup
    this.#coordinator = new TransactionRequests(env, lookup.cluster, {
      transactionalId: topic,
      transactionTimeoutMs: 1000,
      requestTimeoutMs,
      maxBlockMs: requestTimeoutMs,
      retryBackoffMs: 10,
      retryBackoffMaxMs: 500,
    })
  }

  /** Whether this node has written the record before `offset`, and may continue as the writer. */
  endsAt(topicId: string | undefined, offset: number): boolean {
    if (this.#role === undefined || this.env.clock.monotonicMs() >= this.#role.untilMs) return false
    return this.#role.topicId === topicId && this.#role.endOffset === offset
  }

  /** Returns the offset after the empty record. Errors: FencedError, RegistryError, ClientError. */
  async takeOver(exists: boolean): Promise<number> {
    this.#role = undefined
    if (!exists || this.env.clock.monotonicMs() - this.#preparedMs > preparedMsMax) {
      await prepareTopic(this.env, this.admin, this.lookup, this.topic, exists)
      this.#preparedMs = this.env.clock.monotonicMs()
    }
    const { topicId } = await this.lookup.find(this.topic)
    for (;;) {
      const untilMs = this.env.clock.monotonicMs() + idRenewalMs
      const { producerId, producerEpoch } = await this.#coordinator.initialize(undefined)
      const role = { producerId, producerEpoch, topicId, untilMs, sequence: 0, endOffset: -1 }
      await this.#send(role, [records.nothing()])
      if (producerEpoch > epochMax) continue
      this.#role = role
      return role.endOffset
    }
  }

  /**
   * Returns the offset after the records. After an error the node is not the writer. Errors: FencedError,
   * RegistryError, ClientError.
   */
  async append(all: readonly StoredRecord[]): Promise<number> {
    const role = this.#role!
    this.#role = undefined
    for (const batch of batchesOf(all)) {
      const expected = role.endOffset + batch.length
      await this.#send(role, batch)
      if (role.endOffset !== expected)
        throw errors.storeFailed(`another program has written to ${this.topic} at the same time; check the result`)
    }
    this.#role = role
    return role.endOffset
  }

  async #send(role: Role, batch: readonly StoredRecord[]): Promise<void> {
    const { topic, lookup } = this
    const bytes = buildBatch({
      records: batch.map(({ key, value }) => ({
        key: Buffer.from(key),
        value: value === null ? null : Buffer.from(value),
      })),
      timestamp: this.env.clock.wallMs(),
      producerId: role.producerId,
      producerEpoch: role.producerEpoch,
      baseSequence: role.sequence,
    })
    const topicData = [{ name: topic, topicId: role.topicId, partitionData: [{ index: 0, records: bytes }] }]
    const request = { transactionalId: null, acks: -1, timeoutMs: lookup.requestTimeoutMs, topicData }
    try {
      const { responses } = await lookup.askLeader(topic, 0, produce, request, (answer) => {
        const { errorCode, errorMessage } = answer.responses[0]!.partitionResponses[0]!
        // Only the message says that a mirror or a fence has made the topic read-only.
        if (errorCode === Errors.INVALID_REQUEST && errorMessage)
          throw errors.notPermitted(`The registry cannot store changes. ${errorMessage}`)
        return errorCode
      })
      role.sequence += batch.length
      role.endOffset = Number(responses[0]!.partitionResponses[0]!.baseOffset) + batch.length
    } catch (error) {
      if (error instanceof BrokerError && lostRole(error.errorCode)) throw new FencedError(error.message)
      const isTooLarge = error instanceof ClientError && /^(MESSAGE|RECORD_LIST)_TOO_LARGE$/.test(error.code)
      throw isTooLarge ? errors.tooLarge() : error
    }
  }

  close(): void {
    this.#coordinator.close()
  }
}

function batchesOf(all: readonly StoredRecord[]): StoredRecord[][] {
  const batches: StoredRecord[][] = []
  let bytes = batchBytesMax
  for (const record of all) {
    // Small records stay with a large one, so that nothing is stored if it is refused.
    if (bytes >= batchBytesMax) {
      batches.push([])
      bytes = 0
    }
    batches.at(-1)!.push(record)
    bytes += Buffer.byteLength(record.key) + Buffer.byteLength(record.value ?? "")
  }
  return batches
}
