/**
 * Stores what the active controller learns from the heartbeats of each broker, and finds brokers whose session has
 * expired or that are stuck.
 *
 * It knows the time of the last contact, the broker's metadata offset, and whether the broker is demoted because
 * it was stuck. This state is in no log, and a new controller gives most brokers a full session. Times are monotonic.
 */
import type { BrokerEpoch, BrokerId, Offset } from "../../../core/base/ids.js"
import { graceMsMax } from "../../../core/base/thresholds.js"
import type { BrokerRegistration, MetadataImage } from "../../metadata/image.js"
import { machinesIn } from "../../metadata/machines.js"

interface Session {
  readonly brokerEpoch: BrokerEpoch
  lastContactMs: number
  /** How long this process was paused since the last contact. */
  forgivenMs: number
  /** Heartbeats that this controller has not answered yet. Meanwhile the broker sends no further one. */
  unanswered: number
  /** Whether this controller has received a heartbeat of the broker, and the connection is still open. */
  isConnected: boolean
  metadataOffset: Offset
  shutdownOffset: Offset | undefined
  pace: Pace
  paceReportedMs: number
}

/** What a broker has last reported about its own speed. The fields are those of BrokerHeartbeat. */
export interface Pace {
  readonly syncMs: number
  readonly stalledMs: number
  readonly graceMs: number
}

const unknownPace: Pace = { syncMs: 0, stalledMs: 0, graceMs: 0 }

export interface MachinePaces {
  /** That of the broker's machine. */
  of(brokerId: BrokerId): Pace
  /** Whether half or most of the other machines are much faster than this delay. If not, moving roles does not help. */
  areOthersFaster(brokerId: BrokerId, delayMs: number, share: "half" | "most"): boolean
}

/**
 * The brokers of a machine share its disks, so the slowest sync counts, and their loads add up. Each has its own event
 * loop, so a stall counts only if most of them have it.
 */
function paceOfMachine(paces: readonly Pace[]): Pace {
  const graces = paces.map(({ graceMs }) => graceMs)
  const sumMs = graces.reduce((sum, ms) => sum + ms)
  return {
    syncMs: Math.max(...paces.map(({ syncMs }) => syncMs)),
    stalledMs: paces.map(({ stalledMs }) => stalledMs).sort((a, b) => a - b)[(paces.length - 1) >> 1]!,
    graceMs: Math.max(...graces, Math.min(graceMsMax, sumMs)),
  }
}

export interface SessionTiming {
  readonly sessionTimeoutMs: number
  /** A broker whose disk has completed nothing for this time is stuck. */
  readonly handOverStallMs: number
  /**
   * How long a broker that was stuck leads only partitions that no other broker can lead, counted from its last report.
   */
  readonly demotionMs: number
}

/** Another machine is faster if its syncs and its stalls are this many times shorter than a delay. */
const fasterFactor = 4

/** A broker is quiet if it was silent for a session divided by this: two heartbeats of the usual four. */
export const quietParts = 2

/** How soon a node that was silent under the last controller must contact a new one. */
export const silentGraceMs = 300

export class BrokerSessions {
  readonly #sessions = new Map<BrokerId, Session>()
  /** These two are not in the sessions, because each heartbeat needs them and must not visit all brokers. */
  readonly #stuck = new Set<BrokerId>()
  readonly #demotedUntilMs = new Map<BrokerId, number>()

  constructor(private readonly timing: SessionTiming) {}

  /** Gives every active broker a full session: the last controller may have had contact a moment ago. */
  begin(image: MetadataImage, nowMs: number): void {
    this.#sessions.clear()
    this.#stuck.clear()
    this.#demotedUntilMs.clear()
    for (const { brokerId, brokerEpoch } of image.brokers.values()) this.#sessionOf(brokerId, brokerEpoch, nowMs)
  }

  /**
   * Another node had no contact with the broker for `silentMs`. The broker gets a moment to contact this controller.
   */
  wasSilent(brokerId: BrokerId, silentMs: number): void {
    const session = this.#sessions.get(brokerId)
    if (session !== undefined)
      session.lastContactMs -= Math.min(silentMs, Math.max(0, this.timing.sessionTimeoutMs - silentGraceMs))
  }

  /** Records a heartbeat, or a registration, which counts as one. */
  heard(brokerId: BrokerId, brokerEpoch: BrokerEpoch, nowMs: number, metadataOffset?: Offset): void {
    const session = this.#sessionOf(brokerId, brokerEpoch, nowMs)
    session.lastContactMs = nowMs
    session.forgivenMs = 0
    session.isConnected = true
    if (metadataOffset !== undefined) session.metadataOffset = Math.max(session.metadataOffset, metadataOffset)
  }

