/**
 * Keeps the transactional id of an idle producer from expiring, by asking for its next epoch.
 *
 * An id that has expired is never taken again, because its last owner is not known any more. The producer first checks
 * that it still has the id: InitProducerId would take an expired one, and abort the transaction of a successor.
 */
import type { Env, Timer } from "../../core/env/env.js"
import { inBackground } from "../background.js"
import { ClientError, TransactionError } from "../errors.js"
import type { ProducerIdentity } from "../producer/partition-queue.js"
import type { TransactionRequests } from "./transaction-requests.js"

/** Far below `transactional.id.expiration.ms`, which a producer has no permission to read. */
export const idRenewalMs = 3_600_000
/** Below the hour after which a restarted coordinator first removes ids. */
const checkIntervalMs = 900_000

export interface IdOwner {
  /** Undefined: a transaction is open, or the producer has no usable id. */
  idleIdentity(): ProducerIdentity | undefined
  renewed(next: ProducerIdentity): void
}

export class IdRenewal {
  #timer: Timer | undefined
  #running: Promise<void> | undefined
  /** A request without a result. It may have changed the epoch, so it is repeated before the next transaction. */
  #unanswered: { readonly isVersion2: boolean } | undefined
  /** When an attempt last had a result, which can be a refusal. */
  #answeredMs = Number.NEGATIVE_INFINITY

  constructor(
    private readonly env: Env,
    private readonly requests: TransactionRequests,
    private readonly owner: IdOwner,
  ) {
    this.#schedule()
  }

  #schedule(): void {
    const check = (): void => {
      this.#schedule()
      const renewed = this.renewIfDue()?.catch((error: unknown) => {
        if (!(error instanceof TransactionError)) throw error
      })
      if (renewed !== undefined) inBackground(this.env, "renewing a transactional id", renewed)
    }
    this.#timer = this.env.timers.after(checkIntervalMs, check, { keepsAlive: false })
  }

  /** No transaction may begin before the result. Errors: TransactionError, while the epoch is not known. */
  renewIfDue(): Promise<void> | undefined {
    const identity = this.owner.idleIdentity()
    const idleMs = this.env.clock.monotonicMs() - Math.max(this.requests.usedMs, this.#answeredMs)
    if (identity !== undefined && idleMs >= idRenewalMs)
      this.#running ??= this.#attempt(identity).finally(() => (this.#running = undefined))
    return this.#running
  }

  async #attempt(identity: ProducerIdentity): Promise<void> {
    try {
      if (await this.#mayHaveId(identity)) await this.#renew(identity)
    } catch (error) {
      if (!(error instanceof ClientError)) throw error
      this.env.log.log("debug", "a transactional id is not renewed", { error: error.message })
      if (error.retriable && this.#unanswered !== undefined) throw error
      if (error.retriable) return
      // If the refusal also concerns transactions, the next one reports it.
    }
    this.#unanswered = undefined
    this.#answeredMs = this.env.clock.monotonicMs()
  }

  async #mayHaveId({ producerId, producerEpoch }: ProducerIdentity): Promise<boolean> {
    const found = await this.requests.describe()
    // Only the coordinator knows whether a later epoch is the result of the unanswered request.
    if (this.#unanswered !== undefined) return found.transactionState !== "Ongoing"
    return found.producerId === producerId && found.producerEpoch === producerEpoch
  }

  async #renew(identity: ProducerIdentity): Promise<void> {
    const { requests } = this
    this.#unanswered ??= { isVersion2: await requests.hasVersion2() }
    // As after a failed transaction. A new coordinator recognises a repeated abort, but no repeated InitProducerId.
    const next = this.#unanswered.isVersion2 ? await requests.end(identity, false, true) : undefined
    this.owner.renewed(next ?? (await requests.initialize(identity)))
  }

  close(): void {
    this.#timer?.cancel()
  }
}
