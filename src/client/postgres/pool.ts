/** Runs statements and transactions on the connections of a pool of `pg`, and closes those that are lost. */
import { resultWithin } from "../../core/env/waiting.js"
import type { PgClient, PgPool, SqlValue } from "./database.js"
import { sqlStateOf } from "./driver-errors.js"
import { destroySocket, OwnConnections } from "./own-connections.js"
import {
  answerMsMax,
  type LostConnection,
  ownBackendSql,
  statementMsMax,
  type Wait,
  Watch,
  type WatchEnv,
} from "./watch.js"

/** A rollback waits behind a running statement. After this time, the connection is closed instead. */
const rollbackMsMax = 500
/** Only a new connection helps: this one is read-only after a fail-over, or has outdated prepared statements. */
const staleStates: ReadonlySet<string> = new Set(["25006", "0A000", "26000"])
/** So many connections are tried for work that has not begun. Together they outlast a pause of PgBouncer. */
const openingsMax = 12

export const unless = <T>(givenUp: Promise<never> | undefined, work: Promise<T>): Promise<T> =>
  givenUp === undefined ? work : Promise.race([work, givenUp])

/** A connection while Ottla has it. */
class Taken {
  readonly wait: Wait
  isClosed = false
  /** Set if the watch has closed it. */
  loss: LostConnection | undefined

  constructor(
    readonly client: PgClient,
    watch: Watch,
  ) {
    this.wait = watch.begin((error) => {
      this.loss = error
      destroySocket(client, error)
      this.close()
    })
    client.on("error", this.close)
  }

  readonly close = (): void => {
    if (this.isClosed) return
    this.isClosed = true
    this.wait.end()
    this.client.release(true)
  }

  release(): void {
    if (this.isClosed) return
    this.wait.end()
    this.client.off("error", this.close)
    this.client.release()
  }
}

export class PoolConnections {
  readonly #watch: Watch
  /** A request for a connection cannot be withdrawn. The next transaction takes it over, so that none pile up. */
  readonly #abandoned = new Set<Promise<PgClient>>()
  /** The server process of each connection. Undefined: a pooler such as PgBouncer chooses one for each transaction. */
  readonly #backends = new WeakMap<PgClient, string | undefined>()

  constructor(
    private readonly env: WatchEnv,
    private readonly pool: PgPool<PgClient>,
  ) {
    const own = new OwnConnections(env, pool)
    this.#watch = new Watch(env, (text, values) => own.rows(text, values))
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
    // The watch never gives this wait up. Its looks free the pool of connections that cannot be opened.
    const wait = this.#watch.begin(() => {})
    try {
      return await unless(givenUp, request)
    } catch (error) {
      this.#abandoned.add(request)
      request.then(
        (client) => this.#abandoned.delete(request) && client.release(),
        () => this.#abandoned.delete(request),
      )
      throw error
    } finally {
      wait.end()
    }
  }

  /** A pooler tells its clients a process id of its own. */
  async #identify(client: PgClient): Promise<void> {
    const { rows } = await client.query(`SELECT ${ownBackendSql} AS backend`)
    const { backend } = rows[0] as { readonly backend: string }
    this.#backends.set(client, backend.startsWith(`${Reflect.get(client, "processID")} `) ? backend : undefined)
  }

  /** Takes a connection and runs `first` on it. If it is lost meanwhile, the next one takes its place. */
  async #open(first: "BEGIN" | undefined, givenUp?: Promise<never>): Promise<Taken> {
    for (let openings = 1; ; openings++) {
      const taken = new Taken(await this.#connect(givenUp), this.#watch)
      const { client, wait } = taken
      try {
        wait.limit(answerMsMax)
        if ("processID" in client && !this.#backends.has(client)) await unless(givenUp, this.#identify(client))
        wait.allow(this.#backends.get(client))
        wait.limit(answerMsMax)
        if (first !== undefined) await unless(givenUp, client.query(first))
        return taken
      } catch (error) {
        await this.#abort(taken, error)
        if (taken.loss === undefined || openings === openingsMax) throw error
      }
    }
  }

  /** Runs one statement that is committed by itself. */
  async rows(text: string, values: SqlValue[]): Promise<readonly unknown[]> {
    const taken = await this.#open(undefined)
    taken.wait.limit(statementMsMax)
    try {
      return (await taken.client.query(text, values)).rows
    } catch (error) {
      taken.close()
      throw error
    } finally {
      taken.release()
    }
  }

  async transaction(work: (tx: PgClient, wait: Wait) => Promise<void>, givenUp?: Promise<never>): Promise<void> {
    const taken = await this.#open("BEGIN", givenUp)
    const { client, wait } = taken
    wait.allow()
    try {
      await work(client, wait)
      await unless(givenUp, client.query("COMMIT"))
    } catch (error) {
      await this.#abort(taken, error)
      throw taken.loss ?? error
    }
    taken.release()
  }

  async #abort(taken: Taken, error: unknown): Promise<void> {
    if (taken.isClosed || staleStates.has(sqlStateOf(error)) || !(await this.#rollBack(taken.client))) taken.close()
    taken.release()
  }

  #rollBack(client: PgClient): Promise<unknown> {
    return resultWithin(this.env.timers, rollbackMsMax, client.query("ROLLBACK")).catch(() => undefined)
  }
}
