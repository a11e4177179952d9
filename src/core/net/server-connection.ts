/**
 * A connection of a client to a server: passes complete request frames to the handler and sends the replies.
 *
 * Limits the requests in flight and their size. Invariant: replies are sent in the order of the requests, in whatever
 * order they are ready. An unexpected exception closes only this connection.
 */
import { Bag } from "../base/bag.js"
import type { Connection, Env, NetworkError, Payload, Receiver, Timer } from "../env/env.js"
import type { BudgetClient } from "../observe/budget.js"
import type { InternalErrors } from "../observe/internal-errors.js"
import { ArrivingFrame } from "./arriving-frame.js"
import type { BufferLease, BufferPool } from "../base/buffer-pool.js"
import { type FrameConsumer, FrameReader, headerBytesMin, type SharedReceiveBuffer } from "./frame-reader.js"
import type { RequestMemory } from "./request-memory.js"
import { isReusableRequest } from "./reusable-requests.js"
import type { Share, TurnShares } from "./turn-shares.js"
import { produce } from "../protocol/messages/produce.js"
import { anonymous, type Identity } from "../security/identity.js"

/** The reply to a request: bytes, no reply (acks=0), or closing the connection, with `isLast` after the bytes. */
export type Reply = Response | "none" | "close"

interface Response {
  readonly payloads: readonly Payload[]
  /** Has the bytes of the payloads. The connection releases it. */
  readonly memory?: BufferLease
  readonly sent?: (() => void) | undefined
  readonly isLast?: boolean
}

export interface HandledRequest {
  /** "later": the handler calls `answer` of the frame, after it has returned. */
  readonly reply: Reply | "later" | Promise<Reply | "later">
  /**
   * True: the next request of the connection may start, because only the response is missing. Otherwise it starts after
   * the response, as in Kafka.
   */
  readonly accepted?: boolean
}

export interface InboundFrame {
  /** The frame without its length field. It belongs to the handler until `release`. */
  readonly bytes: Buffer
  /**
   * False: the memory is not pooled, and `release` does nothing. Then a handler that keeps some of the bytes need not
   * copy them to free the rest.
   */
  readonly isReusable: boolean
  /**
   * Returns the memory for reuse and no longer counts it. Call it once, when `bytes` is no longer in use. A request
   * that waits for a long time should call it before its response. Without the call, the memory is only not reused.
   */
  release(): void
  /** Gives the reply that was announced as "later". The connection's next request may start during this call. */
  answer(reply: Reply): void
}

export interface ConnectionLimits {
  /** `socket.request.max.bytes`. A longer frame closes the connection. */
  readonly frameBytesMax: number
  /** Largest number of requests of a connection without a response. */
  readonly pipelinedRequestsMax: number
  /** Largest total size of these requests. One request is always accepted. */
  readonly inFlightBytesMax: number
  /** If more bytes of replies wait for a slow reader, no further requests are read. */
  readonly queuedReplyBytesMax: number
}

/** A connection is not read while requests of this size wait for an earlier one. */
export const waitingBytesMax = 32 * 1024

/** A request from its arrival until its reply is sent. */
class Request implements InboundFrame {
  reply: Reply | undefined = undefined
  /** Its share of the bytes in flight. */
  countedBytes = 0
  #isReleased = false

  constructor(
    private readonly owner: RequestOwner,
    readonly memory: Buffer,
    readonly bytes: Buffer,
    readonly isReusable: boolean,
  ) {}

