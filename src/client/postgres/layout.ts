/**
 * Finds the schema of the tables, and refuses tables that lack their migration.
 *
 * Without the option `schema`, it is the one in which a statement outside a transaction finds them.
 */
import type { Env } from "../../core/env/env.js"
import { resultWithin } from "../../core/env/waiting.js"
import { ConfigError } from "../errors.js"
import { type Database, rowsOf } from "./database.js"
import { sqlStateOf } from "./driver-errors.js"
import { type Names, namesIn } from "./tables.js"

/** How long a transaction waits for a second connection. It may have the only one. */
const otherConnectionMsMax = 2000
/** A table, a column, a schema or a right is missing. */
const changedStates: ReadonlySet<string> = new Set(["42P01", "42703", "3F000", "42501"])

const layoutSql = `SELECT nspname::text AS schema,
    (EXISTS (SELECT FROM pg_attribute WHERE attrelid = c.oid AND attname = 'cluster_id')
      AND EXISTS (SELECT FROM pg_class WHERE relnamespace = n.oid AND relname = 'ottla_positions'))::text AS is_migrated,
    ((SELECT setting = reset_val FROM pg_settings WHERE name = 'search_path')
      OR (SELECT count(*) = 1 FROM pg_class WHERE relname = 'ottla_relay'))::text AS is_certain
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE c.oid = to_regclass($1::text)`

type Row = Record<"schema" | "is_migrated" | "is_certain", string>

export function migrationAdvice(schema: string | undefined): string {
  const options = `${schema === undefined ? "" : `schema: ${JSON.stringify(schema)}, `}from: "0.4"`
  return `run migrationSql({ ${options} }) as the owner of the tables, and grant the rights to ottla_positions`
}

export class Layouts {
  #known: Names | undefined
  #isInDoubt = false

  constructor(
    private readonly env: Env,
    private readonly database: Database<unknown>,
    readonly schema: string | undefined,
  ) {}

  /** Undefined: the tables have not been found yet. */
  get known(): Names | undefined {
    return this.#known
  }

  /** The names of the tables as far as they are known without the database. */
  get names(): Names {
    return this.#known ?? namesIn(this.schema)
  }

  /** Call it outside a transaction. Errors: as `find`. */
  async current(): Promise<Names> {
    return this.#known !== undefined && !this.#isInDoubt ? this.#known : this.find(this.#known)
  }

  /**
   * Looks where the tables were, and then where they should be.
   * Errors: ConfigError if they lack their migration; those of the driver.
   */
  async find(known?: Names): Promise<Names> {
    const names = known ?? namesIn(this.schema)
    const row = await this.#rowOf(names)
    if (row !== undefined) return this.#remember(row)
    if (known !== undefined) return this.find()
    this.#known = undefined
    return names
  }

  /** Errors: those of the driver. */
  async lacksMigration(): Promise<boolean> {
    return (await this.#rowOf(namesIn(this.schema)))?.is_migrated === "false"
  }

  /** For a transaction that the program has begun, and that may have its own `search_path`. Errors: as `find`. */
  async namesFor(connection: unknown): Promise<Names> {
    const names = namesIn(this.schema)
    const row = await this.#rowOf(names, connection)
    if (this.schema !== undefined) return row === undefined ? names : this.#remember(row)
    if (row?.is_certain === "true") return this.#remember(row)
    const found = await resultWithin(this.env.timers, otherConnectionMsMax, this.find())
    if (found === undefined)
      this.env.log.log(
        "warn",
        "a record goes to the outbox on the search_path of its transaction. Set the option schema",
      )
    return found ?? names
  }

  /** One of Ottla's statements has failed. The tables may have been moved, or restored from an older backup. */
  failed(error: unknown): void {
    if (changedStates.has(sqlStateOf(error))) this.#isInDoubt = true
  }

  async #rowOf({ relay }: Names, connection?: unknown): Promise<Row | undefined> {
    return (await rowsOf<Row>(this.database, layoutSql, [relay], connection))[0]
  }

  #remember({ schema, is_migrated }: Row): Names {
    this.#isInDoubt = false
    this.#known = is_migrated === "true" ? namesIn(schema) : undefined
    if (this.#known !== undefined) return this.#known
    throw new ConfigError(
      `Ottla's tables in the schema ${schema} lack a migration. Call createTables(), or ${migrationAdvice(schema)}`,
    )
  }
}
