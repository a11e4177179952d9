/**
 * Finds brokers whose machine has lost its power or its network, before their sessions end.
 *
 * The kernel accepts connections for a process that is busy or paused, so such a broker keeps its whole session. A
 * broker is unreachable if its heartbeat is missing and its address answers none of several attempts to connect. Each
 * attempt counts only if another broker, the witness, answers at the same time. Otherwise a short fault of the
 * controller's own network would fence all brokers.
 */
import type { BrokerId } from "../base/ids.js"
import { probingShare } from "../config/timing-checks.js"
import type { Env, Timer } from "../env/env.js"
import type { BrokerRegistration, MetadataImage } from "../metadata/image.js"
import type { ProbeResult } from "./probe.js"
import type { BrokerSessions } from "./rules/broker-sessions.js"

/** TCP repeats a lost first packet only after a second, so each attempt is a new connection. */
export const attemptsPerCheck = 3
/** Shortest time between two searches for missing heartbeats. */
const searchMsMin = 20

export interface UnreachableBrokersOptions {
  readonly env: Pick<Env, "clock" | "timers">
  readonly nodeId: BrokerId
  /** `ottla.broker.unreachable.timeout.ms` */
  readonly timeoutMs: number
  readonly sessions: BrokerSessions
  readonly image: () => MetadataImage
  readonly probe: (broker: BrokerRegistration) => Promise<ProbeResult>
  /** Whether this process is late itself. Then only sessions count. */
  readonly isLate: () => boolean
  readonly found: (broker: BrokerRegistration) => void
}

/** One instance belongs to one leadership of the controller. */
export class UnreachableBrokers {
  /** The last contact with each broker when it was checked. One silence is checked once. */
  readonly #checked = new Map<BrokerId, number>()
  readonly #probingMs: number
  #timer: Timer | undefined
  #isStopped = false

  constructor(private readonly options: UnreachableBrokersOptions) {
    this.#probingMs = options.timeoutMs * probingShare
  }

  /** To be called at the start, and after each heartbeat. */
  watch(): void {
    if (this.#timer === undefined) this.#search()
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
  }

  /** The active brokers on other nodes, with the time since when each could have sent a heartbeat. */
  #others(): { readonly broker: BrokerRegistration; readonly sinceMs: number }[] {
    const { env, image, nodeId, sessions } = this.options
    const nowMs = env.clock.monotonicMs()
    return [...image().brokers.values()]
      .filter(({ brokerId, fenced }) => !fenced && brokerId !== nodeId)
      .map((broker) => ({ broker, sinceMs: sessions.silentSinceMs(broker, nowMs) }))
  }

  #search(): void {
    this.#timer = undefined
    const others = this.#others()
    if (this.#isStopped || others.length < 2) return
    const { env, timeoutMs } = this.options
    const nowMs = env.clock.monotonicMs()
    let delayMs = timeoutMs - this.#probingMs
    for (const { broker, sinceMs } of others) {
      const leftMs = sinceMs + timeoutMs - this.#probingMs - nowMs
      if (leftMs > 0) delayMs = Math.min(delayMs, leftMs)
      else if (this.#checked.get(broker.brokerId) !== sinceMs) void this.#check(broker, sinceMs)
    }
    this.#timer = env.timers.after(Math.max(searchMsMin, Math.ceil(delayMs)), () => this.#search())
  }

  async #check(broker: BrokerRegistration, sinceMs: number): Promise<void> {
    const { env, probe, isLate, found } = this.options
    this.#checked.set(broker.brokerId, sinceMs)
    let hasAnswered = false
    let witnessed = 0
    const isSuspect = (): boolean =>
      !this.#isStopped &&
      !hasAnswered &&
      this.#others().some((each) => isSameProcess(each.broker, broker) && each.sinceMs === sinceMs)
    for (let attempt = 0; attempt < attemptsPerCheck && isSuspect(); attempt++) {
      const witness = this.#witnessFor(broker)
      if (witness === undefined) return
      void probe(broker).then((result) => (hasAnswered ||= result !== "unreachable"))
      void probe(witness).then((result) => (witnessed += result === "unreachable" ? 0 : 1))
      await new Promise<void>((resolve) => env.timers.after(this.#probingMs / attemptsPerCheck, resolve))
      // After a long turn of the event loop, timers run before sockets are read.
      await new Promise<void>((resolve) => env.timers.soon(resolve))
    }
    if (witnessed === attemptsPerCheck && isSuspect() && !isLate()) found(broker)
  }

  /** The other broker that was heard last. */
  #witnessFor({ brokerId }: BrokerRegistration): BrokerRegistration | undefined {
    const others = this.#others().filter(({ broker }) => broker.brokerId !== brokerId)
    return others.sort((a, b) => b.sinceMs - a.sinceMs)[0]?.broker
  }
}

const isSameProcess = (a: BrokerRegistration, b: BrokerRegistration): boolean =>
  a.brokerId === b.brokerId && a.brokerEpoch === b.brokerEpoch
