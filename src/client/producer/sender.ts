/**
 * Sends batches to the leaders of their partitions and handles the responses.
 *
 * Decides when a batch is sent (it is full, its broker is idle, `lingerMs` is over, or the program calls `flush`), how
 * many requests are in flight, and which batches are retried or given up. Invariant: every batch ends once, stored or
 * with an error.
 */
import type { Env, Timer } from "../../core/env/env.js"
import { backoffMs } from "../../core/env/waiting.js"
import { PeerError } from "../../core/net/peer.js"
import { RareWarning } from "../../core/observe/rare-warning.js"
import type { CompressionType } from "../../core/protocol/batch-header.js"
import { Errors, errorByCode } from "../../core/protocol/errors.js"
import type { ResponseOf } from "../../core/protocol/message.js"
import { initProducerId } from "../../core/protocol/messages/init-producer-id.js"
import { produce } from "../../core/protocol/messages/produce.js"
import { inBackground } from "../background.js"
import { brokerTimeoutMs } from "../connections/broker-timeout.js"
import type { Cluster, Lane as ConnectionLane } from "../cluster/cluster.js"
import { denialOf } from "../connections/denial.js"
import { BrokerError, type ClientError, ClosedError, ConnectionError, TimeoutError } from "../errors.js"
import type { Lane, PartitionQueue, ProducerIdentity } from "./partition-queue.js"
import type { ProducerBatch } from "./producer-batch.js"
import type { SenderTransactions } from "./sender-transactions.js"

export interface SenderOptions {
  /** 0: there is no response, so a batch is finished when it is sent. */
  readonly acks: -1 | 0 | 1
  readonly isIdempotent: boolean
  /** A batch with an invalid record is split until that record is alone. */
  readonly isolatesRecords?: boolean
  readonly lingerMs: number
  /** A batch lingers only while its broker has a request in progress, and joins any request to that broker. */
  readonly lingersOnlyWhileBusy?: boolean
  readonly requestBytesMax: number
  readonly inFlightMax: number
  readonly deliveryTimeoutMs: number
  readonly requestTimeoutMs: number
  readonly retryBackoffMs: number
  readonly retryBackoffMaxMs: number
  readonly compression: CompressionType
  readonly compressionLevel: number | undefined
}

type PartitionAnswer = ResponseOf<typeof produce>["responses"][number]["partitionResponses"][number]

/** What the sender reports to the owner of the batches. */
export interface SenderEvents {
  /** The batch is finished, and its memory can be reused. */
  done(batch: ProducerBatch): void
  /** The records of the batch have failed, but the batch is not finished yet. */
  expired(): void
  /** The parts replace the batch. */
  replaced(batch: ProducerBatch, parts: readonly ProducerBatch[]): void
}

interface Sent {
  readonly queue: PartitionQueue
  readonly batch: ProducerBatch
}

/**
 * Connections to one broker. A broker processes one request per connection at a time, so a busy producer uses a second
 * connection to use more than one core of the broker.
 */
const lanesMax = 2
/** The second connection is used when the first one has this number of requests in flight. */
const busyLaneRequestsMin = 2

/**
 * Errors that a broker returns before it appends a batch. With any other error, the batch may be stored. For example, a
 * leader that loses the partition before enough replicas have the batch returns NOT_LEADER_OR_FOLLOWER.
 */
