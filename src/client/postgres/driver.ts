/** Runs statements and transactions with a pool of `pg`, with PGlite, or with the two functions of a program. */
import type { Env } from "../../core/env/env.js"
import { resultWithin } from "../../core/env/waiting.js"
import { ConfigError } from "../errors.js"
import type { AnyDatabase, Database, PgClient, PGliteDatabase, PgPool, Queryable, SqlValue } from "./database.js"
import { sqlStateOf } from "./driver-errors.js"

export interface Driver extends Database<unknown> {
  /** False: `tx` is an object of another library, so its statements do not pass through Ottla. */
  readonly givesConnections: boolean
  /** `givenUp` ends the waits for the database. */
  transaction(work: (tx: unknown) => Promise<void>, givenUp?: Promise<never>): PromiseLike<unknown>
}

/** A rollback waits behind a running statement. After this time, the connection is closed instead. */
const rollbackMsMax = 500
/** Only a new connection helps: this one is read-only after a fail-over, or has outdated prepared statements. */
const staleStates: ReadonlySet<string> = new Set(["25006", "0A000", "26000"])

export const unless = <T>(givenUp: Promise<never> | undefined, work: Promise<T>): Promise<T> =>
  givenUp === undefined ? work : Promise.race([work, givenUp])

export const hasMethod = (value: unknown, name: string): boolean =>
  typeof Reflect.get(Object(value), name) === "function"

/** Errors: ConfigError. */
export function driverOf(given: AnyDatabase, env: Pick<Env, "log" | "timers">): Driver {
  const transaction: Driver["transaction"] = (work) => (given as PGliteDatabase<Queryable>).transaction(work)
  if (hasMethod(given, "rows") && hasMethod(given, "transaction"))
    return { givesConnections: false, transaction, rows: (...parts) => (given as Database<unknown>).rows(...parts) }
  const rows = async (text: string, values: SqlValue[], tx: unknown = given): Promise<readonly unknown[]> =>
    (await (tx as Queryable).query(text, values)).rows
  if (hasMethod(given, "execProtocol")) return { givesConnections: true, rows, transaction }
  if (!hasMethod(given, "connect") || !("totalCount" in given))
    throw new ConfigError("postgres: the database is neither a Pool of pg, a PGlite, nor { transaction, rows }")
  const pool = new PoolTransactions(env, given)
  return { givesConnections: true, rows, transaction: (work, givenUp) => pool.run(work, givenUp) }
}

class PoolTransactions {
  /** A request for a connection cannot be withdrawn. The next transaction takes it over, so that none pile up. */
  readonly #abandoned = new Set<Promise<PgClient>>()

  constructor(
    private readonly env: Pick<Env, "log" | "timers">,
    private readonly pool: PgPool<PgClient>,
  ) {
    // Without these listeners, pg ends the process when the database restarts.
    const ended = ({ message }: Error): void =>
      env.log.log("debug", "a connection to the database has ended", { error: message })
    pool.on("error", ended)
    pool.on("connect", (client) => client.on("error", ended))
  }

  async #connect(givenUp: Promise<never> | undefined): Promise<PgClient> {
    // Without waiting requests, an abandoned one is opening a connection, which may never succeed.
    const [request = this.pool.connect()] =
      Reflect.get(this.pool, "waitingCount") > 0 ? [...this.#abandoned].slice(-1) : []
    this.#abandoned.delete(request)
    try {
      return await unless(givenUp, request)
    } catch (error) {
      this.#abandoned.add(request)
      request.then(
        (client) => this.#abandoned.delete(request) && client.release(),
        () => this.#abandoned.delete(request),
      )
      throw error
    }
  }

  async run(work: (tx: PgClient) => Promise<void>, givenUp: Promise<never> | undefined): Promise<void> {
    const client = await this.#connect(givenUp)
    let isClosed = false
    const close = (): void => {
      if (!isClosed) client.release(true)
      isClosed = true
    }
    client.on("error", close)
    try {
      await unless(givenUp, client.query("BEGIN"))
      await work(client)
      await unless(givenUp, client.query("COMMIT"))
    } catch (error) {
      if (isClosed || staleStates.has(sqlStateOf(error)) || !(await this.#rollBack(client))) close()
      throw error
    } finally {
      if (!isClosed) {
        client.off("error", close)
        client.release()
      }
    }
  }

  #rollBack(client: PgClient): Promise<unknown> {
    return resultWithin(this.env.timers, rollbackMsMax, client.query("ROLLBACK")).catch(() => undefined)
  }
}
