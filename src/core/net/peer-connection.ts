/**
 * Implements `Peer`: a connection to another node that is opened for the first request, and opened again for the next
 * request after it was lost.
 *
 * Requests that arrive while the connection is being opened wait for it and are sent in the order of the calls. No
 * request is sent twice.
 *
 * A dead connection is replaced: if an overdue one has a symptom (`OpenConnection.examine`), the next one is opened
 * beside it. Only if that works and the symptom remains, its requests fail as timed out. So a slow peer, and a fault of
 * the network that a new connection would not avoid, end no request.
 */
import { sentStateAgeMsMax } from "../env/env.js"
import { Pauses } from "../env/waiting.js"
import type { Api } from "../protocol/message.js"
import { type Attempts, connectRepeatedly } from "./connect-attempts.js"
import { afterInput } from "./link-progress.js"
import { type ConnectionOptions, OpenConnection, type Symptom, unsent } from "./open-connection.js"
import { type Peer, type PeerAddress, type PeerAnswer, PeerError, type PeerRequest } from "./peer.js"
import { SilenceWatch } from "./silence-watch.js"

/** After this time without use a connection is replaced. A proxy may have forgotten it in spite of TCP keep-alive. */
export const connectionIdleMsMax = 180_000
/** How long a symptom must remain after the peer has responded on a new connection. */
const graceMs: Readonly<Record<Symptom, number>> = { unacknowledged: sentStateAgeMsMax, unanswered: 500 }
/** Time limit for each handshake of a connection that may replace a dead one. */
const replacementMsMax = 4_000

export class PeerConnection implements Peer {
  #open: OpenConnection | undefined
  #opening: Promise<OpenConnection> | undefined
  #attempts: Attempts | undefined
  /** The peer has accepted it, and the handshakes are not complete. */
  #coming: OpenConnection | undefined
  /** Reject the requests that wait for a connection. */
  readonly #connecting = new Set<(code: "closed" | "timed out") => void>()
  #isAccepted = false
  #isClosed = false
  /** Since when requests wait for a connection. */
  #connectingSinceMs = 0
  readonly #watch: SilenceWatch
  readonly #pauses: Pauses
  /** The last request that waits for the connection. Later requests are sent after it. */
  #queued: Promise<unknown> | undefined