export const refusedBeforeAppend: ReadonlySet<number> = new Set([
  Errors.CORRUPT_MESSAGE,
  Errors.MESSAGE_TOO_LARGE,
  Errors.INVALID_TOPIC_EXCEPTION,
  Errors.RECORD_LIST_TOO_LARGE,
  Errors.NOT_ENOUGH_REPLICAS,
  Errors.INVALID_REQUIRED_ACKS,
  Errors.TOPIC_AUTHORIZATION_FAILED,
  Errors.CLUSTER_AUTHORIZATION_FAILED,
  Errors.INVALID_TIMESTAMP,
  Errors.UNSUPPORTED_VERSION,
  Errors.INVALID_REQUEST,
  Errors.UNSUPPORTED_FOR_MESSAGE_FORMAT,
  Errors.POLICY_VIOLATION,
  Errors.OUT_OF_ORDER_SEQUENCE_NUMBER,
  Errors.INVALID_PRODUCER_EPOCH,
  Errors.UNKNOWN_PRODUCER_ID,
  Errors.UNSUPPORTED_COMPRESSION_TYPE,
  Errors.INVALID_RECORD,
])
/** A single record causes them, and the whole batch is refused. */
export const aboutOneRecord: ReadonlySet<number> = new Set([Errors.INVALID_RECORD, Errors.INVALID_TIMESTAMP])
/** Errors about the sequence number, producer id or epoch. */
const sequenceErrors: ReadonlySet<number> = new Set([
  Errors.OUT_OF_ORDER_SEQUENCE_NUMBER,
  Errors.UNKNOWN_PRODUCER_ID,
  Errors.INVALID_PRODUCER_EPOCH,
])
/**
 * After such an error, the batch is sent again immediately with a new number. After this number of attempts, there are
 * pauses.
 */
const quickAttemptsMax = 4
/** A broker is assumed to know a producer for this time after its last batch. `producer.id.expiration.ms` is longer. */
const rememberedMs = 10_000
/** A shorter `deliveryTimeoutMs` does not shorten requests further, because a time-out closes their connection. */
const shortenedRequestMsMin = 1_000
/** The coordinator usually needs only a moment to end the previous transaction. */
const previousTransactionMs = 20
/** How often waiting batches are looked at if nothing else happens. */
const sweepMs = 500

export class Sender {
  readonly #active = new Set<PartitionQueue>()
  /** The topic in which the partition of each queue was last chosen. */
  readonly #topicIds = new WeakMap<PartitionQueue, string>()
  /** By broker id. */
  readonly #lanes = new Map<number, readonly Lane[]>()
  /** The first records of a transaction wait for its coordinator, and all requests behind them on their connection. */
  readonly #ownConnection: ConnectionLane | undefined
  #identity: ProducerIdentity | undefined
  #identityIsComing = false
  #identityFailures = 0
  #storageWarning: RareWarning | undefined
  #isComing = false
  #timer: Timer | undefined
  #timerDueMs = Number.POSITIVE_INFINITY
  #flushing = 0
  #abandoned: (() => ClientError) | undefined
  #compression: CompressionType
  #isClosed = false

  constructor(
    private readonly env: Env,
    private readonly cluster: Cluster,
    private readonly options: SenderOptions,
    private readonly events: SenderEvents,
    /** Undefined: the batches are not part of transactions. */
    private readonly transactions?: SenderTransactions,
  ) {
    this.#compression = options.compression
    if (transactions !== undefined) this.#ownConnection = cluster.ownLane()
  }

  /** The topics of the batches that are not finished. */
  get topics(): string[] {
    return [...this.#active].filter(({ isEmpty }) => !isEmpty).map(({ topic }) => topic)
  }

  /** Applies to batches that are sent from now on. */
  compressWith(compression: CompressionType): void {
    this.#compression = compression
  }

  /** The queue has a new batch, or a full one. */
  stirred(queue: PartitionQueue): void {
    const view = this.cluster.topic(queue.topic)
    if (view?.partitions[queue.partition] !== undefined) this.#topicIds.set(queue, view.topicId)
    this.#active.add(queue)
    this.#soon()
  }

  /**
   * Makes sure that no later batch has the producer id and epoch of this empty queue. False: that is not possible,
   * because transactions still use them.
   */
  retire(queue: PartitionQueue): boolean {
    if (this.transactions !== undefined) return this.#identity !== undefined && !queue.hasNumbersOf(this.#identity)
    if (queue.hasNumbersOf(this.#identity)) this.#identity = undefined
    return true
  }

  /** While `flush` waits, batches are sent without `lingerMs`. */
  hurry(isHurried: boolean): void {
    this.#flushing += isHurried ? 1 : -1
    this.#soon()
  }

  /** Conditions outside of the sender have changed: batches may be sent that had to wait. */
  goOn(): void {
    this.#soon()
  }

  /**
   * From now on, nothing is sent. Batches fail with this error, those in flight only if they would have to be sent
   * again. Undefined: batches are sent again.
   */
  abandon(errorOf: (() => ClientError) | undefined): void {
    this.#abandoned = errorOf
    this.#soon()
  }

  #failUnsent(queue: PartitionQueue, errorOf: () => ClientError): void {
    for (const batch of queue.takeUnsent()) {
      queue.numberIsOver(batch)
      this.#failed(queue, batch, errorOf())
    }
  }

  #dropUnsent(errorOf: () => ClientError): void {
    for (const queue of this.#active) {
      this.#failUnsent(queue, errorOf)
      if (queue.isEmpty) this.#active.delete(queue)
    }
  }

  /**
   * Limit per partition and per connection. With acks=0 it is 1: without responses, only waiting prevents a repeated
   * batch from arriving after a later one.
   */
  get #inFlightMax(): number {
    return this.options.acks === 0 ? 1 : this.options.inFlightMax
  }

