/**
 * Spreads the later steps of a server's handshakes over the turns of the event loop.
 *
 * OpenSSL runs a step as soon as a socket has read its bytes. If the server has asked for another key share, the second
 * step has most of the work. So when several handshakes have had a step in one turn, the others stop reading until they
 * get their turn. A silent client only passes through that queue, and holds no place.
 */
import type { TLSSocket } from "node:tls"
import { handleOf } from "./internals.js"

/** Undefined: the work may run now. */
export type Turn = () => Promise<void> | undefined

export const stepsPerTurnMax = 3

/** The original function: a test may replace the global later. */
const inNextTurn = setImmediate

export class HandshakeBursts {
  readonly #reading = new Map<TLSSocket, Turn>()
  /** Those with a step in this turn. */
  readonly #stepped = new Set<TLSSocket>()

  /** Watches the socket until its handshake has ended. */
  add(socket: TLSSocket, turn: Turn): TLSSocket {
    const step = (): void => this.#step(socket)
    const ended = (): void => {
      socket.off("keylog", step).off("close", ended)
      this.#reading.delete(socket)
    }
    this.#reading.set(socket, turn)
    // New keys are the only sign of a step before the last one.
    return socket.on("keylog", step).once("secure", step).once("secure", ended).on("close", ended)
  }

  #step(socket: TLSSocket): void {
    if (this.#stepped.size === 0) inNextTurn(() => this.#stepped.clear())
    if (this.#stepped.add(socket).size < stepsPerTurnMax) return
    for (const [other, turn] of this.#reading) {
      if (this.#stepped.has(other)) continue
      const wait = turn()
      if (wait === undefined) return
      this.#reading.delete(other)
      handleOf(other)?.readStop()
      void wait.then(() => this.#resume(other, turn))
    }
  }

  #resume(socket: TLSSocket, turn: Turn): void {
    if (socket.destroyed) return
    if (socket.getPeerFinished() === undefined) this.#reading.set(socket, turn)
    const handle = handleOf(socket)
    if (handle?.reading) handle.readStart()
  }
}
