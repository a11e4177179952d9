/** `ottla/postgres`: sends and handles records exactly once, together with the changes in a PostgreSQL database. */
export type { Database, NewPool, PgClient, PGliteDatabase, PgPool, Queryable, SqlValue } from "./database.js"
export type { IdOf, OnceHandler } from "./once.js"
export type { Outbox } from "./outbox.js"
export type { Relay, RelayStatus } from "./relay.js"
export { type OnceOptions, postgres, type PostgresOptions, type PostgresStore, type WrapOptions } from "./store.js"
export { type MigrationOptions, migrationSql, tablesSql } from "./tables.js"
