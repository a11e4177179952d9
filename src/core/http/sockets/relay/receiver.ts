/** Passes the requests of a `RelaySender` to a handler that was written for `node:http`. */
import { once } from "node:events"
import type { IncomingMessage, ServerResponse } from "node:http"
import { setTimeout } from "node:timers/promises"
import { stackOf } from "../../../base/assert.js"
import { callListener, type HttpListenerFunction } from "../server.js"
import { Outbox, type Post, sizeOf, type ToReceiver, type ToSender, unpackBytes, unpackHead } from "./messages.js"
import { RelayedRequest, RelayedResponse } from "./streams.js"

/** Size of the messages after which the receiver sends an acknowledgement. */
const unconfirmedBytesMax = 1 << 20

interface Exchange {
  readonly request: RelayedRequest
  readonly response: RelayedResponse
}

export class RelayReceiver {
  readonly #exchanges = new Map<number, Exchange>()
  readonly #outbox: Outbox<ToSender>
  #unconfirmedBytes = 0

  constructor(
    private readonly listener: HttpListenerFunction,
    post: Post<ToSender>,
  ) {
    this.#outbox = new Outbox(post)
  }

  receive(messages: readonly ToReceiver[]): void {
    for (const message of messages) {
      this.#unconfirmedBytes += sizeOf(message)
      if (message[0] === "request") this.#begin(message[1], message[2])
      else this.#apply(message)
    }
    if (this.#unconfirmedBytes < unconfirmedBytesMax) return
    this.#outbox.add(["received", this.#unconfirmedBytes])
    this.#unconfirmedBytes = 0
  }

  #begin(id: number, head: string): void {
    const request = new RelayedRequest(id, unpackHead(head), this.#outbox)
    const response = new RelayedResponse(id, this.#outbox)
    this.#exchanges.set(id, { request, response })
    response.on("close", () => {
      if (request.complete) this.#exchanges.delete(id)
      // As in Node, an unread body is discarded, so that the next request can follow.
      if (request.readableFlowing === null) request.resume()
    })
    callListener(this.listener, request as unknown as IncomingMessage, response as unknown as ServerResponse, (error) =>
      this.#outbox.add(["failed", id, stackOf(error)]),
    )
  }

  #apply([kind, id, bytes]: ToReceiver): void {
    const exchange = this.#exchanges.get(id)
    if (exchange === undefined) return
    const { request, response } = exchange
    switch (kind) {
      case "body":
        request.add(unpackBytes(bytes))
        break
      case "end":
        request.finish()
        if (response.destroyed) this.#exchanges.delete(id)
        break
      case "written":
        response.written()
        break
      case "gone":
        this.#exchanges.delete(id)
        // The handler first reads what has arrived before.
        setImmediate(() => {
          request.destroy()
          response.destroy()
        })
    }
  }

  /** Waits until all responses are sent to the other thread, or until `waitMs` have passed. */
  async finish(waitMs: number): Promise<void> {
    const open = [...this.#exchanges.values()].filter(({ response }) => !response.destroyed)
    await Promise.race([Promise.all(open.map(({ response }) => once(response, "close"))), setTimeout(waitMs)])
    this.#outbox.flush()
  }
}
