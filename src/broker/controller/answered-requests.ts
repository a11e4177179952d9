/**
 * Remembers the responses of the active controller to forwarded requests, for repeated ones.
 *
 * A connection can break after the controller has acted. The broker then repeats the request with the same id and gets
 * the first response, also if it is not ready yet. Responses of other controllers are unknown here.
 */
import type { Uuid } from "../../core/base/ids.js"
import type { Clock } from "../../core/env/env.js"

/** Longer than a broker retries (`controller.socket.timeout.ms`, 30 s by default). */
export const answersKeptMs = 60_000
export const answersMax = 1000
/** Total size of the remembered responses. */
export const answerBytesMax = 16 * 1024 * 1024

interface Answered {
  readonly answer: Promise<Buffer | undefined>
  readonly beganMs: number
  bytes: number
}

export class AnsweredRequests {
  readonly #answers = new Map<Uuid, Answered>()
  #bytes = 0

  constructor(private readonly clock: Clock) {}

  /** Runs `answer` for the first request with this id. Undefined results are not remembered. */
  once(requestId: Uuid, answer: () => Promise<Buffer | undefined>): Promise<Buffer | undefined> {
    this.#forgetOld()
    const known = this.#answers.get(requestId)
    if (known !== undefined) return known.answer
    const answered: Answered = { answer: answer(), beganMs: this.clock.monotonicMs(), bytes: 0 }
    this.#answers.set(requestId, answered)
    const finished = (result: Buffer | undefined) => {
      if (this.#answers.get(requestId) !== answered) return
      if (result === undefined) this.#answers.delete(requestId)
      else this.#bytes += answered.bytes = result.length
    }
    answered.answer.then(finished, () => finished(undefined))
    return answered.answer
  }

  /** Another controller decides from now on, so refusals for this reason must not be repeated later. */
  clear(): void {
    this.#answers.clear()
    this.#bytes = 0
  }

  #forgetOld(): void {
    const untilMs = this.clock.monotonicMs() - answersKeptMs
    for (const [requestId, { beganMs, bytes }] of this.#answers) {
      if (beganMs > untilMs && this.#answers.size < answersMax && this.#bytes <= answerBytesMax) return
      this.#answers.delete(requestId)
      this.#bytes -= bytes
    }
  }
}