  constructor(
    readonly address: PeerAddress,
    private readonly options: ConnectionOptions,
  ) {
    this.#watch = new SilenceWatch(
      options.env,
      () => this.overdueSinceMs,
      () => this.silent(),
    )
    this.#pauses = new Pauses(options.env.timers)
  }

  request<A extends Api>(
    api: A,
    request: PeerRequest<A>,
    { timeoutMs }: { readonly timeoutMs: number },
  ): Promise<PeerAnswer<A>> {
    const ready = this.#ready()
    if (ready !== undefined) return ready.request(api, request, timeoutMs)
    return this.#whenOpen(timeoutMs, (open, leftMs) => open.request(api, request, leftMs))
  }

  /**
   * Sends one request that has no response (Produce with acks=0), in the order of the calls. Resolves when the
   * operating system has taken it; whether the peer accepted it is not known. A peer that refuses it closes the
   * connection. `ended` runs when the connection is closed, unless this side closed it. Of several such requests on one
   * connection, only the `ended` of the last one runs. Rejects with PeerError only, as `request` does.
   */
  post<A extends Api>(
    api: A,
    request: PeerRequest<A>,
    { timeoutMs, ended }: { readonly timeoutMs: number; readonly ended: () => void },
  ): Promise<void> {
    return this.#inTime(timeoutMs, (open, leftMs) => open.post(api, request, leftMs, ended))
  }

  /** Resolves when the connection is open and the peer has responded. Rejects with PeerError. */
  reach(timeoutMs: number): Promise<void> {
    return this.#inTime(timeoutMs, async () => {})
  }

  /** The connection, if a request can be sent on it now. Then no further promise or timer is needed. */
  #ready(): OpenConnection | undefined {
    if (this.idleMs >= connectionIdleMsMax || this.#open?.isOutdated === true) this.#open!.close()
    if (!this.#isClosed) this.#watch.start()
    return this.#queued === undefined && !this.#isClosed && this.#open?.isClosed === false ? this.#open : undefined
  }

  async #inTime<T>(timeoutMs: number, send: (open: OpenConnection, leftMs: number) => Promise<T>): Promise<T> {
    const ready = this.#ready()
    return ready === undefined ? this.#whenOpen(timeoutMs, send) : send(ready, timeoutMs)
  }

  async #whenOpen<T>(timeoutMs: number, send: (open: OpenConnection, leftMs: number) => Promise<T>): Promise<T> {
    const { clock } = this.options.env
    const deadlineMs = clock.monotonicMs() + timeoutMs
    const before = this.#queued
    const connected = this.#connectionWithin(timeoutMs)
    const turn = Promise.allSettled([before, connected])
    this.#queued = turn
    let open: OpenConnection
    try {
      open = await connected
      // The request before waits for the same connection, or has failed.
      if (before !== undefined) await before
      if (this.#isClosed) throw this.#closedHere()
    } catch (error) {
      throw unsent(error)
    } finally {
      if (this.#queued === turn) this.#queued = undefined
    }
    this.#watch.start()
    return send(open, Math.max(1, deadlineMs - clock.monotonicMs()))
  }

  async #connectionWithin(timeoutMs: number): Promise<OpenConnection> {
    const { clock, timers } = this.options.env
    const beganMs = clock.monotonicMs()
    let end: (code: "closed" | "timed out") => void = () => {}
    const ended = new Promise<never>((_, reject) => {
      end = (code) => {
        const what = this.#isAccepted ? "accepted a connection but did not respond" : "did not accept a connection"
        const tookMs = Math.round(clock.monotonicMs() - beganMs)
        reject(
          code === "closed" ? this.#closedHere() : new PeerError(code, `${this.#name} ${what} within ${tookMs} ms`),
        )
      }
    })
    const timer = afterInput(timers, timeoutMs, () => end("timed out"))
    if (this.#connecting.size === 0) this.#connectingSinceMs = beganMs
    this.#connecting.add(end)
    try {
      return await Promise.race([this.#connection(timeoutMs), ended])
    } finally {
      timer.cancel()
      this.#connecting.delete(end)
      ended.catch(() => {})
    }
  }

  close(): void {
    this.#isClosed = true
    for (const end of this.#connecting) end("closed")
    this.#watch.stop()
    this.#pauses.end()
    this.#attempts?.cancel()
    this.#coming?.close()
    this.#open?.close()
  }

  /**
   * Rejects all requests, in flight or waiting for a connection, as timed out. The next request opens a new connection.
   */
  giveUp(what = "has not responded for too long"): void {
    for (const end of this.#connecting) end("timed out")
    this.#opening = undefined
    this.#attempts?.cancel()
    this.#coming?.close()
    this.#open?.end("timed out", what)
  }

  /** Whether the last attempt to connect was accepted. The process that listens there may be no broker. */
  get isAccepted(): boolean {
    return this.#isAccepted || this.isOpen
  }

  /** The peer has closed the connection at its first request. The next request finds out whether it wants a login. */
  get mayNeedLogin(): boolean {
    return this.#open?.mayNeedLogin === true
  }

  /** Whether there is a connection. If the peer has closed it, this is false until the next request. */
  get isOpen(): boolean {
    return this.#open?.isClosed === false
  }

  /**
   * Monotonic time until which nothing is sent, because the peer throttles this connection (quota). 0: not throttled.
   */
  get quietUntilMs(): number {
    return this.#open?.progress.quietUntilMs ?? 0
  }

  /** How long the open connection has had no request. */
  get idleMs(): number {
    return this.#open?.idleMs ?? 0
  }

  /** See `LinkProgress.measure`. */
  progressMs(): number {
    return this.isOpen ? this.#open!.progress.measure() : Number.NEGATIVE_INFINITY
  }

  /** Monotonic time from which a response or a connection is overdue. Undefined: no request waits. */
  get overdueSinceMs(): number | undefined {
    return this.#connecting.size > 0 ? this.#connectingSinceMs : this.#open?.overdueSinceMs
  }

  /** Called again and again while a response or a connection is overdue. */
  protected silent(): void {
    if (this.#examine() !== undefined && this.#opening === undefined)
      // After a failure, the next call tries again.
      this.#beginOpening(replacementMsMax).catch(() => {})
  }

  /** Ends the timer of the watch if no request waits. Without this call, it ends by itself a moment later. */
  protected rest(): void {
    if (this.overdueSinceMs === undefined) this.#watch.stop()
  }

  /** False: a request in flight would do harm if its caller repeated it, so it keeps its whole time limit. */
  protected mayReplace(_symptom: Symptom): boolean {
    return true
  }

  /** A dead connection was replaced. */
  protected replaced(): void {}

  #examine(): Symptom | undefined {
    const symptom = this.#open?.examine()
    return symptom !== undefined && this.mayReplace(symptom) ? symptom : undefined
  }

  get #name(): string {
    return `${this.address.host}:${this.address.port}`
  }

  #closedHere(): PeerError {
    return new PeerError("closed", `the connection to ${this.#name} was closed by this process`)
  }

  #connection(timeoutMs: number): Promise<OpenConnection> {
    if (this.#isClosed) return Promise.reject(this.#closedHere())
    if (this.#open !== undefined && !this.#open.isClosed) return Promise.resolve(this.#open)
    return this.#opening ?? this.#beginOpening(timeoutMs)
  }

  #beginOpening(timeoutMs: number): Promise<OpenConnection> {
    const opening: Promise<OpenConnection> = this.#connect(timeoutMs, () => this.#opening === opening).finally(() => {
      if (this.#opening === opening) this.#opening = undefined
    })
    this.#opening = opening
    return opening
  }

  async #connect(timeoutMs: number, isWanted: () => boolean): Promise<OpenConnection> {
    const isNeeded = (): boolean => this.#connecting.size > 0 || this.#examine() !== undefined
    this.#isAccepted = false
    this.#attempts = connectRepeatedly(this.options.env, this.address, isNeeded)
    const open = await OpenConnection.open(this.address, this.options, this.#attempts.connection)
    this.#isAccepted = true
    if (this.#isClosed || !isWanted()) open.close()
    else this.#coming = open
    try {
      await open.negotiate(timeoutMs, this.#open?.mayNeedLogin)
      const symptom = this.#examine()
      if (symptom !== undefined) await this.#pauses.pause(graceMs[symptom])
    } catch (error) {
      // The question about a login may itself be the reason, so it is repeated only if the peer has said yes.
      if (isWanted() && !this.isOpen && (error as PeerError).code !== "denied") this.#open = undefined
      throw error
    } finally {
      if (this.#coming === open) this.#coming = undefined
    }
    if (this.isOpen) {
      const old = this.#open!
      if (open.isClosed || this.#examine() === undefined) {
        open.close()
        return old
      }
      if (old.progress.hasUpload) old.progress.uploadFailed()
      old.end("timed out", "responds only on new connections")
      this.replaced()
    }
    open.progress.uploadFactor = this.#open?.progress.nextUploadFactor ?? 1
    this.#open = open
    return open
  }
}
