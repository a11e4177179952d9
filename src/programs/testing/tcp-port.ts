/**
 * A TCP port of this machine that leads to a simulated node.
 *
 * Keeps the port number when the node restarts, because clients connect to it again. Listens only on the loopback
 * interface.
 */
import type { Connection, Listener, Network } from "../../core/env/env.js"
import type { Port } from "./cluster.js"
import type { TlsContext } from "../../core/env/tls.js"

/** Registers a call of the real world that is in flight. */
export type Track = <T>(call: Promise<T>) => Promise<T>

export interface PortTls {
  readonly context: TlsContext
  onRefused(reason: string): void
}

const host = "127.0.0.1"

export class TcpPort implements Port {
  #listener: Listener | undefined
  #accept: ((connection: Connection) => void) | undefined
  readonly #connections = new Set<Connection>()
  #closing: Promise<void> = Promise.resolve()

  private constructor(
    private readonly network: Network,
    readonly port: number,
    private readonly track: Track,
    private readonly tls: PortTls | undefined,
  ) {}

  /** `wanted` 0 chooses a free port. Errors: NetworkError. */
  static async take(network: Network, wanted: number, track: Track, tls?: PortTls): Promise<TcpPort> {
    let taken: TcpPort | undefined
    const listener = await network.listen({ host, port: wanted }, (connection) => taken!.#admit(connection))
    taken = new TcpPort(network, listener.port, track, tls)
    taken.#listener = listener
    return taken
  }

  #admit(connection: Connection): void {
    if (this.tls === undefined) {
      this.#passOn(connection)
      return
    }
    const { context, onRefused } = this.tls
    this.#connections.add(connection)
    context
      .accept(connection, "none")
      .then(
        (secure) => this.#passOn(secure),
        (error: Error) => onRefused(error.message),
      )
      .finally(() => this.forget(connection))
  }

  #passOn(connection: Connection): void {
    if (this.#accept === undefined) {
      connection.destroy()
      return
    }
    this.#connections.add(connection)
    this.#accept(connection)
  }

  get hasConnections(): boolean {
    return this.#connections.size > 0
  }

  /** Called when either side has closed the connection. */
  forget(connection: Connection): void {
    this.#connections.delete(connection)
  }

  async open(accept: (connection: Connection) => void): Promise<void> {
    this.#accept = accept
    if (this.#listener !== undefined) return
    await this.track(this.#closing)
    this.#listener = await this.track(
      this.network.listen({ host, port: this.port }, (connection) => this.#admit(connection)),
    )
  }

  stopAccepting(): Promise<void> {
    this.#accept = undefined
    const listener = this.#listener
    this.#listener = undefined
    if (listener !== undefined) this.#closing = listener.close()
    return this.#closing
  }

  close(): Promise<void> {
    for (const connection of this.#connections) connection.destroy()
    this.#connections.clear()
    return this.stopAccepting()
  }
}
