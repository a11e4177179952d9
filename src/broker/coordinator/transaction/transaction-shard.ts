/**
 * The transactional ids of one partition of `__transaction_state`: answers requests about them, aborts transactions
 * that exceed their time, and removes ids that are not used any more.
 *
 * `transaction.ts` decides what changes. When the result of a transaction is committed, its markers are sent
 * (`marker-sender.ts`), also again by a new leader of the partition. Only `replay` changes state that is in the log.
 */
import type { Env } from "../../../core/env/env.js"
import { Errors, type ErrorCode } from "../../../core/protocol/errors.js"
import type { Now, ShardOutcome, ShardState, ShardTimers } from "../shard.js"
import type { Respond } from "../shards.js"
import type { MarkerSender } from "./marker-sender.js"
import {
  abortByCoordinator,
  addPartitions,
  completed,
  type Decision,
  endTransaction,
  initProducer,
  isEnding,
  needsProducerId,
  type Occasion,
  type ProducerIdentity,
  statuses,
  statusNames,
  type TopicPartitions,
  type Transaction,
  verifyPartitions,
} from "./transaction.js"
import type { TransactionRecord } from "./transaction-records.js"

export interface TransactionSettings {
  /** `transaction.max.timeout.ms` */
  readonly maxTimeoutMs: number
  /** `transactional.id.expiration.ms` */
  readonly idExpirationMs: number
  /** `transaction.remove.expired.transaction.cleanup.interval.ms` */
  readonly expiryCheckIntervalMs: number
}

/** Why a transaction has ended. "replaced": its producer was, so it was aborted. */
export const endReasons = ["commit", "abort", "timeout", "replaced"] as const
export type EndReason = (typeof endReasons)[number]

export interface TransactionContext {
  readonly env: Env
  readonly settings: TransactionSettings
  readonly timers: ShardTimers<TransactionRecord>
  readonly markers: Pick<MarkerSender, "send">
  /** The leader epoch of the partition. It distinguishes the markers of this coordinator from those of earlier ones. */
  readonly coordinatorEpoch: number
  /** The log is that of a backup in the object store, and has not changed since. */
  readonly isRestored?: boolean
  /** The finalized level of `transaction.version`. */
  transactionVersion(): number
  /** The clock that decides whether an id has expired. */
  trustedWallMs(): number
  newProducerId(): Promise<number | undefined>
  submit(decide: (now: Now) => TransactionOutcome): void
  /** The result of a transaction is decided and stored. */
  ended(reason: EndReason): void
}

export type TransactionOutcome = ShardOutcome<TransactionRecord>

/** The result of InitProducerId and EndTxn. */
export interface ProducerResult extends ProducerIdentity {
  readonly errorCode: ErrorCode
}
/** `needsProducerId`: the caller repeats the request with an unused producer id. */
export type ProducerAnswer = ProducerResult | typeof needsProducerId

export interface ListedTransaction {
  readonly transactionalId: string
  readonly producerId: number
  readonly transactionState: string
}

export interface TransactionFilter {
  readonly states: readonly string[]
  readonly producerIds: readonly number[]
  /** Only transactions that began earlier, and ids without a transaction. Negative: all. */
  readonly durationMs: number
  readonly matches: (transactionalId: string) => boolean
}

export const refusedProducer = (errorCode: ErrorCode): ProducerResult => ({
  errorCode,
  producerId: -1,
  producerEpoch: -1,
})

const nothing: TransactionOutcome = { records: [] }
const expiryKey = "expire-ids"
const timeoutKey = (transactionalId: string): string => `timeout/${transactionalId}`
/** Java's largest int as a time limit: a transaction of another system, which is never aborted (KIP-939). */
const unlimitedMs = 2 ** 31 - 1

/** A request that waits until the previous transaction of its transactional id has ended. */
interface WaitingRequest {
  readonly timerKey: string
  readonly decide: (now: Now) => TransactionOutcome
  readonly refuse: (error: ErrorCode) => void
}

export class TransactionShard implements ShardState<TransactionRecord> {
  readonly #transactions = new Map<string, Transaction>()
  /** The start of each open transaction. */
  readonly #open = new Map<string, number>()
  readonly #waiting = new Map<string, WaitingRequest[]>()
  #waits = 0
  #isUnloaded = false

  constructor(private readonly context: TransactionContext) {}

