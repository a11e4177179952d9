/**
 * Decodes requests with many array elements in several turns of the event loop, so that other requests are served in
 * between. A request is also decoded if its connection is closed meanwhile, as producers with acks=0 expect.
 */
import { Reader } from "../../core/base/reader.js"
import type { Env } from "../../core/env/env.js"
import type { Fields, ValueOf } from "../../core/protocol/field.js"
import type { Api } from "../../core/protocol/message.js"
import { decodeRequestHeader } from "../../core/protocol/request-header.js"

/** A request with more elements is large. Names are the slowest elements: this number of them takes about 15 ms. */
export const elementsAtOnceMax = 25_000
/** One element takes less time than a look at the clock. */
const elementsPerStep = 250
/**
 * Each paused request can keep 25 MB. Further requests are decoded without a pause: in a queue, clients could make the
 * fetches of replicas wait for seconds.
 */
export const pausedRequestsMax = 4

export interface Decoded {
  readonly request: ValueOf<Fields>
  /** The time of the pauses, which quotas do not count. */
  readonly pausedMs: number
}

export class LargeRequests {
  #paused = 0

  constructor(private readonly env: Pick<Env, "clock" | "longWork">) {}

  /** True: `decode` may be called. */
  get hasRoom(): boolean {
    return this.#paused < pausedRequestsMax
  }

  /** `frame` has header and body. Errors: MalformedError. */
  async decode(api: Api, frame: Buffer): Promise<Decoded> {
    const { clock, longWork } = this.env
    const reader = new Reader(frame)
    const steps = api.request.readInSteps(reader, decodeRequestHeader(reader).apiVersion)
    let request: ValueOf<Fields> | undefined
    this.#paused++
    try {
      for (let pausedMs = 0; ;) {
        const beganMs = clock.monotonicMs()
        // There is also a pause after the last step, so that the handler has a turn of its own.
        await longWork.pause()
        pausedMs += clock.monotonicMs() - beganMs
        if (request !== undefined) return { request, pausedMs }
        for (let count = 1; request === undefined; count++) {
          const step = steps.next()
          if (step.done) request = step.value
          else if (count % elementsPerStep === 0 && longWork.mustPause()) break
        }
      }
    } finally {
      this.#paused--
    }
  }
}
