/**
 * Sends requests in a chosen version over one connection, and returns the decoded responses. Used by `ottla/testing`
 * and by tests.
 *
 * Unlike `peer-connection.ts`, it does not negotiate versions, does not reconnect and has no timeouts.
 */
import { Reader } from "../base/reader.js"
import type { Connection, Network, Payload } from "../env/env.js"
import type { Api, RequestInputOf, ResponseOf } from "../protocol/message.js"
import { decodeResponseHeader, encodeRequest, responseElementsMax } from "../protocol/request-header.js"

/** The connection was closed before the response arrived. */
export class ConnectionClosed extends Error {
  override name = "ConnectionClosed"
}

/** A larger response closes the connection. */
export const answerBytesMax = 256 * 1024 * 1024

interface Waiting {
  readonly correlationId: number
  readonly decode: (reader: Reader) => unknown
  resolve(response: unknown): void
  reject(error: Error): void
}

export class WireClient {
  /** Correlation ids of the responses in the order of their arrival. */
  readonly answered: number[] = []
  isClosed = false
  /** Resolves when the connection is closed by either side. */
  readonly closed: Promise<void>
  #markClosed: () => void = () => {}
  #bytes = Buffer.alloc(0)
  #nextCorrelationId = 0
  readonly #waiting: Waiting[] = []
  readonly #buffer = Buffer.alloc(65_536)

  private constructor(readonly connection: Connection) {
    this.closed = new Promise((resolve) => {
      this.#markClosed = resolve
    })
    connection.receive({
      buffer: () => this.#buffer,
      received: (count) => this.#received(Buffer.from(this.#buffer.subarray(0, count))),
      ended: () => connection.end(),
      closed: () => {
        this.isClosed = true
        for (const { reject } of this.#waiting.splice(0)) reject(new ConnectionClosed("the connection is closed"))
        this.#markClosed()
      },
    })
  }

  static async connect(network: Network, address: { host: string; port: number }): Promise<WireClient> {
    return new WireClient(await network.connect(address))
  }

  /** Sends a request and resolves with its response. Several requests may be in flight. */
  send<A extends Api>(
    api: A,
    version: number,
    request: RequestInputOf<A>,
    clientId: string | null = "test",
  ): Promise<ResponseOf<A>> {
    const correlationId = this.post(api, version, request, clientId)
    return this.expect(correlationId, (reader) => {
      reader.elementsLeft = responseElementsMax
      const header = decodeResponseHeader(reader, api, version)
      if (header.correlationId !== correlationId)
        throw new Error(`received response ${header.correlationId} instead of ${correlationId}`)
      return api.response.decode(reader, version)
    }) as Promise<ResponseOf<A>>
  }

  /** Sends a request that has no response (acks=0). */
  post<A extends Api>(api: A, version: number, request: RequestInputOf<A>, clientId: string | null = "test"): number {
    const correlationId = this.#nextCorrelationId++
    this.connection.send(encodeRequest(api, version, correlationId, clientId, request as never) as readonly Payload[])
    return correlationId
  }

  sendBytes(bytes: Buffer): void {
    this.connection.send([bytes])
  }

  /**
   * Waits for the response to a request that was sent as bytes. `decode` receives the whole frame including the header.
   */
  expect(correlationId: number, decode: (reader: Reader) => unknown): Promise<unknown> {
    if (this.isClosed) return Promise.reject(new ConnectionClosed("the connection is closed"))
    return new Promise((resolve, reject) => this.#waiting.push({ correlationId, decode, resolve, reject }))
  }

  close(): void {
    this.connection.destroy()
  }

  #received(chunk: Buffer): void {
    this.#bytes = Buffer.concat([this.#bytes, chunk])
    while (this.#bytes.length >= 4) {
      const length = this.#bytes.readInt32BE(0)
      if (length < 0 || length > answerBytesMax) {
        this.connection.destroy()
        return
      }
      const end = 4 + length
      if (this.#bytes.length < end) return
      const frame = Buffer.from(this.#bytes.subarray(4, end))
      this.#bytes = this.#bytes.subarray(end)
      const waiting = this.#waiting.shift()
      if (waiting === undefined) throw new Error("received a response without a request")
      this.answered.push(waiting.correlationId)
      try {
        waiting.resolve(waiting.decode(new Reader(frame)))
      } catch (error) {
        waiting.reject(error as Error)
      }
    }
  }
}
