/**
 * Runs the statements of the relay, and those of the waiters for its rows.
 *
 * Each is its own transaction, so a frozen process holds no lock. Those that need the lease name its epoch,
 * so they have no effect after another relay has taken over.
 */
import type { Timers } from "../../core/env/env.js"
import { resultWithin } from "../../core/env/waiting.js"
import { ConfigError, ConnectionError, TimeoutError } from "../errors.js"
import { fromOutbox } from "../producer/event-ids.js"
import { anyTime, type AnyTimeRecord } from "../producer-record.js"
import type { Header } from "../record.js"
import { type Database, rowsOf, type SqlValue } from "./database.js"
import { reasonOf, sqlStateOf } from "./driver-errors.js"
import type { Layouts } from "./layout.js"
import type { ClusterIdentity } from "./relay-cluster.js"
import { checkVersion, durably, type Names, tablesVersion } from "./tables.js"
import { noAnswerWithin, statementMsMax } from "./watch.js"

const leaseEnd = "clock_timestamp() + interval '5 seconds'"
/** With "serializable" as the default, statements that change the row of the relay at the same time fail. */
const conflictsMax = 10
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
  readonly record: AnyTimeRecord
}

export interface KeyedRow {
  readonly id: string
  /** 0: it has no delay. */
  readonly notBeforeMs: number
}

export interface Overview {
  readonly oldestRowAgeMs: number
  /** What the relay with the lease reports. */
  readonly problem: string | null
}

type Sql = (names: Names) => string

type Columns = Record<"id" | "topic" | "headers" | "timestamp_ms", string> &
  Record<"partition" | "key" | "value" | "not_before_ms", SqlValue>

/** Jumps through the index from topic to topic, so the rows of a topic that waits cost nothing. */
const topicsSql: Sql = ({ outbox }) => `WITH RECURSIVE found AS (
    SELECT min(topic) AS topic FROM ${outbox}
    UNION ALL
    SELECT (SELECT min(topic) FROM ${outbox} WHERE topic > found.topic) FROM found WHERE topic IS NOT NULL)
  SELECT topic FROM found WHERE topic IS NOT NULL`

/** With "=" in the inner query, the planner could choose the index of the ids and pass all rows of other topics. */
const rowsSql: Sql = ({
  outbox,
}) => `SELECT id::text, topic, partition::text, encode(key, 'base64') AS key, encode(value, 'base64') AS value,
    headers, timestamp_ms::text, not_before_ms::text
  FROM (
    SELECT own.*, sum(coalesce(length(key), 0) + coalesce(length(value), 0) + octet_length(headers))
      OVER (ORDER BY id ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING) AS bytes_before
    FROM unnest(string_to_array($1::text, ',')) AS wanted,
      LATERAL (SELECT * FROM ${outbox} WHERE topic >= wanted ORDER BY topic, id LIMIT $2::text::integer) AS own
    WHERE own.topic = wanted) AS chosen
  WHERE coalesce(bytes_before, 0) < ${batchBytesMax} ORDER BY chosen.id`

/** `$1` is a list of `TOPIC KEY`, with the key in hex. A tombstone is no job. */
const newestJobsSql: Sql = ({ outbox }) => `SELECT DISTINCT ON (name) name, own.id::text, not_before_ms::text
  FROM unnest(string_to_array($1::text, ',')) AS name
    JOIN ${outbox} AS own ON topic = split_part(name, ' ', 1) AND key = decode(split_part(name, ' ', 2), 'hex')
  WHERE value IS NOT NULL ORDER BY name, own.id DESC`

const bytesOf = (text: SqlValue): Buffer | null => (text === null ? null : Buffer.from(text, "base64"))

function headersOf(text: string): Header[] {
  const headers: Header[] & { [fromOutbox]?: true } = (JSON.parse(text) as [string, SqlValue][]).map(
    ([key, value]) => ({ key, value: bytesOf(value) }),
  )
  headers[fromOutbox] = true
  return headers
}

const rowOf = (row: Columns): OutboxRow => ({
  id: row.id,
  record: {
    topic: row.topic,
    key: bytesOf(row.key),
    value: bytesOf(row.value),
    headers: headersOf(row.headers),
    timestamp: Number(row.timestamp_ms),
    [anyTime]: true,
    ...(row.partition !== null && { partition: Number(row.partition) }),
    ...(row.not_before_ms !== null && { notBefore: Number(row.not_before_ms) }),
  },
})

/** A poll also runs while the outbox is empty. The clock of a test must not take it for work. */
type Kind = "work" | "poll"

export class RelayTables {
  constructor(
    private readonly database: Database<unknown>,
    private readonly layouts: Layouts,
    private readonly timers: Timers,
  ) {}

  /** The name of the outbox in messages. */
  get outbox(): string {
    return this.layouts.names.outbox.replace('"public".', "")
  }

