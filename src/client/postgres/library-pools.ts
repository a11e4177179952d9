/**
 * Runs statements and transactions with the functions of another library, and leaves lost connections behind.
 *
 * Ottla cannot close such a connection, so it keeps its place in the library's pool. With `newPool`, the watch looks at
 * the server from a new pool, and that pool takes over the work if the server has changed.
 */
import { resultWithin } from "../../core/env/waiting.js"
import { inBackground } from "../background.js"
import { type Database, type NewPool, rowsOf, type SqlValue } from "./database.js"
import { reasonOf } from "./driver-errors.js"
import {
  answerMsMax,
  LostConnection,
  noAnswerWithin,
  startSql,
  statementMsMax,
  type Wait,
  Watch,
  type WatchEnv,
} from "./watch.js"

/** Registers a part that the client closes. */
export type CloseWithClient = (part: { close(): Promise<void> }) => unknown

interface Pool<Library extends Database<unknown> = Database<unknown>> {
  readonly library: Library
  /** The server of its first connection. Undefined: that is not known. */
  server?: string | undefined
  isAsked?: boolean
  /** The number of running statements and transactions. */
  users: number
}

/** Undefined: it is a standby. */
async function serverOf(library: Database<unknown>): Promise<string | undefined> {
  const text = `SELECT ${startSql}::text AS server WHERE NOT pg_is_in_recovery()`
  return (await rowsOf<{ readonly server: string }>(library, text))[0]?.server
}

export class LibraryPools {
  readonly #watch: Watch
  readonly #given: Pool
  /** It does the work of the given pool after a fail-over. */
  #successor: Pool<NewPool<unknown>> | undefined
  /** Earlier successors that are still in use. */
  readonly #retired = new Set<Pool<NewPool<unknown>>>()
  #isClosed = false

  constructor(
    private readonly env: WatchEnv,
    library: Database<unknown>,
    closeWithClient: CloseWithClient,
  ) {
    this.#given = { library, users: 0 }
    this.#watch = new Watch(env, async (text, values) =>
      library.newPool === undefined ? library.rows(text, values) : this.#look(library.newPool(), text, values),
    )
    if (library.newPool !== undefined) closeWithClient({ close: async () => this.#close() })
  }

  /** Runs one statement that is committed by itself. Errors: LostConnection; those of the driver. */
  rows(text: string, values: SqlValue[]): Promise<readonly unknown[]> {
    return this.#watched(statementMsMax, (library) => library.rows(text, values))
  }

  /** Only work that may be repeated is watched, because a transaction that is left behind can still commit. */
  transaction(work: (tx: unknown, wait?: Wait) => Promise<void>, isRepeated: boolean): Promise<unknown> {
    return isRepeated
      ? this.#watched(answerMsMax, (library, wait) => library.transaction((tx) => work(tx, wait)))
      : this.#using((library) => library.transaction((tx) => work(tx)))
  }

  #watched<T>(limitMs: number, begin: (library: Database<unknown>, wait: Wait) => PromiseLike<T>): Promise<T> {
    let wait: Wait | undefined
    const run = (library: Database<unknown>): Promise<T> =>
      new Promise((resolve, reject) => {
        wait = this.#watch.begin(reject)
        wait.limit(limitMs)
        Promise.resolve(begin(library, wait)).then(resolve, reject)
      })
    return this.#using(run).finally(() => wait?.end())
  }

  async #using<T>(work: (library: Database<unknown>) => PromiseLike<T>): Promise<T> {
    const pool = this.#successor ?? this.#given
    const canReplace = this.#given.library.newPool !== undefined
    if (canReplace && pool.server === undefined)
      inBackground(this.env, "identifying the database", this.#identify(pool))
    // The watch never gives this wait up. Its looks find another server, also if no transaction could begin.
    const wait = canReplace ? this.#watch.begin(() => {}) : undefined
    pool.users++
    try {
      return await work(pool.library)
    } finally {
      wait?.end()
      pool.users--
      this.#endRetired()
    }
  }

  async #identify(pool: Pool): Promise<void> {
    if (pool.isAsked) return
    pool.isAsked = true
    try {
      pool.server = await serverOf(pool.library)
    } catch (error) {
      this.env.log.log("debug", "the server of a pool is not known yet", { reason: reasonOf(error) })
    } finally {
      pool.isAsked = false
    }
  }

  async #look(library: NewPool<unknown>, text: string, values: SqlValue[]): Promise<readonly unknown[]> {
    const { timers } = this.env
    const asked = (async () => ({ server: await serverOf(library), rows: await library.rows(text, values) }))()
    try {
      const found = await resultWithin(timers, answerMsMax, asked)
      if (found === undefined) throw new LostConnection(noAnswerWithin(answerMsMax))
      const { server, rows } = found
      if (server !== undefined && server !== (this.#successor ?? this.#given).server && !this.#isClosed)
        this.#replace({ library, server, users: 0 })
      return rows
    } finally {
      if (library !== this.#successor?.library) inBackground(this.env, "ending a pool", this.#end(library))
    }
  }

  #replace(successor: Pool<NewPool<unknown>>): void {
    this.env.log.log("info", "the database has another server, and the store continues with a new pool")
    this.#retire()
    this.#successor = successor
    this.#watch.endLimits("the database has another server, as after a fail-over")
  }

  #close(): void {
    this.#isClosed = true
    this.#retire()
  }

  #retire(): void {
    if (this.#successor !== undefined) this.#retired.add(this.#successor)
    this.#successor = undefined
    this.#endRetired()
  }

  #endRetired(): void {
    for (const pool of this.#retired)
      if (pool.users === 0 && this.#retired.delete(pool))
        inBackground(this.env, "ending a pool", this.#end(pool.library))
  }

  /** Nothing waits for it, because a pool may wait for its lost connections. */
  async #end(library: NewPool<unknown>): Promise<void> {
    try {
      await library.end()
    } catch (error) {
      this.env.log.log("debug", "a pool cannot be ended", { reason: reasonOf(error) })
    }
  }
}
