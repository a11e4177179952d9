/**
 * Copies the bytes of a socket's stream to a `Receiver` (`env.ts`).
 *
 * A paused stream can still deliver the rest of its last read. These bytes are held until `resume`, and the socket
 * reads again only when all of them are delivered.
 */
import type { Socket } from "node:net"
import type { Receiver } from "../env.js"

export class StreamReader {
  readonly #socket: Socket
  readonly #held: (Buffer | "end")[] = []
  #receiver: Receiver | undefined
  #paused = false

  /** The owner passes the socket's bytes to `arrived`. `ended` is called after the receiver has got the end. */
  constructor(
    socket: Socket,
    private readonly ended: () => void,
  ) {
    this.#socket = socket
    if (socket.readableEnded) this.#held.push("end")
    socket.on("end", () => {
      this.#held.push("end")
      this.#deliverHeld()
    })
  }

  start(receiver: Receiver): void {
    this.#receiver = receiver
    if (!this.#paused) this.resume()
  }

  /** The socket is paused when its next bytes arrive. Most pauses end before that. */
  pause(): void {
    this.#paused = true
  }

  resume(): void {
    this.#paused = false
    if (this.#held.length > 0 || this.#socket.isPaused()) process.nextTick(() => this.#deliverHeld())
  }

  get #isReceiving(): boolean {
    return this.#receiver !== undefined && !this.#paused && !this.#socket.destroyed
  }

  arrived(bytes: Buffer): void {
    const count = this.#held.length === 0 ? this.#deliver(bytes) : 0
    if (count === bytes.length) return
    this.#held.push(Buffer.from(bytes.subarray(count)))
    this.#socket.pause()
  }

  /** Returns the number of bytes that the receiver has taken. */
  #deliver(bytes: Buffer): number {
    let at = 0
    while (at < bytes.length && this.#isReceiving) {
      const count = bytes.copy(this.#receiver!.buffer(), 0, at)
      at += count
      this.#receiver!.received(count)
    }
    return at
  }

  #deliverHeld(): void {
    while (this.#isReceiving) {
      const next = this.#held.shift()
      if (next === undefined) {
        this.#socket.resume()
        return
      }
      if (next === "end") {
        this.#receiver!.ended()
        this.ended()
        return
      }
      const count = this.#deliver(next)
      if (count < next.length) this.#held.unshift(next.subarray(count))
    }
  }
}
