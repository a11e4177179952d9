/**
 * Gives each connection of a node its identity: from the TLS handshake, from a SASL login, or the anonymous one.
 *
 * It also closes connections that do not authenticate in time, and those whose credential is revoked.
 */
import { type Connection, type Env, NetworkError, type Timer } from "../../../core/env/env.js"
import type { WorkKind } from "../../../core/env/long-work.js"
import { type ClientAuth, type SecureConnection, type TlsContext, tlsErrorCode } from "../../../core/env/tls.js"
import type { HandledRequest, InboundFrame, ServerConnection } from "../../../core/net/server-connection.js"
import type { Audit } from "../../../core/security/audit.js"
import { anonymous, type Identity } from "../../../core/security/identity.js"
import { type SaslListener, SaslSession } from "./sasl-session.js"

export interface TlsListener {
  readonly clientAuth: ClientAuth
  /** Has the current certificate. */
  context(): TlsContext
  /** Undefined: no rule of `ssl.principal.mapping.rules` gives the certificate a name. */
  identify(certificate: Buffer): Omit<Identity, "address"> | undefined
}

export interface ListenerRules {
  readonly isForControllers: boolean
  readonly handshakeKind: WorkKind
  readonly tls: TlsListener | undefined
  readonly sasl: SaslListener | undefined
}

export const handshakeTimeoutMs = 10_000
/** A session whose credential is revoked takes no requests after one interval, and is closed after two. */
export const sessionCheckIntervalMs = 400

/** Connections without a request are logged once for each address in this time. */
const earlyEndIntervalMs = 3_600_000
const earlyEndAddressesMax = 100

/** The first two bytes of a TLS handshake. */
const tlsHandshakeStart = 0x1603

export class Authenticator {
  readonly #sessions = new Map<ServerConnection, SaslSession>()
  #checks: Timer | undefined
  #early = { untilMs: 0, addresses: new Set<string>() }

  constructor(
    private readonly env: Env,
    private readonly listeners: ReadonlyMap<string, ListenerRules>,
    private readonly audit: Audit,
    private readonly counts: SaslListener["counts"],
  ) {}

  /** See `ServerHooks`. */
  readonly encrypt = (
    connection: Connection,
    listenerName: string,
  ): Promise<SecureConnection | undefined> | undefined => {
    const { tls, handshakeKind } = this.listeners.get(listenerName)!
    if (tls === undefined) return undefined
    const { clock, timers, longWork } = this.env
    let endMs = clock.monotonicMs() + handshakeTimeoutMs
    const close = (): void => connection.destroy()
    let timer = timers.after(handshakeTimeoutMs, close)
    let hasEnded = false
    // The time limit stops during the wait. Otherwise each client of a long queue would be closed just after its turn.
    const turn = (): Promise<void> | undefined => {
      if (!longWork.mustPause()) return undefined
      // The connection is being closed, which must not delay the handshakes of others.
      if (hasEnded) return new Promise<void>((resolve) => longWork.later(resolve))
      const leftMs = endMs - clock.monotonicMs()
      timer.cancel()
      // Node.js computes the response in a later tick, which `pause` would not count.
      return new Promise<void>((resolve) => longWork.later(resolve, handshakeKind, () => hasEnded)).then(() => {
        endMs = clock.monotonicMs() + leftMs
        if (!hasEnded) timer = timers.after(leftMs, close)
      })
    }
    return tls
      .context()
      .accept(connection, tls.clientAuth, turn)
      .catch((error: Error) => {
        if (!(error instanceof NetworkError) || error.code === tlsErrorCode)
          this.#refused(connection.remoteAddress, listenerName, error.message)
        else this.#leftEarly(connection.remoteAddress, listenerName)
        return undefined
      })
      .finally(() => {
        hasEnded = true
        timer.cancel()
      })
  }

  /** See `ServerHooks`. */
  readonly opened = (connection: ServerConnection, certificate: Buffer | undefined): void => {
    const { listenerName, remoteAddress: address, lastActiveMs: openedMs } = connection
    const { tls, sasl } = this.listeners.get(listenerName)!
    connection.onClosed(() => {
      if (tls !== undefined && connection.lastActiveMs === openedMs) this.#leftEarly(address, listenerName)
      const { invalidLength = 0 } = connection
      const hadSession = this.#sessions.delete(connection)
      if (invalidLength >> 16 === tlsHandshakeStart)
        this.#refused(address, listenerName, "the client uses TLS, but the listener does not")
      else if (hadSession && invalidLength !== 0 && connection.identity.principal === anonymous)
        this.#refused(
          address,
          listenerName,
          `the client has announced a request of ${invalidLength} bytes before its login`,
        )
    })
    if (sasl !== undefined) this.#expectLogin(connection, sasl)
    else if (tls !== undefined && certificate !== undefined) {
      const identity = tls.identify(certificate)
      if (identity === undefined || identity.principal === anonymous) {
        this.#refused(address, listenerName, "ssl.principal.mapping.rules gives the certificate no usable name")
        connection.destroy()
      } else {
        connection.identity = { ...identity, address }
        this.counts.accepted++
      }
    }
  }

  /** Answers the requests of a login, and refuses others before it. Undefined: the request is for the handlers. */
  handle(frame: InboundFrame, connection: ServerConnection): HandledRequest | undefined {
    // A request can wait for the start of the node. The session of a closed connection is gone by then.
    if (connection.isClosed) return { reply: "close" }
    return this.#sessions.get(connection)?.handle(frame)
  }

  /**
   * The connection continues as a new one from this address to this listener. Returns false if a client without a
   * certificate cannot use the listener.
   */
  relay(connection: ServerConnection, listenerName: string, address: string): boolean {
    const rules = this.listeners.get(listenerName)
    if (rules === undefined || rules.isForControllers || rules.tls?.clientAuth === "required") return false
    connection.identity = { principal: anonymous, address }
    this.#sessions.delete(connection)
    if (rules.sasl !== undefined) this.#expectLogin(connection, rules.sasl)
    return true
  }

  close(): void {
    this.#checks?.cancel()
  }

  #expectLogin(connection: ServerConnection, sasl: SaslListener): void {
    this.#sessions.set(connection, new SaslSession(sasl, connection))
    this.#checkLater()
  }

  #checkLater(): void {
    this.#checks ??= this.env.timers.after(sessionCheckIntervalMs, () => {
      this.#checks = undefined
      for (const session of this.#sessions.values()) session.check()
      if (this.#sessions.size > 0) this.#checkLater()
    })
  }

  /** Some clients refuse a certificate without a TLS alert. */
  #leftEarly(address: string, listener: string): void {
    const nowMs = this.env.clock.monotonicMs()
    if (nowMs >= this.#early.untilMs) this.#early = { untilMs: nowMs + earlyEndIntervalMs, addresses: new Set() }
    const { addresses } = this.#early
    if (addresses.has(address) || addresses.size >= earlyEndAddressesMax) return
    addresses.add(address)
    const reason =
      "it is a health check, or the client does not accept the certificate: its authority, host name or expiry"
    this.env.log.log("info", "a TLS connection has ended before its first request", { address, listener, reason })
  }

  #refused(address: string, listener: string, reason: string): void {
    this.counts.refused++
    this.audit.record("login refused", { principal: anonymous, address }, { listener, reason })
  }
}
