/**
 * One open connection to another node: sends requests and matches the responses to them.
 *
 * Starts TLS, negotiates the API versions and logs in. The first request near the end of a session, and those after it,
 * wait for a new login (KIP-368).
 * Large responses are read directly into recycled memory. After a throttled response nothing is sent until the throttle
 * time is over (KIP-219). `examine` looks for signs that the connection is dead.
 * Invariant: every request ends once, with a response or a PeerError.
 */
import { requiresTls } from "./denial-texts.js"
import { MalformedError } from "../base/reader.js"
import { type Connection, type Env, NetworkError, type Payload, type Receiver, type Timer } from "../env/env.js"
import { tlsErrorCode } from "../env/tls.js"
import { InternalErrors } from "../observe/internal-errors.js"
import { EncodeError } from "../protocol/codec.js"
import { Errors, errorName } from "../protocol/errors.js"
import type { Api, RequestInputOf } from "../protocol/message.js"
import { apiVersions } from "../protocol/messages/api-versions.js"
import { fetch } from "../protocol/messages/fetch.js"
import { saslHandshake } from "../protocol/messages/sasl-handshake.js"
import { encodeRequest, responseBody } from "../protocol/request-header.js"
import { waitsAfterAnswer } from "../protocol/throttling.js"
import { BufferLease, type BufferPool } from "../base/buffer-pool.js"
import { type FrameConsumer, FrameReader, type SharedReceiveBuffer } from "./frame-reader.js"
import { isTransfer, LinkProgress } from "./link-progress.js"
import { checkNoLoginIsNeeded, type LoginChannel, logIn, relayTo } from "./login.js"
import { type PeerAddress, type PeerAnswer, PeerError, type PeerErrorCode, type PeerRequest } from "./peer.js"
import type { RequestWatcher, WatchedRequest } from "./request-watcher.js"
import { silenceStepMs } from "./silence-watch.js"
import type { ConnectionSecurity, SaslLogin } from "../security/connection-security.js"

/** A longer response closes the connection. A fetch or snapshot response with one oversize batch fits. */
export const answerBytesMax = 512 * 1024 * 1024
/** The shortest response has only its correlation id. */
const answerBytesMin = 4
/** Requests in flight on one connection. A further one is refused. */
export const peerRequestsMax = 1000
/** The version of ApiVersions requests. Brokers before Apache Kafka 2.4 refuse it, and get version 0. */
const versionsVersion = 3
const software = { clientSoftwareName: "ottla", clientSoftwareVersion: "1" }
/** A session is renewed after this part of its lifetime. It is random, so that connections do not log in together. */
const renewalPercentMin = 80
const renewalPercentMax = 90
/** Apache Kafka refuses more frequent logins on one connection. */
const renewalPauseMsMin = 1000
/** The progress of fewer bytes is not worth a measurement. */
const uploadBytesMin = 32 * 1024
/** After this time without use, a ping goes ahead of the next request. */
const pingAfterIdleMs = 2_000
/** A busy peer answers a ping within this time. */
const pingMsMax = 2_000
/** The usual wait of requests whose wait depends on others: the members of a group, or the records for an HTTP poll. */
const openWaitMs = 1_000
const openWaits: ReadonlySet<string> = new Set(["JoinGroup", "SyncGroup", "ForwardHttp"])

/**
 * Why a connection seems to be dead: the other machine does not acknowledge its bytes, or the peer does not answer a
 * request that needs no work.
 */
export type Symptom = "unacknowledged" | "unanswered"

export interface ConnectionOptions {
  readonly env: Env
  readonly clientId: string
  readonly shared: SharedReceiveBuffer
  readonly pool: BufferPool
  /** Small responses to Fetch use the pool too, because the callers release them. */
  readonly poolsFetches?: boolean
  /** Time limits are those of whole calls, so progress does not extend them. */
  readonly ignoresProgress?: boolean
  /** Absent: no TLS and no login. */
  readonly security?: ConnectionSecurity | undefined
  readonly watcher?: RequestWatcher | undefined
  /** Absent: internal errors are logged, but not counted. */
  readonly internalErrors?: InternalErrors
  /** Default: 0. A test begins near the limit. */
  readonly firstCorrelationId?: number
}

