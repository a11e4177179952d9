/** Lets the polls of a member read one after the other, in the order of their arrival. */
import type { ConsumerRecord } from "../../../client/record.js"
import { ClientError } from "../../../client/errors.js"
import type { Env } from "../../../core/env/env.js"
import { type Deferred, deferred, within } from "../../../core/env/waiting.js"
import type { GroupConsumer } from "./client-group-consumer.js"

export interface PollOptions {
  readonly max: number
  readonly timeoutMs: number
  readonly signal: AbortSignal
}

export class PollTurns {
  readonly #polls = new Set<{ readonly stop: AbortController; readonly woken: Deferred; readonly ended: Deferred }>()

  constructor(private readonly env: Env) {}

  get isIdle(): boolean {
    return this.#polls.size === 0
  }

  /** The caller of a poll still waits. */
  get isAwaited(): boolean {
    return [...this.#polls].some(({ stop }) => !stop.signal.aborted)
  }

  endAll(): Promise<unknown> {
    for (const { stop } of this.#polls) stop.abort()
    return Promise.all([...this.#polls].map(({ ended }) => ended.promise))
  }

  /** Undefined: the poll has ended before its turn. */
  async run<T>(
    { max, timeoutMs, signal }: PollOptions,
    read: (left: PollOptions) => Promise<T>,
  ): Promise<T | undefined> {
    const { clock, timers } = this.env
    const endMs = clock.monotonicMs() + timeoutMs
    const own = { stop: new AbortController(), woken: deferred(), ended: deferred() }
    const stop = (): void => own.stop.abort()
    own.stop.signal.addEventListener("abort", () => own.woken.resolve())
    signal.addEventListener("abort", stop)
    try {
      if (this.#polls.add(own).size > 1) await within(timers, timeoutMs, own.woken.promise)
      if (signal.aborted || [...this.#polls][0] !== own) return undefined
      return await read({ max, timeoutMs: Math.max(0, endMs - clock.monotonicMs()), signal: own.stop.signal })
    } finally {
      signal.removeEventListener("abort", stop)
      this.#polls.delete(own)
      this.#polls.values().next().value?.woken.resolve()
      own.ended.resolve()
    }
  }
}

/** Waits for records, and adds those of other partitions that are in memory. `keep` gets the part of each partition. */
export async function takeRecords(
  consumer: GroupConsumer,
  { max, timeoutMs, signal }: PollOptions,
  keep = (part: ConsumerRecord[]): ConsumerRecord[] => part,
  wantsMore = (): boolean => true,
): Promise<ConsumerRecord[]> {
  const records: ConsumerRecord[] = []
  let part = await consumer.poll({ max, timeout: timeoutMs, signal })
  try {
    while (part.length > 0 && records.push(...keep(part)) < max && wantsMore())
      part = await consumer.poll({ max: max - records.length, signal: AbortSignal.abort() })
  } catch (error) {
    // A later poll reports an error that lasts.
    if (!(error instanceof ClientError)) throw error
  }
  return records
}