  release(): void {
    if (this.#isReleased) return
    this.#isReleased = true
    this.owner.released(this)
  }

  answer(reply: Reply): void {
    this.owner.answered(this, reply)
  }
}

interface RequestOwner {
  released(request: Request): void
  answered(request: Request, reply: Reply): void
}

export class ServerConnection implements Receiver, FrameConsumer {
  /** For the handler: data about this client, such as software name and sessions. */
  readonly state: Record<string, unknown> = {}
  /** Anonymous until the client has authenticated. */
  identity: Identity
  /** From the first request. */
  clientId: string | undefined
  /** Called before each read and request once `clientId` is known, until it is removed. May close the connection. */
  identify: ((connection: ServerConnection) => void) | undefined
  /** Monotonic time of the last received bytes. */
  lastActiveMs: number
  /** It was closed to free request memory. */
  isEvicted = false
  /** The length field for which the connection was closed. */
  invalidLength: number | undefined
  readonly #connection: Connection
  readonly #reader: FrameReader
  readonly #frames: Request[] = []
  readonly #replies: Request[] = []
  #arriving: ArrivingFrame | undefined
  #inFlightBytes = 0
  /**
   * Size of the requests that have not started. The shared memory does not count them, because a client could let them
   * wait for a long time and so stop all others.
   */
  #waitingBytes = 0
  /** The request whose reply the next one waits for. */
  #blocking: Request | undefined
  #muted: { readonly untilMs: number; readonly timer: Timer } | undefined
  #paused = false
  #isClosed = false
  #endWhenAnswered = false
  readonly #share: Share = { round: 0, usedBytes: 0, isWaiting: false, resume: () => this.#guarded(this.#continue) }
  readonly #onClosed = new Bag<() => void>()

  constructor(
    connection: Connection,
    shared: SharedReceiveBuffer,
    private readonly pool: BufferPool,
    private memory: RequestMemory,
    private readonly shares: TurnShares,
    private readonly limits: ConnectionLimits,
    private readonly env: Pick<Env, "clock" | "timers">,
    private readonly internalErrors: InternalErrors,
    private readonly handle: (frame: InboundFrame, connection: ServerConnection) => HandledRequest,
    private readonly gone: (connection: ServerConnection) => void,
    /** The port does not determine it: an IPv4 and an IPv6 listener may have the same port. */
    readonly listenerName = "",
  ) {
    this.#connection = connection
    this.identity = { principal: anonymous, address: connection.remoteAddress }
    this.lastActiveMs = env.clock.monotonicMs()
    this.#reader = new FrameReader(shared, pool, limits.frameBytesMax, this)
  }

