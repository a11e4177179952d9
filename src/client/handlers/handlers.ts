/**
 * Calls the functions of the program for all kinds of readers: with decoded records, in turns with the event loop, in a
 * span, within a time limit, and known to the test clock. A stop waits for them here.
 *
 * The reader decides which record comes next, and what follows from the result.
 */
import { boundedStop } from "../../core/env/bounded-stops.js"
import type { Env, Timer } from "../../core/env/env.js"
import { deferred, Pauses, within } from "../../core/env/waiting.js"
import type { ConsumerRecord } from "../record.js"
import { TimeoutError } from "../errors.js"
import type { DecodingTopic, ReadTopics } from "../options/read-topics.js"
import type { LoopTurn } from "../progress/loop-turn.js"
import { isRegistryAway, registryPauseMs } from "../schema-errors.js"
import { thrownText } from "../thrown-text.js"
import type { Tracing } from "../tracing/tracing.js"
import type { Call, RecordHandler } from "./call.js"
import { Running, type Slot } from "./running.js"

/** How long a stop waits for running handlers, unless the program has chosen a time. */
export const stopMsDefault = 30_000

/** A call rejects with it if the handler was not started, because the reader stops or has lost the record. */
export const notCalled: unique symbol = Symbol("notCalled")

export interface HandlersOptions {
  readonly group: string
  /** The test clock does not wait for them. */
  readonly areListeners?: boolean
  readonly turn?: LoopTurn | undefined
  readonly tracing?: Tracing | undefined
  /** After this time the signal of a call aborts, and the call has failed, whatever the handler does later. */
  readonly timeoutMs?: number | undefined
  readonly typedTopics?: ReadTopics["typedTopics"]
  readonly onRegistryAway?: (record: ConsumerRecord, error: unknown) => void
  /** Called once if the time of a stop is over while handlers run. */
  readonly onLate?: (waitedMs: number) => void
}

const isThenable = (result: unknown): boolean => typeof (result as PromiseLike<unknown> | null)?.then === "function"

function resultOf<A, C>(handler: (given: A, context: C) => unknown, given: A, context: C): unknown {
  try {
    return handler(given, context)
  } catch (error) {
    return Promise.reject(error)
  }
}

const apply = <A>(handler: (given: A) => unknown, given: A): unknown => handler(given)

/** The batch ends before a record that cannot be decoded, which then fails in a call of its own. */
async function decodeFollowing(call: Call, following: ConsumerRecord[], typed: DecodingTopic): Promise<void> {
  const decoded: unknown[] = (call.decodedFollowing = [])
  try {
    for (const record of following) decoded.push((await typed.decode(record)) ?? record)
  } catch {
    following.length = decoded.length
  }
}

export class Handlers {
  readonly running: Running = new Running()
  readonly #timers = new Set<Timer>()
  readonly #registryPauses: Pauses
  readonly #late = deferred()
  #isLate = false

  constructor(
    private readonly env: Pick<Env, "timers">,
    private readonly options: HandlersOptions,
  ) {
    this.#registryPauses = new Pauses(env.timers)
  }

  // Calls. None of them throws. Undefined: the handler has returned no promise, and has succeeded.

  /** Calls the handler with one record and a context. Errors: those of the codec and the handler; `notCalled`. */
  withRecord(call: Call, handler: RecordHandler<unknown>, nowMs?: number): Promise<void> | undefined {
    const typed = this.options.typedTopics?.get(call.record.topic)
    const mustWait = typed !== undefined || this.options.turn?.pause(nowMs) !== undefined
    return mustWait ? this.#prepared(call, handler, typed) : this.#traced(call, handler, call.record)
  }

  /** Calls the handler with records that a poll has returned. */
  withBatch<R, C>(handler: (records: R[], context: C) => unknown, records: R[], context: C): Promise<void> | undefined {
    const { tracing, group } = this.options
    // Tracing reads only the fields that decoding leaves alone. The poll has counted the records.
    const operation = tracing?.look() ? tracing.begin(records as ConsumerRecord[], group, 0) : undefined
    if (operation === undefined) return this.#call(handler, records, context)
    return operation.call(() => this.#call(handler, records, context))
  }

  /** `limited`: the call that a time-out aborts. */
  #call<A, C>(
    handler: (given: A, context: C) => unknown,
    given: A,
    context: C,
    limited?: Call,
  ): Promise<void> | undefined {
    const { timeoutMs, turn } = this.options
    turn?.handOut()
    const slot = this.running.begin()
    if (timeoutMs === undefined || limited === undefined)
      return this.#awaited(resultOf(handler, given, context), slot, undefined, limited?.attempt)
    return this.#limited(() => resultOf(handler, given, context), limited, slot, timeoutMs)
  }

