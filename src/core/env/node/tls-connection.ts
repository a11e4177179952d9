/**
 * Implements `SecureConnection` (`../tls.ts`) with a TLS socket after its handshake.
 *
 * It sends like a `NodeConnection` without `sendfile`.
 */
import type { TLSSocket } from "node:tls"
import type { Connection } from "../env.js"
import type { SecureConnection } from "../tls.js"
import { NodeConnection, networkError } from "./connection.js"
import { handleOf } from "./internals.js"
import type { RegionBuffers } from "./region-buffers.js"
import type { Side } from "./tls-alerts.js"
import type { Turn } from "./tls-bursts.js"
import { tlsError } from "./tls-errors.js"

/** Has the size of the largest TLS record. All connections share it. */
const recordBuffer = Buffer.allocUnsafeSlow(16 * 1024)

/** A TLS socket keeps memory of the size of its largest write until it is closed. */
const writeBytesMax = 256 * 1024

/** Node.js reports the errors of a TLS socket without a `tls.Server` only with the second event. */
export const errorEvents = ["error", "_tlsError"] as const

export class TlsConnection extends NodeConnection implements SecureConnection {
  readonly #socket: TLSSocket

  constructor(
    socket: TLSSocket,
    private readonly plain: Connection,
    regions: RegionBuffers,
    side: Side,
    readonly peerCertificate: Buffer | undefined,
    private readonly turn?: Turn,
  ) {
    super(socket, undefined, regions, plain)
    this.#socket = socket
    // With TLS 1.3, a client learns only after its handshake that its certificate is refused.
    const failed = (error: Error): void => {
      const { code, message } = tlsError(error, side) ?? networkError(error)
      this.fail(code, message)
    }
    for (const event of errorEvents) socket.prependListener(event, failed)
    const reader = this.readByStream()
    readRecords(socket, (bytes) => reader.arrived(bytes))
  }

  override undeliveredBytes(): number {
    return this.queuedBytes + (this.plain.undeliveredBytes?.() ?? 0)
  }

  /** Closing is long work too, if many clients leave at once. */
  protected override sendEnd(): void {
    const wait = this.turn?.()
    if (wait === undefined) super.sendEnd()
    else void wait.then(() => super.sendEnd())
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
}

/**
 * Calls `arrived` with decrypted bytes, which are valid during the call. Node.js ignores the option `onread` for TLS on
 * an existing socket, so this sets the internal fields of that option. Without them, each record gets new memory.
 */
function readRecords(socket: TLSSocket, arrived: (bytes: Buffer) => void): void {
  const symbols = Object.getOwnPropertySymbols(socket)
  const buffer = symbols.find(({ description }) => description === "kBuffer")
  const callback = symbols.find(({ description }) => description === "kBufferCb")
  const handle = handleOf(socket)
  if (buffer === undefined || callback === undefined || handle?.useUserBuffer === undefined) {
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
