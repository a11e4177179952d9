/** Opens the database of the shop, and stores an order together with its event. */
import { PGlite } from "@electric-sql/pglite"
import type { Client } from "ottla/client"
import { type PostgresStore, postgres, type Queryable } from "ottla/postgres"
import pg from "pg"
import { type Order, orders, progress, reminders, type Step } from "./topics.js"

export type Store = PostgresStore<Queryable>

/** `place` is the URL of a PostgreSQL server, or a folder for PGlite. Without it, the data is in memory. */
export async function openDatabase(client: Client, place?: string) {
  const db = place?.startsWith("postgres") ? new pg.Pool({ connectionString: place, max: 20 }) : new PGlite(place)
  const options = { schema: "ottla" }
  const store: Store = db instanceof PGlite ? postgres(client, db, options) : postgres(client, db, options)
  await store.createTables()
  await store.transaction(async (tx) => {
    // Several instances may start at the same time.
    await tx.query("SELECT pg_advisory_xact_lock(1)")
    await tx.query(
      "CREATE TABLE IF NOT EXISTS orders (id text PRIMARY KEY, email text, item text, placed_at timestamptz)",
    )
    await tx.query("CREATE TABLE IF NOT EXISTS customers (email text PRIMARY KEY, orders int, reminders int)")
    await tx.query("CREATE TABLE IF NOT EXISTS steps (id text, number serial, step text, PRIMARY KEY (id, number))")
  })
  const close = () => (db instanceof PGlite ? db.close() : db.end())
  return { store, close }
}

/** An order that is placed again changes nothing, so a caller can repeat its request. */
export const placeOrder = (store: Store, order: Order): Promise<void> =>
  store.transaction(async (tx) => {
    const insert = "INSERT INTO orders VALUES ($1, $2, $3, $4) ON CONFLICT DO NOTHING RETURNING id"
    const { rows } = await tx.query(insert, [order.id, order.email, order.item, order.placedAt.toISOString()])
    if (rows.length === 0) return
    await orders.send(store.outbox(tx), { key: order.email, value: order })
    await addStep(store, tx, order.id, "placed")
  })

/** The row is for pages that open later, and the record for those that are open. */
export async function addStep(store: Store, tx: Queryable, id: string, step: Step): Promise<void> {
  await tx.query("INSERT INTO steps (id, step) VALUES ($1, $2)", [id, step])
  await progress.send(store.outbox(tx), { key: id, value: step })
}

/** Returns none for the order of another customer. */
export const stepsOf = (store: Store, id: string, email = ""): Promise<Step[]> =>
  store.transaction(async (tx) => {
    const select = "SELECT step FROM steps JOIN orders USING (id) WHERE id = $1 AND email = $2 ORDER BY number"
    const { rows } = await tx.query(select, [id, email])
    return (rows as { step: Step }[]).map(({ step }) => step)
  })

/** A record without a value cancels the waiting job of its key. */
export const cancelReminder = (store: Store, id: string): Promise<unknown> =>
  store.transaction((tx) => reminders.send(store.outbox(tx), { key: id, value: null }))
