/**
 * Passes on to each broker what the others have reported of their tenants, in a queue with priorities.
 *
 * A broker counts only the running jobs of its own partitions. With the reports it knows those of the whole queue, and
 * leaves a place free that is due to a tenant of another broker. `broker/share/job-choice.ts` has the rule.
 */
import type { TenantId } from "../../core/protocol/job-headers.js"
import type { TenantReport } from "../../core/protocol/messages/share-fetch.js"
import type { Fetching } from "./fetch-plan.js"
import type { Lock } from "./lock.js"

export interface Reporter extends Pick<Fetching, "asked" | "canFetch"> {
  /** Sends a fetch without records and acknowledgements, whose response waits for no write. */
  askForReport(nowMs: number): void
}

type HeldJob = Pick<Lock, "tenantId" | "isSettled">

interface Report {
  readonly tenants: readonly TenantReport[]
  /** The jobs of this worker that it counts. */
  readonly held: readonly HeldJob[]
  readonly atMs: number
  /** It has taken longer than `reportMs.awaited`, so the next one is not awaited. */
  readonly wasLate: boolean
}

export const reportMs = {
  /** An older report is renewed before the next places are filled. */
  fresh: 200,
  /** The same while tenants compete for the places. Many workers can take new jobs within this time. */
  freshInContest: 5,
  /** The places wait so long for it. */
  awaited: 20,
  /** An older report is not passed on, so a broker that hangs keeps no places. */
  valid: 500,
} as const

export class TenantReports {
  readonly #reports = new Map<Reporter, Report>()
  /** When each report in flight was asked for. */
  readonly #askedMs = new Map<Reporter, number>()
  #isRenewing = false
  #renewedMs = Number.NEGATIVE_INFINITY

  /** Call it at the end of each fetch. One that has failed has no tenants. */
  set(session: Reporter, tenants: readonly TenantReport[], held: readonly HeldJob[], nowMs: number): void {
    const askedMs = this.#askedMs.get(session)
    this.#askedMs.delete(session)
    const wasLate = askedMs === undefined ? this.#reports.get(session)?.wasLate : nowMs - askedMs > reportMs.awaited
    this.#reports.set(session, { tenants, held, atMs: nowMs, wasLate: wasLate === true })
  }

  /** The reports of the other sessions, with the changes that this worker has caused since. */
  forFetchOf(own: Reporter, sessions: readonly Reporter[], nowMs: number): TenantReport[] {
    return sessions.flatMap((session) => {
      const report = this.#reports.get(session)
      if (session === own || report === undefined || nowMs - report.atMs > reportMs.valid) return []
      const changes = new Map<TenantId, number>()
      const change = (tenantId: TenantId, by: number) => changes.set(tenantId, (changes.get(tenantId) ?? 0) + by)
      for (const { tenantId, isSettled } of report.held) if (isSettled) change(tenantId, -1)
      // The fetch in flight probably gets jobs of the next tenants.
      const next = report.tenants.filter(({ isReady }) => isReady)
      for (const [at, { tenantId }] of next.entries())
        change(tenantId, Math.ceil(((session.asked ?? 0) - at) / next.length))
      return report.tenants.map((each) => ({ ...each, running: each.running + (changes.get(each.tenantId) ?? 0) }))
    })
  }

  /** Asks for the reports that are old. Returns the time until which no places should be filled, or 0. */
  renew(sessions: readonly Reporter[], nowMs: number): number {
    if (!this.#isRenewing) this.#askOld(sessions, nowMs)
    let untilMs = 0
    for (const [session, askedMs] of this.#askedMs)
      if (!this.#reports.get(session)?.wasLate) untilMs = Math.max(untilMs, askedMs + reportMs.awaited)
    if (this.#isRenewing) this.#renewedMs = nowMs
    this.#isRenewing = nowMs < untilMs
    return this.#isRenewing ? untilMs : 0
  }

  #askOld(sessions: readonly Reporter[], nowMs: number): void {
    const all = sessions.flatMap((session) => this.#reports.get(session)?.tenants ?? [])
    const isContest =
      all.some(({ isReady, running }) => isReady && running > 0) &&
      all.some(({ tenantId }) => tenantId !== all[0]!.tenantId)
    const freshFromMs = nowMs - (isContest ? reportMs.freshInContest : reportMs.fresh)
    if (this.#renewedMs >= freshFromMs) return
    for (const session of sessions) {
      if ((this.#reports.get(session)?.atMs ?? Number.NEGATIVE_INFINITY) >= freshFromMs || !session.canFetch(nowMs))
        continue
      this.#askedMs.set(session, nowMs)
      this.#isRenewing = true
      session.askForReport(nowMs)
    }
  }
}
