/**
 * Decodes requests with many array elements in several turns of the event loop, so that other requests are served in
 * between. It decodes one request at a time, because each can need many megabytes.
 */
import { Reader } from "../base/reader.js"
import type { Env } from "../env/env.js"
import type { Fields, ValueOf } from "../protocol/field.js"
import type { Api } from "../protocol/message.js"
import { decodeRequestHeader } from "../protocol/request-header.js"
import type { RequestConnection } from "./services.js"

/** Names are the slowest elements. This number of them takes about 15 ms. */
export const elementsPerTurn = 25_000

export interface Decoded {
  readonly request: ValueOf<Fields>
  /** The time of the decoding, without its pauses. */
  readonly workedMs: number
}

export class LargeRequests {
  #last: Promise<unknown> = Promise.resolve()

  constructor(private readonly env: Pick<Env, "clock" | "timers">) {}

  /** `frame` has header and body. Undefined: the connection was closed. Errors: MalformedError. */
  decode(api: Api, frame: Buffer, connection: RequestConnection): Promise<Decoded | undefined> {
    const decoded = this.#last.then(() => this.#inTurns(api, frame, connection))
    const ended = (): void => {}
    this.#last = decoded.then(ended, ended)
    return decoded
  }

  async #inTurns(api: Api, frame: Buffer, connection: RequestConnection): Promise<Decoded | undefined> {
    const { clock, timers } = this.env
    const reader = new Reader(frame)
    const steps = api.request.readInSteps(reader, decodeRequestHeader(reader).apiVersion)
    let request: ValueOf<Fields> | undefined
    for (let workedMs = 0; ; ) {
      // There is also a pause after the last step, so that the handler has a turn of its own.
      await new Promise<void>((resolve) => timers.soon(resolve))
      if (connection.isClosed) return undefined
      if (request !== undefined) return { request, workedMs }
      const beganMs = clock.monotonicMs()
      for (let left = elementsPerTurn; left > 0 && request === undefined; left--) {
        const step = steps.next()
        if (step.done) request = step.value
      }
      workedMs += clock.monotonicMs() - beganMs
    }
  }
}
