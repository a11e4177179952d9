/**
 * Carries out the SASL login of one connection, and repeated logins on it (KIP-368).
 *
 * Invariant: no request except ApiVersions reaches a handler before a login is complete, or after the session has
 * ended. Source: Kafka's SaslServerAuthenticator; KIP-43, KIP-152.
 */
import { MalformedError, Reader } from "../../../core/base/reader.js"
import type { Env } from "../../../core/env/env.js"
import type { WorkKind } from "../../../core/env/long-work.js"
import { pause } from "../../../core/env/waiting.js"
import type { HandledRequest, InboundFrame, Reply, ServerConnection } from "../../../core/net/server-connection.js"
import { Errors } from "../../../core/protocol/errors.js"
import { apiVersions } from "../../../core/protocol/messages/api-versions.js"
import { apiByKey } from "../../../core/protocol/messages/index.js"
import { saslAuthenticate } from "../../../core/protocol/messages/sasl-authenticate.js"
import { saslHandshake } from "../../../core/protocol/messages/sasl-handshake.js"
import { decodeRequestHeader, encodeResponse, type RequestHeader } from "../../../core/protocol/request-header.js"
import type { Audit } from "../../../core/security/audit.js"
import { anonymous, userPrincipal } from "../../../core/security/identity.js"
import {
  type Accepted,
  noBytes,
  type Refused,
  type SaslServer,
  type SaslStep,
} from "../../../core/security/sasl/sasl-server.js"
import type { FailedLogins } from "./failed-logins.js"

export interface SaslMechanism {
  begin(): SaslServer
  /** `connections.max.reauth.ms`. 0: no limit. */
  readonly sessionMsMax: number
}

/** What the sessions of a listener share. */
export interface SaslListener {
  readonly env: Env
  readonly name: string
  readonly loginKind: WorkKind
  readonly mechanisms: ReadonlyMap<string, SaslMechanism>
  /** `sasl.server.max.receive.size` */
  readonly frameBytesMax: number
  /** `connection.failed.authentication.delay.ms` */
  readonly failureDelayMs: number
  readonly failedLogins: FailedLogins
  readonly audit: Audit
  readonly counts: { accepted: number; refused: number }
}

/** Time limit for the first login of a connection. */
export const loginTimeoutMs = 10_000
/** Time between repeated logins on a connection, which no quota counts. */
export const loginIntervalMsMin = 250
/** ApiVersions requests before a login. A client repeats it if its version is too new. */
const versionRequestsMax = 4

interface Exchange {
  readonly mechanism: string
  readonly server: SaslServer
  /** After SaslHandshake v0, messages have no header. */
  readonly isRaw: boolean
  /** The error for the client's next message. */
  failure?: string
}

export class SaslSession {
  /** The login that is in progress. */
  #exchange: Exchange | undefined
  /** The last complete login. `endMs` is monotonic. */
  #login: { readonly mechanism: string; readonly endMs: number; readonly isRevoked: Accepted["isRevoked"] } | undefined
  #hasEnded = false
  #versionRequests = 0
  #nextLoginMs = 0
  /** Monotonic time limit of the first login. */
  #loginEndMs: number

  constructor(
    private readonly listener: SaslListener,
    private readonly connection: ServerConnection,
  ) {
    this.#loginEndMs = listener.env.clock.monotonicMs() + loginTimeoutMs
    connection.limitFrames(1, listener.frameBytesMax)
  }