  async #repeated<Row>(sql: Sql, values: SqlValue[]): Promise<readonly Row[]> {
    for (let conflicts = 0; ; conflicts++)
      try {
        return await rowsOf<Row>(this.database, sql(await this.layouts.current()), values)
      } catch (error) {
        if (conflicts === conflictsMax || !sqlStateOf(error).startsWith("40")) throw error
      }
  }

  async #rows<Row>(kind: Kind, sql: Sql, ...values: SqlValue[]): Promise<readonly Row[]> {
    const running = this.#repeated<Row>(sql, values).catch((error: unknown) => {
      if (error instanceof ConfigError) throw error
      this.layouts.failed(error)
      throw new ConnectionError(`the database has failed: ${reasonOf(error)}`, error)
    })
    const awaited = kind === "poll" ? this.timers.expectPollEnd?.(running) : this.timers.expectEnd?.(running)
    awaited?.catch(() => {})
    const rows = await resultWithin(this.timers, statementMsMax, running)
    if (rows === undefined) throw new TimeoutError(noAnswerWithin(statementMsMax))
    return rows
  }

  /** Errors: ConfigError if the tables lack a migration or have another version. */
  async overview(): Promise<Overview> {
    const [row] = await this.#rows<{ version: string; problem: SqlValue; age: SqlValue }>(
      "poll",
      ({ outbox, relay }) => `SELECT version::text, problem,
        (SELECT extract(epoch FROM clock_timestamp() - created_at) FROM ${outbox} ORDER BY id LIMIT 1)::text AS age
      FROM ${relay}`,
    )
    // Tests empty all tables, and a dump of a schema has no rows.
    if (row === undefined)
      await this.#rows(
        "work",
        ({ relay }) => `INSERT INTO ${relay} (version) VALUES (${tablesVersion}) ON CONFLICT DO NOTHING`,
      )
    else checkVersion(row.version)
    return { problem: row?.problem ?? null, oldestRowAgeMs: Math.max(0, Math.round(1000 * Number(row?.age ?? 0))) }
  }

  /** Undefined: another relay has the lease, or the outbox belongs to another cluster. */
  async acquire({ clusterId, isTemporary }: ClusterIdentity): Promise<Lease | undefined> {
    const [lease] = await this.#rows<Lease>(
      "poll",
      ({ relay }) => `UPDATE ${relay} SET epoch = epoch + 1, leased_until = ${leaseEnd}, cluster_id = $1::text,
        cluster_is_temporary = cluster_is_temporary IS NOT FALSE AND $2::text::boolean
      WHERE leased_until < clock_timestamp() AND version = ${tablesVersion}
        AND (cluster_is_temporary IS NOT FALSE OR cluster_id = $1::text)
      RETURNING name, epoch::text, batch, ${durably}`,
      clusterId,
      `${isTemporary}`,
    )
    return lease
  }

  /** The id of the only cluster whose relays may send. Undefined: any may. */
  async owner(): Promise<string | undefined> {
    const sql: Sql = ({ relay }) => `SELECT cluster_id FROM ${relay} WHERE NOT cluster_is_temporary`
    return (await this.#rows<{ cluster_id: string }>("poll", sql))[0]?.cluster_id
  }

  /** The noted batch is sent again, because a mirror may have copied its marker without its records. */
  async move({ clusterId, isTemporary }: ClusterIdentity): Promise<void> {
    await this.#rows(
      "work",
      ({ relay }) => `UPDATE ${relay} SET epoch = epoch + 1, leased_until = 'epoch', cluster_id = $1::text,
        cluster_is_temporary = $2::text::boolean, batch = CASE WHEN cluster_id IS NULL THEN batch END
      WHERE cluster_id IS DISTINCT FROM $1::text RETURNING ${durably}`,
      clusterId,
      `${isTemporary}`,
    )
  }

  /** False: another relay has taken over. */
  async #update(kind: Kind, { name, epoch }: Lease, changes: string, ...values: SqlValue[]): Promise<boolean> {
    const text: Sql = ({ relay }) =>
      `UPDATE ${relay} SET ${changes} WHERE name = $1::text AND epoch = $2::text::bigint RETURNING ${durably}`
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
      ({
        outbox,
        relay,
      }) => `WITH sent AS (UPDATE ${relay} SET batch = NULL WHERE batch = $1::text RETURNING batch_ids, ${durably})
      DELETE FROM ${outbox} WHERE id = ANY (ARRAY(SELECT unnest(batch_ids) FROM sent))`,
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

  /** The newest job of each key, in the order of `wanted`. */
  async newestJobs(wanted: readonly { topic: string; key: Uint8Array }[]): Promise<(KeyedRow | undefined)[]> {
    type Row = Pick<Columns, "id" | "not_before_ms"> & { name: string }
    const names = wanted.map(({ topic, key }) => `${topic} ${Buffer.from(key).toString("hex")}`)
    const rows = await this.#rows<Row>("poll", newestJobsSql, [...new Set(names)].join())
    const found = new Map(rows.map(({ name, id, not_before_ms }) => [name, { id, notBeforeMs: Number(not_before_ms) }]))
    return names.map((name) => found.get(name))
  }

  /** Those whose rows are in the outbox. */
  async idsAmong(ids: readonly string[]): Promise<string[]> {
    const sql: Sql = ({ outbox }) => `SELECT id::text FROM ${outbox} WHERE id = ANY ($1::text::bigint[])`
    return (await this.#rows<{ id: string }>("poll", sql, `{${ids}}`)).map(({ id }) => id)
  }
}