  #inFlightMaxOf(queue: PartitionQueue, nowMs: number): number {
    const isAlone = queue.isRetrying || (this.options.isIdempotent && nowMs - queue.storedMs > rememberedMs)
    return isAlone ? 1 : this.#inFlightMax
  }

  #soon(): void {
    if (this.#isComing || this.#isClosed) return
    this.#isComing = true
    this.env.timers.soon(() => {
      this.#isComing = false
      this.#pump()
    })
  }

  #wakeAt(dueMs: number): void {
    if (dueMs >= this.#timerDueMs) return
    this.#timer?.cancel()
    this.#timerDueMs = dueMs
    this.#timer = this.env.timers.after(Math.max(0, dueMs - this.env.clock.monotonicMs()), () => {
      this.#timerDueMs = Number.POSITIVE_INFINITY
      this.#timer = undefined
      this.#pump()
    })
  }

  /** A timer of the client keeps the process alive, so it must not run without need. */
  #stopTimer(): void {
    this.#timer?.cancel()
    this.#timer = undefined
    this.#timerDueMs = Number.POSITIVE_INFINITY
  }

  #pump(): void {
    if (this.#isClosed) return
    if (this.#abandoned !== undefined) this.#dropUnsent(this.#abandoned)
    const nowMs = this.env.clock.monotonicMs()
    const byLeader = new Map<number, PartitionQueue[]>()
    const dueMsByLeader = new Map<number, number>()
    for (const queue of this.#active) {
      this.#dropWithdrawn(queue)
      const deadlineMs = this.#giveUpLate(queue, nowMs)
      if (queue.isEmpty) {
        this.#active.delete(queue)
        continue
      }
      this.#wakeAt(Math.min(deadlineMs, nowMs + sweepMs))
      const next = queue.next
      if (next?.hasWithdrawn === true && !next.isExpired) this.#soon()
      if (next === undefined || next.isExpired || next.hasWithdrawn || this.#abandoned !== undefined) continue
      if (queue.span >= this.#inFlightMaxOf(queue, nowMs)) continue
      const lingersUntilMs = queue.ready.length > 0 || this.#flushing > 0 ? 0 : next.createdMs + this.options.lingerMs
      const dueMs = Math.max(this.options.lingersOnlyWhileBusy === true ? 0 : lingersUntilMs, queue.blockedUntilMs)
      if (dueMs > nowMs) {
        this.#wakeAt(dueMs)
        continue
      }
      const leaderId = this.cluster.topic(queue.topic)?.partitions[queue.partition]?.leaderId ?? -1
      if (leaderId < 0 || this.cluster.broker(leaderId) === undefined) {
        this.cluster.refresh()
        this.cluster.onRefreshed(() => this.#refreshed(queue))
        continue
      }
      if (this.transactions?.mayContain(queue.topic, queue.partition) === false) continue
      const led = byLeader.get(leaderId)
      if (led === undefined) byLeader.set(leaderId, [queue])
      else led.push(queue)
      dueMsByLeader.set(leaderId, Math.min(lingersUntilMs, dueMsByLeader.get(leaderId) ?? lingersUntilMs))
    }
    for (const [leaderId, dueMs] of dueMsByLeader) {
      if (dueMs <= nowMs || this.#lanes.get(leaderId)?.some(({ requests }) => requests > 0) !== true) continue
      byLeader.delete(leaderId)
      this.#wakeAt(dueMs)
    }
    if (this.#active.size === 0) this.#stopTimer()
    if (byLeader.size === 0) return
    if (this.transactions !== undefined) this.#identity = this.transactions.identity
    else if (this.options.isIdempotent && this.#identity === undefined) {
      inBackground(this.env, "obtaining a producer id", this.#obtainIdentity())
      return
    }
    for (const [leaderId, queues] of byLeader) {
      const free = this.#freeLane(leaderId)
      const byLane = new Map<Lane, PartitionQueue[]>()
      for (const queue of queues) {
        // Batches of a partition must use the same connection while one is in flight, to keep their order.
        const lane = queue.inFlight.length > 0 && queue.lane?.leaderId === leaderId ? queue.lane : free
        const own = byLane.get(lane)
        if (own === undefined) byLane.set(lane, [queue])
        else own.push(queue)
      }
      for (const [lane, own] of byLane) this.#sendBy(lane, own)
    }
  }

  /** The queue has waited for its leader. */
  #refreshed(queue: PartitionQueue): void {
    const refusal = this.cluster.refusalOf(queue.topic)
    if (refusal !== undefined && queue.inFlight.length === 0)
      this.#failUnsent(
        queue,
        () => denialOf(refusal) ?? new BrokerError(Errors.TOPIC_AUTHORIZATION_FAILED, `topic ${queue.topic}`),
      )
    else if (this.#isGone(queue) && queue.inFlight.length === 0) {
      const what = `topic ${queue.topic} was created again, and has no partition ${queue.partition}`
      this.#failUnsent(queue, () => new BrokerError(Errors.UNKNOWN_TOPIC_OR_PARTITION, what))
    }
    this.#soon()
  }

  /** With the same id, a missing partition only shows that the broker does not know an added one yet. */
  #isGone(queue: PartitionQueue): boolean {
    const view = this.cluster.topic(queue.topic)
    if (view?.errorCode !== Errors.NONE || queue.partition < view.partitions.length) return false
    return view.topicId !== (this.#topicIds.get(queue) ?? view.topicId)
  }

  /** The connection for partitions without batches in flight. */
  #freeLane(leaderId: number): Lane {
    let lanes = this.#lanes.get(leaderId)
    if (lanes === undefined) {
      // Without responses, it is not known when a batch has arrived. On another connection, the next one could arrive
      // first.
      const count = this.options.acks === 0 ? 1 : lanesMax
      const connections =
        this.#ownConnection === undefined ? Array.from({ length: count }, (_, index) => index) : [this.#ownConnection]
      lanes = connections.map((connection) => ({ leaderId, connection, requests: 0 }))
      this.#lanes.set(leaderId, lanes)
    }
    const first = lanes[0]!
    if (first.requests < busyLaneRequestsMin) return first
    return lanes.reduce((least, lane) => (lane.requests < least.requests ? lane : least))
  }

  #sendBy(lane: Lane, queues: readonly PartitionQueue[]): void {
    const quietUntilMs = this.cluster.broker(lane.leaderId, lane.connection)?.quietUntilMs ?? 0
    if (quietUntilMs > this.env.clock.monotonicMs()) {
      this.#wakeAt(quietUntilMs)
      return
    }
    let sent: Sent[] = []
    let bytes = 0
    for (const queue of queues) {
      if (lane.requests >= this.#inFlightMax) return
      const estimated = queue.next!.bytes
      if (sent.length > 0 && bytes + estimated > this.options.requestBytesMax) {
        this.#send(lane, sent)
        sent = []
        bytes = 0
        if (lane.requests >= this.#inFlightMax) return
      }
      if (queue.hasUsedUp(this.#identity)) {
        this.#identity = undefined
        this.#soon()
      }
      if (this.options.isIdempotent && this.#identity === undefined) break
      const batch = queue.take(this.#identity)
      if (batch === undefined) continue
      queue.lane = lane
      sent.push({ queue, batch })
      bytes += estimated
      // Records that were added in the meantime are sent with the next request.
      if (queue.next !== undefined) this.#soon()
    }
    if (sent.length > 0) this.#send(lane, sent)
  }

  #send(lane: Lane, sent: readonly Sent[]): void {
    const { leaderId } = lane
    const { acks, requestTimeoutMs, deliveryTimeoutMs, compressionLevel } = this.options
    // A request whose records have all expired would only keep later records waiting.
    const timeoutMs = Math.min(requestTimeoutMs, Math.max(deliveryTimeoutMs, shortenedRequestMsMin))
    const { transactionalId = null, produceApi = produce } = this.transactions ?? {}
    const isTransactional = transactionalId !== null
    const topics = new Map<string, { index: number; records: Buffer }[]>()
    for (const { queue, batch } of sent) {
      const partition = {
        index: queue.partition,
        records: batch.seal(this.#compression, compressionLevel, isTransactional),
      }
      const partitions = topics.get(queue.topic)
      if (partitions === undefined) topics.set(queue.topic, [partition])
      else partitions.push(partition)
    }
    const topicData = [...topics].map(([name, partitionData]) => ({
      name,
      topicId: this.cluster.topic(name)!.topicId,
      partitionData,
    }))
    lane.requests++
    const request = { transactionalId, acks, timeoutMs: brokerTimeoutMs(timeoutMs), topicData }
    const lost = (error: unknown) => this.#lost(sent, error)
    // A broker that refuses a request without a response, for example because it is no longer the leader, closes the
    // connection.
    const ended = () => this.cluster.refresh()
    const mayDouble = !this.options.isIdempotent
    const hasMoved = mayDouble
      ? undefined
      : () =>
          this.cluster.hasOtherLeader(
            leaderId,
            sent.map(({ queue }) => queue),
          )
    const over =
      acks === 0
        ? this.cluster
            .unanswering(leaderId)!
            .post(produce, request, { timeoutMs, ended })
            .then(() => this.#posted(sent), lost)
        : this.cluster
            .broker(leaderId, lane.connection)!
            .request(produceApi, request, { timeoutMs, hasMoved, mayDouble })
            .then(({ response, release }) => {
              this.#answered(sent, response)
              release()
            }, lost)
    const done = over.finally(() => {
      lane.requests--
      this.#soon()
    })
    inBackground(this.env, "handling the response to a produce request", done, lost)
  }

  #posted(sent: readonly Sent[]): void {
    for (const { queue, batch } of sent) {
      if (!queue.landed(batch)) continue
      this.#delivered(queue, batch, -1, -1)
    }
  }

  #delivered(queue: PartitionQueue, batch: ProducerBatch, baseOffset: number, logAppendTimeMs: number): void {
    queue.problem = undefined
    if (!batch.isExpired) {
      this.#observe(queue, batch, baseOffset)
      batch.delivered(baseOffset, logAppendTimeMs)
    }
    this.events.done(batch)
  }

  #failed(queue: PartitionQueue, batch: ProducerBatch, error: ClientError, mayBeStored = batch.mayBeStored): void {
    if (!batch.isExpired) this.#report(queue, batch, error, mayBeStored)
    this.events.done(batch)
  }

  #report(queue: PartitionQueue, batch: ProducerBatch, error: ClientError, mayBeStored: boolean): void {
    error.stored = mayBeStored ? "maybe" : "no"
    this.transactions?.failed(error, batch.baseSequence >= 0)
    this.#observe(queue, batch, -1, error)
    batch.failed(error)
  }

  #observe({ topic, partition }: PartitionQueue, batch: ProducerBatch, baseOffset: number, error?: Error): void {
    const { send } = this.cluster.observer
    if (!send.hasSubscribers) return
    const { count: records, bytes, attempts, createdMs } = batch
    const durationMs = this.env.clock.monotonicMs() - createdMs
    send.publish({ topic, partition, offset: BigInt(baseOffset), records, bytes, attempts, durationMs, error })
  }

  #answered(sent: readonly Sent[], { responses, nodeEndpoints }: ResponseOf<typeof produce>): void {
    const answers = new Map<string, PartitionAnswer>()
    for (const { name, topicId, partitionResponses } of responses)
      for (const answer of partitionResponses) {
        answers.set(`${name}/${answer.index}`, answer)
        answers.set(`${topicId}/${answer.index}`, answer)
      }
    for (const { queue, batch } of sent) {
      const { topic, partition } = queue
      const answer =
        answers.get(`${topic}/${partition}`) ?? answers.get(`${this.cluster.topic(topic)?.topicId}/${partition}`)
      if (answer === undefined) {
        batch.isInDoubt = batch.isUnanswered = true
        this.#retry(queue, batch, `the response to Produce does not contain ${topic}-${partition}`)
        continue
      }
      const { leaderId = -1, leaderEpoch = -1 } = answer.currentLeader ?? {}
      const endpoint = nodeEndpoints.find(({ nodeId }) => nodeId === leaderId)
      const hasMoved = this.cluster.leaderMoved(topic, partition, { leaderId, leaderEpoch }, endpoint)
      this.#handleResult(queue, batch, answer, hasMoved)
    }
  }

  /** This error can last until an operator acts, and the delivery time-out is minutes away. */
  #warnOfStorage({ topic, partition }: PartitionQueue, reason: string | null): void {
    this.#storageWarning ??= new RareWarning(this.env, "a broker cannot store records: they are sent again")
    this.#storageWarning.log({ topic, partition, reason })
  }

  #handleResult(queue: PartitionQueue, batch: ProducerBatch, answer: PartitionAnswer, hasMoved: boolean): void {
    const { errorCode, baseOffset, logAppendTimeMs, recordErrors } = answer
    // The message for the batch contains only the number of refused records.
    const errorMessage = recordErrors[0]?.batchIndexErrorMessage ?? answer.errorMessage
    if (errorCode === Errors.NONE || errorCode === Errors.DUPLICATE_SEQUENCE_NUMBER) {
      if (!queue.landed(batch)) return
      queue.storedMs = this.env.clock.monotonicMs()
      queue.log = { logStartOffset: answer.logStartOffset, hasAppendTime: logAppendTimeMs >= 0 }
      this.#delivered(queue, batch, baseOffset, logAppendTimeMs)
      return
    }
    if (!refusedBeforeAppend.has(errorCode)) batch.isInDoubt = true
    if (this.options.isIdempotent && sequenceErrors.has(errorCode)) {
      this.#handleSequenceError(queue, batch, errorCode, errorMessage)
      return
    }
    const info = errorByCode(errorCode)
    if (info?.retriable === true) {
      if (errorCode === Errors.KAFKA_STORAGE_ERROR) this.#warnOfStorage(queue, errorMessage)
      if (info.invalidMetadata && !hasMoved) this.cluster.refresh()
      const delayMs = errorCode === Errors.CONCURRENT_TRANSACTIONS ? previousTransactionMs : undefined
      this.#retry(queue, batch, new BrokerError(errorCode, "the broker", errorMessage).message, delayMs)
      return
    }
    if (!queue.landed(batch)) return
    // The topic may accept parts of the batch.
    const isTooLarge = errorCode === Errors.MESSAGE_TOO_LARGE
    const hasInvalid = aboutOneRecord.has(errorCode) && this.options.isolatesRecords === true
    if ((isTooLarge || hasInvalid) && batch.count > 1 && !batch.isExpired) {
      queue.refusesLargeBatches ||= isTooLarge
      this.#replace(queue, batch, batch.halves())
      return
    }
    this.#refused(queue, batch, errorCode, errorMessage)
  }

  #handleSequenceError(queue: PartitionQueue, batch: ProducerBatch, errorCode: number, message: string | null): void {
    const why = message ?? errorByCode(errorCode)!.message
    // A batch before this one has failed. This batch is sent again after that one.
    if (!queue.isFirst(batch)) {
      this.#retry(queue, batch, why, 0)
      return
    }
    if (!queue.landed(batch)) return
    // If the missing batches before it can never be stored, an earlier attempt of this batch cannot be stored either.
    const isMissedForGood = errorCode === Errors.OUT_OF_ORDER_SEQUENCE_NUMBER && !queue.mayGapClose
    // A log that no longer has the producer's state may still contain the batch, but not recognise it.
    const isForgotten = batch.isInDoubt && errorCode === Errors.UNKNOWN_PRODUCER_ID
    // A transaction never contains a batch with a new number: the first one may be in it too.
    const isFinal = this.transactions !== undefined || batch.isPartInDoubt
    if (isFinal || isForgotten || (batch.isUnanswered && !isMissedForGood)) {
      this.#refused(queue, batch, errorCode, message)
      return
    }
    batch.isInDoubt = false
    queue.numberIsOver(batch)
    batch.forgetNumber()
    this.#putBack(queue, batch, why, batch.attempts < quickAttemptsMax ? 0 : this.#backoffMs(batch.attempts))
  }

  #refused(queue: PartitionQueue, batch: ProducerBatch, errorCode: number, message: string | null): void {
    queue.numberIsOver(batch)
    const what = batch.mayBeStored
      ? `${queue.topic}-${queue.partition} did not acknowledge the records, and may have stored them`
      : `${queue.topic}-${queue.partition} refused the records`
    this.#failed(queue, batch, new BrokerError(errorCode, what, message))
  }

  #lost(sent: readonly Sent[], error: unknown): void {
    // Without a response, it is not known whether the batch is stored, unless it was not sent.
    const isUnsent = error instanceof PeerError && error.isUnsent
    this.cluster.refresh()
    for (const { queue, batch } of sent) {
      if (!isUnsent) batch.isInDoubt = batch.isUnanswered = true
      this.#retry(queue, batch, error instanceof Error ? error.message : String(error))
      if (denialOf(error) !== undefined && queue.inFlight.length === 0) this.#failUnsent(queue, () => denialOf(error)!)
    }
  }

  #retry(queue: PartitionQueue, batch: ProducerBatch, why: string, delayMs = this.#backoffMs(batch.attempts)): void {
    if (queue.landed(batch)) this.#putBack(queue, batch, why, delayMs)
  }

  #putBack(queue: PartitionQueue, batch: ProducerBatch, why: string, delayMs: number): void {
    batch.problem = why
    queue.problem = why
    queue.putBack(batch)
    queue.blockedUntilMs = Math.max(queue.blockedUntilMs, this.env.clock.monotonicMs() + delayMs)
    this.#active.add(queue)
  }

  #backoffMs(attempts: number): number {
    const { retryBackoffMs, retryBackoffMaxMs } = this.options
    return backoffMs(attempts, retryBackoffMs, retryBackoffMaxMs, this.env.random)
  }

  #replace(queue: PartitionQueue, batch: ProducerBatch, parts: readonly ProducerBatch[]): void {
    for (const part of parts) queue.putBack(part)
    this.events.replaced(batch, parts)
  }

  #dropWithdrawn(queue: PartitionQueue): void {
    for (let batch = queue.next; batch?.hasWithdrawn === true && !batch.isExpired; batch = queue.next) {
      queue.remove(batch)
      this.#replace(queue, batch, batch.withoutWithdrawn())
    }
  }

  /**
   * Fails the records whose time is over, and returns the next deadline. A batch with a number stays in the queue while
   * batches are in flight, because their responses decide which numbers follow.
   *
   * An expired batch stays in flight: its memory may still be in a socket, and a transaction waits for it before it
   * aborts.
   */
  #giveUpLate(queue: PartitionQueue, nowMs: number): number {
    const { deliveryTimeoutMs } = this.options
    let deadlineMs = Number.POSITIVE_INFINITY
    const isLate = ({ sinceMs, givenUpCount, count }: ProducerBatch): boolean => {
      if (nowMs >= sinceMs + deliveryTimeoutMs || givenUpCount === count) return true
      deadlineMs = Math.min(deadlineMs, sinceMs + deliveryTimeoutMs)
      return false
    }
    const remove = (batch: ProducerBatch): void => {
      queue.remove(batch)
      this.events.done(batch)
    }
    for (const batch of queue.inFlight) if (!batch.isExpired && isLate(batch)) this.#expire(queue, batch, true)
    for (let batch = queue.nextUnexpired; batch !== undefined && isLate(batch); batch = queue.nextUnexpired) {
      this.#expire(queue, batch, batch.mayBeStored)
      if (batch.baseSequence < 0) remove(batch)
    }
    while (queue.next?.isExpired === true && (queue.inFlight.length === 0 || queue.next.baseSequence < 0))
      remove(queue.next)
    return deadlineMs
  }

  #expire(queue: PartitionQueue, batch: ProducerBatch, mayBeStored: boolean): void {
    const { topic, partition } = queue
    // Only the first batch of a queue is repeated, so the problem of a later one can be out of date.
    const own = batch.problem === undefined ? this.#whyNot(queue) : (queue.problem ?? batch.problem)
    const reason = this.cluster.missingOf(topic) ?? own
    const whether = mayBeStored ? "may have been stored" : "was not stored"
    const limit =
      batch.givenUpCount === batch.count
        ? "before the signal aborted"
        : `within deliveryTimeout = ${this.options.deliveryTimeoutMs} ms`
    const message = `${topic}-${partition}: not acknowledged ${limit}, and ${whether}: ${reason}`
    batch.isExpired = true
    this.#report(queue, batch, new TimeoutError(message), mayBeStored)
    this.events.expired()
  }

  #whyNot(queue: PartitionQueue): string {
    const { failure } = this.cluster
    if (failure instanceof ConnectionError) return failure.message
    const leaderId = this.cluster.topic(queue.topic)?.partitions[queue.partition]?.leaderId ?? -1
    if ((this.cluster.broker(leaderId)?.quietUntilMs ?? 0) > this.env.clock.monotonicMs())
      return `its leader, broker ${leaderId}, accepts no records now because a quota is exceeded`
    if (leaderId < 0) return "it has no leader"
    if (queue.problem !== undefined) return `the last attempt of earlier records has failed: ${queue.problem}`
    return `its leader, broker ${leaderId}, did not respond in time`
  }

  async #obtainIdentity(): Promise<void> {
    if (this.#identityIsComing) return
    this.#identityIsComing = true
    try {
      const { errorCode, producerId, producerEpoch } = await this.cluster.askAny(initProducerId, {
        transactionalId: null,
        transactionTimeoutMs: 0,
      })
      if (errorCode === Errors.NONE) {
        this.#identity = { producerId, producerEpoch }
        this.#identityFailures = 0
      } else if (errorByCode(errorCode)?.retriable === true) this.#identityFailures++
      else return this.#failAll(() => new BrokerError(errorCode, "the cluster refuses a producer id"))
    } catch (error) {
      if (denialOf(error) !== undefined) return this.#failAll(() => denialOf(error)!)
      // The records fail when their delivery time is over.
      this.#identityFailures++
    } finally {
      this.#identityIsComing = false
    }
    if (this.#identityFailures === 0) this.#soon()
    else this.#wakeAt(this.env.clock.monotonicMs() + this.#backoffMs(this.#identityFailures))
  }

  #failAll(errorOf: (mayBeStored: boolean) => ClientError): void {
    for (const queue of this.#active) {
      const sent = new Set(queue.inFlight)
      for (const batch of queue.takeAll()) {
        const mayBeStored = batch.mayBeStored || sent.has(batch)
        this.#failed(queue, batch, errorOf(mayBeStored), mayBeStored)
      }
    }
    this.#active.clear()
  }

  /** All remaining batches fail. */
  close(): void {
    this.#failAll(
      (mayBeStored) =>
        new ClosedError("the producer", mayBeStored ? "the record may have been stored" : "the record was not stored"),
    )
    this.#isClosed = true
    this.#stopTimer()
    if (this.#ownConnection !== undefined) this.cluster.closeLane(this.#ownConnection)
  }
}