  replay({ transactionalId, value }: TransactionRecord): void {
    if (value === null) this.#transactions.delete(transactionalId)
    else this.#transactions.set(transactionalId, value)
    if (value?.transactionStatus === statuses.ongoing)
      this.#open.set(transactionalId, value.transactionStartTimestampMs)
    else this.#open.delete(transactionalId)
  }

  /** Decides the waiting requests immediately, so that their records share a batch with the end of the transaction. */
  #goOn(transactionalId: string): void {
    const waiting = this.#waiting.get(transactionalId)
    const current = this.#transactions.get(transactionalId)
    if (waiting === undefined || (current !== undefined && isEnding(current))) return
    this.#waiting.delete(transactionalId)
    for (const { timerKey, decide } of waiting) {
      this.context.timers.cancel(timerKey)
      this.context.submit(decide)
    }
  }

  /** Runs the decision when the previous transaction has ended, or after `endWaitMaxMs`. */
  #afterEnd(transactionalId: string, decide: WaitingRequest["decide"], refuse: WaitingRequest["refuse"]): void {
    const request = { timerKey: `wait/${this.#waits++}`, decide, refuse }
    const waiting = this.#waiting.get(transactionalId)
    if (waiting === undefined) this.#waiting.set(transactionalId, [request])
    else waiting.push(request)
    this.context.timers.schedule(request.timerKey, endWaitMaxMs, (now) => {
      const left = this.#waiting.get(transactionalId)?.filter((each) => each !== request) ?? []
      if (left.length === 0) this.#waiting.delete(transactionalId)
      else this.#waiting.set(transactionalId, left)
      return decide(now)
    })
  }

  loaded(now: Now): void {
    for (const [transactionalId, transaction] of this.#transactions) {
      if (isEnding(transaction)) this.#sendMarkers(transactionalId, transaction)
      else if (transaction.transactionStatus === statuses.ongoing) {
        const openMs = Math.max(0, now.wallMs - transaction.transactionStartTimestampMs)
        this.#scheduleTimeout(transactionalId, transaction, Math.max(0, transaction.transactionTimeoutMs - openMs))
      }
    }
    this.#scheduleExpiry()
    if (this.context.isRestored)
      for (const transactionalId of [...this.#transactions.keys()]) this.#fence(transactionalId)
  }

  /** A producer that has outlived its cluster must not commit a transaction of which records are lost. */
  #fence(transactionalId: string): void {
    const decide = (now: Now): TransactionOutcome => {
      const current = this.#transactions.get(transactionalId)
      if (current === undefined) return nothing
      if (!isEnding(current))
        return this.initProducer(transactionalId, current.transactionTimeoutMs, undefined, undefined, () => {}, now)
      this.#afterEnd(transactionalId, decide, () => {})
      return nothing
    }
    this.context.submit(decide)
  }

  unloaded(error: ErrorCode): void {
    this.#isUnloaded = true
    for (const waiting of this.#waiting.values()) for (const { refuse } of waiting) refuse(error)
    this.#waiting.clear()
  }

  #occasion(now: Now, newProducerId?: number): Occasion {
    return { nowMs: now.wallMs, newProducerId }
  }

  /** Writes the next state. `respond` gets NONE when it is committed. `reason`: if this ends the transaction. */
  #write(
    transactionalId: string,
    next: Transaction,
    respond: (error: ErrorCode) => void,
    reason: EndReason = "abort",
  ): TransactionOutcome {
    const before = this.#transactions.get(transactionalId)?.transactionStatus
    return {
      records: [{ transactionalId, value: next }],
      onWritten: (error) => {
        respond(writeError(error))
        if (error !== Errors.NONE || this.#isUnloaded) return
        if (isEnding(next)) {
          this.context.ended(reason)
          this.#sendMarkers(transactionalId, next)
        } else if (next.transactionStatus === statuses.ongoing && before !== statuses.ongoing)
          this.#scheduleTimeout(transactionalId, next, next.transactionTimeoutMs)
      },
    }
  }

  initProducer(
    transactionalId: string,
    timeoutMs: number,
    expected: ProducerIdentity | undefined,
    newProducerId: number | undefined,
    respond: Respond<ProducerAnswer>,
    now: Now,
  ): TransactionOutcome {
    if (timeoutMs <= 0 || timeoutMs > this.context.settings.maxTimeoutMs) {
      respond(refusedProducer(Errors.INVALID_TRANSACTION_TIMEOUT))
      return nothing
    }
    const decision = initProducer(
      this.#transactions.get(transactionalId),
      timeoutMs,
      expected,
      this.context.transactionVersion(),
      this.#occasion(now, newProducerId),
    )
    if (typeof decision !== "object") {
      respond(decision === needsProducerId ? decision : refusedProducer(decision))
      return nothing
    }
    const answer = (error: ErrorCode) => {
      if (error !== Errors.NONE) respond(refusedProducer(error))
      else if (isEnding(decision)) respond(refusedProducer(Errors.CONCURRENT_TRANSACTIONS))
      else respond({ errorCode: error, producerId: decision.producerId, producerEpoch: decision.producerEpoch })
    }
    return this.#write(transactionalId, decision, answer, "replaced")
  }

  addPartitions(
    transactionalId: string,
    producer: ProducerIdentity,
    partitions: TopicPartitions,
    clientTransactionVersion: number,
    respond: Respond<ErrorCode>,
    now: Now,
    mayWait = true,
  ): TransactionOutcome {
    const current = this.#transactions.get(transactionalId)
    const decision = addPartitions(current, producer, partitions, clientTransactionVersion, this.#occasion(now))
    if (decision === Errors.CONCURRENT_TRANSACTIONS && mayWait) {
      const again = (later: Now) =>
        this.addPartitions(transactionalId, producer, partitions, clientTransactionVersion, respond, later, false)
      this.#afterEnd(transactionalId, again, respond)
      return nothing
    }
    if (typeof decision === "object") return this.#write(transactionalId, decision, respond)
    // The partitions may be in a record that is not committed yet.
    return { records: [], onWritten: (error) => respond(error === Errors.NONE ? (decision as ErrorCode) : error) }
  }

  /** Returns NONE, an error for all partitions, or the partitions that are not part of the transaction. */
  verifyPartitions(
    transactionalId: string,
    producer: ProducerIdentity,
    partitions: TopicPartitions,
  ): ErrorCode | TopicPartitions {
    return verifyPartitions(this.#transactions.get(transactionalId), producer, partitions)
  }

  endTransaction(
    transactionalId: string,
    producer: ProducerIdentity,
    isCommit: boolean,
    clientTransactionVersion: number,
    newProducerId: number | undefined,
    respond: Respond<ProducerAnswer>,
    now: Now,
  ): TransactionOutcome {
    const current = this.#transactions.get(transactionalId)
    const occasion = this.#occasion(now, newProducerId)
    const decision = endTransaction(current, producer, isCommit, clientTransactionVersion, occasion)
    const success = (state: Transaction): ProducerResult => ({
      errorCode: Errors.NONE,
      producerId: state.producerId,
      producerEpoch: state.producerEpoch,
    })
    if (typeof decision === "object")
      // The producer continues with the id and epoch that it has after the transaction.
      return this.#write(
        transactionalId,
        decision,
        (error) => respond(error === Errors.NONE ? success(completed(decision, occasion)) : refusedProducer(error)),
        isCommit ? "commit" : "abort",
      )
    if (decision === needsProducerId) respond(decision)
    else respond(decision === Errors.NONE ? success(current!) : refusedProducer(decision))
    return nothing
  }

  #scheduleTimeout(transactionalId: string, { transactionTimeoutMs }: Transaction, delayMs: number): void {
    if (transactionTimeoutMs >= unlimitedMs) return
    this.context.timers.schedule(timeoutKey(transactionalId), delayMs, (now) => this.#timedOut(transactionalId, now))
  }

  #timedOut(transactionalId: string, now: Now, newProducerId?: number): TransactionOutcome {
    const current = this.#transactions.get(transactionalId)
    if (current?.transactionStatus !== statuses.ongoing) return nothing
    // The timer may belong to an earlier transaction that has ended meanwhile.
    const leftMs = current.transactionStartTimestampMs + current.transactionTimeoutMs - now.wallMs
    if (leftMs > 0 && leftMs <= current.transactionTimeoutMs) {
      this.#scheduleTimeout(transactionalId, current, leftMs)
      return nothing
    }
    const decision: Decision = abortByCoordinator(
      current,
      this.context.transactionVersion(),
      this.#occasion(now, newProducerId),
    )
    if (decision === needsProducerId) {
      void this.context.newProducerId().then((id) => {
        if (id === undefined) this.#scheduleTimeout(transactionalId, current, retryMs)
        else this.context.submit((later) => this.#timedOut(transactionalId, later, id))
      })
      return nothing
    }
    if (typeof decision !== "object") return nothing
    this.context.env.log.log("info", "a transaction has exceeded its time limit and is aborted", {
      transactionalId,
      timeoutMs: current.transactionTimeoutMs,
    })
    const again = (error: ErrorCode) => {
      if (error !== Errors.NONE) this.#scheduleTimeout(transactionalId, current, retryMs)
    }
    return this.#write(transactionalId, decision, again, "timeout")
  }

  #sendMarkers(transactionalId: string, transaction: Transaction): void {
    const isCurrent = () => !this.#isUnloaded && this.#transactions.get(transactionalId) === transaction
    this.context.markers.send(
      {
        producerId: transaction.producerId,
        producerEpoch: transaction.producerEpoch,
        isCommit: transaction.transactionStatus === statuses.prepareCommit,
        coordinatorEpoch: this.context.coordinatorEpoch,
        transactionVersion: transaction.clientTransactionVersion,
        partitions: transaction.transactionPartitions ?? [],
      },
      isCurrent,
      () => {
        this.context.submit((now) => this.#complete(transactionalId, transaction, now))
        this.#goOn(transactionalId)
      },
    )
  }

  /** All partitions have their marker. */
  #complete(transactionalId: string, transaction: Transaction, now: Now): TransactionOutcome {
    if (this.#transactions.get(transactionalId) !== transaction) return nothing
    return this.#write(transactionalId, completed(transaction, this.#occasion(now)), (error) => {
      if (error !== Errors.NONE)
        this.context.timers.schedule(timeoutKey(transactionalId), retryMs, (later) =>
          this.#complete(transactionalId, transaction, later),
        )
    })
  }

  /** The time by which a check is late does not count: while this process stood still, no id could be renewed. */
  #scheduleExpiry(): void {
    const { env, timers, settings } = this.context
    const dueMs = env.clock.monotonicMs() + settings.expiryCheckIntervalMs
    timers.schedule(expiryKey, settings.expiryCheckIntervalMs, () =>
      this.#expireSome(this.#transactions.keys(), Math.max(0, env.clock.monotonicMs() - dueMs)),
    )
  }

  #expireSome(ids: Iterator<string>, lateMs: number): TransactionOutcome {
    const records: TransactionRecord[] = []
    const wallMs = this.context.trustedWallMs() - lateMs
    do {
      const { value: transactionalId, done } = ids.next()
      if (done === true) {
        this.#scheduleExpiry()
        return { records, mayBeSplit: true }
      }
      if (this.#hasExpired(this.#transactions.get(transactionalId), wallMs))
        records.push({ transactionalId, value: null })
    } while (!this.context.timers.mustPause())
    this.context.timers.continueLater(() => this.#expireSome(ids, lateMs))
    return { records, mayBeSplit: true }
  }

  #hasExpired(transaction: Transaction | undefined, wallMs: number): boolean {
    if (transaction === undefined || transaction.transactionStatus === statuses.ongoing || isEnding(transaction))
      return false
    return wallMs - transaction.transactionLastUpdateTimestampMs >= this.context.settings.idExpirationMs
  }

  /** The start of each open transaction. */
  openSinceMs(): readonly number[] {
    return [...this.#open.values()]
  }

  get(transactionalId: string): Transaction | undefined {
    return this.#transactions.get(transactionalId)
  }

  list({ states, producerIds, durationMs, matches }: TransactionFilter, nowMs: number): ListedTransaction[] {
    const listed: ListedTransaction[] = []
    for (const [transactionalId, transaction] of this.#transactions) {
      const { producerId, transactionStatus, transactionStartTimestampMs: startMs } = transaction
      const transactionState = statusNames[transactionStatus]!
      if (states.length > 0 && !states.includes(transactionState)) continue
      if (producerIds.length > 0 && !producerIds.includes(producerId)) continue
      if (durationMs >= 0 && nowMs - startMs <= durationMs) continue
      if (matches(transactionalId)) listed.push({ transactionalId, producerId, transactionState })
    }
    return listed
  }
}

/**
 * How long the first records of a transaction wait until the previous one has ended. The client would otherwise wait
 * before it tries again. Kafka's default of `add.partitions.to.txn.retry.backoff.max.ms`.
 */
const endWaitMaxMs = 100

/** Pause before a step is tried again whose records were refused, or which got no producer id. */
const retryMs = 1000

/** The error that clients know for records that could not be written. Source: Kafka's TransactionStateManager. */
const writeError = (error: ErrorCode): ErrorCode =>
  error === Errors.RECORD_LIST_TOO_LARGE ? Errors.UNKNOWN_SERVER_ERROR : error
