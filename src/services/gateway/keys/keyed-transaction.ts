/**
 * Commits at most one transaction for the Idempotency-Key of an atomic batch.
 *
 * A request sends its records, and commits only if it can then append their offsets and its producer to the key. A
 * request that finds this entry without an end repeats the commit, and so learns the result. The producer begins no
 * further transaction while another request may do that.
 */
import type { Buffer } from "node:buffer"
import type { Cluster } from "../../../client/cluster/cluster.js"
import { ClientError, TimeoutError, TransactionError } from "../../../client/errors.js"
import type { RecordMetadata } from "../../../client/record.js"
import { TransactionRequests } from "../../../client/transactions/transaction-requests.js"
import type { TransactionOwner } from "../../../client/transactions/transactional-producer.js"
import type { CommitGuard } from "../records/atomic-records.js"
import type { KeyEntry } from "./key-entries.js"
import { emptyEnd, expected, inDoubt, type KeyedBatch, type KeyHistory } from "./key-history.js"
import { stepMsMax } from "./retries.js"

/** The responses to the commit of an aborted transaction. */
const abortedCodes: readonly string[] = ["INVALID_TXN_STATE", "PRODUCER_FENCED", "INVALID_PRODUCER_EPOCH"]

export class KeyedTransaction implements CommitGuard {
  #own: readonly KeyedBatch[] = []

  constructor(
    private readonly cluster: Cluster,
    private readonly history: KeyHistory,
    private readonly bodyDigest: Buffer,
  ) {}

  /** Ends the open transaction of the key. Afterwards it has all records or none. Errors: Problem. */
  async settle(): Promise<void> {
    const { history } = this
    for (;;) {
      history.checkBody(this.bodyDigest)
      const open = [...history.open]
      if (open.length === 0) return
      try {
        if (open[0]!.isShared) await this.#end(open, await this.#commit(open[0]!.entry))
        else await history.append({ joins: true })
      } catch (error) {
        throw inDoubt(error)
      }
    }
  }

  async mayCommit(owner: TransactionOwner, stored: readonly RecordMetadata[]): Promise<boolean> {
    const { history, bodyDigest } = this
    if (!history.isEmpty) return false
    const isOwn = await history.append({ ...owner, bodyDigest, begun: batchesOf(stored) }).catch((error: unknown) => {
      throw error instanceof ClientError ? inDoubt(error) : error
    })
    this.#own = [...history.open].filter(({ entry }) => entry.transactionalId === owner.transactionalId)
    return isOwn
  }

  async committed(): Promise<boolean> {
    await this.#end(this.#own, true).catch(expected)
    return this.#own.length > 0 && this.#own.every(({ end, isShared }) => end !== undefined && !isShared)
  }

  #end(batches: readonly KeyedBatch[], isCommitted: boolean): Promise<void> {
    return this.history.end(batches, (batch) => ({
      ...emptyEnd(batch),
      count: isCommitted ? batch.indexes.length : 0,
      baseOffset: batch.baseOffset,
    }))
  }

  /** False: the transaction is aborted. */
  async #commit(entry: KeyEntry): Promise<boolean> {
    const { cluster } = this
    const requests = new TransactionRequests(cluster.env, cluster, {
      ...cluster.options,
      transactionalId: entry.transactionalId,
      transactionTimeoutMs: 0,
      maxBlockMs: stepMsMax,
    })
    try {
      await requests.end(entry, true, entry.isVersion2)
      return true
    } catch (error) {
      if (!(error instanceof TransactionError)) throw error
      if (abortedCodes.includes(error.code)) return false
      throw new TimeoutError(error.reason, error)
    } finally {
      requests.close()
    }
  }
}

/** Records of a partition with consecutive offsets form a batch. */
function batchesOf(stored: readonly RecordMetadata[]): KeyEntry["begun"] {
  const batches: KeyEntry["begun"] = []
  const lastOf = new Map<string, KeyEntry["begun"][number]>()
  for (const [index, { topic, partition, offset }] of stored.entries()) {
    const name = `${topic}-${partition}`
    const last = lastOf.get(name)
    if (last !== undefined && last.baseOffset + last.indexes.length === Number(offset)) last.indexes.push(index)
    else {
      batches.push({ partition, indexes: [index], digests: [], baseOffset: Number(offset) })
      lastOf.set(name, batches.at(-1)!)
    }
  }
  return batches
}
