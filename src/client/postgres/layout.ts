/**
 * Finds the schema of the tables, and whether they have the additions of release 0.5.
 *
 * Without the option `schema`, it is the one in which a statement outside a transaction finds them.
 */
import type { Env } from "../../core/env/env.js"
import { resultWithin } from "../../core/env/waiting.js"
import { type Database, rowsOf } from "./database.js"
import { sqlStateOf } from "./driver-errors.js"
import { type Names, namesIn } from "./tables.js"

export interface Layout extends Names {
  readonly hasCluster: boolean
  readonly hasPositions: boolean
}

/** A running service notices a migration after this time. */
const lookAgainMs = 10_000
/** How long a transaction waits for a second connection. It may have the only one. */
const otherConnectionMsMax = 2000
/** A table, a column, a schema or a right is missing. */
const changedStates: ReadonlySet<string> = new Set(["42P01", "42703", "3F000", "42501"])

const layoutSql = `SELECT nspname::text AS schema,
    EXISTS (SELECT FROM pg_attribute WHERE attrelid = c.oid AND attname = 'cluster_id')::text AS has_cluster,
    (SELECT bool_and(has_table_privilege(to_regclass(quote_ident(nspname) || '.ottla_positions'), name))
      FROM unnest('{SELECT,INSERT,UPDATE}'::text[]) AS name)::text AS has_positions,
    ((SELECT setting = reset_val FROM pg_settings WHERE name = 'search_path')
      OR (SELECT count(*) = 1 FROM pg_class WHERE relname = 'ottla_relay'))::text AS is_certain
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE c.oid = to_regclass($1::text)`

type Row = Record<"schema" | "has_cluster" | "has_positions" | "is_certain", string>

export class Layouts {
  #known: Layout | undefined
  #knownUntilMs = 0
  #hasWarned = false

  constructor(
    private readonly env: Env,
    private readonly database: Database<unknown>,
    readonly schema: string | undefined,
  ) {}

  /** Call it outside a transaction. Errors: those of the driver. */
  async current(): Promise<Layout> {
    const isFresh = this.#known !== undefined && this.env.clock.monotonicMs() < this.#knownUntilMs
    const layout = isFresh ? this.#known! : await this.find(this.#known)
    if (layout === this.#known && !this.#hasWarned) this.#warnOfLacks(layout)
    return layout
  }

  /** Looks where the tables were, and then where they should be. Errors: those of the driver. */
  async find(known?: Names): Promise<Layout> {
    const names = known ?? namesIn(this.schema)
    const [row] = await rowsOf<Row>(this.database, layoutSql, [names.relay])
    if (row !== undefined) return this.#remember(row)
    if (known !== undefined) return this.find()
    this.#known = undefined
    return { ...names, hasCluster: false, hasPositions: false }
  }

  #remember({ schema, has_cluster, has_positions }: Row): Layout {
    const [hasCluster, hasPositions] = [has_cluster === "true", has_positions === "true"]
    const lastsMs = hasCluster && hasPositions ? Number.POSITIVE_INFINITY : lookAgainMs
    this.#knownUntilMs = this.env.clock.monotonicMs() + lastsMs
    return (this.#known = { ...namesIn(schema), hasCluster, hasPositions })
  }

  /** Undefined: the database must be asked. */
  get names(): Names | undefined {
    return this.#known ?? (this.schema === undefined ? undefined : namesIn(this.schema))
  }

  /** For a transaction that the program has begun, and that may have its own `search_path`. */
  async namesFor(connection: unknown): Promise<Names> {
    const [row] = await rowsOf<Row>(this.database, layoutSql, ["ottla_relay"], connection)
    if (row?.is_certain === "true") return this.#remember(row)
    const found = await resultWithin(this.env.timers, otherConnectionMsMax, this.find())
    if (found === undefined)
      this.env.log.log(
        "warn",
        "a record goes to the outbox on the search_path of its transaction. Set the option schema",
      )
    return found ?? namesIn(undefined)
  }

  /** One of Ottla's statements has failed. The tables may have been moved, or restored from an older backup. */
  failed(error: unknown): void {
    if (changedStates.has(sqlStateOf(error))) this.#knownUntilMs = 0
  }

  #warnOfLacks({ hasCluster, hasPositions }: Layout): void {
    const lacks = [
      ...(hasCluster ? [] : ["the relay of any cluster can take the rows of the outbox"]),
      ...(hasPositions ? [] : ["consumers do not notice a restore, because they cannot write to ottla_positions"]),
    ]
    this.#hasWarned = lacks.length > 0
    const advice = 'Call createTables(), or run migrationSql({ from: "0.4" }) and grant the rights to the new table'
    if (this.#hasWarned) this.env.log.log("warn", `Ottla's tables lack a migration: ${lacks.join(", and ")}. ${advice}`)
  }
}
