/** Joins a client and a database, and creates their outboxes, relays and handlers. */
import type { ConsumerRecord } from "../record.js"
import type { ClientCore } from "../core.js"
import type { Duration } from "../options/duration.js"
import { ConfigError } from "../errors.js"
import type { HandlerContext } from "../handlers/call.js"
import { durationOption, limitOption } from "../options/options.js"
import { eventIds } from "../producer/event-ids.js"
import { createTables } from "./create-tables.js"
import {
  type AnyDatabase,
  confirmOpen,
  type Database,
  type PgClient,
  type PGliteDatabase,
  type PgPool,
  type Queryable,
} from "./database.js"
import { driverOf } from "./driver.js"
import { Layouts } from "./layout.js"
import { type IdOf, Once, type OnceHandler } from "./once.js"
import { type Outbox, TransactionOutbox } from "./outbox.js"
import { OutboxRelay, type Relay } from "./relay.js"
import { clusterOf } from "./relay-cluster.js"
import { RelayTables } from "./relay-tables.js"
import { checkSchema } from "./tables.js"
import { type Transaction, Transactions } from "./transactions.js"
import { UnsentJobs } from "./unsent-jobs.js"
import { refuseUnknownOptions } from "../options/unknown-options.js"

const recordBytesMax = 32 << 20
const keepMsMax = 100 * 365 * 86_400_000
const batchRecords = { usual: 500, max: 1000 } as const

export interface PostgresOptions {
  /** The schema of Ottla's tables. Default: the one in which the connections find them. */
  readonly schema?: string | undefined
  /** How long `once` remembers a record. Default: "14d". */
  readonly keep?: Duration | undefined
  /** The outbox refuses a larger record, as a producer does. Default: 1 MiB. */
  readonly maxRequestBytes?: number | undefined
}

export interface WrapOptions<Connection, Tx> extends PostgresOptions {
  /** Turns the connection of a transaction into the `tx` of a library such as Drizzle or Kysely. */
  readonly wrap: (connection: Connection) => Tx
}

export interface OnceOptions<R> {
  /**
   * Returns the event's own id, so that an event that was sent twice counts once. It must be unique in its topic.
   * Default: only repeats of the same record are skipped.
   */
  readonly id?: IdOf<R> | undefined
}

export interface PostgresStore<Tx> {
  /**
   * Creates the tables, or adds what they lack. Any number of instances may call it at the same time.
   * Errors: ConfigError if the tables cannot be migrated.
   */
  createTables(): Promise<void>
  /** Runs `work` in a transaction of the database. It rolls back if `work` or one of its statements fails. */
  transaction<T>(work: (tx: Tx) => T | PromiseLike<T>): Promise<T>
  /** Returns a sender whose records are published if and only if this transaction commits. */
  outbox(tx: Tx): Outbox
  /** Creates a relay, which moves the rows of the outbox to their topics. Run one in each instance. */
  relay(): Relay
  /** Gives the outbox to the cluster of this store's client. The relays of all other clusters stop sending. */
  moveRelay(): Promise<void>
  /** Wraps a handler for the `run` of a consumer or queue, so that its writes to `tx` count once for each record. */
  once<R = ConsumerRecord, Context extends HandlerContext = HandlerContext, Result = unknown>(
    handler: OnceHandler<R, Tx, Context, Result>,
    options?: OnceOptions<R>,
  ): (record: R, context: Context) => Promise<Result>
  /** Like `once` for a consumer, with up to `max` records of a partition in each transaction. Default: 500. */
  onceInBatches<R = ConsumerRecord>(
    handler: OnceHandler<R[], Tx>,
    options?: OnceOptions<R> & { readonly max?: number | undefined },
  ): (record: R, context: HandlerContext) => Promise<void>
}

/** Creates the store of a database. From then on, `client.job` also looks into its outbox. Errors: ConfigError. */
export function postgres<Connection extends PgClient, Tx>(
  client: ClientCore,
  pool: PgPool<Connection>,
  options: WrapOptions<Connection, Tx>,
): PostgresStore<Tx>
export function postgres<Connection extends Queryable, Tx>(
  client: ClientCore,
  pglite: PGliteDatabase<Connection>,
  options: WrapOptions<Connection, Tx>,
): PostgresStore<Tx>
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
  options: Partial<WrapOptions<never, unknown>> = {},
): PostgresStore<unknown> {
  refuseUnknownOptions("postgres", options, { keep: true, maxRequestBytes: true, schema: true, wrap: true })
  const { keep = "14d", maxRequestBytes, schema, wrap } = options
  checkSchema(schema)
  const { env } = client.cluster
  const bytesMax = limitOption("maxRequestBytes", maxRequestBytes, 1 << 20, 1, recordBytesMax)
  const keepMs = durationOption("keep", keep, 0, 1, keepMsMax)
  const database = driverOf(given, env, (part) => client.closeWithMembers(part))
  const transactions = new Transactions(database, wrap)
  const layouts = new Layouts(env, database, schema)
  const parts = { client, database, layouts, recordBytesMax: bytesMax, newEventId: eventIds(env) }
  const once = new Once(parts, transactions, keepMs)
  const relayTables = new RelayTables(database, layouts, env.timers)
  const unsentJobs = client.outboxes.add(new UnsentJobs(env, given, schema, relayTables))
  // A typed topic keeps the order of its records for each sender, so a transaction always gets the same one.
  const outboxes = new WeakMap<Transaction, Outbox>()
  return {
    createTables: () => createTables(database, layouts),
    async transaction<T>(work: (tx: unknown) => T | PromiseLike<T>): Promise<T> {
      let result!: T
      if (layouts.known === undefined) await layouts.find()
      await transactions.run(async ({ tx, connection }) => {
        result = await work(tx)
        await confirmOpen(database, connection)
      })
      return result
    },
    outbox(tx) {
      if (Object(tx) !== tx || tx === given) throw new ConfigError("outbox: give it the open transaction")
      const transaction = transactions.of(tx!)
      unsentJobs.isUsed = true
      const outbox = outboxes.get(transaction) ?? new TransactionOutbox(parts, transaction)
      outboxes.set(transaction, outbox)
      return outbox
    },
    relay: () => new OutboxRelay(client, relayTables),
    moveRelay: async () => relayTables.move(await clusterOf(client)),
    once(handler, given = {}) {
      refuseUnknownOptions("once", given, { id: true })
      return once.forRecords(handler, given.id)
    },
    onceInBatches(handler, batches = {}) {
      refuseUnknownOptions("onceInBatches", batches, { max: true, id: true })
      const max = limitOption("max", batches.max, batchRecords.usual, 1, batchRecords.max)
      return once.forBatches(handler, max, batches.id)
    },
  }
}
