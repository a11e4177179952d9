/** Declares what Ottla needs of a driver, and provides it for a pool of `pg` and for PGlite. */
import type { Logger } from "../../core/env/env.js"
import { ConfigError } from "../errors.js"

/** Parameters and result columns are always text, because drivers convert other types in different ways. */
export type SqlValue = string | null

/** `Tx` is the driver's own type of a transaction. */
export interface Database<Tx> {
  /** Commits when `work` resolves, and rolls back when it rejects. */
  transaction(work: (tx: Tx) => Promise<void>): PromiseLike<unknown>
  /** Runs one statement with the parameters `$1`, `$2` and so on. Without `tx`, it is committed by itself. */
  rows(text: string, values: SqlValue[], tx?: Tx): PromiseLike<readonly unknown[]>
}

export interface Queryable {
  query(text: string, values?: SqlValue[]): Promise<{ readonly rows: readonly unknown[] }>
}

export interface PgClient extends Queryable {
  release(destroy?: boolean): void
  on(event: "error", listener: (error: Error) => void): unknown
  off(event: "error", listener: (error: Error) => void): unknown
}

export interface PgPool<Tx extends PgClient> extends Queryable {
  readonly totalCount: number
  connect(): Promise<Tx>
  /** The compiler infers `Tx` only if both forms are listed. */
  connect(callback: never): void
  on(event: "connect", listener: (client: PgClient) => void): unknown
  on(event: "error", listener: (error: Error) => void): unknown
}

export interface PGliteDatabase<Tx extends Queryable> extends Queryable {
  transaction(work: (tx: Tx) => Promise<void>): Promise<unknown>
}

export type AnyDatabase = Database<unknown> | PgPool<PgClient> | PGliteDatabase<Queryable>

/** Errors: ConfigError. */
export function databaseOf(given: AnyDatabase, log: Logger): Database<unknown> {
  const has = (name: string): boolean => typeof Reflect.get(Object(given), name) === "function"
  if (has("rows") && has("transaction")) return given as Database<unknown>
  const rows = async (text: string, values: SqlValue[], tx: unknown = given): Promise<readonly unknown[]> =>
    (await (tx as Queryable).query(text, values)).rows
  if (has("execProtocol"))
    return { rows, transaction: (work) => (given as PGliteDatabase<Queryable>).transaction(work) }
  if (!has("connect") || !("totalCount" in given))
    throw new ConfigError("postgres: the database is neither a Pool of pg, a PGlite, nor { transaction, rows }")
  // Without these listeners, pg ends the process when the database restarts.
  const ended = ({ message }: Error): void =>
    log.log("debug", "a connection to the database has ended", { error: message })
  given.on("error", ended)
  given.on("connect", (client) => client.on("error", ended))
  return { rows, transaction: async (work) => inTransaction(await given.connect(), work) }
}

async function inTransaction(client: PgClient, work: (tx: PgClient) => Promise<void>): Promise<void> {
  let isReleased = false
  // After a failure the connection is closed. Unfinished queries of `work` could otherwise run after the rollback.
  const discard = (): void => {
    if (!isReleased) client.release(true)
    isReleased = true
  }
  client.on("error", discard)
  try {
    await client.query("BEGIN")
    await work(client)
    await client.query("COMMIT")
  } catch (error) {
    discard()
    throw error
  }
  client.off("error", discard)
  if (!isReleased) client.release()
}

export const rowsOf = async <Row>(
  database: Database<unknown>,
  text: string,
  values: SqlValue[] = [],
  tx?: unknown,
): Promise<readonly Row[]> => (await database.rows(text, values, tx)) as readonly Row[]

/** Rejects if the program has caught the error of a statement. COMMIT would then roll back without an error. */
export const confirmOpen = (database: Database<unknown>, tx: unknown): Promise<unknown> =>
  rowsOf(database, "SELECT 1", [], tx)

const causesMax = 5

/** The error and those that it wraps. Drizzle and Prisma wrap the errors of their drivers. */
function chainOf(error: unknown): Record<string, unknown>[] {
  const chain: Record<string, unknown>[] = []
  for (let next = error; typeof next === "object" && next !== null && chain.length < causesMax; ) {
    const each = next as Record<string, unknown>
    chain.push(each)
    next = each.cause ?? each.meta ?? each.driverAdapterError
  }
  return chain
}

/** PostgreSQL's code of an error. Empty: the error is not from the server. */
export const sqlStateOf = (error: unknown): string =>
  chainOf(error)
    .map(({ originalCode, severity, code }) => originalCode ?? (severity === undefined ? undefined : code))
    .findLast((code): code is string => typeof code === "string" && code.length === 5) ?? ""

/** The driver's own message. That of a wrapper can have the whole statement. */
export function reasonOf(error: unknown): string {
  const { message, code } = chainOf(error).findLast((each) => each.message || each.code) ?? {}
  const advice = sqlStateOf(error) === "42P01" ? ". Call createTables(), or run tablesSql as a migration" : ""
  return `${message || code || error}${advice}`
}
