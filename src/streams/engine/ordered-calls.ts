/**
 * Calls a function that may be asynchronous for each message of an operator, and passes the results on in the order of
 * the messages.
 *
 * A function that returns no promise costs no queue. Results of promises are passed on only by `advance`, so all other
 * operators stay synchronous.
 */
import type { ConsumerRecord } from "../../client/record.js"
import type { RecordInWork } from "../../client/progress/stuck-records.js"
import type { Timer } from "../../core/env/env.js"
import { backoffMs } from "../../core/env/waiting.js"
import { failureText, StreamsError } from "../errors.js"
import { isThenable } from "../stores/store-codec.js"
import type { Message, Step } from "./step.js"

export interface CallSettings {
  /** Largest number of messages whose function runs, or whose result waits for an earlier one. */
  readonly concurrency: number
  /** Default: the option `timeout` of the application. */
  readonly timeoutMs?: number | undefined
  readonly retry?:
    | {
        readonly attempts: number
        readonly delayMs: number
        readonly delayMsMax: number
        readonly deadLetterTopic: string | undefined
      }
    | undefined
}

interface Call {
  readonly message: Message
  readonly record: ConsumerRecord | undefined
  readonly sinceMs: number
  outcome: { readonly result: unknown } | { readonly error: unknown } | undefined
  timer: Timer | undefined
  /** Ends the attempt that runs. */
  end: ((outcome: NonNullable<Call["outcome"]>) => void) | undefined
  next: Call | undefined
}

const armingMsMax = 50

export class OrderedCalls {
  #first: Call | undefined
  #last: Call | undefined
  /** The first call that has not started. */
  #waiting: Call | undefined
  #started = 0
  /** Calls whose pause after a failure is over, each with the number of its next attempt. */
  readonly #retries: (readonly [Call, number])[] = []
  #isClosed = false
  #arming: Timer | undefined

  constructor(
    readonly step: Step,
    private readonly settings: CallSettings,
    private readonly call: (message: Message) => unknown,
    private readonly emit: (message: Message, result: unknown) => void,
  ) {
    step.task.calls.push(this)
  }

  get isEmpty(): boolean {
    return this.#first === undefined
  }

  /** The record whose result all later ones wait for. */
  get oldest(): RecordInWork | undefined {
    const call = this.#first
    return call?.record === undefined || call.outcome !== undefined
      ? undefined
      : { sinceMs: call.sinceMs, ...call.record }
  }

  /** Some calls have not started. */
  get hasWaiting(): boolean {
    return this.#waiting !== undefined
  }

  get isFull(): boolean {
    return this.#started >= this.settings.concurrency
  }

  readonly process = (message: Message): void => {
    if (this.#first !== undefined) {
      const call = this.#append(message)
      this.#waiting ??= call
      return void this.#startWaiting()
    }
    let result: unknown
    try {
      result = this.call(message)
    } catch (error) {
      if (this.settings.retry === undefined) throw error
      result = Promise.reject(error)
    }
    if (!isThenable(result)) return void this.emit(message, result)
    this.#started++
    this.#watch(this.#append(message), result, 1)
  }

  #append(message: Message): Call {
    const call: Call = {
      message,
      record: this.step.task.record,
      sinceMs: this.step.task.host.monotonicMs?.() ?? 0,
      outcome: undefined,
      timer: undefined,
      end: undefined,
      next: undefined,
    }
    if (this.#first === undefined) this.#first = call
    else this.#last!.next = call
    this.#last = call
    this.step.task.tracing?.hold(call.record)
    return call
  }

  #startWaiting(): void {
    while (this.#waiting !== undefined && !this.isFull) {
      const call = this.#waiting
      this.#waiting = call.next
      this.#started++
      this.step.resume(call.record, () => this.#attempt(call, 1))
    }
  }

  #attempt(call: Call, attempt: number): void {
    let running: Promise<unknown>
    try {
      running = Promise.resolve(this.call(call.message))
    } catch (error) {
      running = Promise.reject(error)
    }
    this.#watch(call, running, attempt)
  }

  #watch(call: Call, running: PromiseLike<unknown>, attempt: number): void {
    const { task } = this.step
    const { retry } = this.settings
    const end = (outcome: NonNullable<Call["outcome"]>): void => {
      if (call.end !== end || this.#isClosed) return
      call.timer?.cancel()
      call.end = call.timer = undefined
      if ("error" in outcome && retry !== undefined && attempt < retry.attempts) {
        const pause = task.host.pause(backoffMs(attempt, retry.delayMs, retry.delayMsMax))
        void pause.then(() => {
          this.#retries.push([call, attempt + 1])
          if (!this.#isClosed) task.settled()
        })
        return
      }
      call.outcome = outcome
      if (call === this.#first) task.settled()
    }
    call.end = end
    if (Number.isFinite(this.#timeoutMs)) this.#arming ??= task.host.after(this.#armingMs, () => this.#arm())
    const ended = Promise.resolve(running).then(
      (result) => end({ result }),
      (error: unknown) => end({ error }),
    )
    task.host.called?.(ended, this.#timeoutMs, attempt)
  }

  get #timeoutMs(): number {
    return this.settings.timeoutMs ?? this.step.task.options.functionTimeoutMs
  }

  get #armingMs(): number {
    return Math.min(armingMsMax, Math.floor(this.#timeoutMs / 100))
  }

  /** A timer costs more than a quick call. So only the calls that still run get one, at most 1 % late. */
  #arm(): void {
    this.#arming = undefined
    const timeoutMs = this.#timeoutMs
    for (let next = this.#first; next !== undefined && next !== this.#waiting; next = next.next) {
      const call = next
      if (call.end !== undefined)
        call.timer ??= this.step.task.host.after(timeoutMs, () =>
          call.end?.({ error: this.#timedOut(call, timeoutMs) }),
        )
    }
  }

  #timedOut({ record }: Call, timeoutMs: number): Error {
    const { node } = this.step
    const error = new Error(`the function has not finished within ${timeoutMs} ms, its option \`timeout\``)
    if ((node.stores?.().length ?? 0) === 0) return error
    const failure = { kind: "process", operator: node.name, record, error } as const
    const reason = "The record cannot be skipped, because the function may still change its stores"
    return new StreamsError("FUNCTION_TIMED_OUT", `${failureText(failure)}. ${reason}`, error, failure)
  }

  /** Passes on the results that are next in order, and starts waiting calls. Errors: StreamsError. */
  advance(): void {
    const { step } = this
    for (const [call, attempt] of this.#retries.splice(0)) step.resume(call.record, () => this.#attempt(call, attempt))
    while (this.#first?.outcome !== undefined) {
      const { message, record, outcome, next } = this.#first
      this.#first = next
      this.#started--
      const topic = this.settings.retry?.deadLetterTopic
      if ("error" in outcome && topic !== undefined) {
        const failure = { kind: "process", operator: step.node.name, record, error: outcome.error } as const
        step.task.failed(failure, step.counts, "deadLetter", topic)
      } else
        step.resume(record, () => {
          if ("error" in outcome) throw outcome.error
          this.emit(message, outcome.result)
        })
      step.task.tracing?.release(record)
    }
    this.#startWaiting()
  }

  close(): void {
    this.#isClosed = true
    this.#arming?.cancel()
    for (let call = this.#first; call !== undefined; call = call.next) {
      call.timer?.cancel()
      this.step.task.tracing?.release(call.record)
    }
  }
}
