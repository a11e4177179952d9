/** Wraps handlers so that their writes count once for each record, and deletes the ids whose time is over. */
import { ConfigError, ConnectionError } from "../errors.js"
import { batchMax, beginsRun, type Call, callOf, type HandlerContext, type RunOfCalls } from "../handlers/call.js"
import { Attempt, type AttemptParts, type Work } from "./attempt.js"
import { rowsOf } from "./database.js"
import { Positions, type PositionsParts } from "./positions.js"
import { SlowCalls } from "./slow-calls.js"
import type { Names } from "./tables.js"
import type { Transactions } from "./transactions.js"
import type { RunWithPartitions } from "../consumer/group/run-partitions.js"

export type OnceHandler<R, Tx, Context = HandlerContext, Result = unknown> = (
  record: R,
  tx: Tx,
  context: Context,
) => Result | PromiseLike<Result>

type Wrapped<R, Context, Result = void> = (record: R, context: Context) => Promise<Result>

/** Expired ids are deleted after this number of new ones or this time, faster than new ones come. */
const expiry = { ids: 2000, intervalMs: 60_000, factor: 3 } as const
/** A record may end its connection itself. A quick restart of the database looks the same, but does not repeat. */
const lostConnections = { excusedMax: 3, recordsMax: 10_000 } as const

const expireSql = ({ handled }: Names, rowsMax: number): string => `DELETE FROM ${handled} WHERE id = ANY (ARRAY(
  SELECT id FROM ${handled} WHERE expires_at < now() ORDER BY expires_at LIMIT ${rowsMax} FOR UPDATE SKIP LOCKED))`

function endRun({ run }: Call, message: string): never {
  const error = new ConfigError(message)
  run.fail(error)
  throw error
}

export class Once {
  readonly #ofAttempts: AttemptParts
  readonly #slowCalls: SlowCalls
  readonly #losses = new Map<string, number>()
  #newIds: number = expiry.ids
  #expiredMs = 0

  constructor(
    private readonly parts: PositionsParts,
    transactions: Transactions,
    keepMs: number,
  ) {
    this.#slowCalls = new SlowCalls(parts)
    this.#ofAttempts = {
      ...{ env: parts.client.cluster.env, layouts: parts.layouts, transactions, keepMs },
      expire: (names, ids) => this.#expire(names, ids),
      losesConnections: (record) => this.#losesConnections(record),
    }
  }

  /** Errors: ConfigError. */
  forRecords<R, Context extends HandlerContext, Result>(
    handler: OnceHandler<R, unknown, Context, Result>,
  ): Wrapped<R, Context, Result> {
    if (typeof handler !== "function") throw new ConfigError("once: the handler is not a function")
    return this.#wrapped((record, context) => (tx) => handler(record, tx, context))
  }

  /** Errors: ConfigError. */
  forBatches<R>(handler: OnceHandler<R[], unknown>, max: number): Wrapped<R, HandlerContext> {
    if (typeof handler !== "function") throw new ConfigError("onceInBatches: the handler is not a function")
    const wrapped = this.#wrapped<R, HandlerContext>((first, context, call) => {
      if (call.following === undefined) endRun(call, "onceInBatches: give its result directly to the run of a consumer")
      const records = [first, ...((call.decodedFollowing ?? call.following) as R[])]
      return (tx, areNew) =>
        handler(
          records.filter((_, at) => areNew[at]),
          tx,
          context,
        )
    })
    return Object.assign(wrapped, { [batchMax]: max })
  }

  #wrapped<R, Context extends HandlerContext, Result = void>(
    workOf: (record: R, context: Context, call: Call) => Work,
  ): Wrapped<R, Context, Result> {
    const wrapped = async (record: R, context: Context): Promise<Result> => {
      const call = callOf(context)
      if (call === undefined)
        throw new ConfigError("once: its result needs the record and the context from the run of a consumer or queue")
      call.excuseFor = async () => "outage"
      if (!(await call.run.readsCommitted()))
        endRun(call, `once: give the reader of group ${call.run.group} isolationLevel: "read_committed"`)
      if (call.topicId === undefined) throw new ConnectionError(`the id of topic ${call.record.topic} is not known`)
      const own = workOf(record, context, call)
      let result: unknown
      call.isRepeat = true
      const work: Work = (...given) => {
        call.isRepeat = false
        return (result = own(...given))
      }
      this.#slowCalls.add(call)
      try {
        await new Attempt(this.#ofAttempts, call, this.#positionsOf(call.run), work).run()
        return result as Result
      } finally {
        this.#slowCalls.delete(call)
      }
    }
    return Object.assign(wrapped, { [beginsRun]: (run: RunOfCalls) => this.#begin(run) })
  }

  /** Ends a run on tables that lack their migration before its first record. A database that is away is no reason. */
  #begin(run: RunOfCalls): void {
    this.#positionsOf(run)
    this.parts.layouts.current().catch((error: unknown) => error instanceof ConfigError && run.fail(error))
  }

  /** A queue has no positions, and a consumer with several stores follows the first one. */
  #positionsOf({ group, partitions }: RunOfCalls & Partial<RunWithPartitions>): Positions | undefined {
    if (partitions === undefined) return undefined
    const watcher = (partitions.watcher ??= new Positions(this.parts, group, partitions))
    return watcher instanceof Positions && watcher.parts === this.parts ? watcher : undefined
  }

  #losesConnections(record: string): boolean {
    const count = (this.#losses.get(record) ?? 0) + 1
    if (this.#losses.size >= lostConnections.recordsMax) this.#losses.clear()
    this.#losses.set(record, count)
    return count > lostConnections.excusedMax
  }

  async #expire(names: Names, ids: number): Promise<void> {
    const nowMs = this.#ofAttempts.env.clock.monotonicMs()
    this.#newIds += ids
    if (this.#newIds < expiry.ids && nowMs - this.#expiredMs < expiry.intervalMs) return
    const rowsMax = expiry.factor * Math.max(expiry.ids, this.#newIds)
    this.#newIds = 0
    this.#expiredMs = nowMs
    await rowsOf(this.parts.database, expireSql(names, rowsMax))
  }
}
