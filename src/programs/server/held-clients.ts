/** Lets the clients of a port wait while the process prepares its broker. The process itself can connect. */
import type { Connection, Network } from "../../core/env/env.js"

/** Further connections are closed, and their clients try again. */
const heldMax = 1000

export class HeldClients {
  readonly network: Network
  /** The functions that accept the waiting connections. Undefined after `release`. */
  #held: Map<Connection, () => void> | undefined = new Map()
  readonly #ownPorts = new Set<number>()

  constructor(inner: Network, port: number) {
    this.network = {
      listen: (address, accept) =>
        inner.listen(address, address.port === port ? (connection) => this.#arrived(connection, accept) : accept),
      prepare: (host) => inner.prepare?.(host),
      connect: async (address, signal) => {
        const connection = await inner.connect(address, signal)
        if (address.port === port) this.#admit(connection.localPort)
        return connection
      },
    }
  }

  release(): void {
    const held = [...(this.#held?.values() ?? [])]
    this.#held = undefined
    for (const accept of held) accept()
  }

  #arrived(connection: Connection, accept: (connection: Connection) => void): void {
    if (this.#held === undefined || this.#ownPorts.has(connection.remotePort)) accept(connection)
    else if (this.#held.size < heldMax) this.#held.set(connection, () => accept(connection))
    else connection.destroy()
  }

  /** Either end of a connection can be known first. */
  #admit(ownPort: number): void {
    if (this.#held === undefined) return
    this.#ownPorts.add(ownPort)
    for (const [connection, accept] of this.#held)
      if (connection.remotePort === ownPort) {
        this.#held.delete(connection)
        accept()
      }
  }
}
