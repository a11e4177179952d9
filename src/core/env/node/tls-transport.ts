/**
 * Provides the stream that carries the encrypted bytes of a `Connection`.
 *
 * For a TCP connection this is its socket, so the bytes do not pass through JavaScript. Other connections get an
 * adapter.
 */
import { Duplex } from "node:stream"
import type { Connection } from "../env.js"
import { NodeConnection } from "./connection.js"
import { RegionBuffers } from "./region-buffers.js"

export interface Transport {
  readonly stream: Duplex
  readonly regions: RegionBuffers
  /** Sends `last` as it is. The caller must then destroy the TLS socket, which closes the stream. */
  sendLast(last: Buffer | undefined): void
}

const adapterRegions = new RegionBuffers()
const adapterBuffer = Buffer.allocUnsafeSlow(64 * 1024)

export function transportOf(connection: Connection): Transport {
  if (!(connection instanceof NodeConnection)) return adapt(connection)
  const { socket, regions } = connection.parts
  return {
    stream: socket,
    regions,
    sendLast(last) {
      if (last !== undefined && socket.writable) socket.write(last)
    },
  }
}

function adapt(connection: Connection): Transport {
  let isClosing = false
  let hasEnded = false
  const stream = new Duplex({
    // Otherwise the end of the stream would discard decrypted bytes that a paused receiver has not taken yet.
    autoDestroy: false,
    read: () => connection.resume(),
    writev: (chunks, done) => connection.send([Buffer.concat(chunks.map(({ chunk }) => chunk))], () => done()),
    final(done) {
      isClosing = true
      connection.end()
      done()
    },
    destroy(error, done) {
      if (!isClosing) connection.destroy()
      done(error)
    },
  })
  connection.receive({
    buffer: () => adapterBuffer,
    received(count) {
      if (!stream.destroyed && !stream.push(Buffer.from(adapterBuffer.subarray(0, count)))) connection.pause()
    },
    ended() {
      hasEnded = true
      stream.push(null)
    },
    closed(error) {
      if (!hasEnded) stream.destroy(error)
    },
  })
  return {
    stream,
    regions: adapterRegions,
    sendLast(last) {
      isClosing = true
      if (last !== undefined) connection.send([last])
      connection.end()
    },
  }
}
