/** Creates an HTTPS server with a certificate that can change. A client without TLS gets a response that says so. */
import type { RequestListener, Server, ServerOptions } from "node:http"
import { createServer } from "node:https"
import type { Socket } from "node:net"
import type { LongWork } from "../../env/long-work.js"
import { isNode } from "../../env/node/internals.js"
import { tlsError } from "../../env/node/tls-errors.js"
import { awaitHello } from "../../env/node/tls-hello.js"
import { secureContextOptions } from "../../env/node/tls-options.js"
import type { CertificateStore } from "../../security/tls/certificate-store.js"
import { asBytes, needsTls } from "./refusals.js"

export interface HttpTls {
  readonly store: Pick<CertificateStore, "material" | "onChange">
  readonly longWork: LongWork
  /** A handshake has failed. */
  failed(reason: string, address: string | undefined): void
}

/** For the first record, and again for the handshake. */
const handshakeTimeoutMs = 10_000
const handshakeRecordType = 0x16

export function createTlsServer(
  { store, longWork, failed }: HttpTls,
  options: ServerOptions,
  listener: RequestListener,
): Server {
  const server = createServer(
    { ...options, ...secureContextOptions(store.material), handshakeTimeout: handshakeTimeoutMs },
    listener,
  )
  store.onChange(() => server.setSecureContext(secureContextOptions(store.material)))
  server.prependListener("tlsClientError", (error, socket) => {
    const reason = tlsError(error, "server")?.message
    if (reason !== undefined) failed(reason, socket.remoteAddress)
    socket.destroy()
  })
  // Node's own listener starts the handshake. It gets a connection when the first byte is known.
  const [startHandshake] = server.listeners("connection")
  server.removeAllListeners("connection").on("connection", (socket: Socket) => {
    const timer = setTimeout(() => socket.destroy(), handshakeTimeoutMs).unref()
    socket.on("error", () => socket.destroy()).once("close", () => clearTimeout(timer))
    socket.once("data", async (bytes: Buffer) => {
      if (bytes[0] === handshakeRecordType) {
        socket.pause().unshift(bytes)
        if (isNode)
          await awaitHello(socket, () => {
            clearTimeout(timer)
            return longWork.mustPause()
              ? new Promise((resolve) => longWork.later(resolve, "handshakes", () => socket.destroyed))
              : undefined
          })
        clearTimeout(timer)
        if (!socket.destroyed) startHandshake!.call(server, socket)
      } else {
        failed("the client does not use TLS, but this port does", socket.remoteAddress)
        socket.end(asBytes(needsTls))
      }
    })
  })
  return server
}
