/**
 * Keeps the state of the registry up to date with its topic. It reads only on request: an idle one does nothing.
 *
 * A missing topic is an empty registry. Records that cannot be read are logged and skipped. If the topic has lost
 * records that were read, as in a fail-back, the state is built again.
 */
import type { ConsumerRecord } from "../../client/record.js"
import { BrokerError, UnreadableError } from "../../client/errors.js"
import { earliestTimestamp, type Lookup } from "../../client/cluster/lookup.js"
import type { Env } from "../../core/env/env.js"
import { Errors } from "../../core/protocol/errors.js"
import { readEntry, type StoredRecord, usedNumbersOf } from "./records.js"
import { RegistryState } from "./state.js"

const page = { limit: Number.POSITIVE_INFINITY, maxBytes: 1 << 20 }
/** After this time the topic is read from its start, because compaction may have removed unread tombstones. */
const pauseMsMax = 3_600_000
/** Time since the last read after which a missing topic counts as deleted. */
const missingMsMin = 5_000
/** Skipped records that are logged each time the topic is read from its start. */
const warningsMax = 20

class Replica {
  readonly state = new RegistryState()
  offset = 0
  /** Of the last batch that was read. -1: unknown. */
  leaderEpoch = -1
  skipped = 0
  constructor(readonly topicId: string | undefined) {}
}

export class RegistryReader {
  /** Monotonic time at which the last complete read began. Undefined: there was none. */
  readMs: number | undefined
  #replica = new Replica(undefined)
  #startOffset = Number.POSITIVE_INFINITY
  #running: Promise<void> | undefined
  #following: Promise<void> | undefined

  constructor(
    private readonly env: Env,
    private readonly lookup: Lookup,
    readonly topic: string,
  ) {}

  get state(): RegistryState {
    return this.#replica.state
  }

  /** The offset after the last record that was read. */
  get offset(): number {
    return this.#replica.offset
  }

  /** Undefined: the topic does not exist. */
  get topicId(): string | undefined {
    return this.#replica.topicId
  }

  /** Resolves when the state has all records that were committed before the call. Errors: ClientError. */
  refresh(): Promise<void> {
    if (this.#running === undefined)
      return (this.#running = this.#readToEnd().finally(() => {
        this.#running = undefined
      }))
    const again = (): Promise<void> => {
      this.#following = undefined
      return this.refresh()
    }
    return (this.#following ??= this.#running.then(again, again))
  }

  /** Whether the topic has these records from `offset` on. The first and the last are compared. Errors: ClientError. */
  async hasAt(offset: number, records: readonly StoredRecord[]): Promise<boolean> {
    for (const index of new Set([0, records.length - 1])) {
      const [found] = (await this.lookup.read(this.topic, 0, offset + index, { ...page, limit: 1 })).records
      const { key, value } = records[index]!
      const isSame = found?.key?.equals(Buffer.from(key)) && (found.value?.toString() ?? null) === value
      if (!isSame || Number(found!.offset) !== offset + index) return false
    }
    return true
  }

  async #readToEnd(): Promise<void> {
    const beganMs = this.env.clock.monotonicMs()
    if (await this.#isStillMissing()) {
      this.readMs = beganMs
      return
    }
    try {
      const { topicId } = await this.lookup.find(this.topic)
      const isCurrent = topicId === this.topicId && beganMs - (this.readMs ?? beganMs) < pauseMsMax
      this.#replica = await this.#read(isCurrent ? this.#replica : new Replica(topicId))
    } catch (error) {
      if (!(error instanceof BrokerError) || error.errorCode !== Errors.UNKNOWN_TOPIC_OR_PARTITION) throw error
      // A broker that lags may not know the topic. Its "unknown" must not make existing schemas look deleted.
      if (this.offset > 0 && beganMs - this.readMs! < missingMsMin) throw error
      this.#replica = new Replica(undefined)
    }
    this.readMs = beganMs
  }

  /** `Lookup.find` pauses longer after each request for a missing topic, up to the time limit of a read. */
  async #isStillMissing(): Promise<boolean> {
    if (this.readMs === undefined || this.topicId !== undefined) return false
    const { topics } = await this.lookup.metadata([this.topic])
    return topics[0]?.errorCode === Errors.UNKNOWN_TOPIC_OR_PARTITION
  }

  async #read(replica: Replica): Promise<Replica> {
    for (;;) {
      try {
        const found = await this.lookup.read(this.topic, 0, replica.offset, {
          ...page,
          lastFetchedEpoch: replica.leaderEpoch,
        })
        this.#noteStart(found.logStartOffset)
        if (found.isOutOfRange) {
          replica = new Replica(replica.topicId)
          replica.offset = await this.lookup.offsetAt(this.topic, 0, earliestTimestamp)
          replica.state.startOffset = replica.offset
          continue
        }
        for (const record of found.records) this.#apply(replica, record)
        const hasMoved = found.nextOffset > replica.offset
        replica.offset = found.nextOffset
        replica.leaderEpoch = found.leaderEpoch
        if (!hasMoved || found.nextOffset >= found.highWatermark) return replica
      } catch (error) {
        if (!(error instanceof UnreadableError)) throw error
        this.#skipped(replica, error.offset, error)
        replica.state.damagedOffsets += Number(error.nextOffset - error.offset)
        replica.state.openDamage.add(Number(error.nextOffset))
        replica.offset = Number(error.nextOffset)
        replica.leaderEpoch = -1
      }
    }
  }

  #noteStart(startOffset: number): void {
    if (startOffset > this.#startOffset)
      this.env.log.log("error", "records of the schema registry were deleted: its topic needs cleanup.policy=compact", {
        topic: this.topic,
        startOffset,
      })
    if (startOffset >= 0) this.#startOffset = startOffset
  }

  #apply(replica: Replica, { key, value, offset, timestamp }: ConsumerRecord): void {
    const record = { key: key?.toString() ?? "", value: value?.toString() ?? null }
    try {
      const entry = readEntry(record)
      if (entry !== undefined) replica.state.apply(entry, record.key, timestamp)
    } catch (error) {
      for (const used of usedNumbersOf(record)) replica.state.apply(used, record.key, timestamp)
      this.#skipped(replica, offset, error as Error)
    }
  }

  #skipped(replica: Replica, offset: bigint, { message }: Error): void {
    if (++replica.skipped > warningsMax) return
    const fields = { topic: this.topic, offset: Number(offset), reason: message.slice(0, 200) }
    this.env.log.log("warn", "the schema registry skips a record", fields)
  }
}
