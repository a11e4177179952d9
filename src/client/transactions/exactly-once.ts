/**
 * The loop that consumes records, processes them and produces results, exactly once.
 *
 * The results and the offsets of the records are committed in one transaction. After an abort, the consumer returns to
 * the committed offsets.
 */
import type { Env } from "../../core/env/env.js"
import { type AcrossPartitions, acrossWaitOf } from "../consumer/batch-wait.js"
import type { GroupConsumer } from "../consumer/group/group-consumer.js"
import type { ConsumerRecord } from "../record.js"
import { durationOption } from "../options/options.js"
import { ClosedError, ConfigError, TransactionError } from "../errors.js"
import { Handlers } from "../handlers/handlers.js"
import { CallSizes } from "../progress/call-sizes.js"
import type { Tracing } from "../tracing/tracing.js"
import type { Transaction } from "./transaction.js"
import type { Duration } from "../options/duration.js"
import { type OptionNames, refuseUnknownOptions } from "../options/unknown-options.js"
import { batchesOptionNames } from "../consumer/record-reader.js"

/** Receives records, by default of one partition. Their results are sent with the transaction. */
export type RecordsHandler<R = ConsumerRecord> = (records: R[], transaction: Transaction) => unknown

export interface ProcessOptions extends AcrossPartitions {
  /**
   * How long a transaction takes more records, if there are any. Longer transactions are more efficient, and their
   * results are visible later. Default: "100ms".
   */
  readonly commitInterval?: Duration
  /**
   * Largest number of records per call of the handler. Default: as many as fit well into a transaction by the time of
   * earlier calls, from 1 to 500.
   */
  readonly max?: number
  /** Ends the loop without an error, after the current transaction. */
  readonly signal?: AbortSignal
}

const processOptionNames: OptionNames<ProcessOptions> = { ...batchesOptionNames, commitInterval: true }

interface Transactions {
  transaction<T>(run: (transaction: Transaction) => Promise<T>): Promise<T>
}

interface Pauses {
  backoffMs(attempts: number): number
  pause(ms: number): Promise<void>
}

export async function processInTransactions<R>(
  env: Env,
  producer: Transactions,
  pauses: Pauses,
  { transactionTimeoutMs, tracing }: { readonly transactionTimeoutMs: number; readonly tracing?: Tracing | undefined },
  consumer: GroupConsumer<R>,
  handler: RecordsHandler<R>,
  options: ProcessOptions,
): Promise<void> {
  refuseUnknownOptions("process", options, processOptionNames)
  const { commitInterval, max, signal } = options
  const intervalMs = durationOption("commitInterval", commitInterval, 100)
  const polling = { max, signal, acrossWaitMs: acrossWaitOf(options) }
  if (!("transactional" in consumer)) throw new ConfigError("the consumer has no group, so it cannot commit offsets")
  const { transactional, activity } = consumer
  const handlers = new Handlers(env, { ...consumer.calling, tracing })
  const limitMs = Math.min(transactionTimeoutMs, activity.options.maxPollIntervalMs)
  const sizes = max === undefined ? new CallSizes(limitMs) : undefined

  /** Processes these records and those that arrive before the time is over. Returns the error of a poll. */
  const processFrom = async (first: R[], transaction: Transaction): Promise<unknown> => {
    const endMs = env.clock.monotonicMs() + intervalMs
    let failure: unknown
    for (let records = first; records.length > 0;) {
      await handlers.withBatch(handler, records, transaction)
      if (signal?.aborted === true || env.clock.monotonicMs() >= endMs) break
      try {
        records = await consumer.pollWith({ ...polling, timeoutMs: 0 })
      } catch (error) {
        // The records before the error are committed first.
        failure = error
        break
      }
    }
    await transaction.sendOffsets(consumer)
    return failure
  }

  /** Returns no records if a start must be committed first. */
  const firstRecords = async (): Promise<R[]> => {
    if (transactional.hasUncommittedStart && !transactional.isClosed) return []
    const interrupted = new AbortController()
    const interrupt = (): void => interrupted.abort()
    transactional.onStart = interrupt
    signal?.addEventListener("abort", interrupt)
    try {
      return await consumer.pollWith({ ...polling, signal: interrupted.signal })
    } finally {
      signal?.removeEventListener("abort", interrupt)
    }
  }

  transactional.beginProcess(handlers)
  activity.sizes = sizes
  try {
    for (let aborted = 0; signal?.aborted !== true;) {
      const records = await firstRecords()
      if (records.length === 0 && consumer.isAtEnd) return
      if (records.length === 0 && !transactional.hasUncommittedStart) continue
      let failure: unknown
      const beganMs = env.clock.monotonicMs()
      try {
        failure = await producer.transaction((transaction) => processFrom(records, transaction))
        aborted = 0
      } catch (error) {
        if (transactional.isClosed && error instanceof TransactionError) throw new ClosedError("the consumer")
        transactional.rewind()
        if (!(error instanceof TransactionError) || error.nextStep === "new producer") throw error
        // The coordinator has aborted a transaction that was too slow. The next calls are smaller.
        const wasTooLarge = (sizes?.lastRecords ?? 0) > 1 && env.clock.monotonicMs() - beganMs >= transactionTimeoutMs
        if (!error.retriable && !wasTooLarge) throw error
        const line =
          "a transaction took longer than transactionTimeout. Its records are processed again in smaller calls"
        if (wasTooLarge) env.log.log("warn", line, { groupId: transactional.groupId, transactionTimeoutMs })
        await pauses.pause(pauses.backoffMs(++aborted))
      }
      if (failure !== undefined) throw failure
    }
  } catch (error) {
    if (!(error instanceof ClosedError)) throw error
  } finally {
    activity.sizes = undefined
    transactional.end()
  }
}
