/** Checks records as a producer does, and inserts them into `ottla_outbox` in the transaction of the application. */
import { isValidTopicName } from "../../core/base/ids.js"
import { type Abortable, onlySignal } from "../abort.js"
import type { ClientCore } from "../core.js"
import { ClientError, ConfigError, notStored } from "../errors.js"
import { hasJobFields, withJobHeaders } from "../producer/job-fields.js"
import { eventIdHeaderOf, idOf, withoutEventId } from "../producer/event-ids.js"
import type { ProducerRecord } from "../producer-record.js"
import { ProducerBatch } from "../producer/producer-batch.js"
import { type Bytes, type Header, listOf, type RecordMetadata } from "../record.js"
import { problemOf } from "../producer/record-problems.js"
import { type Database, rowsOf, type SqlValue } from "./database.js"
import { transactionEnded } from "./guards.js"
import type { Layouts } from "./layout.js"
import type { Names } from "./tables.js"
import type { Transaction } from "./transactions.js"
import { refuseUnknownOptions } from "../options/unknown-options.js"
import { timeMs } from "../options/time.js"

/** Takes the place of a producer, also for typed topics. */
export interface Outbox {
  /**
   * Resolves when the row is inserted. Await it before the commit. The offset of the result is -1, and so is its
   * partition unless the record names one. Errors: ClientError for an invalid record; those of the driver.
   */
  send(record: ProducerRecord, options?: Abortable): Promise<RecordMetadata>
}

/** Where a row goes. */
interface Target {
  readonly names: Names
  /** Its place in the order of its transaction. */
  readonly id?: string
  /** For a row that has waited. Its connection may be in another transaction by now. */
  readonly txid?: string
}

export interface OutboxParts {
  readonly client: ClientCore
  readonly database: Database<unknown>
  readonly layouts: Layouts
  readonly recordBytesMax: number
  newEventId(): string
}

const nextId = ({ outboxIds }: Names): string => `nextval('${outboxIds.replaceAll("'", "''")}')`
const reserveSql = (names: Names): string => `SELECT ${nextId(names)}::text AS id, txid_current()::text AS txid`
const insertSql = (names: Names): string =>
  `INSERT INTO ${names.outbox} (id, topic, partition, key, value, headers, timestamp_ms, not_before_ms)
  SELECT coalesce($1::text::bigint, ${nextId(names)}), $3::text, $4::text::integer,
    decode($5::text, 'base64'), decode($6::text, 'base64'), $7::text, $8::text::bigint, $9::text::bigint
  WHERE coalesce($2::text = txid_current()::text, true) RETURNING id::text`

const base64 = (bytes: Bytes): SqlValue =>
  bytes === null || bytes === undefined ? null : Buffer.from(bytes).toString("base64")

export class TransactionOutbox implements Outbox {
  /** How many equal records the handler of `once` has sent. */
  readonly #counts = new Map<string, number>()
  /** Set while the tables are looked for. The statements that wait for it keep their order. */
  #finding: Promise<Target> | undefined

  constructor(
    private readonly parts: OutboxParts,
    private readonly transaction: Transaction,
  ) {}

  private get client(): ClientCore {
    return this.parts.client
  }

  async send(record: ProducerRecord, options: Abortable = {}): Promise<RecordMetadata> {
    refuseUnknownOptions("send", options, onlySignal)
    options.signal?.throwIfAborted()
    return this.#send(record)
  }

  /** For a codec that takes time. If the transaction has ended meanwhile, the row must not be inserted without it. */
  async sendEncoded(encoded: Promise<ProducerRecord>): Promise<RecordMetadata> {
    const [record, reserved] = await Promise.all([encoded, this.#reserve()])
    return this.#send(record, reserved)
  }

  async #send(given: ProducerRecord, reserved?: Target): Promise<RecordMetadata> {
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
    const problem = problemOf(record)
    if (problem !== undefined) return new ConfigError(problem)
    const { topic, key, value, headers } = record
    if (!isValidTopicName(topic)) return new ConfigError(`topic: ${JSON.stringify(topic)} is not a valid name`)
    const bytes = ProducerBatch.bytesFor(key, value, headers)
    if (bytes <= this.parts.recordBytesMax) return undefined
    const what = `a record of ${bytes} bytes for ${topic} is larger than maxRequestBytes = ${this.parts.recordBytesMax}`
    return new ClientError("RECORD_TOO_LARGE", what, false)
  }

  async #insert(given: ProducerRecord, reserved: Target | undefined): Promise<RecordMetadata> {
    const nowMs = Math.floor(this.client.cluster.env.clock.wallMs())
    const record = hasJobFields(given) ? withJobHeaders(given, nowMs) : given
    const { topic, partition, key, value, notBefore } = record
    const timestamp = timeMs(record.timestamp ?? nowMs)
    const headers = JSON.stringify(this.#headersOf(record, timestamp).map((each) => [each.key, base64(each.value)]))
    const fields = [topic, partition, base64(key), base64(value), headers, timestamp, notBefore]
    const found = reserved ?? this.#target()
    const { names, id, txid } = found instanceof Promise ? await found : found
    const values = [id, txid, ...fields].map((each) => each?.toString() ?? null)
    if ((await this.#rows(insertSql(names), values)).length === 0) throw notStored(transactionEnded())
    return { topic, partition: partition ?? -1, offset: -1n, timestamp }
  }

  /** A handler that runs again after a restore gives the same ids to the same records. */
  #idFor({ topic, key, value }: ProducerRecord): string {
    const { cause } = this.transaction
    if (cause === undefined) return this.parts.newEventId()
    const id = idOf([cause, topic, key, value])
    const count = this.#counts.get(id) ?? 0
    this.#counts.set(id, count + 1)
    return count === 0 ? id : idOf([id, `${count}`])
  }

  #headersOf(record: ProducerRecord, timestamp: number): Header[] {
    const { topic, key, value, headers = [] } = record
    const others = withoutEventId(listOf(headers))
    const all = [...others, eventIdHeaderOf(this.#idFor(record), { topic, key, value, timestamp }, others)]
    return ProducerBatch.bytesFor(key, value, all) <= this.parts.recordBytesMax ? all : others
  }

  /** Without a promise if the tables are known, so that a statement is in its transaction's order. */
  #target(): Target | Promise<Target> {
    const { layouts } = this.parts
    const names = layouts.known
    if (names !== undefined && this.#finding === undefined) return { names }
    this.#finding ??= this.#rows<{ txid: string }>("SELECT txid_current()::text AS txid", []).then(async ([row]) => ({
      ...row,
      names: await layouts.namesFor(this.transaction.connection),
    }))
    const found = (): void => (this.#finding = undefined)
    this.#finding.then(found, found)
    return this.#finding
  }

  async #reserve(): Promise<Target> {
    const found = this.#target()
    const target = found instanceof Promise ? await found : found
    return { ...(await this.#rows<Omit<Target, "names">>(reserveSql(target.names), []))[0], ...target }
  }

  async #rows<Row>(text: string, values: SqlValue[]): Promise<readonly Row[]> {
    if (this.transaction.isEnded) throw notStored(transactionEnded())
    return rowsOf<Row>(this.parts.database, text, values, this.transaction.connection)
  }
}