type Versions = ReadonlyMap<number, { readonly min: number; readonly max: number }>

/** A request until its response has arrived. */
interface Waiting {
  readonly api: Api
  readonly version: number
  readonly correlationId: number
  readonly countsProgress: boolean
  /** The bytes of all earlier requests. */
  readonly sentBefore: number
  /** Monotonic time. */
  readonly sentMs: number
  /** How long the peer is expected to wait before it responds. */
  readonly waitMs: number
  readonly timeoutMs: number
  /** Undefined: it is a ping, which has no limit. */
  readonly timer: Timer | undefined
  readonly watched: WatchedRequest | undefined
  readonly resolve: (answer: PeerAnswer<never>) => void
  readonly reject: (error: PeerError) => void
}

export class OpenConnection implements Receiver, FrameConsumer {
  isClosed = false
  readonly progress: LinkProgress
  /** The peer has closed the connection at the first request, as a broker does that wants a login. */
  mayNeedLogin = false
  /** A request other than those of the handshakes has got a response. */
  #isProven = false
  /** Undefined: the session has no end. `atMs` is monotonic time. */
  #renewal: { readonly atMs: number; readonly login: SaslLogin } | undefined
  /** Rejects the handshake that is running. */
  #failHandshake: ((error: PeerError) => void) | undefined
  /** Requests that wait for `quietUntilMs` or for a login, in order. */
  readonly #held: (() => void)[] = []
  #quietTimer: Timer | undefined
  /** No byte has been received yet. */
  #isSilent = true
  /** The connection below TLS. */
  readonly #socket: Connection
  readonly #reader: FrameReader
  readonly #waiting: Waiting[] = []
  /** Requests without a response that the operating system has not taken yet. */
  #posting = 0
  #postsEnded: (() => void) | undefined
  #end: PeerError | undefined
  #nextCorrelationId: number
  #versions: Versions = new Map([[apiVersions.key, { min: versionsVersion, max: versionsVersion }]])

  /** Opens a connection. `negotiate` must succeed before the first request. Rejects with PeerError. */
  static async open(
    address: PeerAddress,
    options: ConnectionOptions,
    connecting: Promise<Connection> = options.env.network.connect(address),
  ): Promise<OpenConnection> {
    try {
      return new OpenConnection(await connecting, address, options)
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error
      throw new PeerError(error.code === "ECONNREFUSED" ? "refused" : "unreachable", error.message)
    }
  }

