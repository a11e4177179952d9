/**
 * Judges the reports of leaders about the brokers for which their commits wait, and keeps a broker that was taken out
 * on probation. `replication/commit-waits` measures the waits, and `handicaps` decides which machine is at fault.
 *
 * This state is in no log. Heartbeats repeat the reports and the slow brokers, and a new controller begins with a first
 * probation.
 */
import type { BrokerEpoch, BrokerId } from "../../../core/base/ids.js"
import { slowWaitMsMin } from "../../../core/base/thresholds.js"
import type { MetadataImage } from "../../metadata/image.js"
import { machinesIn } from "../../metadata/machines.js"
import type { BrokerSessions, MachinePaces } from "./broker-sessions.js"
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

/** What a slow broker lacks, and how fast it copies. The fields are those of BrokerHeartbeat. */
export interface Backlog {
  readonly records: number
  readonly bytes: number
  readonly bytesPerSecond: number
  readonly isNeeded: boolean
}

type ReportedBacklog = Backlog & { readonly brokerId: BrokerId }

/** The longest wait for a machine. */
export interface Evidence {
  /** Its broker that the report is about. */
  readonly brokerId: BrokerId
  readonly leaderId: BrokerId
  readonly waitMs: number
  /** The duration of the slow broker's syncs at that time. */
  readonly syncMs: number
  /** The broker was out already, so the leader has measured a wait that its commits were spared. */
  readonly wasOut: boolean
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
  /** Only the leaders that report one. */
  readonly #backlogs = new Map<BrokerId, readonly ReportedBacklog[]>()
  /** For how long each broker has been reported, less the time in which it has not. */
  readonly #reportedMs = new Map<BrokerId, number>()
  #reportedLast: ReadonlySet<BrokerId> = new Set()
  #lookedMs = 0
  /** By machine. */
  readonly #evidence = new Map<string, Evidence>()
  /** Also those that have ended within `relapseWithinMs`. */
  readonly #probations = new Map<BrokerId, Probation>()

  reported(leaderId: BrokerId, reports: readonly Report[], backlogs: readonly ReportedBacklog[]): void {
    if (reports.length > 0) this.#reports.set(leaderId, reports)
    else this.#reports.delete(leaderId)
    if (backlogs.length > 0) this.#backlogs.set(leaderId, backlogs)
    else this.#backlogs.delete(leaderId)
  }

  /** The sum over the running leaders. Undefined: none reports that the broker is out of sync. */
  backlogOf({ brokers }: MetadataImage, brokerId: BrokerId): Backlog | undefined {
    const parts = [...this.#backlogs].flatMap(([leaderId, backlogs]) =>
      brokers.get(leaderId)?.fenced === false ? backlogs.filter((each) => each.brokerId === brokerId) : [],
    )
    if (parts.length === 0) return undefined
    const sum = (field: "records" | "bytes" | "bytesPerSecond"): number =>
      parts.reduce((total, part) => total + part[field], 0)
    const isNeeded = parts.some((part) => part.isNeeded)
    return { records: sum("records"), bytes: sum("bytes"), bytesPerSecond: sum("bytesPerSecond"), isNeeded }
  }

  /**
   * Returns a link for each report that counts. Both its ends are the slow broker if it reports itself, or if its
   * disk explains the wait.
   * `patienceMs`: the least wait that counts for a broker, because the controller is late itself.
   */
  links(
    image: MetadataImage,
    sessions: BrokerSessions,
    nowMs: number,
    patienceMs: (brokerId: BrokerId) => number,
  ): Link[] {
    const links: Link[] = []
    const reported = new Set<BrokerId>()
    this.#passTime(nowMs)
    this.#evidence.clear()
    const { brokers } = image
    const machines = machinesIn(image)
    let paces: MachinePaces | undefined
    for (const [leaderId, reports] of this.#reports) {
      if (brokers.get(leaderId)?.fenced !== false || sessions.isQuiet(leaderId, nowMs)) {
        this.#reports.delete(leaderId)
        continue
      }
      for (const { brokerId, brokerEpoch, waitMs } of reports) {
        if (brokers.get(brokerId)?.brokerEpoch !== brokerEpoch) continue
        paces ??= sessions.machinePaces(image, nowMs)
        const { syncMs, graceMs } = paces.of(brokerId)
        const isLocal = brokerId === leaderId || syncMs >= Math.max(slowWaitMsMin, waitMs / 4)
        if (waitMs < Math.max((isLocal ? slowWaitMsMin : distanceMs) + graceMs, patienceMs(brokerId))) continue
        if (!paces.areOthersFaster(brokerId, waitMs, "most")) continue
        reported.add(brokerId)
        const isOut = (this.#probations.get(brokerId)?.untilMs ?? 0) > nowMs
        const wasOut = isOut || sessions.stuck().has(brokerId)
        if (waitMs < urgentMs && !isOut && (this.#reportedMs.get(brokerId) ?? 0) < persistentMs) continue
        const link: Link = [brokerId, isLocal ? brokerId : leaderId]
        links.push(link)
        for (const end of link) {
          if (waitMs <= (this.#evidence.get(machines.of(end))?.waitMs ?? 0)) continue
          const evidence = { brokerId: end, leaderId, waitMs, syncMs: paces.of(end).syncMs, wasOut }
          this.#evidence.set(machines.of(end), evidence)
        }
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
  judged(image: MetadataImage, atFault: ReadonlySet<BrokerId>, nowMs: number): BrokerId[] {
    const { brokers } = image
    const machines = machinesIn(image)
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
      probation.evidence = this.#evidence.get(machines.of(brokerId)) ?? probation.evidence
    }
    // A machine that is well by now makes room for one that is not.
    const out = this.onProbation(nowMs)
    if (new Set(Array.from(out.keys(), machines.of)).size > machines.count / 2)
      for (const [id, probation] of out) if (!atFault.has(id)) probation.untilMs = nowMs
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
