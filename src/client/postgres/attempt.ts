/**
 * Runs one call of a handler in a transaction that also inserts the ids of its records, and decides whether a failure
 * is the record's own.
 */
import type { Env } from "../../core/env/env.js"
import { deferred, resultWithin, within } from "../../core/env/waiting.js"
import { ConfigError, ConnectionError } from "../errors.js"
import type { Call, Excuse } from "../handlers/call.js"
import { Claim, type Claimed } from "./claim.js"
import { confirmOpen, rowsOf } from "./database.js"
import { reasonOf, sqlStateOf } from "./driver-errors.js"
import type { Layouts } from "./layout.js"
import type { Positions, Step } from "./positions.js"
import type { Names } from "./tables.js"
import { terminate, terminateEarlier } from "./terminate.js"
import { isPostgresJs, type Transaction, type Transactions } from "./transactions.js"
import { answerMsMax, LostConnection } from "./watch.js"

/** The database counts as away if it does not respond within this time. */
const probeMsMax = 2000
/** After a time-out, a transaction that has not ended within this time is ended from another connection. */
const terminateAfterMs = 600
/** Serialization failure, deadlock, full disk. A small write can succeed on a full disk, so no probe would find it. */
const passingStates: ReadonlySet<string> = new Set(["40001", "40P01", "53100"])
/** The connection or the server has ended. */
const lostStates = /^($|08|57P)/
const inFailedTransaction = "25P02"

export interface AttemptParts {
  readonly env: Env
  readonly transactions: Transactions
  readonly layouts: Layouts
  readonly keepMs: number
  /** Deletes old ids now and then. */
  expire(names: Names, ids: number): Promise<void>
  /** Counts a connection that has ended although the database works. True: it happens to this record too often. */
  losesConnections(record: string): boolean
}

/** `areNew` has an entry for each record of the call. */
export type Work = (tx: unknown, areNew: readonly boolean[]) => unknown

export class Attempt {
  readonly #claim: Claim
  readonly #giveUp = deferred()
  /** After an error of the handler: "failed" if its connection works, and otherwise "lost". */
  #state: "begin" | "locked" | "in doubt" | "handler" | "failed" | "lost" | "commit" = "begin"
  #transaction: Transaction | undefined
  #claimed: Claimed | undefined
  #step: Step | undefined
  /** From this monotonic time on, the database may have ended the transaction because the handler is too slow. */
  #idleEndMs = Number.POSITIVE_INFINITY
  /** Set by a time-out. */
  #excuse: Promise<Excuse> | undefined

  constructor(
    private readonly parts: AttemptParts,
    private readonly call: Call,
    private readonly positions: Positions | undefined,
    private readonly work: Work,
    ownIds: readonly string[] | undefined,
  ) {
    this.#claim = new Claim(call, ownIds)
  }

