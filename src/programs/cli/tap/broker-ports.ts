/**
 * Opens a local port for each broker, so that clients reach every broker through the tap.
 *
 * The first broker has the port given with --listen, the others have the next free ports after it, or any free port if
 * many of these are in use. A broker keeps its port as long as the tap runs. If no port can be opened for a broker,
 * clients connect to it directly, without the tap.
 */
import { type Connection, type Listener, type Network, NetworkError } from "../../../core/env/env.js"
import type { PeerAddress } from "../../../core/net/peer.js"

/** Maximum number of brokers that get a port. */
export const brokersMax = 1000
/** Number of ports tried for a broker. If other programs use all of them, the system chooses a free port. */
const portsTriedMax = 20

export const addressText = ({ host, port }: PeerAddress): string => `${host.includes(":") ? `[${host}]` : host}:${port}`

export class BrokerPorts {
  readonly #local = new Map<string, Promise<PeerAddress | undefined>>()
  readonly #listeners: Listener[] = []
  /**
   * Addresses of the tap's own ports. A response contains them if the brokers are configured to be reached through the
   * tap.
   */
  readonly #own = new Set<string>()
  #next: number

  /** `accept` is called when a client connects to the port of a broker. */
  constructor(
    private readonly network: Network,
    private readonly first: PeerAddress,
    private readonly accept: (client: Connection, broker: PeerAddress) => void,
    private readonly say: (line: string) => void,
  ) {
    this.#next = first.port
  }

  /** Opens the first port, for this broker. Errors: NetworkError. */
  async open(broker: PeerAddress): Promise<PeerAddress> {
    const local = await this.#listen(broker, this.first.port)
    this.#local.set(addressText(broker), Promise.resolve(local))
    return local
  }

  /**
   * Returns the address at which clients reach this broker through the tap. Undefined: clients must use the broker's
   * own address, because it has no port here or already is an address of the tap.
   */
  async localOf(broker: PeerAddress): Promise<PeerAddress | undefined> {
    const name = addressText(broker)
    if (this.#own.has(name)) return undefined
    let local = this.#local.get(name)
    if (local === undefined) {
      if (this.#local.size >= brokersMax) return undefined
      local = this.#openNext(broker)
      this.#local.set(name, local)
    }
    return local
  }

  async #openNext(broker: PeerAddress): Promise<PeerAddress | undefined> {
    try {
      const local = await this.#listenNext(broker)
      this.say(`${addressText(local)} is ${addressText(broker)}`)
      return local
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error
      this.say(
        `clients connect to ${addressText(broker)} without the tap, which has no free port for it (${error.code})`,
      )
      return undefined
    }
  }

  async #listenNext(broker: PeerAddress): Promise<PeerAddress> {
    for (let tried = 0; this.first.port > 0 && tried < portsTriedMax && this.#next < 65535; tried++) {
      try {
        return await this.#listen(broker, ++this.#next)
      } catch (error) {
        if (!(error instanceof NetworkError) || error.code !== "EADDRINUSE") throw error
      }
    }
    return this.#listen(broker, 0)
  }

  async #listen(broker: PeerAddress, port: number): Promise<PeerAddress> {
    const { host } = this.first
    const listener = await this.network.listen({ host, port }, (client) => this.accept(client, broker))
    this.#listeners.push(listener)
    const local = { host, port: listener.port }
    this.#own.add(addressText(local))
    return local
  }

  async close(): Promise<void> {
    await Promise.all(this.#listeners.map((listener) => listener.close()))
  }
}
