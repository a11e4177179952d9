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

/** Returns the id of the event in a record. Records of one topic with the same id count as one. */
export type IdOf<R> = (record: R) => string | number | bigint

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

const skippedLine = "once has skipped a record that its group has handled before. It logs this once for each run"

/** Errors: ConfigError. */
function checkFunctions(name: string, handler: unknown, id: unknown): void {
  if (typeof handler !== "function") throw new ConfigError(`${name}: the handler is not a function`)
  if (id !== undefined && typeof id !== "function") throw new ConfigError(`${name}: id is not a function`)
}

/** A missing id fails its record. All such records would otherwise count as one, or none as a repeat. */
function textOfId(id: unknown): string {
  if ((typeof id === "string" && id !== "") || typeof id === "bigint" || Number.isSafeInteger(id)) return `${id}`
  const given = id === "" ? "an empty text" : id === undefined || id === null ? `${id}` : `another ${typeof id}`
  throw new TypeError(`once: id must return a text or an integer, and has returned ${given}`)
}

export class Once {
  readonly #ofAttempts: AttemptParts
  readonly #slowCalls: SlowCalls
  readonly #losses = new Map<string, number>()
  readonly #runsWithSkips = new WeakSet<RunOfCalls>()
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
    id: IdOf<R> | undefined,
  ): Wrapped<R, Context, Result> {
    checkFunctions("once", handler, id)
    return this.#wrapped(
      (record) => [record],
      ([record], tx, context) => handler(record!, tx, context),
      id,
    )
  }

  /** Errors: ConfigError. */
  forBatches<R>(handler: OnceHandler<R[], unknown>, max: number, id: IdOf<R> | undefined): Wrapped<R, HandlerContext> {
    checkFunctions("onceInBatches", handler, id)
    const recordsOf = (first: R, call: Call): R[] => {
      if (call.following === undefined) endRun(call, "onceInBatches: give its result directly to the run of a consumer")
      return [first, ...((call.decodedFollowing ?? call.following) as R[])]
    }
    return Object.assign(this.#wrapped<R, HandlerContext>(recordsOf, handler, id), { [batchMax]: max })
  }

  /** `handler` gets the records of a call that are new. */
  #wrapped<R, Context extends HandlerContext, Result = void>(
    recordsOf: (record: R, call: Call) => R[],
    handler: OnceHandler<R[], unknown, Context>,
    id: IdOf<R> | undefined,
  ): Wrapped<R, Context, Result> {
    const wrapped = async (record: R, context: Context): Promise<Result> => {
      const call = callOf(context)
      if (call === undefined)
        throw new ConfigError("once: its result needs the record and the context from the run of a consumer or queue")
      const records = recordsOf(record, call)
      // An error of `id` is the record's own, so it comes before the excuse.
      const ownIds = id && records.map((each) => textOfId(id(each)))
      call.excuseFor = async () => "outage"
      if (!(await call.run.readsCommitted()))
        endRun(call, `once: give the reader of group ${call.run.group} isolationLevel: "read_committed"`)
      if (call.topicId === undefined) throw new ConnectionError(`the id of topic ${call.record.topic} is not known`)
      let result: unknown
      let fresh: R[] = []
      call.isRepeat = true
      const work: Work = (tx, areNew) => {
        call.isRepeat = false
        fresh = records.filter((_, at) => areNew[at])
        return (result = handler(fresh, tx, context))
      }
      this.#slowCalls.add(call)
      try {
        await new Attempt(this.#ofAttempts, call, this.#positionsOf(call.run), work, ownIds).run()
        if (fresh.length < records.length) this.#skipped(call, records.length - fresh.length)
        return result as Result
      } finally {
        this.#slowCalls.delete(call)
      }
    }
    return Object.assign(wrapped, { [beginsRun]: (run: RunOfCalls) => this.#begin(run) })
  }

  /** A rewind makes `once` skip all records, which would otherwise look like work. */
  #skipped({ operation, run, record: { topic, partition, offset } }: Call, count: number): void {
    operation?.note("ottla.once.skipped", count)
    if (this.#runsWithSkips.has(run)) return
    this.#runsWithSkips.add(run)
    this.#ofAttempts.env.log.log("info", skippedLine, { groupId: run.group, topic, partition, offset: Number(offset) })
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
