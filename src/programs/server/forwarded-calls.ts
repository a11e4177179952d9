/** Passes forwarded HTTP requests to another thread, and matches its responses to them. */
import { Buffer } from "node:buffer"
import { Errors } from "../../core/protocol/errors.js"
import {
  type AnswerForwarded,
  type ForwardedRequest,
  type ForwardedResponse,
  unforwarded,
} from "../../core/protocol/messages/forward-http.js"

export interface ForwardedCall {
  readonly kind: "forwarded"
  readonly call: number
  readonly request: ForwardedRequest
}

export interface ForwardedResult {
  readonly kind: "forwarded"
  readonly call: number
  readonly response: ForwardedResponse
}

/** The other node repeats the request. */
export const notServed = async (): Promise<ForwardedResponse> => unforwarded(Errors.NOT_COORDINATOR)

export const resultOf = async (
  answer: AnswerForwarded,
  { kind, call, request }: ForwardedCall,
): Promise<ForwardedResult> => ({ kind, call, response: await answer(request) })

/** A Buffer arrives from another thread as a plain array of bytes. */
const bufferOf = ({ buffer, byteOffset, length }: Uint8Array): Buffer => Buffer.from(buffer, byteOffset, length)

export class ForwardedCalls {
  readonly #waiting = new Map<number, (response: ForwardedResponse | Promise<ForwardedResponse>) => void>()
  #calls = 0

  constructor(private readonly send: (call: ForwardedCall) => void) {}

  readonly ask: AnswerForwarded = (request) =>
    new Promise((resolve) => {
      this.#waiting.set(++this.#calls, resolve)
      this.send({ kind: "forwarded", call: this.#calls, request })
    })

  receive({ call, response }: ForwardedResult): void {
    this.#waiting.get(call)?.({ ...response, headers: bufferOf(response.headers), body: bufferOf(response.body) })
    this.#waiting.delete(call)
  }

  /** The other thread has ended. */
  abort(): void {
    for (const resolve of this.#waiting.values()) resolve(notServed())
    this.#waiting.clear()
  }
}
