/** Joins a client and a database, and creates their outboxes, relays and handlers. */
import type { ConsumerRecord } from "../consumer/record.js"
import type { ClientCore } from "../core.js"
import type { Duration } from "../options/duration.js"
import { durationOption } from "../options/released-names.js"
import { ConfigError } from "../errors.js"
import { type HandlerContext, needsCommitted } from "../handlers/call.js"
import { limitOption } from "../options/options.js"
import {
  type AnyDatabase,
  confirmOpen,
  type Database,
  databaseOf,
  type PgClient,
  type PGliteDatabase,
  type PgPool,
  type Queryable,
} from "./database.js"
import { Once, type OnceHandler } from "./once.js"
import { type Outbox, TransactionOutbox } from "./outbox.js"
import { OutboxRelay, type Relay } from "./relay.js"
import { createTables } from "./tables.js"

const recordBytesMax = 32 << 20
const keepMsMax = 100 * 365 * 86_400_000

export interface PostgresOptions {
  /** How long `once` remembers a record. Default: "14d". */
  readonly keep?: Duration | undefined
  /** The outbox refuses a larger record, as a producer does. Default: 1 MiB. */
  readonly maxRequestBytes?: number | undefined
}

export interface PostgresStore<Tx> {
  /** Creates the tables unless they exist. Any number of instances may call it at the same time. */
  createTables(): Promise<void>
  /** Runs `work` in a transaction of the database. It rolls back if `work` or one of its statements fails. */
  transaction<T>(work: (tx: Tx) => T | PromiseLike<T>): Promise<T>
  /** Returns a sender whose records are published if and only if this transaction commits. */
  outbox(tx: Tx): Outbox
  /** Creates a relay, which moves the rows of the outbox to their topics. Run one in each instance. */
  relay(): Relay
  /** Wraps a handler for the `run` of a consumer or queue, so that its writes to `tx` count once for each record. */
  once<R = ConsumerRecord, Context extends HandlerContext = HandlerContext>(
    handler: OnceHandler<R, Tx, Context>,
  ): (record: R, context: Context) => Promise<void>
}

/** Creates the store of a database. Errors: ConfigError. */
export function postgres<Tx extends PgClient>(
  client: ClientCore,
  pool: PgPool<Tx>,
  options?: PostgresOptions,
): PostgresStore<Tx>
export function postgres<Tx extends Queryable>(
  client: ClientCore,
  pglite: PGliteDatabase<Tx>,
  options?: PostgresOptions,
): PostgresStore<Tx>
export function postgres<Tx>(client: ClientCore, database: Database<Tx>, options?: PostgresOptions): PostgresStore<Tx>
export function postgres(
  client: ClientCore,
  given: AnyDatabase,
  options: PostgresOptions = {},
): PostgresStore<unknown> {
  const { keep = "14d", maxRequestBytes, ...unknown } = options
  for (const name of Object.keys(unknown))
    throw new ConfigError(`${name}: postgres has no such option. Its options are keep, maxRequestBytes`)
  const { env } = client.cluster
  const bytesMax = limitOption("maxRequestBytes", maxRequestBytes, 1 << 20, 1, recordBytesMax)
  const keepMs = limitOption("keep", durationOption("keep", keep), 0, 1, keepMsMax)
  const database = databaseOf(given, env.log)
  const once = new Once(env, database, keepMs)
  // A typed topic keeps the order of its records for each sender, so a transaction always gets the same one.
  const outboxes = new WeakMap<object, Outbox>()
  return {
    createTables: () => createTables(database),
    async transaction<T>(work: (tx: unknown) => T | PromiseLike<T>): Promise<T> {
      let result!: T
      await database.transaction(async (tx) => {
        result = await work(tx)
        await confirmOpen(database, tx)
      })
      return result
    },
    outbox(tx) {
      if (Object(tx) !== tx || tx === given) throw new ConfigError("outbox: give it the open transaction")
      const outbox = outboxes.get(tx!) ?? new TransactionOutbox(client, database, tx!, bytesMax)
      outboxes.set(tx!, outbox)
      return outbox
    },
    relay: () => new OutboxRelay(client, database),
    once<R, Context extends HandlerContext>(handler: OnceHandler<R, unknown, Context>) {
      if (typeof handler !== "function") throw new ConfigError("once: the handler is not a function")
      const wrapped = (record: R, context: Context): Promise<void> =>
        once.run(context, (tx) => handler(record, tx, context))
      return Object.assign(wrapped, { [needsCommitted]: true })
    },
  }
}