  /** Calls a function of the program that takes one argument. */
  call<A>(handler: (given: A) => unknown, given: A): Promise<void> | undefined {
    return this.#call(apply<A>, handler, given)
  }

  #limited(start: () => unknown, call: Call, slot: Slot, timeoutMs: number): Promise<void> {
    return new Promise((resolve, reject) => {
      const timer = this.env.timers.after(timeoutMs, () => {
        const error = new TimeoutError(`the handler has not ended within timeout = ${timeoutMs} ms`)
        this.#timers.delete(timer)
        this.running.giveUp(slot)
        reject(error)
        call.onTimeout?.()
        call.aborter.abort(error)
      })
      const ended = (): void => {
        timer.cancel()
        this.#timers.delete(timer)
        slot.end()
      }
      this.#timers.add(timer)
      Promise.resolve(this.#awaited(start(), { mark: slot.mark, end: ended }, timeoutMs, call.attempt)).then(
        resolve,
        reject,
      )
    })
  }

  /** Follows a function that a stream application has called. Its operators have their own turns, spans and limits. */
  follow(result: PromiseLike<unknown>, timeoutMs: number, attempt: number): Promise<void> | undefined {
    return this.#awaited(result, this.running.begin(), timeoutMs, attempt)
  }

  /** Ends the span of a record that has failed without a call of its handler. */
  failedBefore(call: Call, error: unknown): void {
    if (call.operation !== undefined) return
    const operation = this.#beginSpan(call)
    operation?.fail(error)
    operation?.end()
  }

  /** A record waits while the schema registry is away. Otherwise all records would become dead letters. */
  async #prepared(call: Call, handler: RecordHandler<unknown>, typed: DecodingTopic | undefined): Promise<void> {
    const { turn, onRegistryAway } = this.options
    let record: unknown = typed === undefined ? call.record : undefined
    while (record === undefined)
      try {
        record = (await typed!.decode(call.record)) ?? call.record
      } catch (error) {
        if (!isRegistryAway(error)) {
          this.failedBefore(call, error)
          throw error
        }
        call.problem = thrownText(error)
        onRegistryAway?.(call.record, error)
        await this.#registryPauses.pause(registryPauseMs)
        if (this.#registryPauses.isOver || !call.mayWait) throw notCalled
      }
    call.problem = undefined
    if (typed !== undefined && call.following !== undefined) await decodeFollowing(call, call.following, typed)
    // All calls that have started together continue here in the same turn of the event loop.
    while (turn?.pause() !== undefined) await turn.pause()
    if (!call.isWanted) throw notCalled
    await this.#traced(call, handler, record)
  }

  #traced(call: Call, handler: RecordHandler<unknown>, record: unknown): Promise<void> | undefined {
    const operation = this.#beginSpan(call)
    const context = call.newContext()
    if (operation === undefined) return this.#call(handler, record, context, call)
    return operation.call(() => this.#call(handler, record, context, call))
  }

  #beginSpan(call: Call): Call["operation"] {
    const { tracing, group } = this.options
    if (tracing?.look()) call.operation = tracing.begin([call.record, ...(call.following ?? [])], group)
    call.operation?.note("ottla.attempt", call.attempt)
    return call.operation
  }

  #awaited(result: unknown, { mark, end }: Slot, timeoutMs?: number, attempt?: number): Promise<void> | undefined {
    if (!isThenable(result)) return void end()
    const marked = mark.wait(result, end)
    if (this.options.areListeners === true) return marked
    return this.env.timers.expectEnd?.(marked, timeoutMs, attempt) ?? marked
  }

  // Stops

  /** Records that wait for the schema registry look whether they are still wanted. */
  wake(): void {
    this.#registryPauses.wake()
  }

  /** The reader stops, so no record waits for the schema registry any longer. */
  halt(): void {
    this.#registryPauses.end()
  }

  /**
   * Resolves when the reader has `finished`, after `limitMs`, or when all running handlers wait for this stop. The
   * first limit that is over ends all such waits.
   */
  async stop(finished: Promise<unknown>, limitMs: number): Promise<void> {
    const onlyExcused = this.running.when(() => this.running.areAllExcused)
    let isInTime = false
    const waits = Promise.race([finished, onlyExcused, this.#late.promise]).finally(() => (isInTime = true))
    await boundedStop(within(this.env.timers, limitMs, waits))
    if (isInTime || this.#isLate || this.running.count === 0) return
    this.#isLate = true
    this.#late.resolve()
    this.options.onLate?.(limitMs)
  }

  /** Cancels the time limits of the handlers that a stop has left behind. */
  end(): void {
    for (const timer of this.#timers) timer.cancel()
  }
}
