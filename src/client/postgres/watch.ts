/**
 * Watches all waits of a store for its database, and gives up those whose connection is lost without being closed.
 *
 * A machine that vanishes closes no connection, and the kernel needs 15 minutes or more to notice. So a slow wait is
 * judged by a look at the server from another connection. A wait whose server process is at work has no time limit.
 */
import type { Env, Timer } from "../../core/env/env.js"
import { inBackground } from "../background.js"
import { ConnectionError } from "../errors.js"
import type { SqlValue } from "./database.js"
import { reasonOf } from "./driver-errors.js"

/** A wait is slow after this time. It is also the interval of looks. */
export const slowMs = 5000
/** The limit of a look, and of the start of a transaction whose server process is not known. */
export const answerMsMax = 10_000
/** The same for a statement of Ottla outside a transaction. */
export const statementMsMax = 15_000
/** A look in the pool of another library cannot be withdrawn. */
const openLooksMax = 16
const warnAgainMs = 60_000

/** Names a server and its start. */
export const startSql = "(1000 * extract(epoch FROM pg_postmaster_start_time()))::bigint"
/** Names the server process of a connection. The process id alone could be that of another server. */
export const ownBackendSql = `pg_backend_pid() || ' ' || ${startSql}`

/** A process that stays idle outside a transaction has missed its statement, or its response was lost. */
const lostSql = `SELECT backend FROM unnest(string_to_array($1::text, ',')) AS backend
  WHERE NOT pg_is_in_recovery() AND backend NOT IN (SELECT pid || ' ' || ${startSql} FROM pg_stat_activity
    WHERE (state = 'idle' AND state_change < now() - interval '${slowMs} milliseconds') IS NOT TRUE)`

export const noAnswerWithin = (ms: number): string =>
  `the database has not responded within ${ms} ms, or the pool has no free connection`

/** The reason for which a wait is given up. */
export class LostConnection extends ConnectionError {}

export interface Wait {
  /** The next response must come within this time, unless the server process is known. */
  limit(ms: number): void
  /** Ends the limit. `backend`: the server process, from `ownBackendSql`. */
  allow(backend?: string): void
  end(): void
}

interface Watched {
  sinceMs: number
  limitMs: number | undefined
  backend: string | undefined
  readonly giveUp: (error: LostConnection) => void
}

/** Runs a statement on a connection that no wait has. */
export type Look = (text: string, values: SqlValue[]) => Promise<readonly unknown[]>

export type WatchEnv = Pick<Env, "clock" | "log" | "timers">

export class Watch {
  readonly #waits = new Set<Watched>()
  #openLooks = 0
  /** The number of checks with slow waits since the last successful look, and why none has succeeded. */
  #unanswered = 0
  #problem: string | undefined
  #timer: Timer | undefined
  #warnedMs = Number.NEGATIVE_INFINITY

  constructor(
    private readonly env: WatchEnv,
    private readonly look: Look,
  ) {}

  /** The wait begins without a limit. */
  begin(giveUp: Watched["giveUp"]): Wait {
    const { clock } = this.env
    const watched: Watched = { sinceMs: clock.monotonicMs(), limitMs: undefined, backend: undefined, giveUp }
    this.#waits.add(watched)
    this.#checkLater()
    return {
      limit(ms) {
        watched.limitMs = watched.backend === undefined ? ms : undefined
        watched.sinceMs = clock.monotonicMs()
      },
      allow(backend = watched.backend) {
        watched.limitMs = undefined
        watched.backend = backend
        watched.sinceMs = clock.monotonicMs()
      },
      end: () => void this.#waits.delete(watched),
    }
  }

  /** Gives up the waits that have a limit, without waiting for its end. */
  endLimits(reason: string): void {
    for (const wait of this.#waits) if (wait.limitMs !== undefined) this.#giveUp(wait, reason)
  }

  #checkLater(): void {
    if (this.#waits.size > 0) this.#timer ??= this.env.timers.after(slowMs, () => this.#check(), { keepsAlive: false })
  }

  #check(): void {
    const nowMs = this.env.clock.monotonicMs()
    this.#timer = undefined
    for (const wait of this.#waits)
      if (wait.limitMs !== undefined && nowMs - wait.sinceMs >= wait.limitMs)
        this.#giveUp(wait, noAnswerWithin(wait.limitMs))
    const slow = [...this.#waits].filter(({ sinceMs, limitMs }) => limitMs === undefined && nowMs - sinceMs >= slowMs)
    if (slow.length === 0) this.#unanswered = 0
    else if (this.#unanswered++ * slowMs >= answerMsMax) this.#warn()
    if (slow.length > 0 && this.#openLooks < openLooksMax)
      inBackground(this.env, "watching the database", this.#judge(slow))
    this.#checkLater()
  }

  async #judge(slow: readonly Watched[]): Promise<void> {
    const asked = slow.flatMap(({ backend }) => backend ?? [])
    this.#openLooks++
    try {
      const rows = (await this.look(lostSql, [asked.join()])) as readonly { readonly backend: string }[]
      const lost = new Set<string | undefined>(rows.map(({ backend }) => backend))
      this.#unanswered = 0
      this.#problem = undefined
      for (const wait of slow)
        if (lost.has(wait.backend)) this.#giveUp(wait, "the database has lost the connection, as in a fail-over")
    } catch (error) {
      this.#problem = reasonOf(error)
    } finally {
      this.#openLooks--
    }
  }

  #giveUp(wait: Watched, reason: string): void {
    if (this.#waits.delete(wait)) wait.giveUp(new LostConnection(reason))
  }

  #warn(): void {
    const nowMs = this.env.clock.monotonicMs()
    if (nowMs - this.#warnedMs < warnAgainMs) return
    this.#warnedMs = nowMs
    const line = "statements or transactions are slow, and the database cannot be asked whether they still run"
    this.env.log.log("warn", line, { reason: this.#problem ?? noAnswerWithin(answerMsMax) })
  }
}
