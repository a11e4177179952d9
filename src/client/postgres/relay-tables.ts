/**
 * Runs the statements of the relay.
 *
 * Each is its own transaction, so a frozen process holds no lock. Those that need the lease name its epoch,
 * so they have no effect after another relay has taken over.
 */
import type { Timers } from "../../core/env/env.js"
import { resultWithin } from "../../core/env/waiting.js"
import { ConnectionError, TimeoutError } from "../errors.js"
import type { ProducerRecord } from "../producer/producer.js"
import { type Database, reasonOf, rowsOf, type SqlValue } from "./database.js"
import { checkVersion, durably, tablesVersion } from "./tables.js"

const leaseEnd = "clock_timestamp() + interval '5 seconds'"
const statementMsMax = 15_000
/** A batch takes no further row above this size. */
const batchBytesMax = 8 << 20

export interface Lease {
  /** The transactional id, and the topic of the markers. */
  readonly name: string
  readonly epoch: string
  /** The batch that an earlier relay may have committed. */
  readonly batch: string | null
}

export interface OutboxRow {
  readonly id: string
  readonly record: ProducerRecord
}

export interface Overview {
  readonly oldestRowAgeMs: number
  /** What the relay with the lease reports. */
  readonly problem: string | null
}

type Columns = Record<"id" | "topic" | "headers" | "timestamp_ms", string> &
  Record<"partition" | "key" | "value" | "not_before_ms", SqlValue>

/** Jumps through the index from topic to topic, so the rows of a topic that waits cost nothing. */
const topicsSql = `WITH RECURSIVE found AS (
    SELECT min(topic) AS topic FROM ottla_outbox
    UNION ALL
    SELECT (SELECT min(topic) FROM ottla_outbox WHERE topic > found.topic) FROM found WHERE topic IS NOT NULL)
  SELECT topic FROM found WHERE topic IS NOT NULL`

/** With "=" in the inner query, the planner could choose the index of the ids and pass all rows of other topics. */
const rowsSql = `SELECT id::text, topic, partition::text, encode(key, 'base64') AS key, encode(value, 'base64') AS value,
    headers, timestamp_ms::text, not_before_ms::text
  FROM (
    SELECT own.*, sum(coalesce(length(key), 0) + coalesce(length(value), 0) + octet_length(headers))
      OVER (ORDER BY id ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING) AS bytes_before
    FROM unnest(string_to_array($1::text, ',')) AS wanted,
      LATERAL (SELECT * FROM ottla_outbox WHERE topic >= wanted ORDER BY topic, id LIMIT $2::text::integer) AS own
    WHERE own.topic = wanted) AS chosen
  WHERE coalesce(bytes_before, 0) < ${batchBytesMax} ORDER BY chosen.id`

const bytesOf = (text: SqlValue): Buffer | null => (text === null ? null : Buffer.from(text, "base64"))

const rowOf = (row: Columns): OutboxRow => ({
  id: row.id,
  record: {
    topic: row.topic,
    key: bytesOf(row.key),
    value: bytesOf(row.value),
    headers: (JSON.parse(row.headers) as [string, SqlValue][]).map(([key, value]) => ({ key, value: bytesOf(value) })),
    timestamp: Number(row.timestamp_ms),
    ...(row.partition !== null && { partition: Number(row.partition) }),
    ...(row.not_before_ms !== null && { notBefore: Number(row.not_before_ms) }),
  },
})

/** A poll also runs while the outbox is empty. The clock of a test must not take it for work. */
type Kind = "work" | "poll"

export class RelayTables {
  constructor(
    private readonly database: Database<unknown>,
    private readonly timers: Timers,
  ) {}

  async #rows<Row>(kind: Kind, text: string, ...values: SqlValue[]): Promise<readonly Row[]> {
    const running = rowsOf<Row>(this.database, text, values).catch((error: unknown) => {
      throw new ConnectionError(`the database has failed: ${reasonOf(error)}`, error)
    })
    const awaited = kind === "poll" ? this.timers.expectPollEnd?.(running) : this.timers.expectEnd?.(running)
    awaited?.catch(() => {})
    const rows = await resultWithin(this.timers, statementMsMax, running)
    if (rows === undefined) throw new TimeoutError(`the database has not responded within ${statementMsMax} ms`)
    return rows
  }

  /** Errors: ConfigError if the tables have another version. */
  async overview(): Promise<Overview> {
    const [row] = await this.#rows<{ version: string; problem: SqlValue; age: SqlValue }>(
      "poll",
      `SELECT version::text, problem,
        (SELECT extract(epoch FROM clock_timestamp() - created_at) FROM ottla_outbox ORDER BY id LIMIT 1)::text AS age
      FROM ottla_relay`,
    )
    // Tests empty all tables, and a dump of a schema has no rows.
    if (row === undefined)
      await this.#rows("work", `INSERT INTO ottla_relay (version) VALUES (${tablesVersion}) ON CONFLICT DO NOTHING`)
    else checkVersion(row.version)
    return { problem: row?.problem ?? null, oldestRowAgeMs: Math.max(0, Math.round(1000 * Number(row?.age ?? 0))) }
  }

  /** Undefined: another relay has the lease. */
  async acquire(): Promise<Lease | undefined> {
    const [lease] = await this.#rows<Lease>(
      "poll",
      `UPDATE ottla_relay SET epoch = epoch + 1, leased_until = ${leaseEnd}
      WHERE leased_until < clock_timestamp() AND version = ${tablesVersion} RETURNING name, epoch::text, batch, ${durably}`,
    )
    return lease
  }

  /** False: another relay has taken over. */
  async #update(kind: Kind, { name, epoch }: Lease, changes: string, ...values: SqlValue[]): Promise<boolean> {
    const text = `UPDATE ottla_relay SET ${changes} WHERE name = $1::text AND epoch = $2::text::bigint RETURNING ${durably}`
    return (await this.#rows(kind, text, name, epoch, ...values)).length > 0
  }

  renew(lease: Lease, problem: SqlValue): Promise<boolean> {
    return this.#update("poll", lease, `leased_until = ${leaseEnd}, problem = $3::text`, problem)
  }

  release(lease: Lease): Promise<boolean> {
    return this.#update("work", lease, "leased_until = 'epoch', epoch = epoch + 1")
  }

  /** Stores which rows are in the batch. The batch before it is deleted, or was certainly not committed. */
  note(lease: Lease, batch: string, rows: readonly OutboxRow[]): Promise<boolean> {
    return this.#update(
      "work",
      lease,
      "batch = $3::text, batch_ids = $4::text::bigint[]",
      batch,
      `{${rows.map(({ id }) => id)}}`,
    )
  }

  /** Deletes the rows of a committed batch. This is right for any relay, so it needs no lease. */
  async deleteBatch(batch: string): Promise<void> {
    await this.#rows(
      "work",
      `WITH sent AS (UPDATE ottla_relay SET batch = NULL WHERE batch = $1::text RETURNING batch_ids, ${durably})
      DELETE FROM ottla_outbox WHERE id = ANY (ARRAY(SELECT unnest(batch_ids) FROM sent))`,
      batch,
    )
  }

  async topics(): Promise<string[]> {
    return (await this.#rows<{ topic: string }>("poll", topicsSql)).map(({ topic }) => topic)
  }

  /** The oldest rows of each topic, in the order of their ids. */
  async oldest(topics: readonly string[], rowsPerTopic: number): Promise<OutboxRow[]> {
    return (await this.#rows<Columns>("work", rowsSql, topics.join(), String(rowsPerTopic))).map(rowOf)
  }
}
