/**
 * Stores what the active controller learns from the heartbeats of each broker, and finds brokers whose session has
 * expired or that are stuck.
 *
 * It knows the time of the last contact, the broker's metadata offset, and whether the broker is demoted because
 * it was stuck. This state is in no log, and a new controller gives most brokers a full session. Times are monotonic.
 */
import type { BrokerEpoch, BrokerId, Offset } from "../../../core/base/ids.js"
import type { BrokerRegistration, MetadataImage } from "../../metadata/image.js"

interface Session {
  readonly brokerEpoch: BrokerEpoch
  lastContactMs: number
  /** How long this process was paused since the last contact. */
  forgivenMs: number
  /** Heartbeats that this controller has not answered yet. Meanwhile the broker sends no further one. */
  unanswered: number
  /** The longest recent pause that the broker reported, and the time of the report. */
  stalledMs: number
  stalledAtMs: number
  /** Whether this controller has received a heartbeat of the broker, and the connection is still open. */
  isConnected: boolean
  metadataOffset: Offset
  shutdownOffset: Offset | undefined
  /** Duration of a sync on this broker, as last reported. */
  syncMs: number
  /** Time since when every report of the broker was slower than those of the others. */
  slowSinceMs: number | undefined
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

/** A disk is slow if a sync takes `slowFactor` times as long as on most other brokers, and `slowByMs` more. */
export const slowFactor = 4
export const slowByMs = 80
/** A broker was paused alone if its pause is this many times as long as those of the others. */
export const stallFactor = 4
/** A broker whose disk is slow for this long without a break is demoted. */
export const slowForMs = 2000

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

  /**
   * Stores how long a broker was paused. True: so long that it should hand over its leaderships, and much longer than
   * most others recently. If all share a slow machine or disk, no other broker is a better leader.
   */
  stallReported(brokerId: BrokerId, stalledMs: number, handOverMs: number, nowMs: number): boolean {
    const session = this.#sessions.get(brokerId)
    if (session === undefined) return false
    const lately = ({ stalledMs: ms, stalledAtMs }: Session) =>
      nowMs - stalledAtMs <= this.timing.sessionTimeoutMs ? ms : 0
    if (stalledMs >= lately(session)) Object.assign(session, { stalledMs, stalledAtMs: nowMs })
    if (stalledMs < handOverMs) return false
    const others: number[] = []
    for (const [id, other] of this.#sessions)
      if (id !== brokerId && other.lastContactMs + this.timing.sessionTimeoutMs >= nowMs) others.push(lately(other))
    // Of two others the better one counts, because it can take over.
    const usualMs = others.sort((a, b) => a - b)[(others.length - 1) >> 1] ?? 0
    return stalledMs >= stallFactor * usualMs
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
    const session = this.#sessions.get(brokerId)
    if (session === undefined) return
    this.#demotedUntilMs.delete(brokerId)
    session.slowSinceMs = undefined
  }

  /**
   * Stores the sync time that a heartbeat reports. True: the disk has been slower than those of the others for a while.
   */
  diskReported(brokerId: BrokerId, syncMs: number, nowMs: number): boolean {
    const session = this.#sessions.get(brokerId)
    if (session === undefined) return false
    session.syncMs = syncMs
    if (syncMs >= this.timing.handOverStallMs) this.#stuck.add(brokerId)
    else this.#stuck.delete(brokerId)
    const isSlow = syncMs >= slowByMs && this.#isSlowerThanOthers(brokerId, syncMs, nowMs)
    session.slowSinceMs = isSlow ? (session.slowSinceMs ?? nowMs) : undefined
    return isSlow && nowMs - session.slowSinceMs! >= slowForMs
  }

  #isSlowerThanOthers(brokerId: BrokerId, syncMs: number, nowMs: number): boolean {
    const others: number[] = []
    for (const [id, other] of this.#sessions)
      if (id !== brokerId && other.lastContactMs + this.timing.sessionTimeoutMs >= nowMs) others.push(other.syncMs)
    const usualMs = others.sort((a, b) => a - b)[others.length >> 1]
    return usualMs !== undefined && syncMs >= slowByMs + slowFactor * usualMs
  }

  /** Brokers whose disk has completed nothing for `handOverStallMs`. */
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
      stalledMs: 0,
      stalledAtMs: Number.NEGATIVE_INFINITY,
      isConnected: false,
      metadataOffset: -1,
      shutdownOffset: undefined,
      syncMs: 0,
      slowSinceMs: undefined,
    }
    this.#sessions.set(brokerId, session)
    this.#stuck.delete(brokerId)
    this.#demotedUntilMs.delete(brokerId)
    return session
  }
}
