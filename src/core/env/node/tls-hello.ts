/**
 * Delays the handshake of a server until the client's first TLS record is complete and the server has time for it.
 *
 * The response to that record has the key exchange and the signature, which are most of the work. Node.js computes them
 * as soon as a TLS socket gets the bytes, so the plain socket reads them first.
 */
import type { Socket } from "node:net"

const handshakeRecord = 22
const headerBytes = 5
const recordBytesMax = headerBytes + 16 * 1024

/** Resolves when `turn` has, with all received bytes back in the socket, or when the socket is closed. */
export function awaitHello(socket: Socket, turn: () => Promise<void> | undefined): Promise<void> {
  return new Promise((resolve) => {
    let received: Buffer = Buffer.alloc(0)
    let hasAsked = false
    const ended = (): void => void socket.destroy()
    const proceed = (): void => {
      socket.pause().off("data", arrived).off("end", ended).off("close", proceed)
      if (!socket.destroyed) socket.unshift(received)
      resolve()
    }
    // Reading continues during the wait, so that a client that has given up costs no handshake.
    const arrived = (bytes: Buffer): void => {
      received = Buffer.concat([received, bytes])
      if (received.length >= recordBytesMax) socket.pause()
      if (hasAsked || received.length < headerBytes) return
      const recordBytes = headerBytes + received.readUInt16BE(3)
      // OpenSSL refuses other bytes with little work.
      const isHello = received[0] === handshakeRecord && recordBytes <= recordBytesMax
      if (isHello && received.length < recordBytes) return
      hasAsked = true
      const wait = isHello ? turn() : undefined
      if (wait === undefined) proceed()
      else void wait.then(proceed)
    }
    if (socket.destroyed) resolve()
    else socket.on("data", arrived).on("end", ended).on("close", proceed).resume()
  })
}
