/** One cluster of a mirror: its clients, and the reading and creating of whole topics. */
import { Admin } from "../../../client/admin/admin.js"
import { isNotFound, type Result, type TopicPartition } from "../../../client/cluster/routing.js"
import type { Cluster } from "../../../client/cluster/cluster.js"
import type { ConsumerRecord } from "../../../client/record.js"
import type { ClientCore } from "../../../client/core.js"
import { earliestTimestamp, type FetchedRecords, latestTimestamp, Lookup } from "../../../client/cluster/lookup.js"
import { TimeoutError } from "../../../client/errors.js"
import type { Producer } from "../../../client/producer/producer.js"
import type { ProducerRecord } from "../../../client/producer-record.js"
import type { Env } from "../../../core/env/env.js"
import { Pauses } from "../../../core/env/waiting.js"

/** Time limit of one call. The tasks of a mirror repeat what fails. */
export const callMsMax = 15_000
/** One partition without a leader delays the results of all others. */
const offsetsMsMax = 3000
const pageBytes = 1 << 20
/** Pause while an open transaction hides records. */
const hiddenPauseMs = 50
/** Compaction needs full segments, and a start reads everything that is not compacted. */
const smallSegments = { "segment.bytes": String(16 << 20), "segment.ms": "3600000" }

/** Throws the first error of these results. */
export function all<Item, R>(results: readonly Result<Item, R>[]): (Item & R)[] {
  for (const { error } of results) if (error !== undefined) throw error
  return results as (Item & R)[]
}

export class Side {
  readonly env: Env
  readonly admin: Admin
  readonly #lookup: Lookup
  readonly #lifetime: Pauses
  #producer: Producer | undefined

  /** The client stays open when this is closed. */
  constructor(private readonly client: ClientCore) {
    const { env, options } = client.cluster
    this.env = env
    this.#lookup = new Lookup(env, options.bootstrap, options.requestTimeoutMs, options.security, options.clientId)
    this.admin = new Admin(env, this.#lookup.cluster, { timeoutMs: callMsMax })
    this.#lifetime = new Pauses(env.timers)
  }

  /** Connections of its own. Their requests never create a topic. */
  get cluster(): Cluster {
    return this.#lookup.cluster
  }

  async exists(topic: string): Promise<boolean> {
    const [found] = await this.admin.describeTopics([topic])
    if (found!.error !== undefined && !isNotFound(found!.error)) throw found!.error
    return found!.error === undefined
  }

  /** Creates a compacted topic unless it exists. */
  async provide(name: string, partitions = 1): Promise<void> {
    if (await this.exists(name)) return
    for (const tuning of [smallSegments, undefined]) {
      const configs = { "cleanup.policy": "compact", ...tuning }
      const [{ error } = {}] = await this.admin.createTopics([{ name, partitions, configs }])
      if (error === undefined || error.code === "TOPIC_ALREADY_EXISTS") break
      // Managed services refuse some settings.
      if (tuning === undefined || !["POLICY_VIOLATION", "INVALID_CONFIG"].includes(error.code)) throw error
    }
  }

  /** One offset for each partition, or its error. */
  async offsets(partitions: readonly TopicPartition[], at: "earliest" | "latest"): Promise<(number | Error)[]> {
    const queries = partitions.map(({ topic, partition }) => ({ topic, partition, at }))
    const found = await this.admin.listOffsets(queries, { timeout: offsetsMsMax })
    return found.map((each) => each.error ?? Number(each.offset))
  }

  startOf({ topic, partition }: TopicPartition): Promise<number> {
    return this.#lookup.offsetAt(topic, partition, earliestTimestamp)
  }

  /** Committed records from this offset on. */
  page({ topic, partition }: TopicPartition, offset: number, limit = Infinity): Promise<FetchedRecords> {
    return this.#lookup.read(topic, partition, offset, { limit, maxBytes: pageBytes, isolation: "read_committed" })
  }

  /**
   * Passes the committed records from `offset` on to `take`, and returns the next offset. Reads at least up to `end`.
   * Default: up to the present end or the first open transaction. Errors: those of the client.
   */
  async scan(
    at: TopicPartition,
    offset: number,
    take: (record: ConsumerRecord) => void,
    end?: number,
  ): Promise<number> {
    const { clock } = this.env
    end ??= await this.#lookup.offsetAt(at.topic, at.partition, latestTimestamp, "read_committed")
    for (let advancedMs = clock.monotonicMs(); offset < end;) {
      const { records, nextOffset, isOutOfRange } = await this.page(at, offset)
      for (const record of records) take(record)
      const next = isOutOfRange ? await this.startOf(at) : nextOffset
      if (next > offset) [offset, advancedMs] = [next, clock.monotonicMs()]
      else if (clock.monotonicMs() - advancedMs < callMsMax) await this.#lifetime.pause(hiddenPauseMs)
      else throw new TimeoutError(`${at.topic}-${at.partition} has an open transaction at offset ${offset}`)
    }
    return offset
  }

  /** Writes records outside a transaction, and returns the offset of the last one. */
  async send(records: readonly ProducerRecord[]): Promise<number> {
    this.#producer ??= this.client.producer({ linger: 0, maxBlock: callMsMax, deliveryTimeout: callMsMax })
    return Number((await this.#producer.sendAll(records)).at(-1)?.offset ?? -1)
  }

  async close(): Promise<void> {
    this.#lifetime.end()
    this.#lookup.close()
    await this.admin.close()
    await this.#producer?.close({ timeout: 0 })
  }
}
