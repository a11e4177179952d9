/** Checks records as a producer does, and inserts them into `ottla_outbox` in the transaction of the application. */
import { isValidTopicName } from "../../core/base/ids.js"
import type { Logger } from "../../core/env/env.js"
import type { Abortable } from "../abort.js"
import type { ClientCore } from "../core.js"
import { ClientError, ConfigError, notStored } from "../errors.js"
import { senderLog } from "../typed/json-losses.js"
import { isDelayed, withNotBefore } from "../producer/delayed-records.js"
import type { ProducerRecord, RecordMetadata } from "../producer/producer.js"
import { type Bytes, listOf, ProducerBatch } from "../producer/producer-batch.js"
import { problemOf } from "../producer/record-problems.js"
import { warnOfUnknownField } from "../producer/unknown-fields.js"
import { type Database, rowsOf, type SqlValue } from "./database.js"

/** Takes the place of a producer, also for typed topics. */
export interface Outbox {
  /**
   * Resolves when the row is inserted. Await it before the commit. The offset of the result is -1, and so is its
   * partition unless the record names one. Errors: ClientError for an invalid record; those of the driver.
   */
  send(record: ProducerRecord, options?: Abortable): Promise<RecordMetadata>
}

/** The place of a record in the order of its transaction. */
interface Reservation {
  readonly id: string
  readonly txid: string
}

const reserveSql = "SELECT nextval('ottla_outbox_id_seq')::text AS id, txid_current()::text AS txid"
const insertSql = `INSERT INTO ottla_outbox (id, topic, partition, key, value, headers, timestamp_ms, not_before_ms)
  SELECT coalesce($1::text::bigint, nextval('ottla_outbox_id_seq')), $3::text, $4::text::integer,
    decode($5::text, 'base64'), decode($6::text, 'base64'), $7::text, $8::text::bigint, $9::text::bigint
  WHERE coalesce($2::text = txid_current()::text, true) RETURNING id::text`

const base64 = (bytes: Bytes): SqlValue =>
  bytes === null || bytes === undefined ? null : Buffer.from(bytes).toString("base64")

export class TransactionOutbox implements Outbox {
  constructor(
    private readonly client: ClientCore,
    private readonly database: Database<unknown>,
    private readonly tx: object,
    private readonly recordBytesMax: number,
  ) {}

  get [senderLog](): Logger {
    return this.client.cluster.env.log
  }

  async send(record: ProducerRecord, { signal }: Abortable = {}): Promise<RecordMetadata> {
    signal?.throwIfAborted()
    return this.#send(record)
  }

  /** For a codec that takes time. If the transaction has ended meanwhile, the row must not be inserted without it. */
  async sendEncoded(encoded: Promise<ProducerRecord>): Promise<RecordMetadata> {
    const [record, [reserved]] = await Promise.all([
      encoded,
      rowsOf<Reservation>(this.database, reserveSql, [], this.tx),
    ])
    return this.#send(record, reserved)
  }

  async #send(given: ProducerRecord, reserved?: Reservation): Promise<RecordMetadata> {
    const tracing = this.client.tracing?.look() ? this.client.tracing : undefined
    const problem = this.#problemOf(given)
    if (problem !== undefined) {
      tracing?.refused([given], problem)
      throw notStored(problem)
    }
    const traced = tracing?.send(given)
    try {
      return await this.#insert(traced && !this.#problemOf(traced.record) ? traced.record : given, reserved)
    } catch (error) {
      traced?.operation.fail(error)
      throw error
    } finally {
      traced?.operation.end()
    }
  }

  #problemOf(record: ProducerRecord): ClientError | undefined {
    const problem = problemOf(record, (name) => warnOfUnknownField(this.client.cluster, name))
    if (problem !== undefined) return new ConfigError(problem)
    const { topic, key, value, headers } = record
    if (!isValidTopicName(topic)) return new ConfigError(`topic: ${JSON.stringify(topic)} is not a valid name`)
    const bytes = ProducerBatch.bytesFor(key, value, headers)
    if (bytes <= this.recordBytesMax) return undefined
    const what = `a record of ${bytes} bytes for ${topic} is larger than maxRequestBytes = ${this.recordBytesMax}`
    return new ClientError("RECORD_TOO_LARGE", what, false)
  }

  async #insert(given: ProducerRecord, reserved: Reservation | undefined): Promise<RecordMetadata> {
    const nowMs = Math.floor(this.client.cluster.env.clock.wallMs())
    const record = isDelayed(given) ? withNotBefore(given, nowMs) : given
    const { topic, partition, key, value, timestamp = nowMs, notBefore } = record
    const headers = JSON.stringify(listOf(record.headers ?? []).map((each) => [each.key, base64(each.value)]))
    const fields = [
      reserved?.id,
      reserved?.txid,
      topic,
      partition,
      base64(key),
      base64(value),
      headers,
      timestamp,
      notBefore,
    ]
    const values = fields.map((each) => each?.toString() ?? null)
    if ((await rowsOf(this.database, insertSql, values, this.tx)).length === 0)
      throw notStored(new ConfigError("outbox: the transaction is not open. Await each send before the commit"))
    return { topic, partition: partition ?? -1, offset: -1n, timestamp }
  }
}
