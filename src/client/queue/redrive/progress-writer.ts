/**
 * Stores the progress of a redrive, in one transaction with the jobs for retry topics.
 *
 * All calls for a group have one transactional id. So a call that begins fences the one before it, and then reads a
 * progress that no other call can change.
 */
import { pause } from "../../../core/env/waiting.js"
import type { ClientError } from "../../errors.js"
import type { ProducerRecord } from "../../producer-record.js"
import type { Transaction } from "../../transactions/transaction.js"
import type { TransactionalProducer } from "../../transactions/transactional-producer.js"
import { isForbidden, type LetterTopic, resultOf } from "./letters.js"
import { ensureOwnTopic } from "./own-topics.js"
import { type Progress, progressTopicOf, redriveGroupOf } from "./progress.js"
import { untraced } from "../../options/options.js"

/** Small segments, because each call reads all that is not compacted yet. */
const progressSettings = {
  "cleanup.policy": "compact",
  "segment.bytes": String(4 << 20),
  "max.message.bytes": String(1 << 20),
}
const producerOptions = { linger: 0, compression: "gzip", maxRequestBytes: Number.POSITIVE_INFINITY } as const
/** Readers see a transaction a little after its commit. */
const visibleMsMax = 5_000
const visibleCheckMs = 5

export class ProgressWriter implements AsyncDisposable {
  /** Why the user cannot have transactions. Then only the offsets of `GROUP.redrive` are stored. */
  refusal: ClientError | undefined
  #producer: TransactionalProducer | undefined
  #lastOffset = -1n

  constructor(private readonly letters: LetterTopic) {}

  async open(): Promise<void> {
    const { client, group } = this.letters
    try {
      await ensureOwnTopic(this.letters, progressTopicOf(group), progressSettings)
      this.#producer = client.producer(untraced({ ...producerOptions, transactionalId: redriveGroupOf(group) }))
      await this.#producer.transaction(() => {})
    } catch (error) {
      if (!isForbidden(error)) throw error
      this.refusal = error
    }
  }

  /** `partition`: the one whose letters were closed. `jobs` need transactions. */
  async store(progress: Progress, partition: number, jobs: readonly ProducerRecord[] = []): Promise<void> {
    const { admin, group } = this.letters
    const groupId = redriveGroupOf(group)
    const offsets = [progress.offsetOf(partition)]
    const write = async (transaction: Transaction): Promise<bigint> => {
      await transaction.sendOffsets({ groupId, offsets })
      for (const { topic, offset } of await transaction.sendAll(jobs)) progress.examined.set(topic, Number(offset) + 1)
      return (await transaction.send(progress.toRecord())).offset
    }
    if (this.refusal === undefined) this.#lastOffset = await this.#producer!.transaction(write)
    else resultOf((await admin.alterGroupOffsets(groupId, offsets))[0])
  }

  /** Waits until `peek` and `count` see what is stored. */
  async [Symbol.asyncDispose](): Promise<void> {
    const { client, admin, group } = this.letters
    const { clock, timers } = client.cluster.env
    await this.#producer?.close()
    const partitions = [{ topic: progressTopicOf(group), partition: 0 }]
    for (const endMs = clock.monotonicMs() + visibleMsMax; this.#lastOffset >= 0n && clock.monotonicMs() < endMs;) {
      const end = (await admin.listOffsets(partitions, { readCommitted: true, timeout: visibleMsMax }))[0]!
      if (end.error !== undefined || end.offset > this.#lastOffset) return
      await pause(timers, visibleCheckMs)
    }
  }
}