  private constructor(
    private connection: Connection,
    private readonly address: PeerAddress,
    private readonly options: ConnectionOptions,
  ) {
    this.#socket = connection
    this.progress = new LinkProgress(options.env, () => this.#undeliveredBytes())
    this.#nextCorrelationId = options.firstCorrelationId ?? 0
    this.#reader = new FrameReader(options.shared, options.pool, answerBytesMax, this)
    this.#reader.frameBytesMin = answerBytesMin
    if (options.security?.encrypt === undefined) connection.receive(this)
  }

  private get name(): string {
    return `${this.address.host}:${this.address.port}`
  }

  /**
   * Starts TLS, asks the peer for its API versions and logs in. `mayNeedLogin` is that of the previous connection.
   * Rejects with PeerError.
   */
  async negotiate(timeoutMs: number, mayNeedLogin = false): Promise<void> {
    const { encrypt, login, relay } = this.options.security ?? {}
    if (encrypt !== undefined) await this.#handshake("the TLS handshake", timeoutMs, () => this.#encrypt(encrypt))
    await this.#askVersions(timeoutMs)
    if (login !== undefined || relay !== undefined || mayNeedLogin)
      await this.#handshake("the login", timeoutMs, async (channel) => {
        await this.#logIn(channel, login)
        if (relay !== undefined) {
          await relayTo(channel, relay)
          await this.#logIn(channel, relay.login)
        }
        if (mayNeedLogin && (relay ? relay.login : login) === undefined) await checkNoLoginIsNeeded(channel)
      })
    this.#isProven = false
  }

  /** Runs `steps` while other requests wait. If they fail or take too long, the connection is closed. */
  async #handshake(what: string, timeoutMs: number, steps: (channel: LoginChannel) => Promise<void>): Promise<void> {
    if (this.#end !== undefined) throw this.#end
    const timer = this.progress.deadline(timeoutMs, false, () =>
      this.end("timed out", `did not complete ${what} within ${Math.round(timeoutMs)} ms`),
    )
    const channel: LoginChannel = {
      address: this.address,
      offers: (api) => this.#versions.has(api.key),
      // The memory is not released, because the mechanism reads it later.
      ask: (api, request) =>
        new Promise((resolve, reject) =>
          this.#ask(api, request, timeoutMs, ({ response }) => resolve(response), reject),
        ),
    }
    try {
      await new Promise<void>((resolve, reject) => {
        this.#failHandshake = reject
        steps(channel).then(resolve, reject)
      })
    } catch (error) {
      this.#endWith(error as PeerError)
      throw error
    } finally {
      timer.cancel()
      this.#failHandshake = undefined
      this.#sendHeld()
    }
  }

  async #encrypt(encrypt: NonNullable<ConnectionSecurity["encrypt"]>): Promise<void> {
    try {
      this.connection = await encrypt(this.connection, this.address.host)
    } catch (error) {
      const isLost = error instanceof NetworkError && error.code !== tlsErrorCode
      const message = `${this.name} did not complete the TLS handshake: ${(error as Error).message}`
      throw isLost ? new PeerError("unreachable", message) : new PeerError("denied", message, "TLS_FAILED")
    }
    if (this.isClosed) this.connection.destroy()
    else this.connection.receive(this)
  }

  async #logIn(channel: LoginChannel, login: SaslLogin | undefined): Promise<void> {
    const pauseMs = this.#renewal?.login === login ? renewalPauseMsMin : 0
    this.#renewal = undefined
    if (login === undefined) return
    const { clock, random } = this.options.env
    const lifetimeMs = await logIn(channel, login, clock)
    if (lifetimeMs <= 0) return
    const percent = renewalPercentMin + random.int(renewalPercentMax - renewalPercentMin)
    this.#renewal = { atMs: clock.monotonicMs() + Math.max(pauseMs, (lifetimeMs * percent) / 100), login }
  }

  /** Starts a login if the session is near its end. Returns whether a login is running. */
  #maybeRenew(timeoutMs: number): boolean {
    const renewal = this.#renewal
    if (this.isClosed) return false
    if (renewal !== undefined && renewal.atMs <= this.options.env.clock.monotonicMs())
      // The requests that wait get the error.
      this.#handshake("the login", timeoutMs, (channel) => this.#logIn(channel, renewal.login)).catch(() => {})
    return this.#failHandshake !== undefined
  }

  async #askVersions(timeoutMs: number): Promise<void> {
    const { response, version, release } = await this.request(apiVersions, software, timeoutMs)
    release()
    if (response.errorCode === Errors.UNSUPPORTED_VERSION && version > 0) {
      this.#versions = new Map([[apiVersions.key, { min: 0, max: 0 }]])
      return this.#askVersions(timeoutMs)
    }
    if (response.errorCode !== Errors.NONE) {
      this.end("malformed", `returned ${errorName(response.errorCode)} to ApiVersions`)
      throw new PeerError("malformed", `${this.name} returned ${errorName(response.errorCode)} to ApiVersions`)
    }
    this.#versions = new Map(
      response.apiKeys.map(({ apiKey, minVersion, maxVersion }) => [apiKey, { min: minVersion, max: maxVersion }]),
    )
  }

  /** How long the connection has had no request. */
  get idleMs(): number {
    if (this.isClosed || this.#waiting.length + this.#posting + this.#held.length > 0) return 0
    const { heardMs, sentMs, quietUntilMs } = this.progress
    return this.options.env.clock.monotonicMs() - Math.max(heardMs, sentMs, quietUntilMs)
  }

  /** It should be replaced, and no request is in flight. */
  get isOutdated(): boolean {
    return this.#socket.hasOldAddress === true && this.idleMs > 0
  }

  /** Monotonic time from which the next bytes of the peer are overdue. Undefined: no request is in flight. */
  get overdueSinceMs(): number | undefined {
    const first = this.#waiting[0]
    const { heardMs, quietUntilMs } = this.progress
    return first && Math.max(first.sentMs, heardMs, quietUntilMs) + first.waitMs
  }

  /**
   * Looks for a sign that the connection is dead while a response is overdue. The time of a response is no such sign,
   * because the peer may be slow. But its kernel acknowledges bytes at once. If it has all, a ping gives it new ones.
   */
  examine(): Symptom | undefined {
    const { progress, overdueSinceMs } = this
    if (overdueSinceMs === undefined) return undefined
    const nowMs = this.options.env.clock.monotonicMs()
    const silentMs = nowMs - Math.max(overdueSinceMs, progress.measure())
    // An upload that must start again gets more patience, so that it ends on a link that loses many packets.
    if (silentMs + 1 < silenceStepMs * (progress.hasUpload ? progress.uploadFactor ** 2 : 1)) return undefined
    const state = this.#socket.sentState?.()
    if (state === "repeated") return "unacknowledged"
    const { api, sentMs, timeoutMs } = this.#waiting[0]!
    // A proxy acknowledges bytes, even if it has forgotten where they belong.
    if (api === apiVersions || api === saslHandshake) return silentMs + 1 >= pingMsMax ? "unanswered" : undefined
    // The peer reads the ping after the first request. It would close the connection if the session has ended by then.
    const isInSession = this.#renewal === undefined || this.#renewal.atMs > sentMs + timeoutMs
    if (state === "acknowledged" && isInSession && nowMs - progress.sentMs >= silentMs / 2) this.#ping()
    return undefined
  }

  /** Sends a request that needs no work. Nothing waits for its response. */
  #ping(): void {
    const isFull = this.#waiting.length + this.#posting >= peerRequestsMax
    if (isFull || this.#failHandshake !== undefined || !this.#versions.has(apiVersions.key)) return
    this.#ask(apiVersions, software, Number.POSITIVE_INFINITY, ({ release }) => release(), nothing)
  }

  request<A extends Api>(api: A, request: PeerRequest<A>, timeoutMs: number): Promise<PeerAnswer<A>> {
    const watched = this.options.watcher?.created(this.name, api)
    return new Promise((resolve, reject) => {
      if (this.#maySend(timeoutMs)) {
        // Heartbeats keep their connection in use, and pings would double their number.
        if (this.#isProven && this.idleMs >= pingAfterIdleMs && !api.name.endsWith("Heartbeat")) this.#ping()
        this.#ask(api, request, timeoutMs, resolve, reject, watched)
      } else this.#hold(() => this.#ask(api, request, timeoutMs, resolve, reject, watched), reject, timeoutMs)
    })
  }

  #ask<A extends Api>(
    api: A,
    request: PeerRequest<A>,
    timeoutMs: number,
    resolve: (answer: PeerAnswer<A>) => void,
    reject: (error: PeerError) => void,
    watched: WatchedRequest | undefined = this.options.watcher?.created(this.name, api),
  ): void {
    const { version, correlationId, frame, memory, waitMs } = this.#encoded(api, request)
    watched?.sent(version, correlationId)
    // A request behind a transfer must wait for it, and its time-out would end the transfer too.
    const countsProgress =
      (isTransfer(api) && !this.options.ignoresProgress) || this.#waiting.at(-1)?.countsProgress === true
    const timer =
      timeoutMs === Number.POSITIVE_INFINITY
        ? undefined
        : this.progress.deadline(timeoutMs, countsProgress, (limitMs) => {
            const what = this.#reader.isPartial ? "did not complete its response to" : "did not respond to"
            this.end("timed out", `${what} ${api.name} within ${Math.round(limitMs)} ms`)
          })
    if (timer === undefined) this.progress.sentMs = this.options.env.clock.monotonicMs()
    const { sentBytes: sentBefore, sentMs } = this.progress
    this.#waiting.push({
      api,
      version,
      correlationId,
      countsProgress,
      sentBefore,
      sentMs,
      waitMs,
      timeoutMs,
      timer,
      watched,
      resolve,
      reject,
    })
    this.#send(frame, () => memory.release())
  }

  #take({ api, version, timer, watched, resolve }: Waiting, bytes: Buffer, release: () => void): void {
    timer?.cancel()
    const reader = responseBody(bytes, api, version)
    const isRefusedVersion = api.key === apiVersions.key && bytes[4] === 0 && bytes[5] === Errors.UNSUPPORTED_VERSION
    // KIP-511: such a response has version 0.
    const response = api.response.decode(reader, isRefusedVersion ? 0 : version)
    this.#isProven ||= api.key !== apiVersions.key
    const { throttleTimeMs } = response as { readonly throttleTimeMs?: number }
    if (throttleTimeMs !== undefined && throttleTimeMs > 0 && waitsAfterAnswer(api, version))
      this.#keepQuiet(throttleTimeMs)
    watched?.answered(bytes.length)
    resolve({ response: response as never, version, release })
  }

  #keepQuiet(throttleTimeMs: number): void {
    const { clock, timers } = this.options.env
    const isQuiet = this.progress.quietUntilMs > clock.monotonicMs()
    this.progress.quietUntilMs = Math.max(this.progress.quietUntilMs, clock.monotonicMs() + throttleTimeMs)
    if (isQuiet) return
    const goOn = (): void => {
      const leftMs = this.isClosed ? 0 : this.progress.quietUntilMs - clock.monotonicMs()
      if (leftMs > 0) this.#quietTimer = timers.after(leftMs, goOn)
      else this.#sendHeld()
    }
    goOn()
  }

  #sendHeld(): void {
    if (this.#held.length > 0) this.options.watcher?.held(this.name, 0)
    for (const send of this.#held.splice(0)) send()
  }

  /** False: a request must wait until the throttle time of the peer and a login are over. */
  #maySend(timeoutMs: number): boolean {
    const isHeard =
      this.progress.quietUntilMs === 0 || this.progress.quietUntilMs <= this.options.env.clock.monotonicMs()
    return this.isClosed || (isHeard && this.#held.length === 0 && !this.#maybeRenew(timeoutMs))
  }

  #whenHeard(send: () => void, failed: (error: PeerError) => void, timeoutMs: number): void {
    if (this.#maySend(timeoutMs)) send()
    else this.#hold(send, failed, timeoutMs)
  }

  #hold(send: () => void, failed: (error: PeerError) => void, timeoutMs: number): void {
    if (this.#held.length >= peerRequestsMax)
      throw unsent(new PeerError("timed out", `${peerRequestsMax} requests to ${this.name} are waiting`))
    this.options.watcher?.held(this.name, this.#held.length + 1)
    this.#held.push(() => {
      try {
        this.#whenHeard(send, failed, timeoutMs)
      } catch (error) {
        failed(error as PeerError)
      }
    })
  }

  #undeliveredBytes(): number | undefined {
    const { sentBytes } = this.progress
    const unansweredBytes = sentBytes - (this.#waiting[0]?.sentBefore ?? sentBytes)
    if (this.#posting === 0 && unansweredBytes < uploadBytesMin) return undefined
    return this.connection.undeliveredBytes?.() ?? 0
  }

  #send(frame: readonly Payload[], sent: () => void): void {
    for (const { length } of frame) this.progress.sentBytes += length
    this.connection.send(frame, sent)
  }

  post<A extends Api>(api: A, request: PeerRequest<A>, timeoutMs: number, ended: () => void): Promise<void> {
    if (!this.#maybeRenew(timeoutMs) && this.#held.length === 0) return this.#post(api, request, timeoutMs, ended)
    return new Promise((resolve, reject) =>
      this.#whenHeard(() => resolve(this.#post(api, request, timeoutMs, ended)), reject, timeoutMs),
    )
  }

  #post<A extends Api>(api: A, request: PeerRequest<A>, timeoutMs: number, ended: () => void): Promise<void> {
    return new Promise((resolve, reject) => {
      const { frame, memory } = this.#encoded(api, request)
      const { timers } = this.options.env
      const timer = this.progress.deadline(timeoutMs, true, (limitMs) =>
        this.end("timed out", `did not accept ${api.name} within ${Math.round(limitMs)} ms`),
      )
      this.#posting++
      this.#postsEnded = ended
      this.#send(frame, () => {
        memory.release()
        timer.cancel()
        this.#posting--
        // A closed connection first drops its queued requests and then reports that it is closed.
        timers.soon(() => {
          if (this.#end === undefined) resolve()
          else reject(this.#end)
        })
      })
    })
  }

  /** Throws PeerError. */
  #encoded<A extends Api>(api: A, request: PeerRequest<A>) {
    try {
      return this.#encode(api, request)
    } catch (error) {
      throw unsent(error)
    }
  }

  #encode<A extends Api>(api: A, request: PeerRequest<A>) {
    if (this.#end?.code === "denied") throw new PeerError("denied", this.#end.message, this.#end.denial)
    if (this.isClosed) throw new PeerError("closed", `the connection to ${this.name} is closed`)
    const offered =
      this.#versions.get(api.key) ?? (api.isUnlisted ? { min: api.minVersion, max: api.maxVersion } : undefined)
    const version = Math.min(offered?.max ?? -1, api.maxVersion)
    if (offered === undefined || version < Math.max(offered.min, api.minVersion))
      throw new PeerError("unsupported", `${this.name} does not offer ${api.name}`)
    if (this.#waiting.length + this.#posting >= peerRequestsMax)
      throw new PeerError("timed out", `${peerRequestsMax} requests to ${this.name} are in flight`)
    const correlationId = this.#nextCorrelationId
    const body = typeof request === "function" ? request(version) : request
    const memory = new BufferLease(this.options.pool)
    const frame = this.#frame(api, version, correlationId, body, memory)
    this.#nextCorrelationId = (correlationId + 1) & 0x7fffffff
    const waitMs = (body as { readonly maxWaitMs?: number }).maxWaitMs ?? (openWaits.has(api.name) ? openWaitMs : 0)
    return { version, correlationId, frame: frame as readonly Payload[], memory, waitMs }
  }

  #frame<A extends Api>(api: A, version: number, correlationId: number, body: RequestInputOf<A>, memory: BufferLease) {
    try {
      return encodeRequest(api, version, correlationId, this.options.clientId, body as never, memory)
    } catch (error) {
      if (!(error instanceof EncodeError) || version === api.maxVersion) throw error
      throw new PeerError("unsupported", `${this.name} offers ${api.name} up to version ${version}: ${error.message}`)
    }
  }

  /** Closes the connection because this side no longer needs it. */
  close(): void {
    this.#postsEnded = undefined
    this.end("closed", "was closed by this process")
  }

  /** Closes the connection and rejects all requests in flight with this reason. */
  end(code: PeerErrorCode, what: string): void {
    this.#endWith(new PeerError(code, `${this.name} ${what}`))
  }

  #endWith(error: PeerError): void {
    if (this.isClosed) return
    try {
      this.#gone(error)
    } finally {
      // The requests are repeated on another connection, and must not arrive here afterwards.
      if (error.code === "timed out" && this.#postsEnded === undefined) this.#socket.abort?.()
      this.connection.destroy()
    }
  }

  #gone({ code, message, denial }: PeerError): void {
    // Each request gets its own error, because `unsent` changes it.
    const error = () => new PeerError(code, message, denial)
    this.isClosed = true
    this.#end = error()
    this.#reader.stop()
    this.#quietTimer?.cancel()
    this.#failHandshake?.(error())
    this.#sendHeld()
    for (const waiting of this.#waiting.splice(0)) fail(waiting, error())
    this.#postsEnded?.()
  }

  buffer(): Uint8Array {
    return this.#reader.buffer()
  }

  received(count: number): void {
    this.progress.heardMs = this.options.env.clock.monotonicMs()
    if (this.#isSilent) {
      this.#isSilent = false
      const other = otherProtocol(this.name, this.options.shared.bytes.subarray(0, count))
      if (other !== undefined) {
        this.#endWith(other)
        return
      }
    }
    this.#reader.received(count)
  }

  ended(): void {
    this.mayNeedLogin = !this.#isProven && this.#waiting.length > 0
    this.end("closed", "ended the connection")
  }

  closed(error?: NetworkError): void {
    if (this.isClosed) return
    this.mayNeedLogin = !this.#isProven && this.#waiting.length > 0
    // With TLS 1.3, the refusal of a client certificate arrives after the handshake.
    if (this.#isSilent && error?.code === tlsErrorCode)
      this.#gone(
        new PeerError("denied", `${this.name} did not complete the TLS handshake: ${error.message}`, "TLS_FAILED"),
      )
    else this.#gone(new PeerError("closed", `${this.name} ${error?.message ?? "closed the connection"}`))
  }

  wantsPooled(): boolean {
    return this.options.poolsFetches === true && this.#waiting[0]?.api.key === fetch.key
  }

  frame(memory: Buffer, frame: Buffer, pooled: boolean): void {
    const release = pooled ? givingBack(this.options.pool, memory) : nothing
    const waiting = this.#waiting.shift()
    const correlationId = frame.readInt32BE(0)
    if (waiting === undefined || waiting.correlationId !== correlationId) {
      release()
      if (waiting !== undefined)
        fail(
          waiting,
          new PeerError("malformed", `${this.name} responded to request ${correlationId} in the wrong order`),
        )
      this.end("malformed", "sent a response without a request")
      return
    }
    try {
      this.#take(waiting, frame, release)
    } catch (error) {
      release()
      fail(waiting, new PeerError("malformed", `${this.name} sent an invalid response: ${(error as Error).message}`))
      if (error instanceof MalformedError) this.end("malformed", "sent an invalid response")
      else this.failed(error)
    }
  }

  invalid(length: number): void {
    const limit = length > answerBytesMax ? `more than ${answerBytesMax}` : `fewer than ${answerBytesMin}`
    this.end("malformed", `announced a response of ${length} bytes, ${limit}`)
  }

  failed(error: unknown): void {
    const { env, internalErrors = new InternalErrors(env) } = this.options
    internalErrors.report(error, { peer: this.name })
    this.end("closed", "was closed because of an internal error")
  }
}

/**
 * Recognises the first bytes of a web server or of a TLS alert, which would be read as the length of a very long
 * response.
 */
function otherProtocol(name: string, bytes: Buffer): PeerError | undefined {
  if (bytes.toString("latin1", 0, 4) === "HTTP") return new PeerError("malformed", `${name} speaks HTTP`)
  return bytes[0] === 0x15 && bytes[1] === 0x03
    ? new PeerError("denied", `${name} ${requiresTls}`, "TLS_FAILED")
    : undefined
}

/** Marks an error of a request that was not sent. */
export function unsent(error: unknown): unknown {
  if (error instanceof PeerError) error.isUnsent = true
  return error
}

function fail({ timer, watched, reject }: Waiting, error: PeerError): void {
  timer?.cancel()
  watched?.failed(error)
  reject(error)
}

const nothing = (): void => {}

/** Only its first call counts. Otherwise another response would be written into memory that is still read. */
function givingBack(pool: BufferPool, memory: Buffer): () => void {
  let isGiven = false
  return () => {
    if (!isGiven) pool.give(memory)
    isGiven = true
  }
}
