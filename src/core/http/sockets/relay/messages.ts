/** Declares the messages that carry HTTP requests to another thread and their responses back, and sends them. */
import { Buffer } from "node:buffer"
import type { OutgoingHttpHeaders } from "node:http"
import { isNode } from "../../../env/node/internals.js"

export interface RequestHead {
  readonly method: string
  readonly url: string
  readonly rawHeaders: string[]
  readonly address: string | undefined
  readonly hasTls: boolean
}

/** Text has one character for each byte. */
export type Bytes = string | Uint8Array

export type ResponseHeaders = OutgoingHttpHeaders | string[]

/** Messages are arrays, which are copied much faster than objects. */
export type ToReceiver =
  | readonly [kind: "request", id: number, head: string]
  | readonly [kind: "body", id: number, bytes: Bytes]
  /** The body is complete; the socket has taken the last `write`; the connection has ended. */
  | readonly [kind: "end" | "written" | "gone", id: number]

export type ToSender =
  /** A whole response. Text is sent as UTF-8. */
  | readonly [kind: "response", id: number, status: number, headers: ResponseHeaders, body: string | Uint8Array]
  | readonly [kind: "head", id: number, status: number, headers: ResponseHeaders]
  | readonly [kind: "write", id: number, bytes: Bytes]
  /** The handler has taken this many bytes of the body. */
  | readonly [kind: "read", id: number, bytes: number]
  /** The response is complete; close the connection after it; close it at once. */
  | readonly [kind: "end" | "close" | "destroy", id: number]
  /** The handler has thrown this error. */
  | readonly [kind: "failed", id: number, stack: string]
  /** Messages of this size have arrived. */
  | readonly [kind: "received", bytes: number]

/** The socket is not read while the handler has not taken this much of a body. */
export const unreadBodyBytesMax = 128 << 10
const messageOverheadBytes = 200
/** Up to this size, text is copied faster than a buffer. */
const textBytesMax = 4096

export const sizeOf = (message: ToReceiver): number => messageOverheadBytes + (message[2]?.length ?? 0)

/** No part of a parsed request contains a line feed. */
export const packHead = ({ method, url, address = "", hasTls, rawHeaders }: RequestHead): string =>
  [method, url, address, hasTls ? "tls" : "", ...rawHeaders].join("\n")

export function unpackHead(text: string): RequestHead {
  const [method = "", url = "", address, tls, ...rawHeaders] = text.split("\n")
  return { method, url, address: address || undefined, hasTls: tls !== "", rawHeaders }
}

/** A message with a view would copy all memory behind the view. */
export const trimmed = (bytes: Uint8Array): Uint8Array =>
  bytes.length === bytes.buffer.byteLength ? bytes : new Uint8Array(bytes)

export const packBytes = (bytes: Buffer): Bytes =>
  bytes.length <= textBytesMax ? bytes.toString("latin1") : trimmed(bytes)

export const unpackBytes = (bytes: Bytes): Buffer =>
  typeof bytes === "string" ? Buffer.from(bytes, "latin1") : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)

/** `moved` is the transfer list of `postMessage`. */
export type Post<Message> = (messages: readonly Message[], moved: ArrayBuffer[]) => void

/** Sends the messages of one turn of the event loop together. */
export class Outbox<Message> {
  #messages: Message[] = []
  #moved: ArrayBuffer[] = []

  constructor(private readonly post: Post<Message>) {}

  /**
   * `moved`: the trimmed bytes in the message, if this thread never uses them again. Their memory then moves to the
   * other thread, which saves two copies. Other runtimes than Node may still use the memory of a request.
   */
  add(message: Message, moved?: Bytes): void {
    if (typeof moved === "object" && moved.length > textBytesMax && isNode)
      this.#moved.push(moved.buffer as ArrayBuffer)
    if (this.#messages.push(message) === 1) setImmediate(() => this.flush())
  }

  flush(): void {
    const messages = this.#messages
    const moved = this.#moved
    this.#messages = []
    this.#moved = []
    if (messages.length > 0) this.post(messages, moved)
  }
}
