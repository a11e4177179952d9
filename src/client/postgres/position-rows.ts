/**
 * Reads and writes `ottla_positions`.
 *
 * A partition has one row, or slot, for each of its handlers that run at the same time, so that they need not wait for
 * each other. All records before the `next_offset` of any slot are finished. `commits` never falls, unless the database
 * has lost transactions.
 */
import { groupBy } from "../../core/base/group-by.js"
import { type Database, rowsOf } from "./database.js"
import { durably, type Names } from "./tables.js"

export interface Slot {
  readonly nextOffset: number
  readonly commits: number
}

export interface StoredPosition {
  /** Drawn with the first row. It tells a copy of this database from another database. */
  readonly token: string
  incarnation: string
  readonly slots: Map<number, Slot>
}

export interface Place {
  readonly topic: string
  readonly topicId: string
  readonly partition: number
}

/** The change of a slot in the transaction of a handler. */
export interface Move {
  readonly lock: string
  /** For `columns`. */
  readonly values: readonly string[]
}

const columns = {
  group_id: "text",
  topic_id: "text",
  partition: "integer",
  slot: "integer",
  topic: "text",
  token: "text",
  next_offset: "bigint",
}

export function moveOf(
  group: string,
  { topic, topicId, partition }: Place,
  slot: number,
  token: string,
  nextOffset: number,
): Move {
  const key = [group, topicId, partition, slot]
  return { lock: key.join(" "), values: [...key, topic, token, nextOffset].map(String) }
}

/** `first`: the number of its first parameter. */
export const moveSql = ({ positions }: Names, first: number, source: string): string =>
  `INSERT INTO ${positions} AS old (${Object.keys(columns)}, commits)
    SELECT ${Object.values(columns).map((type, at) => `$${first + at}::text::${type}`)}, 1 ${source}
    ON CONFLICT (group_id, topic_id, partition, slot)
    DO UPDATE SET next_offset = excluded.next_offset, commits = old.commits + 1 RETURNING commits`

/** It changes with a restart, a fail-over and a restore. A handler sees only its own slot, so all are compared then. */
export const incarnationSql = ({ positions }: Names): string =>
  `extract(epoch FROM pg_postmaster_start_time()) || ' ' || pg_relation_filenode('${positions.replaceAll("'", "''")}')`

const placesSql = `json_to_recordset($2::text::json) AS wanted ("topicId" text, partition integer, topic text, "offset" bigint)`

/** Returns the position of each place. Undefined: it has none. Errors: those of the driver. */
export async function readPositions(
  database: Database<unknown>,
  names: Names,
  group: string,
  places: readonly Place[],
): Promise<(StoredPosition | undefined)[]> {
  const text = `SELECT topic_id || ' ' || partition AS place, slot::text, token, next_offset::text, commits::text,
      ${incarnationSql(names)} AS incarnation
    FROM ${placesSql} JOIN ${names.positions} USING (partition) WHERE group_id = $1::text AND topic_id = "topicId"`
  const rows = await rowsOf<Record<string, string>>(database, text, [group, JSON.stringify(places)])
  const byPlace = groupBy(rows, ({ place }) => place)
  return places.map(({ topicId, partition }) => {
    const own = byPlace.get(`${topicId} ${partition}`)
    const slots = own?.map((row): [number, Slot] => [
      Number(row.slot),
      { nextOffset: Number(row.next_offset), commits: Number(row.commits) },
    ])
    return own && { token: own[0]!.token!, incarnation: own[0]!.incarnation!, slots: new Map(slots) }
  })
}

/** Stores where the group begins, for a backup that is taken before its first record. Errors: those of the driver. */
export async function storeStarts(
  database: Database<unknown>,
  { positions }: Names,
  { group, token }: { readonly group: string; readonly token: string },
  starts: readonly (Place & { readonly offset: number })[],
): Promise<void> {
  const text = `INSERT INTO ${positions} (${Object.keys(columns)}, commits)
    SELECT $1::text, "topicId", partition, 0, topic, $3::text, "offset", 0 FROM ${placesSql}
    ON CONFLICT DO NOTHING RETURNING ${durably}`
  await rowsOf(database, text, [group, JSON.stringify(starts), token])
}

/** Stores where seeks have led. It does not wait for the slots of a frozen member. Errors: those of the driver. */
export async function storeSeeks(
  database: Database<unknown>,
  { positions }: Names,
  group: string,
  seeks: readonly (Place & { readonly offset: number })[],
): Promise<void> {
  const text = `WITH free AS (
      SELECT group_id, topic_id, partition, slot, "offset" FROM ${placesSql} JOIN ${positions} AS own USING (partition)
      WHERE group_id = $1::text AND topic_id = "topicId" FOR UPDATE OF own SKIP LOCKED)
    UPDATE ${positions} AS own SET next_offset = "offset" FROM free
    WHERE (own.group_id, own.topic_id, own.partition, own.slot) = (free.group_id, free.topic_id, free.partition, free.slot)
    RETURNING ${durably}`
  await rowsOf(database, text, [group, JSON.stringify(seeks)])
}
