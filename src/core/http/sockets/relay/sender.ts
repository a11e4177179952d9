/** Sends the requests of an HTTP server to a `RelayReceiver` in another thread, and writes its responses. */
import type { IncomingMessage, ServerResponse } from "node:http"
import type { Socket } from "node:net"
import type { InternalErrors } from "../../../observe/internal-errors.js"
import {
  Outbox,
  packBytes,
  packHead,
  type Post,
  sizeOf,
  type ToReceiver,
  type ToSender,
  unpackBytes,
  unreadBodyBytesMax,
} from "./messages.js"

/** Size of the messages that wait for a busy thread, above which it gets no new request. */
export const backlogBytesMax = 64 << 20

/** It lasts until both its request and its response are complete, or until its connection ends. */
interface Exchange {
  readonly incoming: IncomingMessage
  readonly outgoing: ServerResponse
  readonly socket: Socket
  unreadBytes: number
}

export class RelaySender {
  readonly #exchanges = new Map<number, Exchange>()
  readonly #idsBySocket = new WeakMap<Socket, Set<number>>()
  readonly #outbox: Outbox<ToReceiver>
  #nextId = 0
  #backlogBytes = 0

  constructor(
    private readonly internalErrors: InternalErrors,
    post: Post<ToReceiver>,
  ) {
    this.#outbox = new Outbox(post)
  }

  get hasRoom(): boolean {
    return this.#backlogBytes < backlogBytesMax
  }

  relay(incoming: IncomingMessage, outgoing: ServerResponse): void {
    const { method = "", url = "", rawHeaders, socket } = incoming
    if (socket.destroyed) return
    const id = this.#nextId++
    const exchange: Exchange = { incoming, outgoing, socket, unreadBytes: 0 }
    this.#exchanges.set(id, exchange)
    this.#idsOf(socket).add(id)
    const head = packHead({ method, url, rawHeaders, address: socket.remoteAddress, hasTls: "encrypted" in socket })
    this.#send(["request", id, head])
    incoming.on("data", (bytes: Buffer) => {
      this.#send(["body", id, packBytes(bytes)])
      exchange.unreadBytes += bytes.length
      if (exchange.unreadBytes >= unreadBodyBytesMax) incoming.pause()
    })
    incoming.on("end", () => {
      this.#send(["end", id])
      this.#forgetIfComplete(id, exchange)
    })
  }

  /** Only the socket reports its end in all cases, also for pipelined requests and after an early response. */
  #idsOf(socket: Socket): Set<number> {
    const known = this.#idsBySocket.get(socket)
    if (known !== undefined) return known
    const ids = new Set<number>()
    this.#idsBySocket.set(socket, ids)
    socket.once("close", () => {
      for (const id of ids) if (this.#exchanges.delete(id)) this.#send(["gone", id])
    })
    return ids
  }

  #send(message: ToReceiver): void {
    this.#backlogBytes += sizeOf(message)
    this.#outbox.add(message, message[2])
  }

  #forgetIfComplete(id: number, { incoming, outgoing, socket }: Exchange): void {
    if (!incoming.readableEnded || !outgoing.writableEnded) return
    this.#exchanges.delete(id)
    this.#idsOf(socket).delete(id)
  }

  receive(messages: readonly ToSender[]): void {
    for (const message of messages) {
      if (message[0] === "received") {
        this.#backlogBytes -= message[1]
        continue
      }
      const exchange = this.#exchanges.get(message[1])
      if (message[0] === "failed") this.#failed(message[2], exchange)
      if (exchange === undefined) continue
      try {
        this.#apply(message, exchange)
        this.#forgetIfComplete(message[1], exchange)
      } catch (error) {
        // For example, Node refuses an invalid header.
        this.#failed(error, exchange)
      }
    }
  }

  #failed(error: unknown, exchange: Exchange | undefined): void {
    this.internalErrors.report(error, { address: exchange?.socket.remoteAddress })
    exchange?.socket.destroy()
  }

  #apply(message: ToSender, exchange: Exchange): void {
    const { incoming, outgoing, socket } = exchange
    switch (message[0]) {
      case "response":
        outgoing.writeHead(message[2], message[3]).end(message[4])
        break
      case "head":
        outgoing.writeHead(message[2], message[3]).flushHeaders()
        break
      case "write":
        outgoing.write(unpackBytes(message[2]), (error) => {
          if (!error && !socket.destroyed) this.#send(["written", message[1]])
        })
        break
      case "read":
        exchange.unreadBytes -= message[2]
        if (exchange.unreadBytes < unreadBodyBytesMax) incoming.resume()
        break
      case "end":
        outgoing.end()
        break
      case "close":
        socket.destroySoon()
        break
      case "destroy":
        socket.destroy()
    }
  }

  flush(): void {
    this.#outbox.flush()
  }

  /** The other thread has ended. The results of its requests are unknown, so their connections end too. */
  abort(): void {
    for (const { socket } of this.#exchanges.values()) socket.destroy()
    this.#exchanges.clear()
  }
}
