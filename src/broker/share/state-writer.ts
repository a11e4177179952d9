/**
 * Stores the changes of one share partition at its coordinator, with one write at a time.
 *
 * Changes during a write share the next one. After a failed write the state in memory is not the stored one, so all
 * later calls fail and the share partition must be loaded again.
 */
import { pageOfBatchesMax } from "../coordinator/share/contract.js"
import type { Timers } from "../../core/env/env.js"
import { resultWithin } from "../../core/env/waiting.js"
import { Errors } from "../../core/protocol/errors.js"
import type { DeliveryWindow, Refusal, StateChanges } from "./delivery-window.js"
import type { StateResult } from "./state-client.js"

/** Undefined: the changes are stored. */
export type Stored = Promise<Refusal | undefined>

export const notLeading: Refusal = { errorCode: Errors.NOT_LEADER_OR_FOLLOWER, errorMessage: null }

/** The error that a client gets for an error of the coordinator. Source: Kafka's SharePartition. */
export function refusalOf({ errorCode, errorMessage }: StateResult): Refusal {
  switch (errorCode) {
    case Errors.NOT_COORDINATOR:
    case Errors.COORDINATOR_NOT_AVAILABLE:
    case Errors.COORDINATOR_LOAD_IN_PROGRESS:
    case Errors.REQUEST_TIMED_OUT:
    case Errors.NETWORK_EXCEPTION:
    // Kafka returns COORDINATOR_NOT_AVAILABLE for the errors above, which ends the poll of Java's consumer.
    case Errors.FENCED_LEADER_EPOCH:
    case Errors.FENCED_STATE_EPOCH:
      return { errorCode: Errors.NOT_LEADER_OR_FOLLOWER, errorMessage }
    case Errors.GROUP_ID_NOT_FOUND:
    case Errors.UNKNOWN_TOPIC_OR_PARTITION:
      return { errorCode, errorMessage }
    default:
      return { errorCode: Errors.UNKNOWN_SERVER_ERROR, errorMessage }
  }
}

export class StateWriter {
  #running: Stored | undefined
  #next: Stored | undefined
  #failure: Refusal | undefined

  constructor(
    private readonly window: DeliveryWindow,
    private readonly timers: Timers,
    private readonly write: (changes: StateChanges) => Promise<StateResult>,
    private readonly onFailed: (refusal: Refusal) => void,
  ) {}

  get isIdle(): boolean {
    return this.#running === undefined && this.#next === undefined
  }

  /** Resolves when all changes so far are stored. */
  flush(): Stored {
    if (this.#failure === undefined && this.window.hasChanges) return this.confirm()
    return this.#next ?? this.#running ?? Promise.resolve(this.#failure)
  }

  /** Like `flush`, for a caller that can ask again. */
  async isStoredWithin(ms: number): Promise<boolean> {
    const stored = this.flush().then((refusal) => refusal === undefined)
    return (await resultWithin(this.timers, ms, stored)) === true
  }

  /** Like `flush`, but also writes without changes. That shows whether a new leader or a reset has fenced it. */
  confirm(): Stored {
    this.#next ??= this.#writeNext()
    return this.#next
  }

  /** Nothing is written any more. */
  stop(refusal: Refusal): void {
    this.#failure ??= refusal
  }

  async #writeNext(): Stored {
    await this.#running
    // The requests of this turn of the event loop share the write.
    await new Promise<void>((resolve) => this.timers.soon(resolve))
    this.#running = this.#next
    this.#next = undefined
    let failure = this.#failure
    if (failure === undefined) {
      const result = await this.#writePages(this.window.takeChanges())
      if (result.errorCode !== Errors.NONE) {
        failure = this.#failure ??= refusalOf(result)
        this.onFailed(failure)
      }
    }
    this.#running = undefined
    return failure
  }

  async #writePages(changes: StateChanges): Promise<StateResult> {
    for (let end = pageOfBatchesMax; ; end += pageOfBatchesMax) {
      const result = await this.write({ ...changes, batches: changes.batches.slice(end - pageOfBatchesMax, end) })
      if (result.errorCode !== Errors.NONE || end >= changes.batches.length) return result
    }
  }
}
