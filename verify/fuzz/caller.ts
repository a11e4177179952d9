/**
 * A client for fuzz tests of groups: sends requests on one connection and decodes the responses.
 *
 * A closed connection, a missing response and one that cannot be decoded are results, not exceptions. The tests decide
 * what is sent, and check the content of the responses.
 */
import { connect, type Socket } from "node:net"
import { MalformedError, Reader } from "../../src/core/base/reader.js"
import type { Fields, InputOf, ValueOf } from "../../src/core/protocol/field.js"
import type { Api } from "../../src/core/protocol/message.js"
import { decodeResponseHeader, encodeRequest } from "../../src/core/protocol/request-header.js"
import { type Address, frameOf } from "./exchange.js"

export const callMs = 10_000

/** The result of a request. A response is decoded according to its API. */
export type Called<S extends Fields> =
  | { readonly outcome: "answered"; readonly answer: ValueOf<S>; readonly tookMs: number }
  | { readonly outcome: "malformed"; readonly what: string }
  | { readonly outcome: "closed" | "silent" }

export class Caller {
  readonly #waiting: ((frame: Buffer | undefined) => void)[] = []
  #chunks: Buffer[] = []
  #bytes = 0
  #isClosed = false

  private constructor(
    private readonly socket: Socket,
    private readonly clientId: string,
  ) {
    socket.on("error", () => {})
    socket.on("close", () => {
      this.#isClosed = true
      for (const answered of this.#waiting.splice(0)) answered(undefined)
    })
    socket.on("data", (chunk: Buffer) => this.#received(chunk))
  }

  static open(address: Address, clientId = "fuzz"): Promise<Caller> {
    return new Promise((resolve, reject) => {
      const socket = connect({ ...address })
      socket.once("error", reject)
      socket.once("connect", () => {
        socket.off("error", reject)
        resolve(new Caller(socket, clientId))
      })
    })
  }

  #received(chunk: Buffer): void {
    this.#chunks.push(chunk)
    this.#bytes += chunk.length
    for (;;) {
      if (this.#bytes < 4) return
      if (this.#chunks[0]!.length < 4) this.#chunks = [Buffer.concat(this.#chunks)]
      const end = 4 + this.#chunks[0]!.readInt32BE(0)
      if (this.#bytes < end) return
      const all = this.#chunks.length === 1 ? this.#chunks[0]! : Buffer.concat(this.#chunks)
      this.#waiting.shift()?.(all.subarray(4, end))
      this.#chunks = all.length === end ? [] : [all.subarray(end)]
      this.#bytes = all.length - end
    }
  }

  /** Sends a frame with its length. Undefined: the connection was closed. */
  exchange(frame: Buffer, waitMs = callMs): Promise<Buffer | "silent" | undefined> {
    if (this.#isClosed) return Promise.resolve(undefined)
    return new Promise((resolve) => {
      const timer = setTimeout(() => resolve("silent"), waitMs)
      this.#waiting.push((answer) => {
        clearTimeout(timer)
        resolve(answer)
      })
      this.socket.write(frame)
    })
  }

  async call<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    version: number,
    body: InputOf<Q>,
    waitMs = callMs,
  ): Promise<Called<S>> {
    return this.send(api, version, frameOf(encodeRequest(api, version, 1, this.clientId, body)), waitMs)
  }

  /** Sends a request of this API that is already encoded. */
  async send<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    version: number,
    frame: Buffer,
    waitMs = callMs,
  ): Promise<Called<S>> {
    const startedMs = performance.now()
    const before = performance.eventLoopUtilization()
    const answer = await this.exchange(frame, waitMs)
    if (answer === undefined) return { outcome: "closed" }
    if (answer === "silent") return { outcome: "silent" }
    // CPU time of the fuzz clients in this process is not counted as the broker's.
    const { active } = performance.eventLoopUtilization(before)
    const tookMs = Math.max(0, performance.now() - startedMs - active)
    try {
      const reader = new Reader(answer)
      reader.elementsLeft = Number.MAX_SAFE_INTEGER
      decodeResponseHeader(reader, api, version)
      return { outcome: "answered", answer: api.response.decode(reader, version), tookMs }
    } catch (error) {
      if (!(error instanceof MalformedError)) throw error
      return {
        outcome: "malformed",
        what: `the response to ${api.name} v${version} cannot be decoded: ${error.message}`,
      }
    }
  }

  close(): void {
    this.socket.destroy()
  }
}
