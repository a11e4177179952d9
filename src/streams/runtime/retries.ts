/** Decides whether and when work that could not be committed is tried again. */
import { AuthenticationError, ClientError } from "../../client/errors.js"
import { isRegistryUnavailable } from "../../client/schema-errors.js"
import { thrownText } from "../../client/thrown-text.js"
import type { Env } from "../../core/env/env.js"
import { backoffMs, Pauses } from "../../core/env/waiting.js"
import { StreamsError } from "../errors.js"

const pauseMsMin = 100
const pauseMsMax = 1_000
/** Longer than one attempt with the default time limits of the producer. */
const attemptMsMax = 300_000

export const isRegistryOutage = (error: unknown): error is StreamsError =>
  error instanceof StreamsError && isRegistryUnavailable(error.cause)

/** A repetition would end with the same error. */
export const isFinal = (error: unknown): boolean =>
  error instanceof StreamsError
    ? !isRegistryOutage(error)
    : !(error instanceof ClientError) ||
      error instanceof AuthenticationError ||
      /AUTH|^TLS|^UNSUPPORTED|^INVALID_(CONFIG|TRANSACTION_TIMEOUT)|METADATA_TOO_LARGE/.test(error.code)

export class Retries {
  /** Failures since the last commit. */
  #count = 0
  #firstMs = 0
  #lastMs = 0
  readonly #pauses: Pauses

  constructor(
    private readonly env: Env,
    private readonly taskTimeoutMs: number,
    private readonly problem = "nothing could be committed",
  ) {
    this.#pauses = new Pauses(env.timers)
  }

  succeeded(): void {
    this.#count = 0
  }

  /** Pauses longer after each failure. Errors: StreamsError if the failures have lasted for `taskTimeoutMs`. */
  async failed(error: unknown): Promise<void> {
    const { env, taskTimeoutMs } = this
    const nowMs = env.clock.monotonicMs()
    // An idle application has no commit that shows its recovery. So a failure after a long time is a new one.
    if (this.#count++ === 0 || nowMs - this.#lastMs > Math.max(taskTimeoutMs, attemptMsMax)) this.#firstMs = nowMs
    this.#lastMs = nowMs
    if (nowMs - this.#firstMs >= taskTimeoutMs) {
      const message = `${this.problem} within taskTimeout = ${taskTimeoutMs} ms`
      throw new StreamsError("TIMED_OUT", `${message}: ${thrownText(error)}`, error)
    }
    if (this.#count > 1) await this.#pauses.pause(backoffMs(this.#count - 1, pauseMsMin, pauseMsMax))
  }

  /** Repeats work that has failed with this error, while the schema registry is not available. Errors: as `failed`. */
  async untilRegistryAnswers(first: unknown, attempt: () => void | Promise<void>): Promise<void> {
    this.succeeded()
    for (let error = first; ;) {
      if (!isRegistryOutage(error)) throw error
      if (error === first)
        this.env.log.log("warn", `${this.problem}, and waits for the schema registry`, { error: thrownText(error) })
      await this.failed(error)
      if (this.#pauses.isOver) throw error
      try {
        return await attempt()
      } catch (next) {
        error = next
      }
    }
  }

  end(): void {
    this.#pauses.end()
  }
}
