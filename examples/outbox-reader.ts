/**
 * An outbox reader for PostgreSQL. A service inserts its events into this table, in the same transaction as its data:
 *
 *   CREATE TABLE outbox (id bigserial PRIMARY KEY, topic text NOT NULL, key text, value text NOT NULL);
 *
 * The reader sends the rows, and then deletes exactly these. It keeps no position such as the highest id: transactions
 * commit in another order than they get their ids, so it would skip rows.
 *
 * After a crash or an error, rows can be sent again. Consumers recognise them by the header `outbox-id`.
 *
 * To keep the order of a key, run one reader at a time. Each writer must also lock the data of that key, as an UPDATE
 * does, before it inserts the event.
 */
import type { Producer } from "ottla/client"

export interface Row {
  readonly id: string
  readonly topic: string
  readonly key: string | null
  readonly value: string
}

/** For example a `Pool` of the package pg. */
export interface Database {
  query(text: string, values: unknown[]): Promise<{ rows: Row[] }>
}

const rowsAtOnce = 500

/** Sends rows until the table is empty, and resolves with their number. Call it again after a short pause. */
export async function sendOutbox(producer: Producer, database: Database): Promise<number> {
  let count = 0
  for (;;) {
    const { rows } = await database.query("SELECT id, topic, key, value FROM outbox ORDER BY id LIMIT $1", [rowsAtOnce])
    if (rows.length === 0) return count
    await producer.sendAll(rows.map(({ id, ...record }) => ({ ...record, headers: { "outbox-id": String(id) } })))
    await database.query("DELETE FROM outbox WHERE id = ANY($1)", [rows.map(({ id }) => id)])
    count += rows.length
  }
}
