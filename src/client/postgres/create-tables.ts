/** Creates the tables, or adds what those of release 0.4 lack. */
import { ConfigError } from "../errors.js"
import { type Database, rowsOf, type SqlValue } from "./database.js"
import { reasonOf } from "./driver-errors.js"
import { type Layouts, migrationAdvice } from "./layout.js"
import { additions, checkVersion, firstStatements, namesIn, quoted } from "./tables.js"

type Rows = (text: string, ...values: SqlValue[]) => Promise<readonly Record<string, string>[]>

function alone(database: Database<unknown>, work: (rows: Rows) => Promise<void>): PromiseLike<unknown> {
  return database.transaction(async (tx) => {
    const rows: Rows = (text, ...values) => rowsOf(database, text, values, tx)
    await rows("SET TRANSACTION ISOLATION LEVEL READ COMMITTED")
    await rows("SELECT pg_advisory_xact_lock(hashtext('ottla_relay'))::text")
    await work(rows)
  })
}

/** With new tables, the rows of the old outbox would not be sent, and handled records would be handled again. */
async function refuseToLeaveRows(rows: Rows, schema: string): Promise<void> {
  if ((await rows("SELECT 1 WHERE has_table_privilege(to_regclass('ottla_handled'), 'SELECT')")).length === 0) return
  if ((await rows("SELECT 1 WHERE EXISTS (TABLE ottla_outbox) OR EXISTS (TABLE ottla_handled)")).length === 0) return
  const { outboxIds: _, ...tables } = namesIn(undefined)
  const moves = Object.values(tables).map((table) => `ALTER TABLE IF EXISTS ${table} SET SCHEMA ${quoted(schema)}`)
  throw new ConfigError(
    `schema: Ottla's tables are in use in the default schema. If they are another service's, create new ones with migrationSql. Otherwise stop all instances and move them: CREATE SCHEMA IF NOT EXISTS ${quoted(schema)}; ${moves.join("; ")}`,
  )
}

async function create(rows: Rows, schema: string | undefined): Promise<void> {
  if (schema !== undefined) {
    await refuseToLeaveRows(rows, schema)
    // IF NOT EXISTS would need the right to create schemas.
    const found = await rows("SELECT 1 FROM pg_namespace WHERE nspname = $1::text", schema)
    if (found.length === 0) await rows(`CREATE SCHEMA ${quoted(schema)}`)
  }
  for (const statement of [...firstStatements(namesIn(schema)), ...additions(namesIn(schema))]) await rows(statement)
}

async function migrate(database: Database<unknown>, schema: string | undefined): Promise<void> {
  try {
    await alone(database, async (rows) => {
      // The statements of other connections would wait behind one that waits for a dump.
      await rows("SET LOCAL lock_timeout = '2s'")
      for (const statement of additions(namesIn(schema))) await rows(statement)
    })
  } catch (error) {
    throw new ConfigError(
      `Ottla's tables cannot be migrated: ${reasonOf(error)}. Try again, or ${migrationAdvice(schema)}`,
    )
  }
}

/** Errors: ConfigError; those of the driver. */
export async function createTables(database: Database<unknown>, layouts: Layouts): Promise<void> {
  const { schema } = layouts
  await alone(database, async (rows) => {
    const found = await rows(
      "SELECT 1 FROM pg_tables WHERE tablename = 'ottla_relay' AND schemaname = coalesce($1::text, current_schema())",
      schema ?? null,
    )
    if (found.length === 0) await create(rows, schema)
    for (const { version } of await rows(`SELECT version::text FROM ${namesIn(schema).relay}`)) checkVersion(version!)
  })
  if (await layouts.lacksMigration()) await migrate(database, schema)
  await layouts.find()
}
