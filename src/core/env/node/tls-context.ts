/**
 * Implements `TlsContext` (`../tls.ts`): performs handshakes and verifies the certificate of the other side.
 *
 * The client chooses the curve of a handshake. With P-384, which the OpenSSL configuration of some machines prefers, a
 * handshake takes three times the CPU time of X25519.
 */
import { createPrivateKey, X509Certificate } from "node:crypto"
import { isIP, type Socket } from "node:net"
import { connect, createSecureContext, type SecureContext, TLSSocket } from "node:tls"
import { type Connection, NetworkError } from "../env.js"
import {
  type ClientAuth,
  type SecureConnection,
  type ServerCheck,
  type TlsContext,
  type TlsMaterial,
  tlsErrorCode,
} from "../tls.js"
import { NodeConnection } from "./connection.js"
import { isNode } from "./internals.js"
import { alerts, plainAlert, prepareAlert, type Side } from "./tls-alerts.js"
import { HandshakeBursts, type Turn } from "./tls-bursts.js"
import { errorEvents, TlsConnection } from "./tls-connection.js"
import {
  chainRefusal,
  closedInHandshake,
  hostRefusal,
  isNotTls,
  materialError,
  otherKeyMessage,
  type Refusal,
  tlsError,
} from "./tls-errors.js"
import { awaitHello } from "./tls-hello.js"
import { secureContextOptions } from "./tls-options.js"
import { transportOf } from "./tls-transport.js"

/** `problem` is the code of OpenSSL's verification of the chain. Returns undefined to accept the other side. */
type Verify = (certificate: X509Certificate | undefined, problem: string | undefined) => Refusal | undefined

/** The original function: a test may replace the global later. */
const inNextTurn = setImmediate

const noCertificate: Refusal = { alert: alerts.certificateRequired, message: "the other side has sent no certificate" }

export class NodeTlsContext implements TlsContext {
  readonly #context: SecureContext
  readonly #hasAuthorities: boolean
  readonly #bursts = new HandshakeBursts()

  constructor(material: TlsMaterial) {
    try {
      this.#context = createSecureContext(secureContextOptions(material))
      checkMaterial(material)
    } catch (error) {
      throw materialError(error as Error)
    }
    this.#hasAuthorities = material.ca !== undefined && material.ca.length > 0
  }

  async accept(connection: Connection, clientAuth: ClientAuth, turn?: Turn): Promise<SecureConnection> {
    const takesTurns = turn !== undefined && isNode && connection instanceof NodeConnection
    if (takesTurns) await awaitHello(connection.parts.socket, turn)
    const options = {
      isServer: true,
      secureContext: this.#context,
      requestCert: clientAuth !== "none",
      rejectUnauthorized: clientAuth === "required",
    }
    const verify: Verify = (certificate, problem) => {
      if (certificate === undefined) return clientAuth === "required" ? noCertificate : undefined
      // Anybody can get a certificate from a public authority.
      const code = this.#hasAuthorities ? problem : "CERT_UNTRUSTED"
      return code === undefined ? undefined : chainRefusal(code, certificate, "server")
    }
    return handshake(
      connection,
      "server",
      (plain) => {
        const socket = new TLSSocket(plain, options)
        return takesTurns ? this.#bursts.add(socket, turn) : socket
      },
      options.requestCert ? verify : undefined,
      turn,
    )
  }

  connect(connection: Connection, check: ServerCheck): Promise<SecureConnection> {
    const host = check.host.replace(/^\[|\]$|\.$/g, "")
    const isAddress = isIP(host) !== 0
    const options = {
      secureContext: this.#context,
      ...(!isAddress && { servername: host }),
      // `verify` does both checks, so that the server gets an alert.
      rejectUnauthorized: false,
      checkServerIdentity: () => undefined,
    }
    const verify: Verify = (certificate, problem) => {
      if (certificate === undefined) return noCertificate
      if (problem !== undefined) return chainRefusal(problem, certificate, "client")
      if (check.verify === "chain") return undefined
      const match = isAddress ? certificate.checkIP(host.replace(/%.*/, "")) : certificate.checkHost(host)
      return match === undefined ? hostRefusal(host, certificate) : undefined
    }
    return handshake(
      connection,
      "client",
      (socket) => connect({ ...options, socket }),
      check.verify === "none" ? undefined : verify,
    )
  }
}

/** Finds the mistakes that Node.js accepts, and that would let each handshake fail. */
function checkMaterial({ ca = [], cert, key, passphrase = "" }: TlsMaterial): void {
  if ([ca].flat().some((pem) => !Buffer.from(pem).includes("CERTIFICATE-----")))
    throw new Error("ca must be the content of a PEM file with certificates")
  if (cert === undefined && key === undefined) return
  if (cert === undefined || key === undefined) throw new Error("cert and key must be given together")
  if (!new X509Certificate(cert).checkPrivateKey(createPrivateKey({ key: Buffer.from(key), passphrase })))
    throw new Error(otherKeyMessage)
}

/**
 * A server of Node.js sets `authorized` only for the sockets of a `tls.Server`, which calls the same internal method.
 * Deno has that method too, but it reports no error for an untrusted certificate.
 */
function chainProblem(socket: TLSSocket, side: Side): string | undefined {
  const { ssl } = socket as { ssl?: { verifyError?(): NodeJS.ErrnoException | null } }
  if (side === "server" && isNode && ssl?.verifyError !== undefined) {
    const error = ssl.verifyError()
    return error ? (error.code ?? error.message) : undefined
  }
  return socket.authorized
    ? undefined
    : String(socket.authorizationError ?? "this runtime cannot verify it; use Node.js")
}

function handshake(
  connection: Connection,
  side: Side,
  start: (socket: Socket) => TLSSocket,
  verify: Verify | undefined,
  turn?: Turn,
): Promise<SecureConnection> {
  const transport = transportOf(connection)
  if (transport.stream.destroyed) return Promise.reject(closedInHandshake(side))
  return new Promise((resolve, reject) => {
    const socket = start(transport.stream as Socket)
    const alertOf = verify && prepareAlert(socket, side)
    let isSettled = false
    const fail = (error: NetworkError, alert?: Buffer): void => {
      isSettled = true
      transport.sendLast(alert)
      socket.destroy()
      reject(error)
    }
    const closed = (): void => {
      if (!isSettled) fail(closedInHandshake(side))
    }
    const failed = (error: Error): void => {
      if (isSettled) return
      // Java sends this alert to a client without TLS, and clients recognize it.
      const alert = side === "server" && isNotTls(error) ? plainAlert(alerts.internalError) : undefined
      fail(tlsError(error, side) ?? closedInHandshake(side), alert)
    }
    for (const event of errorEvents) socket.on(event, failed)
    socket.on("end", closed).on("close", closed)
    socket.once(side === "server" ? "secure" : "secureConnect", () => {
      if (isSettled) return
      try {
        const certificate = verify && socket.getPeerX509Certificate()
        const refusal = verify?.(certificate, chainProblem(socket, side))
        if (refusal !== undefined) fail(new NetworkError(tlsErrorCode, refusal.message), alertOf?.(refusal.alert))
        // OpenSSL is still running. Node.js would crash if the caller destroyed both connections now.
        else inNextTurn(resolve, new TlsConnection(socket, connection, transport.regions, side, certificate?.raw, turn))
        isSettled = true
      } catch (error) {
        fail(new NetworkError(tlsErrorCode, `cannot verify the certificate: ${(error as Error).message}`))
      }
    })
  })
}
