/**
 * Defines the tables. They are a stored format, whose version is in `ottla_relay`.
 *
 * The tables that release 0.4 has created have the same version, and lack the additions.
 */
import { ConfigError } from "../errors.js"
import { refuseUnknownOptions } from "../options/unknown-options.js"

export const tablesVersion = "1"

/** The names for statements. */
export type Names = Readonly<Record<"outbox" | "outboxIds" | "relay" | "handled" | "positions", string>>

export const quoted = (name: string): string => `"${name.replaceAll('"', '""')}"`

export function namesIn(schema: string | undefined): Names {
  const prefix = schema === undefined ? "ottla_" : `${quoted(schema)}.ottla_`
  return {
    outbox: `${prefix}outbox`,
    outboxIds: `${prefix}outbox_id_seq`,
    relay: `${prefix}relay`,
    handled: `${prefix}handled`,
    positions: `${prefix}positions`,
  }
}

export const firstStatements = ({ outbox, relay, handled }: Names): string[] => [
  `CREATE TABLE ${outbox} (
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
  `CREATE INDEX ottla_outbox_topic ON ${outbox} (topic, id)`,
  `CREATE TABLE ${relay} (
  version integer PRIMARY KEY,
  name text NOT NULL DEFAULT 'ottla-relay-' || gen_random_uuid(),
  epoch bigint NOT NULL DEFAULT 0,
  leased_until timestamptz NOT NULL DEFAULT 'epoch',
  batch text,
  batch_ids bigint[],
  problem text
)`,
  `INSERT INTO ${relay} (version) VALUES (${tablesVersion})`,
  `CREATE TABLE ${handled} (
  id uuid PRIMARY KEY,
  expires_at timestamptz NOT NULL
)`,
  `CREATE INDEX ottla_handled_expiry ON ${handled} (expires_at)`,
]

/** They migrate the tables of release 0.4, and lock no table that the transactions of a running service use. */
export const additions = ({ relay, positions }: Names): string[] => [
  `ALTER TABLE ${relay} ADD IF NOT EXISTS cluster_id text, ADD IF NOT EXISTS cluster_is_temporary boolean`,
  `CREATE TABLE IF NOT EXISTS ${positions} (
  group_id text COLLATE "C",
  topic_id text COLLATE "C",
  partition integer,
  slot integer,
  topic text NOT NULL,
  token text NOT NULL,
  next_offset bigint NOT NULL,
  commits bigint NOT NULL,
  PRIMARY KEY (group_id, topic_id, partition, slot)
)`,
]

/** Errors: ConfigError. */
export function checkSchema(schema: unknown): void {
  if (schema !== undefined && (typeof schema !== "string" || !/^[\w-]{1,63}$/.test(schema)))
    throw new ConfigError(`schema: ${JSON.stringify(schema)} is not a name of up to 63 letters, digits, "_" and "-"`)
}

export interface MigrationOptions {
  /** Default: the current schema of the migration. */
  readonly schema?: string | undefined
  /** The release whose tables exist. Default: there are none. */
  readonly from?: "0.4" | undefined
}

/** Returns the statements of `createTables`, for a migration tool. Errors: ConfigError. */
export function migrationSql(options: MigrationOptions = {}): string {
  refuseUnknownOptions("migrationSql", options, { schema: true, from: true })
  const { schema, from } = options
  checkSchema(schema)
  if (from !== undefined && from !== "0.4") throw new ConfigError(`from: ${JSON.stringify(from)} is not "0.4"`)
  const names = namesIn(schema)
  const ofSchema = schema === undefined ? [] : [`CREATE SCHEMA IF NOT EXISTS ${quoted(schema)}`]
  const first = from === undefined ? [...ofSchema, ...firstStatements(names)] : []
  return [...first, ...additions(names)].map((statement) => `${statement};\n`).join("")
}

/** The result of `migrationSql()`. */
export const tablesSql: string = migrationSql()

/** Errors: ConfigError. */
export function checkVersion(version: string): void {
  if (version !== tablesVersion)
    throw new ConfigError(`Ottla's tables have version ${version}, and this release knows only ${tablesVersion}`)
}

/** A result column that makes the commit wait for the disk, also in a database whose commits usually do not. */
export const durably =
  "CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'on', true) END AS durably"