  /** Starts to read requests. */
  start(): void {
    if (!this.#isClosed) this.#connection.receive(this)
  }

  get remoteAddress(): string {
    return this.#connection.remoteAddress
  }

  get client(): BudgetClient {
    return { address: this.identity.address, clientId: this.clientId, principal: this.identity.principal }
  }

  /** The incomplete frame, unless the server itself has paused the reading. */
  get awaitedFrame(): ArrivingFrame | undefined {
    return this.#paused ? undefined : this.#arriving
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  get pendingRequests(): number {
    return this.#replies.length + this.#frames.length
  }

  /** Calls `run` once when the connection is closed, or immediately if it is. Returns a function that removes it. */
  onClosed(run: () => void): () => void {
    if (this.#isClosed) {
      run()
      return () => {}
    }
    const entry = this.#onClosed.add(run)
    return () => this.#onClosed.remove(entry)
  }

  get isMuted(): boolean {
    return this.#muted !== undefined
  }

  /** Starts and reads no further request for this time. Responses are still sent. */
  mute(ms: number): void {
    const { clock, timers } = this.env
    const untilMs = clock.monotonicMs() + ms
    if (this.#isClosed || ms <= 0 || untilMs <= (this.#muted?.untilMs ?? 0)) return
    this.#muted?.timer.cancel()
    const timer = timers.after(ms, () => {
      this.#muted = undefined
      // The client could not send in this time, so its time limits start again.
      this.lastActiveMs = clock.monotonicMs()
      this.#guarded(this.#continue)
    })
    this.#muted = { untilMs, timer }
    this.#regulate()
  }

  /** Sets the allowed sizes of later frames. Without arguments: those of ordinary requests. */
  limitFrames(bytesMin = headerBytesMin, bytesMax = this.limits.frameBytesMax): void {
    this.#reader.frameBytesMin = bytesMin
    this.#reader.frameBytesMax = bytesMax
  }

  destroy(): void {
    this.#connection.destroy()
    this.closed()
  }

  failed(error: unknown): void {
    this.internalErrors.report(error, { address: this.identity.address, clientId: this.clientId })
    this.destroy()
  }

  /** Runs code of this connection whose caller must not get its exceptions: a timer, or another connection. */
  #guarded(run: () => void): void {
    try {
      run()
    } catch (error) {
      this.failed(error)
    }
  }

  evict(): void {
    this.isEvicted = true
    this.destroy()
  }

  /** Counts its requests in another memory from now on. */
  useMemory(memory: RequestMemory): void {
    const previous = this.memory
    this.memory = memory
    memory.take(this.#inFlightBytes)
    previous.stopWaiting(this)
    previous.release(this.#inFlightBytes)
  }

  buffer(): Uint8Array {
    return this.#reader.buffer()
  }

  received(count: number): void {
    this.lastActiveMs = this.env.clock.monotonicMs()
    if (this.clientId !== undefined) this.identify?.(this)
    const reader = this.#reader
    if (!this.#isClosed) reader.received(count)
    if (reader.isPartial && !this.#isClosed) this.#arrivingFrame().received(reader.receivedBytes, this.lastActiveMs)
    this.#regulate()
    this.#arriving?.countStart(reader.heldBytes, this.#paused)
  }

  reserve(bytes: number): boolean {
    return this.#arrivingFrame().reserve(bytes)
  }

  #arrivingFrame(): ArrivingFrame {
    this.#arriving ??= new ArrivingFrame(this.env.clock, this.memory, this)
    return this.#arriving
  }

  frame(memory: Buffer, frame: Buffer, pooled: boolean): void {
    const arrived = this.#arriving
    this.#arriving = undefined
    this.clientId ??= clientIdIn(frame)
    this.#waitingBytes += frame.length
    try {
      this.#frames.push(new Request(this.#owner, memory, frame, pooled && this.wantsPooled(frame, 0)))
      this.identify?.(this)
      this.#advance()
    } finally {
      // Only now the request is counted. Before, the next frame would get the same memory.
      arrived?.end()
    }
  }

  wantsPooled(bytes: Buffer, at: number): boolean {
    return isReusableRequest(bytes.readInt16BE(at))
  }

  invalid(length: number): void {
    this.invalidLength = length
    this.destroy()
  }

  ended(): void {
    if (this.pendingRequests === 0) this.#connection.end()
    else {
      this.#endWhenAnswered = true
      this.#advance()
    }
  }

  closed(error?: NetworkError): void {
    if (error !== undefined && this.#share.isWaiting) {
      this.#endWhenAnswered = true
      this.#guarded(this.#continue)
    }
    if (this.#isClosed) return
    this.#isClosed = true
    this.#muted?.timer.cancel()
    this.#arriving?.end()
    this.#arriving = undefined
    this.memory.stopWaiting(this)
    this.memory.release(this.#inFlightBytes)
    this.#inFlightBytes = 0
    this.#reader.stop()
    this.#frames.length = 0
    for (const { reply } of this.#replies.splice(0)) if (reply !== undefined) this.#guarded(() => releaseReply(reply))
    this.#guarded(() => this.gone(this))
    this.#onClosed.each((run) => this.#guarded(run))
    this.#onClosed.clear()
  }

  /** The broker has free memory for requests again, so the connection may be able to read. */
  memoryAvailable(): void {
    this.#guarded(this.#regulateAgain)
  }

  /** Starts waiting requests in order, as far as the requests before them allow it. */
  #advance(): void {
    while (this.#blocking === undefined && this.#muted === undefined && !this.#isClosed && this.#frames.length > 0) {
      if (!this.#hasTurn(this.#frames[0]!.bytes)) return
      const slot = this.#frames.shift()!
      const { length } = slot.bytes
      this.#waitingBytes -= length
      this.#inFlightBytes += length
      this.memory.take(length)
      slot.countedBytes = length
      this.#replies.push(slot)
      const { reply, accepted } = this.handle(slot, this)
      if (reply === "later" || reply instanceof Promise) {
        if (accepted !== true) this.#blocking = slot
        if (reply !== "later") this.#await(slot, reply)
      } else {
        slot.reply = reply
        this.#flush()
      }
    }
  }

  /** The last requests of a connection do not wait: with acks=0, it would close before their records are stored. */
  #hasTurn(frame: Buffer): boolean {
    const isProduce = frame.length >= headerBytesMin && frame.readInt16BE(0) === produce.key
    return !isProduce || this.#endWhenAnswered || this.shares.admit(this.#share, frame.length)
  }

  readonly #continue = (): void => {
    this.#advance()
    this.#regulate()
  }

  #await(slot: Request, reply: Promise<Reply | "later">): void {
    reply.then(
      (ready) => ready === "later" || slot.answer(ready),
      (error: unknown) => this.failed(error),
    )
  }

  #answered(slot: Request, reply: Reply): void {
    try {
      slot.reply = reply
      if (this.#isClosed) {
        releaseReply(reply)
        return
      }
      const wasBlocking = this.#blocking === slot
      if (wasBlocking) this.#blocking = undefined
      this.#flush()
      if (!wasBlocking || this.#frames.length === 0) return
      this.#advance()
      this.#regulate()
    } catch (error) {
      this.failed(error)
    }
  }

  readonly #owner: RequestOwner = {
    answered: (request, reply) => this.#answered(request, reply),
    released: (request) => {
      this.#uncount(request)
      if (request.isReusable) this.pool.give(request.memory)
    },
  }

  /** No longer counts the request, because it has its response or its bytes are no longer needed. */
  #uncount(slot: Request): void {
    const bytes = slot.countedBytes
    if (this.#isClosed || bytes === 0) return
    slot.countedBytes = 0
    this.#inFlightBytes -= bytes
    this.memory.release(bytes)
  }

  /** Sends all replies whose predecessors were sent. */
  #flush(): void {
    while (this.#replies.length > 0 && this.#replies[0]!.reply !== undefined && !this.#isClosed) {
      const slot = this.#replies.shift()!
      const { reply } = slot
      this.#uncount(slot)
      if (typeof reply === "object") this.#connection.send(reply.payloads, this.#whenSent(reply))
      if (reply === "close" || (typeof reply === "object" && reply.isLast === true)) {
        this.#connection.end()
        this.closed()
        return
      }
    }
    if (this.#isClosed) return
    if (this.#endWhenAnswered && this.pendingRequests === 0) this.#connection.end()
    else this.#regulate()
  }

  #whenSent(reply: Response): () => void {
    return () => {
      releaseReply(reply)
      this.#regulate()
    }
  }

  readonly #regulateAgain = (): void => this.#regulate()

  /** Reads from the socket only while the limits of this connection and of the broker allow it. */
  #regulate(): void {
    if (this.#isClosed) return
    const full =
      this.#arriving?.isQueued === true ||
      this.#muted !== undefined ||
      this.pendingRequests >= this.limits.pipelinedRequestsMax ||
      this.#waitingBytes >= waitingBytesMax ||
      this.#inFlightBytes + this.#waitingBytes >= this.limits.inFlightBytesMax ||
      this.#connection.queuedBytes >= this.limits.queuedReplyBytesMax
    const stop = (full || (this.memory.isFull && this.#inFlightBytes > 0)) && this.#arriving?.isReserved !== true
    if (stop === this.#paused) {
      if (stop && !full) this.memory.wait(this)
      return
    }
    this.#paused = stop
    if (stop) {
      this.#connection.pause()
      if (!full) this.memory.wait(this)
    } else {
      this.#arriving?.restartTime(this.env.clock.monotonicMs())
      this.#connection.resume()
    }
  }
}

const clientIdBytesMax = 255

/** In all versions of a request header, it follows the fields of a fixed size. */
function clientIdIn(frame: Buffer): string {
  const start = headerBytesMin + 2
  if (frame.length < start) return ""
  return frame.toString("utf8", start, start + Math.min(frame.readInt16BE(headerBytesMin), clientIdBytesMax))
}

/** Releases the resources of a reply that was sent, or cannot be sent. */
export function releaseReply(reply: Reply): void {
  if (typeof reply !== "object") return
  reply.memory?.release()
  reply.sent?.()
}
