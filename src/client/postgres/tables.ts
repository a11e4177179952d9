/** Defines and creates the tables. They are a stored format, whose version is in `ottla_relay`. */
import { ConfigError } from "../errors.js"
import { type Database, rowsOf } from "./database.js"

export const tablesVersion = "1"

const statements = [
  `CREATE TABLE ottla_outbox (
  id bigserial PRIMARY KEY,
  topic text COLLATE "C" NOT NULL,
  partition integer,
  key bytea,
  value bytea,
  headers text NOT NULL,
  timestamp_ms bigint NOT NULL,
  not_before_ms bigint,
  created_at timestamptz NOT NULL DEFAULT clock_timestamp()
)`,
  "CREATE INDEX ottla_outbox_topic ON ottla_outbox (topic, id)",
  `CREATE TABLE ottla_relay (
  version integer PRIMARY KEY,
  name text NOT NULL DEFAULT 'ottla-relay-' || gen_random_uuid(),
  epoch bigint NOT NULL DEFAULT 0,
  leased_until timestamptz NOT NULL DEFAULT 'epoch',
  batch text,
  batch_ids bigint[],
  problem text
)`,
  `INSERT INTO ottla_relay (version) VALUES (${tablesVersion})`,
  `CREATE TABLE ottla_handled (
  id uuid PRIMARY KEY,
  expires_at timestamptz NOT NULL
)`,
  "CREATE INDEX ottla_handled_expiry ON ottla_handled (expires_at)",
]

/** The statements of `createTables`, for a migration tool. */
export const tablesSql: string = statements.map((statement) => `${statement};\n`).join("")

/** Errors: ConfigError. */
export function checkVersion(version: string): void {
  if (version !== tablesVersion)
    throw new ConfigError(`Ottla's tables have version ${version}, and this release knows only ${tablesVersion}`)
}

export async function createTables(database: Database<unknown>): Promise<void> {
  await database.transaction(async (tx) => {
    const rows = <Row>(text: string): Promise<readonly Row[]> => rowsOf<Row>(database, text, [], tx)
    await rows("SET TRANSACTION ISOLATION LEVEL READ COMMITTED")
    await rows("SELECT pg_advisory_xact_lock(hashtext('ottla_relay'))::text")
    const found = await rows(
      "SELECT 1 FROM pg_tables WHERE tablename = 'ottla_relay' AND schemaname = current_schema()",
    )
    if (found.length === 0) for (const statement of statements) await rows(statement)
    for (const { version } of await rows<{ version: string }>("SELECT version::text FROM ottla_relay"))
      checkVersion(version)
  })
}

/** A result column that makes the commit wait for the disk, also in a database whose commits usually do not. */
export const durably =
  "CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'on', true) END AS durably"
