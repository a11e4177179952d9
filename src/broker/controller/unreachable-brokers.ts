/**
 * Finds brokers whose machine has lost its power or its network, before their sessions end.
 *
 * The kernel accepts connections for a process that is busy or paused, so such a broker keeps its whole session. A
 * broker is unreachable if its heartbeat is missing and its address answers none of several attempts to connect. Each
 * attempt counts only if other brokers, the witnesses, answer at the same time in two places (racks or machines).
 * Otherwise a short fault of the network around the controller's own place would fence all brokers outside it.
 */
import type { BrokerId } from "../../core/base/ids.js"
import { probingShare } from "../../core/config/timing-checks.js"
import type { Env, Timer } from "../../core/env/env.js"
import { pause } from "../../core/env/waiting.js"
import type { BrokerRegistration, MetadataImage } from "../metadata/image.js"
import { machineOf } from "../metadata/machines.js"
import type { ProbeResult } from "./probe.js"
import type { BrokerSessions } from "./rules/broker-sessions.js"

/** TCP repeats a lost first packet only after a second, so each attempt is a new connection. */
export const attemptsPerCheck = 3
/** The controller's own node counts as an answer if it is a broker. One more place is asked, as one may fail too. */
const placesNeeded = 2
const placesAsked = placesNeeded + 1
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
    const { env, probe, found } = this.options
    this.#checked.set(broker.brokerId, sinceMs)
    let hasAnswered = false
    let witnessed = 0
    const isSuspect = (): boolean =>
      !this.#isStopped &&
      !hasAnswered &&
      this.#others().some((each) => isSameProcess(each.broker, broker) && each.sinceMs === sinceMs)
    for (let attempt = 0; attempt < attemptsPerCheck && isSuspect(); attempt++) {
      const { witnesses, needed } = this.#witnessesFor(broker)
      if (witnesses.length < needed) return
      let answers = 0
      void probe(broker).then((result) => (hasAnswered ||= result !== "unreachable"))
      for (const witness of witnesses)
        void probe(witness).then((result) => {
          if (result !== "unreachable" && ++answers === needed) witnessed++
        })
      await pause(env.timers, this.#probingMs / attemptsPerCheck)
      // After a long turn of the event loop, timers run before sockets are read.
      await new Promise<void>((resolve) => env.timers.soon(resolve))
    }
    if (witnessed === attemptsPerCheck && isSuspect()) found(broker)
  }

  /**
   * The broker that was heard last in each of a few places, and how many of them must answer. Those that may have
   * failed together with the suspect come last.
   */
  #witnessesFor(suspect: BrokerRegistration): { witnesses: BrokerRegistration[]; needed: number } {
    const { brokers } = this.options.image()
    const racks = new Set([...brokers.values()].flatMap(({ rack }) => rack ?? []))
    const placeOf = (broker: BrokerRegistration): Place => (racks.size > 1 ? broker.rack : null) ?? machineOf(broker)
    const nearness = (broker: BrokerRegistration): number =>
      Number(placeOf(broker) === placeOf(suspect)) + Number(machineOf(broker) === machineOf(suspect))
    const candidates = this.#others()
      .filter(({ broker }) => broker.brokerId !== suspect.brokerId)
      .sort((a, b) => nearness(a.broker) - nearness(b.broker) || b.sinceMs - a.sinceMs)
    const own = brokers.get(this.options.nodeId)
    const places = new Set<Place>(own === undefined ? [] : [placeOf(own)])
    const needed = placesNeeded - places.size
    const witnesses: BrokerRegistration[] = []
    for (const { broker } of candidates) {
      if (places.size === placesAsked) break
      if (!places.has(placeOf(broker))) witnesses.push(broker)
      places.add(placeOf(broker))
    }
    return { witnesses, needed }
  }
}

/** A rack if the cluster has several, otherwise a machine. */
type Place = string

const isSameProcess = (a: BrokerRegistration, b: BrokerRegistration): boolean =>
  a.brokerId === b.brokerId && a.brokerEpoch === b.brokerEpoch
