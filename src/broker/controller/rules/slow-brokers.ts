/**
 * Judges the reports of leaders about the brokers for which their commits wait, and keeps a broker that was taken out
 * on probation. `replication/commit-waits` measures the waits, and `handicaps` decides which end of a link is at fault.
 *
 * This state is in no log. Heartbeats repeat the reports and the slow brokers, and a new controller begins with a first
 * probation.
 */
import type { BrokerEpoch, BrokerId } from "../../../core/base/ids.js"
import { slowWaitMsMin } from "../../../core/base/thresholds.js"
import type { MetadataImage } from "../../metadata/image.js"
import type { BrokerSessions } from "./broker-sessions.js"
import type { Link } from "./handicaps.js"

/** Shorter waits count only if the cause is in the broker. A replica at 60 ms needs up to two round trips. */
export const distanceMs = 180
/** A wait of this length counts at once. Shorter ones must be reported for `persistentMs`, longer than one burst is. */
export const urgentMs = 600
export const persistentMs = 4000
/** A broker returns when no leader has reported it for this time. The time doubles with each relapse. */
export const probationMs = 10_000
export const probationMsMax = 320_000
/** After this time without a relapse, the next probation is a first one. */
export const relapseWithinMs = 600_000

interface Report {
  readonly brokerId: BrokerId
  readonly brokerEpoch: BrokerEpoch
  readonly waitMs: number
}

export interface Evidence {
  readonly leaderId: BrokerId
  readonly waitMs: number
  /** The duration of the slow broker's syncs at that time. */
  readonly syncMs: number
}

export interface Probation {
  readonly brokerEpoch: BrokerEpoch
  readonly lengthMs: number
  untilMs: number
  /** The last report that counted. Undefined: the broker was only unreachable. */
  evidence: Evidence | undefined
}

export class SlowBrokers {
  /** Only the leaders that report a wait. */
  readonly #reports = new Map<BrokerId, readonly Report[]>()
  /** For how long each broker has been reported, less the time in which it has not. */
  readonly #reportedMs = new Map<BrokerId, number>()
  #reportedLast: ReadonlySet<BrokerId> = new Set()
  #lookedMs = 0
  readonly #evidence = new Map<BrokerId, Evidence>()
  /** Also those that have ended within `relapseWithinMs`. */
  readonly #probations = new Map<BrokerId, Probation>()

  reported(leaderId: BrokerId, reports: readonly Report[]): void {
    if (reports.length > 0) this.#reports.set(leaderId, reports)
    else this.#reports.delete(leaderId)
  }

  /**
   * Returns a link for each report that counts. Both its ends are the slow broker if it reports itself, or if its
   * disk explains the wait.
   * `patienceMs`: the least wait that counts for a broker, because the controller is late itself.
   */
  links(
    { brokers }: MetadataImage,
    sessions: BrokerSessions,
    nowMs: number,
    patienceMs: (brokerId: BrokerId) => number,
  ): Link[] {
    const links: Link[] = []
    const reported = new Set<BrokerId>()
    this.#passTime(nowMs)
    this.#evidence.clear()
    for (const [leaderId, reports] of this.#reports) {
      if (brokers.get(leaderId)?.fenced !== false || sessions.isQuiet(leaderId, nowMs)) {
        this.#reports.delete(leaderId)
        continue
      }
      for (const { brokerId, brokerEpoch, waitMs } of reports) {
        if (brokers.get(brokerId)?.brokerEpoch !== brokerEpoch) continue
        const { syncMs, graceMs } = sessions.paceOf(brokerId)
        const isLocal = brokerId === leaderId || syncMs >= Math.max(slowWaitMsMin, waitMs / 4)
        if (waitMs < Math.max((isLocal ? slowWaitMsMin : distanceMs) + graceMs, patienceMs(brokerId))) continue
        if (!sessions.areOthersFaster(brokerId, waitMs, nowMs, "most")) continue
        reported.add(brokerId)
        const isOut = (this.#probations.get(brokerId)?.untilMs ?? 0) > nowMs
        if (waitMs < urgentMs && !isOut && (this.#reportedMs.get(brokerId) ?? 0) < persistentMs) continue
        const link: Link = [brokerId, isLocal ? brokerId : leaderId]
        links.push(link)
        for (const end of link)
          if (waitMs > (this.#evidence.get(end)?.waitMs ?? 0))
            this.#evidence.set(end, { leaderId, waitMs, syncMs: sessions.paceOf(end).syncMs })
      }
    }
    this.#reportedLast = reported
    return links
  }

  #passTime(nowMs: number): void {
    const passedMs = nowMs - this.#lookedMs
    this.#lookedMs = nowMs
    for (const brokerId of new Set([...this.#reportedMs.keys(), ...this.#reportedLast])) {
      const ms = (this.#reportedMs.get(brokerId) ?? 0) + (this.#reportedLast.has(brokerId) ? passedMs : -passedMs)
      if (ms > 0) this.#reportedMs.set(brokerId, Math.min(ms, persistentMs))
      else this.#reportedMs.delete(brokerId)
    }
  }

  /** Begins or prolongs the probation of the brokers that are at fault now. Returns those whose probation begins. */
  judged({ brokers }: MetadataImage, atFault: ReadonlySet<BrokerId>, nowMs: number): BrokerId[] {
    for (const [brokerId, { brokerEpoch, untilMs }] of this.#probations)
      if (brokers.get(brokerId)?.brokerEpoch !== brokerEpoch || nowMs - untilMs > relapseWithinMs)
        this.#probations.delete(brokerId)
    const begun: BrokerId[] = []
    for (const brokerId of atFault) {
      let probation = this.#probations.get(brokerId)
      if (probation === undefined || probation.untilMs <= nowMs) {
        const lengthMs = probation === undefined ? probationMs : Math.min(probationMsMax, 2 * probation.lengthMs)
        probation = { brokerEpoch: brokers.get(brokerId)!.brokerEpoch, lengthMs, untilMs: 0, evidence: undefined }
        this.#probations.set(brokerId, probation)
        begun.push(brokerId)
      }
      probation.untilMs = nowMs + probation.lengthMs
      probation.evidence = this.#evidence.get(brokerId) ?? probation.evidence
    }
    // A broker that is well by now makes room for one that is not.
    const out = this.onProbation(nowMs)
    if (out.size > brokers.size / 2) for (const [id, probation] of out) if (!atFault.has(id)) probation.untilMs = nowMs
    return begun
  }

  /** Whether the broker is on probation, or has recently been. */
  knows(brokerId: BrokerId): boolean {
    return this.#probations.has(brokerId)
  }

  onProbation(nowMs: number): Map<BrokerId, Probation> {
    const running = new Map<BrokerId, Probation>()
    if (this.#probations.size === 0) return running
    for (const [brokerId, probation] of this.#probations)
      if (probation.untilMs > nowMs) running.set(brokerId, probation)
    return running
  }
}