  /** The broker's heartbeat waits for earlier decisions, and is answered after them. */
  waits(brokerId: BrokerId, brokerEpoch: BrokerEpoch): void {
    const session = this.#sessions.get(brokerId)
    if (session?.brokerEpoch === brokerEpoch) session.unanswered++
  }

  /** The heartbeat is answered, so the broker can send the next one. */
  answered(brokerId: BrokerId, brokerEpoch: BrokerEpoch, nowMs: number): void {
    const session = this.#sessions.get(brokerId)
    if (session?.brokerEpoch !== brokerEpoch || session.unanswered === 0) return
    session.unanswered--
    session.lastContactMs = Math.max(session.lastContactMs, nowMs)
  }

  /** The connection of the broker's heartbeats was closed. */
  disconnected(brokerId: BrokerId, brokerEpoch: BrokerEpoch): void {
    const session = this.#sessions.get(brokerId)
    if (session?.brokerEpoch === brokerEpoch) session.isConnected = false
  }

  /**
   * A running broker would have contacted this controller by now: immediately after a closed connection or a change of
   * controller, otherwise at each heartbeat.
   */
  isQuiet(brokerId: BrokerId, nowMs: number): boolean {
    const session = this.#sessions.get(brokerId)
    if (session === undefined) return true
    const patienceMs = session.isConnected ? this.timing.sessionTimeoutMs / quietParts : silentGraceMs
    return nowMs - session.lastContactMs >= Math.min(patienceMs, this.timing.sessionTimeoutMs)
  }

  /** Whether a heartbeat that arrives now ends a silence of two intervals or more. */
  wasAway(brokerId: BrokerId, nowMs: number): boolean {
    return nowMs - (this.lastContactMs(brokerId) ?? nowMs) >= this.timing.sessionTimeoutMs / quietParts
  }

  lastContactMs(brokerId: BrokerId): number | undefined {
    return this.#sessions.get(brokerId)?.lastContactMs
  }

  shutdownOffset(brokerId: BrokerId): Offset | undefined {
    return this.#sessions.get(brokerId)?.shutdownOffset
  }

  /** Only the first call for each process counts: later changes moved no leadership of this broker. */
  shutsDown(brokerId: BrokerId, offset: Offset): void {
    const session = this.#sessions.get(brokerId)
    if (session !== undefined) session.shutdownOffset ??= offset
  }

