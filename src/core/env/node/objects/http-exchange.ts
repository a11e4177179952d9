/** Sends one HTTP request, with limits for silence and for its whole time. */
import { type ClientRequest, type IncomingMessage, request as plainRequest } from "node:http"
import { type RequestOptions, request as tlsRequest } from "node:https"
import { S3Failure } from "./s3-failures.js"

export interface ExchangeLimits {
  /** Longest time in which no byte is sent or received. */
  readonly silenceMsMax: number
  readonly tryMsMax: number
  /** A larger body is sent only after the server has accepted the headers. Otherwise its refusal could be lost. */
  readonly unannouncedBytesMax: number
}

/** What an agent gets. Node cannot end a request that has no connection yet, so the agent must follow the signal. */
export interface ConnectOptions extends RequestOptions {
  readonly connecting: AbortSignal
}

/** Some servers ignore `Expect: 100-continue`. */
const continueWaitMs = 1000

export class HttpExchange {
  /** Resolves when the headers have arrived. */
  readonly response: Promise<IncomingMessage>
  readonly #request: ClientRequest
  readonly #closed: Promise<void>
  readonly #connecting = new AbortController()
  #response: IncomingMessage | undefined

  constructor(options: RequestOptions, body: readonly Buffer[] | undefined, limits: ExchangeLimits) {
    const bytes = body?.reduce((sum, piece) => sum + piece.length, 0)
    const isAnnounced = (bytes ?? 0) > limits.unannouncedBytesMax
    const headers = {
      ...options.headers,
      ...(bytes !== undefined && { "content-length": bytes }),
      ...(isAnnounced && { expect: "100-continue" }),
    }
    const send = options.protocol === "https:" ? tlsRequest : plainRequest
    const all: ConnectOptions = {
      ...options,
      headers,
      timeout: limits.silenceMsMax,
      connecting: this.#connecting.signal,
    }
    const request = send(all)
    this.#request = request
    const giveUp = (text: string): void => this.cancel(new S3Failure("unavailable", text))
    const limit = setTimeout(() => giveUp(`too slow: not finished within ${limits.tryMsMax} ms`), limits.tryMsMax)
    request.on("timeout", () => giveUp(`too slow: no answer for ${limits.silenceMsMax} ms`))
    const sendBody = (): void => {
      if (request.writableEnded || request.destroyed || this.#response !== undefined) return
      for (const piece of body ?? []) request.write(piece)
      request.end()
    }
    const waiting = isAnnounced ? setTimeout(sendBody, continueWaitMs) : undefined
    this.response = new Promise((resolve, reject) => {
      request.on("error", reject).on("continue", sendBody)
      request.on("response", (response) => {
        this.#response = response.on("error", () => {})
        resolve(response)
      })
    })
    this.#closed = new Promise((resolve) =>
      request.on("close", () => {
        clearTimeout(limit)
        clearTimeout(waiting)
        resolve()
      }),
    )
    if (!isAnnounced) sendBody()
  }

  /** The connection has been used before, so the server may have closed it just now. */
  get isReused(): boolean {
    return this.#request.reusedSocket
  }

  /** `response`, or the reading of its body, fails with this error. */
  cancel(error: Error): void {
    this.#response?.destroy(error)
    this.#request.destroy(error)
    this.#connecting.abort(error)
  }

  /** Keeps the connection if both messages are complete. When it resolves, the memory of the body is not in use. */
  end(): Promise<void> {
    if (!this.#response?.readableEnded || !this.#request.writableFinished) this.cancel(new Error("not needed"))
    return this.#closed
  }
}
