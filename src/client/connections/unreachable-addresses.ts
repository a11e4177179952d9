/**
 * Records the addresses to which requests fail, for the status of readers. Warns once of an address that a broker
 * advertises and that has never responded, which is the usual mistake with brokers in containers.
 */
import type { Clock, Logger } from "../../core/env/env.js"
import type { PeerAddress, PeerError } from "../../core/net/peer.js"

/** Shorter trouble is usual while a broker restarts. */
const lastingMs = 1_500
/** A client that needs an address tries it more often than this. */
const recentMs = 10_000

interface Trouble {
  readonly sinceMs: number
  readonly lastMs: number
  /** Starts with the address. */
  readonly problem: string
}

export const placeOf = ({ host, port }: PeerAddress): string => `${host}:${port}`

export class UnreachableAddresses {
  readonly #troubles = new Map<string, Trouble>()
  /** Those that have responded, that the program has given, or that a warning has named. */
  readonly #needNoWarning: Set<string>

  constructor(
    private readonly clock: Clock,
    private readonly bootstrap: readonly PeerAddress[],
    private readonly brokers: ReadonlyMap<number, PeerAddress>,
    private readonly log: Logger | undefined,
  ) {
    this.#needNoWarning = new Set(bootstrap.map(placeOf))
  }

  heard(place: string): void {
    if (this.#troubles.size > 0) this.#troubles.delete(place)
    this.#needNoWarning.add(place)
  }

  /** `hasWaited`: the request has failed at a time limit, so the trouble has lasted already. */
  failed(place: string, problem: string, hasWaited: boolean): void {
    const lastMs = this.clock.monotonicMs()
    const sinceMs = this.#recent(place)?.sinceMs ?? lastMs - (hasWaited ? lastingMs : 0)
    this.#troubles.set(place, { sinceMs, lastMs, problem })
    if (lastMs - sinceMs < lastingMs || this.#needNoWarning.has(place)) return
    const [id] = [...this.brokers].find(([, address]) => placeOf(address) === place) ?? []
    if (id === undefined) return
    this.#needNoWarning.add(place)
    this.log?.log(
      "warn",
      `broker ${id} advertises an address that cannot be reached. ${problem}. The bootstrap address only serves to find the brokers, so check that advertised.listeners of this broker works from here. The client keeps trying`,
    )
  }

  /** Why no broker can be used. Undefined: at least one can. */
  get outage(): string | undefined {
    const addresses = this.brokers.size > 0 ? [...this.brokers.values()] : this.bootstrap
    const troubles = addresses.map((address) => this.#recent(placeOf(address)))
    if (troubles.some((each) => each === undefined || each.lastMs - each.sinceMs < lastingMs)) return undefined
    return `no broker can be reached. ${troubles.map((each) => each!.problem).join("; ")}`
  }

  #recent(place: string): Trouble | undefined {
    const trouble = this.#troubles.get(place)
    return trouble !== undefined && this.clock.monotonicMs() - trouble.lastMs < recentMs ? trouble : undefined
  }
}

/** Explains why a request failed. The text starts with the address. */
export function describeError({ code, message }: PeerError, { host, port }: PeerAddress): string {
  const place = `${host}:${port}`
  // Messages of a connection start with the address, those of the operating system do not.
  const what = message.startsWith(`${place} `) ? `it ${message.slice(place.length + 1)}` : message
  switch (code) {
    case "refused":
      return `${place}: nothing listens there`
    case "closed":
      return `${place}: the connection was closed before a response arrived. The address may belong to a TLS listener, or not to a Kafka broker`
    case "denied":
      return message
    case "malformed":
      return `${place}: the server there is not a Kafka broker: ${what}`
    default:
      return `${place}: ${what}`
  }
}
