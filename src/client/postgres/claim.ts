/** Runs the first statement of a transaction of `once`, which takes the locks and stores the ids and the position. */
import type { Call } from "../handlers/call.js"
import { type Database, rowsOf } from "./database.js"
import { incarnationSql, type Move, moveSql } from "./position-rows.js"
import { eventId, ownId, recordIds } from "./record-ids.js"
import { durably, type Names } from "./tables.js"
import { memberLock, ownTransactionSql } from "./terminate.js"
import { ownBackendSql } from "./watch.js"

export interface Claimed {
  /** For each record of the call. False: the group has handled it before. */
  readonly areNew: readonly boolean[]
  /** For `terminate`. */
  readonly transaction: string
  /** For the watch. */
  readonly backend: string
  /** The database ends the transaction if it is idle for this time. */
  readonly idleMs: number
  readonly commits: number
  readonly incarnation: string
}

/**
 * The locks let a second attempt give up at once. Waiting for the first one's rows would occupy a connection. The time
 * limit frees the locks of a frozen or lost machine whose record gets no further attempt.
 */
const claimSql = (names: Names, moves: boolean): string => `WITH claim AS (
    SELECT pg_try_advisory_xact_lock(hashtextextended($1::text, 0))
      AND pg_try_advisory_xact_lock(hashtextextended($2::text, 0)) AS is_free,
      pg_try_advisory_xact_lock_shared($5::text::integer, $6::text::integer)),
  ${moves ? `moved AS (${moveSql(names, 7, "FROM claim WHERE is_free")}),` : ""}
  added AS (
    INSERT INTO ${names.handled} (id, expires_at)
    SELECT unnest($3::text::uuid[]), now() + $4::text::float8 * interval '1 millisecond' FROM claim WHERE is_free
    ON CONFLICT DO NOTHING RETURNING id)
  SELECT is_free::text, ARRAY(TABLE added)::text AS added, ${ownTransactionSql} AS transaction, ${durably},
    ${ownBackendSql} AS backend,
    ${moves ? `(TABLE moved)::text AS commits, ${incarnationSql(names)} AS incarnation,` : ""}
    extract(epoch FROM coalesce(nullif(current_setting('idle_in_transaction_session_timeout'), '0'),
      set_config('idle_in_transaction_session_timeout', '5min', true))::interval)::text AS idle_seconds
  FROM claim`

export class Claim {
  /** The ids of each record. The last one is the most lasting. */
  readonly ids: readonly string[][]
  /** The lock of the first record. The lock of its position is not enough, because two attempts can have two slots. */
  readonly lock: string
  readonly #member: readonly string[]

  /** `ownIds`: the program's id of each record. The other ids stay, so that a deployment can add or remove them. */
  constructor(call: Call, ownIds: readonly string[] | undefined) {
    const { run, topicId, record, following = [] } = call
    this.#member = memberLock(call)
    const records = [record, ...following].map((each) => ({ group: run.group, topicId, record: each }))
    const places = records.map(recordIds)
    this.lock = `{${places[0]}}`
    this.ids = places.map((ids, at) =>
      ids.concat(eventId(records[at]!) ?? [], ownIds ? ownId(records[at]!, ownIds[at]!) : []),
    )
  }

  /** Undefined: another transaction has one of the locks. Errors: those of the driver. */
  async run(
    database: Database<unknown>,
    connection: unknown,
    { names, keepMs, move }: { readonly names: Names; readonly keepMs: number; readonly move: Move | undefined },
  ): Promise<Claimed | undefined> {
    const { ids, lock } = this
    // A queue can deliver two copies of an event at the same time.
    const values = [
      lock,
      move?.lock ?? ids[0]!.at(-1)!,
      `{${ids}}`,
      `${keepMs}`,
      ...this.#member,
      ...(move?.values ?? []),
    ]
    const [row] = await rowsOf<Record<string, string>>(
      database,
      claimSql(names, move !== undefined),
      values,
      connection,
    )
    if (row!.is_free !== "true") return undefined
    const added = new Set(row!.added!.slice(1, -1).replaceAll("-", "").split(","))
    return {
      areNew: ids.map((own) => own.filter((id) => added.delete(id)).length === own.length),
      transaction: row!.transaction!,
      backend: row!.backend!,
      idleMs: 1000 * Number(row!.idle_seconds),
      commits: Number(row!.commits),
      incarnation: row!.incarnation!,
    }
  }
}