  demote(brokerId: BrokerId, nowMs: number): void {
    if (this.#sessions.has(brokerId)) this.#demotedUntilMs.set(brokerId, nowMs + this.timing.demotionMs)
  }

  pardon(brokerId: BrokerId): void {
    this.#demotedUntilMs.delete(brokerId)
  }

  /** Stores what a heartbeat says about the speed of its broker. True: the broker is stuck. */
  paceReported(image: MetadataImage, brokerId: BrokerId, { syncMs, stalledMs, graceMs }: Pace, nowMs: number): boolean {
    const session = this.#sessions.get(brokerId)
    if (session === undefined) return false
    session.pace = { syncMs, stalledMs, graceMs }
    session.paceReportedMs = nowMs
    const isStuck =
      syncMs >= this.timing.handOverStallMs && this.machinePaces(image, nowMs).areOthersFaster(brokerId, syncMs, "half")
    if (isStuck) this.#stuck.add(brokerId)
    else this.#stuck.delete(brokerId)
    return isStuck
  }

  paceOf(brokerId: BrokerId): Pace {
    return this.#sessions.get(brokerId)?.pace ?? unknownPace
  }

  /** The paces of the machines whose brokers are active or send heartbeats. */
  machinePaces(image: MetadataImage, nowMs: number): MachinePaces {
    const machines = machinesIn(image)
    const paces = new Map<string, Pace>()
    for (const [name, brokers] of machines.brokersByName) {
      const reported = brokers.flatMap((broker) => this.#paceNow(broker, nowMs) ?? [])
      if (reported.length > 0) paces.set(name, paceOfMachine(reported))
    }
    return {
      of: (brokerId) => paces.get(machines.of(brokerId)) ?? this.paceOf(brokerId),
      areOthersFaster(brokerId, delayMs, share) {
        const own = machines.of(brokerId)
        let lead = 0
        for (const [name, { syncMs, stalledMs }] of paces)
          if (name !== own) lead += fasterFactor * Math.max(syncMs, stalledMs) <= delayMs ? 1 : -1
        return share === "half" ? lead >= 0 : lead > 0
      },
    }
  }

  /**
   * An active broker without a recent report counts as stalled. If all machines are overloaded, their heartbeats are
   * late, and the controller's own broker would seem to be the only slow one.
   */
  #paceNow({ brokerId, fenced }: BrokerRegistration, nowMs: number): Pace | undefined {
    const session = this.#sessions.get(brokerId)
    if (session === undefined) return undefined
    if (nowMs - session.paceReportedMs < this.timing.sessionTimeoutMs / quietParts) return session.pace
    return fenced ? undefined : { ...session.pace, stalledMs: Number.POSITIVE_INFINITY }
  }

  /** Brokers whose disk has completed nothing for `handOverStallMs`, while others work. */
  stuck(): Set<BrokerId> {
    return new Set(this.#stuck)
  }

  demoted(nowMs: number): Set<BrokerId> {
    for (const [brokerId, untilMs] of this.#demotedUntilMs) if (untilMs <= nowMs) this.#demotedUntilMs.delete(brokerId)
    return new Set(this.#demotedUntilMs.keys())
  }

  hasValidSession(image: MetadataImage, brokerId: BrokerId, nowMs: number): boolean {
    const broker = image.brokers.get(brokerId)
    const session = this.#sessions.get(brokerId)
    if (broker === undefined || broker.fenced || session?.brokerEpoch !== broker.brokerEpoch) return false
    return session.lastContactMs + this.timing.sessionTimeoutMs >= nowMs
  }

  /** Active brokers that were silent for a session and `patienceMs` more, the longest silent first. */
  expired(image: MetadataImage, nowMs: number, patienceMs = 0): BrokerId[] {
    const silent: { brokerId: BrokerId; sinceMs: number }[] = []
    for (const { brokerId, brokerEpoch, fenced } of image.brokers.values()) {
      if (fenced) continue
      const { lastContactMs: sinceMs, unanswered } = this.#sessionOf(brokerId, brokerEpoch, nowMs)
      if (unanswered === 0 && sinceMs + this.timing.sessionTimeoutMs + patienceMs < nowMs)
        silent.push({ brokerId, sinceMs })
    }
    return silent.sort((a, b) => a.sinceMs - b.sinceMs || a.brokerId - b.brokerId).map(({ brokerId }) => brokerId)
  }

  /** Since when the broker could have sent a heartbeat. */
  silentSinceMs({ brokerId, brokerEpoch }: BrokerRegistration, nowMs: number): number {
    const { lastContactMs, unanswered } = this.#sessionOf(brokerId, brokerEpoch, nowMs)
    return unanswered > 0 ? nowMs : lastContactMs
  }

  /** When the next session ends without further contact. Undefined if no broker is active. */
  nextExpiryMs(image: MetadataImage, nowMs: number): number | undefined {
    let first: number | undefined
    for (const broker of image.brokers.values()) {
      if (broker.fenced) continue
      const endMs = this.silentSinceMs(broker, nowMs) + this.timing.sessionTimeoutMs
      if (first === undefined || endMs < first) first = endMs
    }
    return first
  }

  /**
   * Does not count the time in which this process was paused, and gives every broker the same time again for a
   * heartbeat, up to a session: connections may have to be opened again. If this process is always late, a silent
   * broker gets one more session, and then its silence counts.
   */
  forgive(lostMs: number, nowMs: number): void {
    const { sessionTimeoutMs } = this.timing
    const leastMs = nowMs - sessionTimeoutMs + Math.min(lostMs, sessionTimeoutMs)
    for (const session of this.#sessions.values()) {
      if (session.forgivenMs >= sessionTimeoutMs) continue
      session.forgivenMs += lostMs
      session.lastContactMs = Math.min(nowMs, Math.max(session.lastContactMs + lostMs, leastMs))
    }
  }

  /** The lowest metadata offset that an active broker which is not stopping has reported. */
  lowestActiveOffset(image: MetadataImage): Offset {
    let lowest = Number.POSITIVE_INFINITY
    for (const { brokerId, brokerEpoch, fenced, inControlledShutdown } of image.brokers.values()) {
      if (fenced || inControlledShutdown) continue
      const session = this.#sessions.get(brokerId)
      lowest = Math.min(lowest, session?.brokerEpoch === brokerEpoch ? session.metadataOffset : -1)
    }
    return lowest
  }

  #sessionOf(brokerId: BrokerId, brokerEpoch: BrokerEpoch, nowMs: number): Session {
    const known = this.#sessions.get(brokerId)
    if (known?.brokerEpoch === brokerEpoch) return known
    const session: Session = {
      brokerEpoch,
      lastContactMs: nowMs,
      forgivenMs: 0,
      unanswered: 0,
      isConnected: false,
      metadataOffset: -1,
      shutdownOffset: undefined,
      pace: unknownPace,
      paceReportedMs: Number.NEGATIVE_INFINITY,
    }
    this.#sessions.set(brokerId, session)
    this.#stuck.delete(brokerId)
    this.#demotedUntilMs.delete(brokerId)
    return session
  }
}
