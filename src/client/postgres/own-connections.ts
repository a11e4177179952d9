/**
 * Runs the looks of the watch on connections beside a pool of `pg`, because lost connections can fill the pool.
 *
 * It is the only module that reads fields of `pg` outside `PgPool`. `compat/postgres/fail-over.ts` checks them.
 */
import { resultWithin } from "../../core/env/waiting.js"
import type { PgClient, PgPool, Queryable, SqlValue } from "./database.js"
import { answerMsMax, LostConnection, slowMs, type WatchEnv } from "./watch.js"

interface SingleClient extends Queryable {
  connect(): Promise<unknown>
  end(): Promise<void>
  on(event: "error", listener: (error: Error) => void): unknown
}

interface PoolFields {
  readonly Client?: new (options: unknown) => SingleClient
  readonly options?: unknown
  readonly _clients?: readonly { readonly _connecting?: boolean }[]
}

interface ClientFields {
  readonly connection?: { readonly stream?: { destroy(error?: Error): void } }
}

/** `pg` would end an idle connection politely, and its pool would wait for the response. */
export const destroySocket = (client: object, error?: Error): void =>
  (client as ClientFields).connection?.stream?.destroy(error)

export class OwnConnections {
  /** For the connections that the pool is opening: the monotonic time at which a look has first overtaken them. */
  readonly #overtakenMs = new WeakMap<object, number>()

  constructor(
    private readonly env: WatchEnv,
    private readonly pool: PgPool<PgClient> & PoolFields,
  ) {}

  /** Errors: LostConnection; those of the driver. */
  async rows(text: string, values: SqlValue[]): Promise<readonly unknown[]> {
    const { Client, options } = this.pool
    if (Client === undefined) return (await this.pool.query(text, values)).rows
    const { timers, log } = this.env
    const client = new Client(options)
    const ended = ({ message }: Error): void => log.log("debug", "a look at the database has ended", { error: message })
    client.on("error", ended)
    const asked = client.connect().then(() => client.query(text, values))
    timers.expectPollEnd?.(asked).catch(ended)
    try {
      const result = await resultWithin(timers, answerMsMax, asked)
      if (result === undefined) throw new LostConnection(`a new connection has no response within ${answerMsMax} ms`)
      this.#endOvertaken()
      return result.rows
    } finally {
      client.end().catch(ended)
      destroySocket(client)
    }
  }

  /** A connection to the address of a vanished server keeps its place in the pool for two minutes. */
  #endOvertaken(): void {
    const nowMs = this.env.clock.monotonicMs()
    for (const client of this.pool._clients?.filter((each) => each._connecting) ?? []) {
      const sinceMs = this.#overtakenMs.get(client) ?? nowMs
      this.#overtakenMs.set(client, sinceMs)
      // Looks begin `slowMs` apart, and take different times.
      if (nowMs - sinceMs >= slowMs / 2)
        destroySocket(client, new LostConnection("the connection has no response, although later ones have"))
    }
  }
}
