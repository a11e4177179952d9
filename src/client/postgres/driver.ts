/** Runs statements and transactions with a pool of `pg`, with PGlite, or with the functions of a program. */
import { ConfigError } from "../errors.js"
import type { AnyDatabase, Database, PGliteDatabase, Queryable, SqlValue } from "./database.js"
import { type CloseWithClient, LibraryPools } from "./library-pools.js"
import { PoolConnections } from "./pool.js"
import type { Wait, WatchEnv } from "./watch.js"

/** Without `wait`, the transaction is not watched. */
type Work = (tx: unknown, wait?: Wait) => Promise<void>

export interface Driver extends Database<unknown> {
  /** False: `tx` is an object of another library, so its statements do not pass through Ottla. */
  readonly givesConnections: boolean
  /**
   * `givenUp` ends the waits for the database. Only an attempt of `once` has it, which is repeated after a failure.
   * Errors: LostConnection, also while `work` runs; those of `work` and the driver.
   */
  transaction(work: Work, givenUp?: Promise<never>): PromiseLike<unknown>
}

export const hasMethod = (value: unknown, name: string): boolean =>
  typeof Reflect.get(Object(value), name) === "function"

const rowsOn = async (tx: unknown, text: string, values: SqlValue[]): Promise<readonly unknown[]> =>
  (await (tx as Queryable).query(text, values)).rows

/** Errors: ConfigError. */
export function driverOf(given: AnyDatabase, env: WatchEnv, closeWithClient: CloseWithClient = () => {}): Driver {
  if (hasMethod(given, "rows") && hasMethod(given, "transaction")) {
    const library = given as Database<unknown>
    const pools = new LibraryPools(env, library, closeWithClient)
    return {
      givesConnections: false,
      rows: (text, values, tx) => (tx === undefined ? pools.rows(text, values) : library.rows(text, values, tx)),
      transaction: (work, givenUp) => pools.transaction(work, givenUp !== undefined),
    }
  }
  if (hasMethod(given, "execProtocol"))
    return {
      givesConnections: true,
      rows: (text, values, tx = given) => rowsOn(tx, text, values),
      transaction: (work) => (given as PGliteDatabase<Queryable>).transaction((tx) => work(tx)),
    }
  if (!hasMethod(given, "connect") || !("totalCount" in given))
    throw new ConfigError("postgres: the database is neither a Pool of pg, a PGlite, nor { transaction, rows }")
  const pool = new PoolConnections(env, given)
  return {
    givesConnections: true,
    rows: (text, values, tx) => (tx === undefined ? pool.rows(text, values) : rowsOn(tx, text, values)),
    transaction: (work, givenUp) => pool.transaction(work, givenUp),
  }
}
