/**
 * Sends requests of Kafka's protocol on one connection, real or simulated, with several of them in flight.
 *
 * Handles framing, correlation ids and time-outs. After a time-out the connection is closed, as real clients do, so
 * that a late response is never matched with another request.
 */
import { Reader } from "../../src/core/base/reader.js"
import type { Connection, Env, Payload, Receiver } from "../../src/core/env/env.js"
import type { Api, RequestInputOf, ResponseOf } from "../../src/core/protocol/message.js"
import { decodeResponseHeader, encodeRequest } from "../../src/core/protocol/request-header.js"
import { ViolationError } from "../history.js"

/** The reason for a missing response. The broker may have carried out the request or not. */
export type NoAnswer = "closed" | "timeout"

export type Answer<A extends Api> = { readonly ok: true; readonly value: ResponseOf<A> } | NoAnswerResult
export type NoAnswerResult = { readonly ok: false; readonly why: NoAnswer }

export interface Address {
  readonly host: string
  readonly port: number
}

export interface ConnectionOptions {
  /** The client id. */
  readonly name: string
  /** The memory of a response is valid only until the next response arrives. This saves a copy. */
  readonly reuseFrames?: boolean | undefined
  /** Called for an invalid response. */
  violated(what: string): void
  /** Called for a request without a response. */
  timedOut(what: string, sentMs: number): void
}

interface Expected {
  /** `frame` has no size field. */
  answered(frame: Buffer): void
  failed(why: NoAnswer): void
}

/** All connections share it: `received` copies the bytes before the next read. */
const receiveBuffer = Buffer.allocUnsafe(65_536)
/** With `reuseFrames`, only this first part of a response is copied. The rest is read into its place. */
const frameStart = receiveBuffer.subarray(0, 16_384)
/** A larger response is a violation, and is not kept in memory. */
const frameBytesMax = 256 * 1024 * 1024
const elementsMax = 10_000_000

export class WireConnection implements Receiver {
  #connection: Connection | undefined
  /** From the pool: Node 26 can abort when `copy` has to move a small buffer out of V8's heap. */
  readonly #size: Buffer = Buffer.allocUnsafe(4)
  /** What the next bytes belong to: the size field or a frame. */
  #target: Buffer = this.#size
  #filled = 0
  #spare: Buffer = Buffer.alloc(0)
  readonly #expected: Expected[] = []
  #nextCorrelationId = 1

  constructor(
    private readonly env: Pick<Env, "clock" | "timers">,
    connection: Connection,
    private readonly options: ConnectionOptions,
  ) {
    this.#connection = connection
    connection.receive(this)
  }

  /** Returns undefined if the connection fails. */
  static async connect(env: Env, address: Address, options: ConnectionOptions): Promise<WireConnection | undefined> {
    try {
      return new WireConnection(env, await env.network.connect(address), options)
    } catch {
      return undefined
    }
  }

  get isOpen(): boolean {
    return this.#connection !== undefined
  }

  get outstanding(): number {
    return this.#expected.length
  }

  send<A extends Api>(api: A, version: number, request: RequestInputOf<A>, timeoutMs: number): Promise<Answer<A>> {
    if (!this.isOpen) return Promise.resolve({ ok: false, why: "closed" })
    const correlationId = this.#nextCorrelationId++
    const sentMs = this.env.clock.monotonicMs()
    return new Promise((resolve) => {
      const deadline = this.env.timers.after(timeoutMs, () => {
        this.options.timedOut(`${api.name} v${version} of ${this.options.name}`, sentMs)
        this.#failAll("timeout")
        this.close()
      })
      const settle = (answer: Answer<A>): void => {
        deadline.cancel()
        resolve(answer)
      }
      this.sendEncoded(encodeRequest(api, version, correlationId, this.options.name, request), {
        answered: (frame) => settle(this.#decode(frame, api, version, correlationId)),
        failed: (why) => settle({ ok: false, why }),
      })
    })
  }

  /** Sends an encoded request, without a time limit. */
  sendEncoded(request: readonly Payload[], expected: Expected): void {
    if (this.#connection === undefined) return void expected.failed("closed")
    this.#expected.push(expected)
    this.#connection.send(request)
  }

  /** Sends a request that has no response. */
  sendOneWay<A extends Api>(api: A, version: number, request: RequestInputOf<A>): void {
    this.#connection?.send(encodeRequest(api, version, this.#nextCorrelationId++, this.options.name, request))
  }

  close(): void {
    const connection = this.#connection
    this.#connection = undefined
    connection?.destroy()
    this.#failAll("closed")
  }

  buffer(): Uint8Array {
    if (!this.options.reuseFrames) return receiveBuffer
    return this.#target === this.#size ? frameStart : this.#target.subarray(this.#filled)
  }

  received(count: number): void {
    if (this.options.reuseFrames && this.#target !== this.#size && this.isOpen) return void this.#advance(count)
    for (let at = 0; at < count && this.isOpen;) {
      const copied = receiveBuffer.copy(this.#target, this.#filled, at, count)
      at += copied
      this.#advance(copied)
    }
  }

  /** `count` more bytes are in the target. */
  #advance(count: number): void {
    const target = this.#target
    this.#filled += count
    if (this.#filled < target.length) return
    this.#filled = 0
    if (target === this.#size) return void this.#beginFrame(target.readInt32BE(0))
    this.#target = this.#size
    const expected = this.#expected.shift()
    if (expected === undefined) this.#refuse("a response without a request")
    else expected.answered(target)
  }

  #beginFrame(length: number): void {
    if (length < 4 || length > frameBytesMax) return void this.#refuse(`a response of ${length} bytes`)
    const { reuseFrames } = this.options
    if (reuseFrames && this.#spare.length < length) this.#spare = Buffer.allocUnsafeSlow(length)
    this.#target = reuseFrames ? this.#spare.subarray(0, length) : Buffer.allocUnsafe(length)
  }

  #decode<A extends Api>(frame: Buffer, api: A, version: number, correlationId: number): Answer<A> {
    let problem: string
    try {
      const reader = new Reader(frame)
      reader.elementsLeft = elementsMax
      const found = decodeResponseHeader(reader, api, version).correlationId
      if (found === correlationId) return { ok: true, value: api.response.decode(reader, version) as ResponseOf<A> }
      problem = `a response with correlation id ${found}, expected ${correlationId}`
    } catch (error) {
      problem = `a response to ${api.name} v${version} that cannot be decoded: ${String(error)}`
    }
    this.#refuse(problem)
    return { ok: false, why: "closed" }
  }

  #refuse(what: string): void {
    this.options.violated(`${this.options.name} received ${what}`)
    this.close()
  }

  ended(): void {
    this.close()
  }

  closed(): void {
    this.#connection = undefined
    this.#failAll("closed")
  }

  #failAll(why: NoAnswer): void {
    for (const expected of this.#expected.splice(0)) expected.failed(why)
  }
}

/** Returns the response, or throws if it is missing although no fault is active. */
export function answered<A extends Api>(answer: Answer<A>, what: string): ResponseOf<A> {
  if (!answer.ok)
    throw new ViolationError(`liveness: no response to ${what} (${answer.why}), although there are no faults`)
  return answer.value
}
