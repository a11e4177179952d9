/**
 * Limits the connections of an HTTP server, and keeps probes working at the limit.
 *
 * A connection above the limit may send one request. A probe gets its response, and any other request a refusal.
 */
import type { IncomingMessage } from "node:http"
import type { Socket } from "node:net"
import { httpConnectionsPerListener } from "../../config/budget-sizes.js"

/** A proxy may send the origin before the path. */
export const probeTarget = /^(?:https?:\/\/[^/?#]+)?(?:\/v1)?\/(healthz|readyz|metrics)(?:[?#]|$)/

/** Connections above the limit with a probe, and again for all others. A new one replaces the oldest. */
export const spareConnectionsMax = 24

/** With TLS, a request has another socket object than its connection. */
const keyOf = (socket: Socket): string => `${socket.remoteAddress} ${socket.remotePort} ${socket.localPort}`

export class HttpConnections {
  #open = 0
  readonly #spare = new Map<string, Socket>()
  readonly #probing = new Map<string, Socket>()

  constructor(
    readonly max: number = httpConnectionsPerListener,
    private readonly refused: (address: string) => void = () => {},
  ) {}

  get open(): number {
    return this.#open
  }

  accept(socket: Socket): void {
    if (this.#open >= this.max) this.#join(this.#spare, socket)
    else {
      this.#open++
      socket.once("close", () => this.#open--)
    }
  }

  /** "last": the connection must end after the response. */
  admit({ socket, url = "" }: IncomingMessage): "served" | "last" | "refused" {
    if (this.#spare.size + this.#probing.size === 0) return "served"
    const key = keyOf(socket)
    const spare = this.#spare.get(key)
    if (spare === undefined) return this.#probing.has(key) ? "refused" : "served"
    if (!probeTarget.test(url)) {
      this.refused(socket.remoteAddress ?? "")
      return "refused"
    }
    this.#spare.delete(key)
    this.#join(this.#probing, spare)
    return "last"
  }

  #join(group: Map<string, Socket>, socket: Socket): void {
    if (socket.remoteAddress === undefined) return void socket.destroy()
    if (group.size >= spareConnectionsMax) {
      const [key, oldest] = group.entries().next().value!
      group.delete(key)
      this.refused(oldest.remoteAddress ?? "")
      oldest.destroy()
    }
    const key = keyOf(socket)
    group.set(key, socket)
    socket.once("close", () => group.delete(key))
  }
}
