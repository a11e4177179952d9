/** Wraps the handler of a run, so that it gets decoded records and has a time limit. */
import type { Timers } from "../../../core/env/env.js"
import { pause } from "../../../core/env/waiting.js"
import { TimeoutError } from "../../errors.js"
import { callOf, handlerCall } from "../../handler-call.js"
import type { LoopTurn } from "../../progress/loop-turn.js"
import type { ReadTopics } from "../../options/read-topics.js"
import { isRegistryAway, registryPauseMs } from "../../schema/errors.js"
import type { FailedRecords } from "./failed-records.js"
import type { RecordHandler } from "./record-work.js"

/** A record waits while the schema registry is away. Otherwise all records would become dead letters. */
export function decoding(
  timers: Timers,
  turn: LoopTurn,
  typedTopics: ReadTopics["typedTopics"],
  failures: FailedRecords,
  handler: RecordHandler<unknown>,
): RecordHandler {
  if (typedTopics.size === 0) return handler
  return async (record, context) => {
    for (;;) {
      let decoded: unknown
      try {
        decoded = (await typedTopics.get(record.topic)?.decode(record)) ?? record
      } catch (error) {
        if (!isRegistryAway(error)) throw error
        failures.warn("a record waits for the schema registry", record, error, {})
        await pause(timers, registryPauseMs, context.signal)
        context.signal.throwIfAborted()
        continue
      }
      // All handlers that have started together continue here in the same turn of the event loop.
      while (turn.pause() !== undefined) {
        await turn.pause()
        context.signal.throwIfAborted()
      }
      turn.handOut()
      return handler(decoded, context)
    }
  }
}

/** After this time the handler's signal aborts, and the attempt has failed, whatever the handler does later. */
export function limited<R>(timers: Timers, timeoutMs: number | undefined, handler: RecordHandler<R>): RecordHandler<R> {
  if (timeoutMs === undefined) return handler
  return (record, context) =>
    new Promise((resolve, reject) => {
      const { signal, attempt } = context
      const own = new AbortController()
      if (signal.aborted) own.abort(signal.reason)
      else signal.addEventListener("abort", () => own.abort(signal.reason), { once: true })
      const timer = timers.after(timeoutMs, () => {
        const error = new TimeoutError(`the handler has not ended within its timeout of ${timeoutMs} ms`)
        reject(error)
        own.abort(error)
      })
      const limitedContext = { signal: own.signal, attempt, [handlerCall]: callOf(context) }
      new Promise((called) => called(handler(record, limitedContext)))
        .finally(() => timer.cancel())
        .then(resolve, reject)
    })
}
