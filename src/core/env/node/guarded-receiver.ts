/**
 * Passes the exceptions of a `Receiver` (`env.ts`) to its method `failed`.
 *
 * Node.js calls a receiver directly from its event loop, where an exception would end the process.
 */
import type { NetworkError, Receiver } from "../env.js"

const discardedBytes = 1024

export class GuardedReceiver implements Receiver {
  /** A receiver that has thrown gets no further bytes. */
  #hasFailed = false

  constructor(private readonly receiver: Receiver) {}

  buffer(): Uint8Array {
    try {
      if (!this.#hasFailed) return this.receiver.buffer()
    } catch (error) {
      this.failed(error)
    }
    return new Uint8Array(discardedBytes)
  }

  received(count: number): void {
    try {
      if (!this.#hasFailed) this.receiver.received(count)
    } catch (error) {
      this.failed(error)
    }
  }

  ended(): void {
    try {
      this.receiver.ended()
    } catch (error) {
      this.failed(error)
    }
  }

  closed(reason?: NetworkError): void {
    try {
      this.receiver.closed(reason)
    } catch (error) {
      this.failed(error)
    }
  }

  /** Throws the error again if the receiver does not take it. */
  failed(error: unknown): void {
    if (this.receiver.failed === undefined) throw error
    this.#hasFailed = true
    this.receiver.failed(error)
  }
}