  async run(): Promise<void> {
    const { call, parts } = this
    const ended = deferred()
    call.excuseFor = (error) => this.#excuse ?? this.#excuseFor(error)
    call.onTimeout = () => void this.#timedOut(ended.promise)
    try {
      const names = await parts.layouts.current()
      await parts.expire(names, this.#claim.ids.flat().length)
      try {
        await this.#transact(names)
      } catch (error) {
        if (this.#state !== "in doubt") throw error
        await this.#transact(names)
      }
      call.excuseFor = undefined
    } catch (error) {
      if (this.#hasBegun) throw error
      if (error instanceof ConfigError) call.run.fail(error)
      parts.layouts.failed(error)
      throw new ConnectionError(`the database cannot take the record: ${reasonOf(error)}`, error)
    } finally {
      call.onTimeout = undefined
      ended.resolve()
    }
  }

  get #hasBegun(): boolean {
    return this.#state !== "begin" && this.#state !== "locked" && this.#state !== "in doubt"
  }

  async #transact(names: Names): Promise<void> {
    const { call, positions } = this
    const { transactions } = this.parts
    const step = await positions?.stepFor(call, this.#state === "in doubt")
    this.#step = step
    const givenUp = this.#giveUp.promise.then(() => Promise.reject(call.aborter.signal.reason))
    // The run reports the time-out, also if no transaction has begun.
    givenUp.catch(() => {})
    try {
      call.aborter.signal.throwIfAborted()
      await transactions.run((transaction) => this.#inTransaction(transaction, names, step), givenUp)
      this.#step?.committed(this.#claimed!)
    } catch (error) {
      if (error instanceof LostConnection) this.#leaveBehind(error)
      const { lock } = this.#claim
      if (
        this.#state === "locked" &&
        (await terminateEarlier(transactions.driver, names, [lock, step?.lock ?? lock], call))
      )
        throw new Error("the transaction of an earlier attempt was still open, and is ended now")
      throw error
    } finally {
      this.#endStep()
    }
  }

  /** In the transaction of another library, the handler may still run, or not have begun. */
  #leaveBehind(error: LostConnection): void {
    if (this.#transaction !== undefined) this.#transaction.isEnded = true
    this.call.aborter.abort(error)
  }

  #endStep(): void {
    this.#step?.end()
    this.#step = undefined
  }

  async #inTransaction(transaction: Transaction, names: Names, move: Step | undefined): Promise<void> {
    const { call } = this
    const { env, transactions, keepMs } = this.parts
    const { connection, tx, wait } = (this.#transaction = transaction)
    const { signal } = call.aborter
    const beganMs = env.clock.monotonicMs()
    signal.throwIfAborted()
    wait?.limit(answerMsMax)
    const claimed = (this.#claimed = await this.#claim.run(transactions.driver, connection, { names, keepMs, move }))
    if (claimed !== undefined) wait?.allow(claimed.backend)
    this.#state = claimed === undefined ? "locked" : move?.fits(claimed) === false ? "in doubt" : "begin"
    if (claimed === undefined) throw new Error("the transaction of an earlier attempt is still open")
    if (this.#state === "in doubt") throw new Error("the position of its partition has changed")
    signal.throwIfAborted()
    if (!claimed.areNew.includes(true)) return
    this.#idleEndMs = beganMs + claimed.idleMs
    // The next batch with these records may have other bounds.
    if (call.following === undefined) transaction.cause = this.#claim.ids[0]!.at(-1)
    this.#state = "handler"
    try {
      await this.work(tx, claimed.areNew)
      if (transaction.isEnded || call.isPutOff) throw new Error("the attempt has ended before its handler")
      await confirmOpen(transactions.driver, connection)
      this.#state = "commit"
    } catch (error) {
      if (!transaction.isEnded)
        this.#state = await this.#probe(connection).then(
          () => "failed" as const,
          () => "lost" as const,
        )
      throw error
    }
  }

  /** Rejects unless the database responds. */
  #probe(connection?: unknown): Promise<unknown> {
    return confirmOpen(this.parts.transactions.driver, connection).catch((error: unknown) =>
      sqlStateOf(error) === inFailedTransaction ? true : Promise.reject(error),
    )
  }

  async #succeeds(probe: Promise<unknown>): Promise<boolean> {
    const { timers } = this.parts.env
    timers.expectEnd?.(probe).catch(() => {})
    return (await resultWithin(timers, probeMsMax, probe).catch(() => undefined)) !== undefined
  }

  /** Another library would run the handler's later statements after a rollback, so its connection must end first. */
  async #timedOut(ended: Promise<void>): Promise<void> {
    const { env, transactions } = this.parts
    this.#excuse = this.#excuseForTimeout()
    this.#endStep()
    if (this.#transaction !== undefined) this.#transaction.isEnded = true
    // Version 3 of postgres.js gives the statements of an ended connection to the next one.
    const how = isPostgresJs(this.#transaction?.connection) ? "cancel" : "terminate"
    if (transactions.driver.givesConnections || how === "cancel") this.#giveUp.resolve()
    await within(env.timers, terminateAfterMs, ended)
    // A commit that waits for a standby would become visible without it.
    if (this.#claimed === undefined || this.#state === "commit") return
    try {
      if (await terminate(transactions.driver, this.#claimed.transaction, how)) this.#giveUp.resolve()
    } catch (error) {
      env.log.log("debug", "a transaction cannot be ended after its time-out", { reason: reasonOf(error) })
    }
  }

  async #excuseForTimeout(): Promise<Excuse> {
    if (!this.#hasBegun) return this.#state === "locked" ? "conflict" : "outage"
    if (this.#state === "commit") return "outage"
    // The handler's own connection may be busy, or it may be the only one.
    const probes = [this.#probe(this.#transaction!.connection), this.#probe()]
    return (await this.#succeeds(Promise.any(probes))) ? undefined : "outage"
  }

  async #excuseFor(error: unknown): Promise<Excuse> {
    const { env, layouts, transactions, losesConnections } = this.parts
    const state = sqlStateOf(error)
    if (!this.#hasBegun) return this.#state === "locked" || state.startsWith("40") ? "conflict" : "outage"
    if (passingStates.has(state)) return state.startsWith("40") ? "deadlock" : "conflict"
    if (this.#state === "failed") return undefined
    const write = rowsOf(transactions.driver, `DELETE FROM ${layouts.names.handled} WHERE false`)
    if (!(await this.#succeeds(write))) return "outage"
    // A commit can violate a deferred constraint.
    const isOwn = this.#state === "commit" ? !lostStates.test(state) : env.clock.monotonicMs() >= this.#idleEndMs
    return isOwn || losesConnections(this.#claim.lock) ? undefined : "conflict"
  }
}