  /** Undefined: the request is for the handlers. */
  handle(frame: InboundFrame): HandledRequest | undefined {
    const apiKey = frame.bytes.length < 2 ? -1 : frame.bytes.readInt16BE(0)
    if (this.#hasEnded) return { reply: "close" }
    if (this.#exchange === undefined && apiKey !== saslHandshake.key) {
      if (this.#login === undefined) {
        if (apiKey === apiVersions.key && this.#versionRequests++ < versionRequestsMax) return undefined
      } else if (this.listener.env.clock.monotonicMs() <= this.#login.endMs) return undefined
      else return { reply: this.#end("the session has expired, and the client has not logged in again") }
    }
    try {
      return { reply: this.#step(frame.bytes) }
    } catch (error) {
      if (!(error instanceof MalformedError)) throw error
      return { reply: this.#refuse("the client has sent a malformed request", "close") }
    }
  }

  /** Called regularly. Ends a login that takes too long, and a session whose credential is revoked. */
  check(): void {
    if (this.#login === undefined) {
      if (this.listener.env.clock.monotonicMs() <= this.#loginEndMs) return
      // Health checks open connections and send nothing.
      const hasBegun = this.#versionRequests > 0 || this.#exchange !== undefined
      if (hasBegun && !this.#hasEnded) this.#record(`no login within ${loginTimeoutMs} ms`)
      this.connection.destroy()
    } else if (this.#login.isRevoked?.() === true) {
      // The connection stays open until the next call, so that a request that deletes its own user gets a response.
      if (this.#hasEnded) this.connection.destroy()
      else this.#end("the credential was removed or has expired")
    }
  }

  #step(bytes: Buffer): Reply | Promise<Reply> {
    const exchange = this.#exchange
    if (exchange?.isRaw) return this.#authenticate(exchange, bytes, undefined)
    const reader = new Reader(bytes)
    const header = decodeRequestHeader(reader)
    const { apiKey, apiVersion, correlationId } = header
    if (apiKey === saslHandshake.key && saslHandshake.supports(apiVersion)) {
      if (exchange === undefined)
        return this.#handshake(saslHandshake.request.read(reader, apiVersion).mechanism, header)
      const response = { errorCode: Errors.ILLEGAL_SASL_STATE, mechanisms: [] }
      const payloads = encodeResponse(saslHandshake, apiVersion, correlationId, response)
      return this.#refuse("the client has repeated SaslHandshake", { payloads, isLast: true })
    }
    if (exchange !== undefined && apiKey === saslAuthenticate.key && saslAuthenticate.supports(apiVersion))
      return this.#authenticate(exchange, saslAuthenticate.request.read(reader, apiVersion).authBytes, header)
    if (exchange !== undefined && apiKey === apiVersions.key && apiVersions.supports(apiVersion)) {
      const response = { errorCode: Errors.ILLEGAL_SASL_STATE, apiKeys: [] }
      const payloads = encodeResponse(apiVersions, apiVersion, correlationId, response)
      return this.#refuse("the client has sent ApiVersions during its login", { payloads, isLast: true })
    }
    const name = apiByKey(apiKey)?.name ?? "an unknown request"
    return this.#refuse(`the listener requires a SASL login, but the client has sent ${name}`, "close")
  }

  #handshake(mechanism: string, { apiVersion, correlationId }: RequestHeader): Reply | Promise<Reply> {
    const { mechanisms } = this.listener
    const found = mechanisms.get(mechanism)
    const payloads = encodeResponse(saslHandshake, apiVersion, correlationId, {
      errorCode: found === undefined ? Errors.UNSUPPORTED_SASL_MECHANISM : Errors.NONE,
      mechanisms: [...mechanisms.keys()],
    })
    if (found === undefined)
      return this.#refuse(`the mechanism ${mechanism} is not enabled`, { payloads, isLast: true })
    const before = this.#login?.mechanism ?? mechanism
    const message = `SASL mechanism '${mechanism}' requested by client is not supported for re-authentication of mechanism '${before}'`
    const server: SaslServer =
      before === mechanism ? found.begin() : () => ({ kind: "refused", reason: message, message })
    this.#exchange = { mechanism, server, isRaw: apiVersion === 0 }
    this.connection.limitFrames(1, this.listener.frameBytesMax)
    if (this.#login !== undefined) {
      const nowMs = this.listener.env.clock.monotonicMs()
      this.connection.mute(this.#nextLoginMs - nowMs)
      this.#nextLoginMs = Math.max(nowMs, this.#nextLoginMs) + loginIntervalMsMin
    }
    return { payloads }
  }

  async #authenticate(exchange: Exchange, message: Buffer, header: RequestHeader | undefined): Promise<Reply> {
    const { env, failedLogins, frameBytesMax, loginKind } = this.listener
    if (exchange.failure !== undefined) return this.#fail(failureReply(header, exchange.failure))
    if (message.length > frameBytesMax) return this.#refuse("the SASL message is too large", "close")
    // A repeated login does not wait behind new clients, because the requests of its connection wait for it.
    if (this.#login === undefined && env.longWork.mustPause()) {
      // The wait does not count for the time limit.
      const leftMs = this.#loginEndMs - env.clock.monotonicMs()
      this.#loginEndMs = Infinity
      await env.longWork.pause(loginKind)
      this.#loginEndMs = env.clock.monotonicMs() + leftMs
      if (this.connection.isClosed) return "close"
    }
    const step = this.#checked(await exchange.server(message))
    if (step.kind === "challenge") return messageReply(header, step.bytes)
    const waitMs = failedLogins.delayMs(this.connection.identity.address, step.user ?? "", step.kind === "accepted")
    if (waitMs === undefined) return this.#refuse("too many logins from this address have failed", "close")
    if (waitMs > 0) await pause(this.listener.env.timers, waitMs)
    if (step.kind === "accepted") return messageReply(header, step.bytes, this.#accept(exchange.mechanism, step))
    this.#record(step.reason, step.user)
    const during = this.#login === undefined ? "authentication" : "re-authentication"
    exchange.failure =
      step.message ??
      `Authentication failed during ${during} due to invalid credentials with SASL mechanism ${exchange.mechanism}`
    return step.isChallenge
      ? messageReply(header, Buffer.from(exchange.failure))
      : this.#fail(failureReply(header, exchange.failure))
  }

  /** Applies the rules that all mechanisms have in common. */
  #checked(step: SaslStep): SaslStep {
    if (step.kind !== "accepted") return step
    const refused = (reason: string): Refused => ({ kind: "refused", user: step.user, reason })
    const [before, principal] = [this.connection.identity.principal, userPrincipal(step.user)]
    if (principal === anonymous) return refused("the name is reserved for clients without a login")
    if (step.isRevoked?.() === true) return refused("the credential was removed during the login")
    if (this.#login === undefined || before === principal) return step
    const message = `Cannot change principals during re-authentication from ${before.replace(":", ".")}: User.${step.user}`
    return { ...refused(message), message }
  }

  /** Returns the lifetime of the session. 0: no limit. */
  #accept(mechanism: string, { user, hasToken = false, expiresMs = Infinity, isRevoked }: Accepted): number {
    const { env, mechanisms, counts } = this.listener
    const { sessionMsMax } = mechanisms.get(mechanism)!
    const principal = userPrincipal(user)
    const lifetimeMs = Math.max(
      1,
      Math.floor(Math.min(sessionMsMax > 0 ? sessionMsMax : Infinity, expiresMs - env.clock.wallMs())),
    )
    this.#login = { mechanism, endMs: env.clock.monotonicMs() + lifetimeMs, isRevoked }
    this.#exchange = undefined
    this.connection.identity = { principal, address: this.connection.identity.address, hasToken }
    this.connection.limitFrames()
    counts.accepted++
    return Number.isSafeInteger(lifetimeMs) ? lifetimeMs : 0
  }

  #record(reason: string, user?: string): void {
    const { audit, name, counts } = this.listener
    counts.refused++
    audit.record("login refused", this.connection.identity, {
      listener: name,
      mechanism: this.#exchange?.mechanism,
      user,
      reason,
    })
  }

  #refuse(reason: string, reply: Reply): Promise<Reply> {
    this.#record(reason)
    return this.#fail(reply)
  }

  async #fail(reply: Reply): Promise<Reply> {
    const { env, failureDelayMs } = this.listener
    this.#hasEnded = true
    if (failureDelayMs > 0)
      await pause(this.listener.env.timers, failureDelayMs + env.random.int(Math.ceil(failureDelayMs / 5)))
    return reply
  }

  #end(reason: string): "close" {
    this.#hasEnded = true
    this.listener.audit.record("session ended", this.connection.identity, { listener: this.listener.name, reason })
    return "close"
  }
}

function messageReply(header: RequestHeader | undefined, authBytes: Buffer, sessionLifetimeMs = 0): Reply {
  if (header === undefined) {
    const size = Buffer.allocUnsafe(4)
    size.writeInt32BE(authBytes.length)
    return { payloads: [Buffer.concat([size, authBytes])] }
  }
  const response = { errorCode: Errors.NONE, errorMessage: "", authBytes, sessionLifetimeMs }
  return { payloads: encodeResponse(saslAuthenticate, header.apiVersion, header.correlationId, response) }
}

function failureReply(header: RequestHeader | undefined, errorMessage: string): Reply {
  if (header === undefined) return "close"
  const response = { errorCode: Errors.SASL_AUTHENTICATION_FAILED, errorMessage, authBytes: noBytes }
  return { payloads: encodeResponse(saslAuthenticate, header.apiVersion, header.correlationId, response), isLast: true }
}
