/**
 * Implements `SecureConnection` (`../tls.ts`) with a TLS socket after its handshake.
 *
 * It sends like a `NodeConnection` without `sendfile`. A paused TLS socket still decrypts the rest of its last read.
 * These bytes are held until `resume`, and the socket reads again only when all of them are delivered.
 */
import type { TLSSocket } from "node:tls"
import type { Connection, Receiver } from "../env.js"
import type { SecureConnection } from "../tls.js"
import { NodeConnection, networkError } from "./connection.js"
import type { RegionBuffers } from "./region-buffers.js"
import type { Side } from "./tls-alerts.js"
import { tlsError } from "./tls-errors.js"

/** Has the size of the largest TLS record. All connections share it. */
const recordBuffer = Buffer.allocUnsafeSlow(16 * 1024)

/** A TLS socket keeps memory of the size of its largest write until it is closed. */
const writeBytesMax = 256 * 1024

/** Node.js reports the errors of a TLS socket without a `tls.Server` only with the second event. */
export const errorEvents = ["error", "_tlsError"] as const

export class TlsConnection extends NodeConnection implements SecureConnection {
  readonly #socket: TLSSocket
  readonly #held: (Buffer | "end")[] = []
  #receiver: Receiver | undefined
  #paused = false

  constructor(
    socket: TLSSocket,
    private readonly plain: Connection,
    regions: RegionBuffers,
    side: Side,
    readonly peerCertificate: Buffer | undefined,
  ) {
    super(socket, undefined, regions, plain)
    this.#socket = socket
    // With TLS 1.3, a client learns only after its handshake that its certificate is refused.
    const failed = (error: Error): void => {
      const { code, message } = tlsError(error, side) ?? networkError(error)
      this.fail(code, message)
    }
    for (const event of errorEvents) socket.prependListener(event, failed)
    readRecords(socket, (bytes) => this.#arrived(bytes))
    socket.on("end", () => {
      this.#held.push("end")
      this.#deliverHeld()
    })
  }

  override undeliveredBytes(): number {
    return this.queuedBytes + (this.plain.undeliveredBytes?.() ?? 0)
  }

  protected override write(buffers: readonly Uint8Array[], written: () => void): void {
    let room = writeBytesMax
    for (const [index, buffer] of buffers.entries()) {
      if (buffer.length > room) {
        super.write([...buffers.slice(0, index), buffer.subarray(0, room)], () => {
          if (this.#socket.writable) this.write([buffer.subarray(room), ...buffers.slice(index + 1)], written)
          else written()
        })
        return
      }
      room -= buffer.length
    }
    super.write(buffers, written)
  }

  protected override startReading(receiver: Receiver): void {
    this.#receiver = receiver
    if (!this.#paused) this.resume()
  }

  /** The socket is paused when its next bytes arrive. Most pauses end before that. */
  override pause(): void {
    this.#paused = true
  }

  override resume(): void {
    this.#paused = false
    if (this.#held.length > 0 || this.#socket.isPaused()) process.nextTick(() => this.#deliverHeld())
  }

  get #isReceiving(): boolean {
    return this.#receiver !== undefined && !this.#paused && !this.#socket.destroyed
  }

  #arrived(bytes: Buffer): void {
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
        this.end()
        return
      }
      const count = this.#deliver(next)
      if (count < next.length) this.#held.unshift(next.subarray(count))
    }
  }
}

/**
 * Calls `arrived` with decrypted bytes, which are valid during the call. Node.js ignores the option `onread` for TLS on
 * an existing socket, so this sets the internal fields of that option. Without them, each record gets new memory.
 */
function readRecords(socket: TLSSocket, arrived: (bytes: Buffer) => void): void {
  const symbols = Object.getOwnPropertySymbols(socket)
  const buffer = symbols.find(({ description }) => description === "kBuffer")
  const callback = symbols.find(({ description }) => description === "kBufferCb")
  const handle = (socket as unknown as { _handle: { useUserBuffer?(buffer: Buffer): void } })._handle
  if (buffer === undefined || callback === undefined || handle.useUserBuffer === undefined) {
    socket.on("data", arrived)
    return
  }
  Object.assign(socket, {
    [buffer]: recordBuffer,
    [callback]: (count: number) =>
      arrived(count === recordBuffer.length ? recordBuffer : recordBuffer.subarray(0, count)),
  })
  handle.useUserBuffer(recordBuffer)
}
