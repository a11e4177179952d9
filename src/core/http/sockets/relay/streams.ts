/**
 * Represents a request and a response whose socket is in another thread.
 *
 * They have the members of `IncomingMessage` and `ServerResponse` that `../listener.ts` and its library use.
 *
 * Check these members after an update of that library, `@hono/node-server`.
 */
import { Buffer } from "node:buffer"
import { Readable, Writable } from "node:stream"
import { isMovable } from "../../body-bytes.js"
import {
  type Outbox,
  packBytes,
  type RequestHead,
  type ResponseHeaders,
  type ToSender,
  trimmed,
  unreadBodyBytesMax,
} from "./messages.js"

type Done = (error?: Error | null) => void

export class RelayedRequest extends Readable {
  readonly method: string
  readonly url: string
  readonly rawHeaders: string[]
  readonly socket: {
    readonly remoteAddress: string | undefined
    readonly encrypted: boolean
    destroySoon(): void
    destroy(): void
  }
  complete = false
  #headers: Record<string, string> | undefined
  #unreportedBytes = 0

  constructor(
    private readonly id: number,
    { method, url, rawHeaders, address, hasTls }: RequestHead,
    private readonly outbox: Outbox<ToSender>,
  ) {
    super()
    this.method = method
    this.url = url
    this.rawHeaders = rawHeaders
    this.socket = {
      remoteAddress: address,
      encrypted: hasTls,
      destroySoon: () => outbox.add(["close", id]),
      destroy: () => outbox.add(["destroy", id]),
    }
  }

  get headers(): Record<string, string> {
    if (this.#headers !== undefined) return this.#headers
    const headers: Record<string, string> = Object.create(null)
    for (let at = 0; at < this.rawHeaders.length; at += 2) {
      const [name, value] = [this.rawHeaders[at]!.toLowerCase(), this.rawHeaders[at + 1]!]
      if (headers[name] === undefined) headers[name] = value
      else if (name !== "host") headers[name] += (name === "cookie" ? "; " : ", ") + value
    }
    return (this.#headers = headers)
  }

  add(bytes: Buffer): void {
    this.#unreportedBytes += bytes.length
    this.push(bytes)
  }

  finish(): void {
    this.complete = true
    this.push(null)
  }

  override _read(): void {
    if (this.#unreportedBytes < unreadBodyBytesMax / 2) return
    this.outbox.add(["read", this.id, this.#unreportedBytes])
    this.#unreportedBytes = 0
  }

  override _destroy(_error: Error | null, done: Done): void {
    if (!this.complete) this.outbox.add(["destroy", this.id])
    done()
  }
}

/** Such a response finishes only when the socket has taken it, so its handler learns of a loss. */
const isTaken = (status: number, headers: ResponseHeaders): boolean =>
  status === 200 && !Array.isArray(headers) && headers["cache-control"] === "no-store"

export class RelayedResponse extends Writable {
  headersSent = false
  /** Undefined: it is not known yet, or was sent. */
  #head: readonly [status: number, headers: ResponseHeaders] | undefined
  #isComplete = false
  #writing: Done | undefined

  constructor(
    private readonly id: number,
    private readonly outbox: Outbox<ToSender>,
  ) {
    super()
  }

  writeHead(status: number, headers: ResponseHeaders = []): this {
    this.headersSent = true
    this.#head = [status, headers]
    return this
  }

  flushHeaders(): void {
    if (this.#head !== undefined) this.outbox.add(["head", this.id, ...this.#head])
    this.#head = undefined
  }

  override end(body?: unknown): this {
    if (this.#head === undefined) return super.end(body)
    if (body && isTaken(...this.#head)) return super.end(body)
    const whole = body instanceof Uint8Array ? trimmed(body) : String(body ?? "")
    this.outbox.add(["response", this.id, ...this.#head, whole], isMovable(body) ? whole : undefined)
    this.#head = undefined
    this.#isComplete = true
    return super.end()
  }

  /** The socket has taken the last write. */
  written(): void {
    const done = this.#writing
    this.#writing = undefined
    done?.()
  }

  override _writev(chunks: { chunk: Buffer }[], done: Done): void {
    this.flushHeaders()
    this.#writing = done
    const bytes = chunks.length === 1 ? chunks[0]!.chunk : Buffer.concat(chunks.map(({ chunk }) => chunk))
    const packed = packBytes(bytes)
    this.outbox.add(["write", this.id, packed], isMovable(bytes) ? packed : undefined)
  }

  override _final(done: Done): void {
    if (!this.#isComplete) this.outbox.add(["end", this.id])
    this.#isComplete = true
    done()
  }

  override _destroy(_error: Error | null, done: Done): void {
    if (!this.#isComplete) this.outbox.add(["destroy", this.id])
    done()
  }
}
