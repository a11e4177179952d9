/**
 * Runs a handler in a transaction that also inserts the id of its record, and skips a record whose id is there.
 *
 * It tells the run which failures are the database's, so that they use up no attempt. The transaction stays open until
 * the handler has ended, also after a time-out: its later statements would otherwise be committed one by one.
 */
import type { Env } from "../../core/env/env.js"
import { resultWithin } from "../../core/env/waiting.js"
import { ConfigError, ConnectionError } from "../errors.js"
import { type Call, callOf, type HandlerContext } from "../handlers/call.js"
import { confirmOpen, type Database, reasonOf, rowsOf, sqlStateOf } from "./database.js"
import { recordIds } from "./record-ids.js"
import { durably } from "./tables.js"

export type OnceHandler<R, Tx, Context = HandlerContext> = (record: R, tx: Tx, context: Context) => unknown

/** After a time-out of a handler, the database counts as away if it does not respond within this time. */
const probeMsMax = 2000
/** Expired ids are deleted after this number of records or this time, faster than new ones come. */
const expiry = { records: 1000, intervalMs: 60_000, rowsMax: 5000 } as const
/** Connection, deadlock or serialization, resources, shutdown, input and output, read-only. */
const passingStates = /^(08|40|53|57P|58|25006)/
const inFailedTransaction = "25P02"

/**
 * The lock lets a second attempt give up at once. Waiting for the first one's row would occupy a connection. The time
 * limit frees the locks of a frozen or lost machine.
 */
const claimSql = `WITH claim AS (SELECT pg_try_advisory_xact_lock(hashtextextended($1::text, 0)) AS is_free),
  added AS (
    INSERT INTO ottla_handled (id, expires_at)
    SELECT unnest($1::text::uuid[]), now() + $2::text::float8 * interval '1 millisecond' FROM claim WHERE is_free
    ON CONFLICT DO NOTHING RETURNING id)
  SELECT is_free::text, (SELECT count(*) FROM added)::text AS added, ${durably},
    extract(epoch FROM coalesce(nullif(current_setting('idle_in_transaction_session_timeout'), '0'),
      set_config('idle_in_transaction_session_timeout', '5min', true))::interval)::text AS idle_seconds
  FROM claim`

const expireSql = `DELETE FROM ottla_handled WHERE id = ANY (ARRAY(
  SELECT id FROM ottla_handled WHERE expires_at < now() ORDER BY expires_at LIMIT ${expiry.rowsMax} FOR UPDATE SKIP LOCKED))`

const hasTimedOut = ({ reason }: AbortSignal): boolean => (reason as Error | undefined)?.name === "TimeoutError"

/** How far one call of a handler has come. */
interface Progress {
  /** After an error of the handler: "failed" if its connection works, and otherwise "lost". */
  step: "begin" | "handler" | "failed" | "lost" | "commit"
  tx?: unknown
  /** From this monotonic time on, the database may have ended the transaction because the handler is too slow. */
  idleEndMs: number
}

export class Once {
  #recordsLeft = 0
  #expiredMs = 0

  constructor(
    private readonly env: Env,
    private readonly database: Database<unknown>,
    private readonly keepMs: number,
  ) {}

  async run(context: HandlerContext, work: (tx: unknown) => unknown): Promise<void> {
    const call = callOf(context)
    if (call === undefined)
      throw new ConfigError("once: its result needs the record and the context from the run of a consumer or queue")
    const { signal } = context
    const progress: Progress = { step: "begin", idleEndMs: Number.POSITIVE_INFINITY }
    call.isExcused = (error) => this.#isOutage(error, progress, signal)
    if (!(await call.run.readsCommitted())) {
      const error = new ConfigError(`once: give the reader of group ${call.run.group} isolationLevel: "read_committed"`)
      call.run.fail(error)
      throw error
    }
    if (call.topicId === undefined) throw new ConnectionError(`the id of topic ${call.record.topic} is not known`)
    const inTransaction = async (tx: unknown): Promise<void> => {
      progress.tx = tx
      if (!(await this.#claim(call, progress))) return
      signal.throwIfAborted()
      progress.step = "handler"
      try {
        await work(tx)
        if (hasTimedOut(signal) || call.isPutOff) throw new Error("the attempt has ended before its handler")
        await confirmOpen(this.database, tx)
        progress.step = "commit"
      } catch (error) {
        progress.step = (await this.#responds(tx)) ? "failed" : "lost"
        throw error
      }
    }
    try {
      await this.#expire()
      await this.database.transaction(inTransaction)
      call.isExcused = undefined
    } catch (error) {
      if (progress.step !== "begin") throw error
      throw new ConnectionError(`the database cannot take the record: ${reasonOf(error)}`, error)
    }
  }

  async #isOutage(error: unknown, { step, tx, idleEndMs }: Progress, signal: AbortSignal): Promise<boolean> {
    const state = sqlStateOf(error)
    if (step === "begin" || passingStates.test(state)) return true
    // A commit can violate a deferred constraint.
    if (step === "commit") return state === ""
    if (step === "failed") return false
    const isTooSlow = hasTimedOut(signal) || this.env.clock.monotonicMs() >= idleEndMs
    if (!isTooSlow) return true
    // The handler's own connection may be busy, or it may be the only one.
    const probes = [undefined, tx].map((each) => rowsOf(this.database, "SELECT 1", [], each))
    return !(await resultWithin(this.env.timers, probeMsMax, Promise.any(probes)).catch(() => undefined))
  }

  /** False: the group has handled the record before. */
  async #claim(call: Call, progress: Progress): Promise<boolean> {
    const ids = recordIds({ group: call.run.group, topicId: call.topicId, record: call.record })
    const values = [`{${ids}}`, String(this.keepMs)]
    const beganMs = this.env.clock.monotonicMs()
    const [row] = await rowsOf<Record<string, string>>(this.database, claimSql, values, progress.tx)
    if (row!.is_free !== "true") throw new Error("the transaction of an earlier attempt is still open")
    progress.idleEndMs = beganMs + 1000 * Number(row!.idle_seconds)
    return Number(row!.added) === ids.length
  }

  #responds(tx: unknown): Promise<boolean> {
    return rowsOf(this.database, "SELECT 1", [], tx).then(
      () => true,
      (error: unknown) => sqlStateOf(error) === inFailedTransaction,
    )
  }

  async #expire(): Promise<void> {
    const nowMs = this.env.clock.monotonicMs()
    if (--this.#recordsLeft > 0 && nowMs - this.#expiredMs < expiry.intervalMs) return
    this.#recordsLeft = expiry.records
    this.#expiredMs = nowMs
    await rowsOf(this.database, expireSql)
  }
}
