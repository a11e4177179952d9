/**
 * Changes the states of schedules together with sending their records, unless another client has changed them first.
 *
 * A transaction writes the new states, and then reads the topic up to them. That waits for the end of all earlier
 * transactions, so the order of the log decides, and no leader is needed. Invariant: the states of a committed
 * transaction have consecutive offsets, so a later one sees all of them.
 */
import { backoffMs } from "../../core/env/waiting.js"
import { isNotFound } from "../cluster/routing.js"
import type { Consumer } from "../consumer/consumer.js"
import type { ClientCore } from "../core.js"
import { ConnectionError, TimeoutError } from "../errors.js"
import { untraced } from "../options/options.js"
import type { ProducerRecord } from "../producer-record.js"
import type { TransactionalProducer } from "../transactions/transactional-producer.js"
import { createTopicFor } from "../admin/letter-topic.js"
import {
  type Found,
  keyWithTopic,
  schedulesTopic,
  statePartition,
  States,
  type StoredSchedule,
} from "./stored-ticks.js"

/** A client that crashes in a transaction holds up all schedules until its time-out. */
const limits = { maxBlock: "3s", deliveryTimeout: "8s", transactionTimeout: "10s", batchBytes: 256 << 10 } as const
const readMsMax = 30_000
const pollMs = { min: 1, max: 100 } as const
/** Small segments, because each start reads all that is not compacted yet. */
const configs = { "cleanup.policy": "compact", "segment.bytes": "1048576" }

export interface Change {
  readonly name: string
  readonly topic: string
  readonly expected: Found
  readonly state: StoredSchedule | null
  readonly record?: ProducerRecord
}

/** A removal also deletes an older state under the longer key, which would count again after a compaction. */
function recordsOf({ name, topic, expected, state }: Change): ProducerRecord[] {
  const keys = new Set(state === null ? [expected.key, keyWithTopic(name, topic)] : [expected.key])
  return Array.from(keys, (key) => ({ ...statePartition, key, value: state && JSON.stringify(state) }))
}

export class TickLog {
  readonly states = new States()
  readonly #consumer: Consumer
  readonly #producer: TransactionalProducer
  /** After this client's last commit. */
  #writtenEnd = 0n

  private constructor(
    private readonly client: ClientCore,
    id: string,
  ) {
    this.#consumer = client.consumer(
      untraced({ partitions: [statePartition], from: "earliest", isolationLevel: "read_committed" }),
    )
    this.#producer = client.producer(untraced({ transactionalId: `${schedulesTopic}-${id}`, ...limits }))
  }

  /** Creates the topic if it is missing, as durable as `topics`. Errors: ClientError. */
  static async open(client: ClientCore, id: string, topics: readonly string[], signal: AbortSignal): Promise<TickLog> {
    const admin = client.impatientAdmin({ timeout: limits.deliveryTimeout })
    let { error } = (await admin.describeTopics([schedulesTopic], { signal }))[0]!
    if (isNotFound(error))
      error = await createTopicFor(admin, { name: schedulesTopic, partitions: 1, configs }, topics, signal)
    if (error !== undefined) throw error
    return new TickLog(client, id)
  }

  /** Reads what is committed. Errors: ClientError. */
  async catchUp(signal: AbortSignal): Promise<void> {
    const admin = this.client.impatientAdmin({ timeout: limits.deliveryTimeout })
    const end = (await admin.listOffsets([statePartition], { readCommitted: true, signal }))[0]!
    if (end.error !== undefined) throw end.error
    await this.#readUpTo(end.offset > this.#writtenEnd ? end.offset : this.#writtenEnd, signal)
  }

  get #position(): bigint {
    return this.#consumer.position(schedulesTopic, 0) ?? -1n
  }

  /** A poll does not end for offsets without records, so it has a short time limit. */
  async #readUpTo(offset: bigint, signal: AbortSignal): Promise<void> {
    const { clock } = this.client.cluster.env
    const endMs = clock.monotonicMs() + readMsMax
    for (let polls = 1; ; polls++) {
      try {
        if (this.#position >= offset) return
      } catch {
        // The consumer has not found its partition yet.
      }
      signal.throwIfAborted()
      if (clock.monotonicMs() > endMs) throw new TimeoutError(`the topic ${schedulesTopic} cannot be read to its end`)
      const records = await this.#consumer.poll({ timeout: backoffMs(polls, pollMs.min, pollMs.max), signal })
      for (const record of records) this.states.apply(record)
      if (records.length > 0) polls = 0
    }
  }

  /** False: another client was faster, or `refused` has got a record that fails. Errors: ClientError. */
  commit(
    changes: readonly Change[],
    signal: AbortSignal,
    refused: (change: Change, error: unknown) => void,
  ): Promise<boolean> {
    return this.#producer.transaction(async (transaction) => {
      const stored = await transaction.sendAll(changes.flatMap(recordsOf))
      const [first, last] = [stored[0]!.offset, stored.at(-1)!.offset]
      await this.#readUpTo(first, signal)
      if (this.#position !== first) throw new ConnectionError(`a transaction in ${schedulesTopic} has ended early`)
      const isFirst = changes.every(({ name, topic, expected }) => {
        const { key, state } = this.states.find(name, topic)
        return key === expected.key && state === expected.state
      })
      if (!isFirst || last - first !== BigInt(stored.length - 1)) return transaction.abort().then(() => false)
      const failures: [Change, unknown][] = []
      await Promise.all(
        changes.map(
          (each) => each.record && transaction.send(each.record).catch((error) => failures.push([each, error])),
        ),
      )
      for (const [change, error] of failures) refused(change, error)
      if (failures.length > 0) return transaction.abort().then(() => false)
      await transaction.commit()
      this.#writtenEnd = last + 1n
      return true
    })
  }

  async close(): Promise<void> {
    await Promise.all([this.#consumer.close(), this.#producer.close()])
  }
}
