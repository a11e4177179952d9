/**
 * Sends the requests of a transactional producer to the coordinators of its transactional id and of consumer groups.
 *
 * Follows coordinators that move and repeats requests for `maxBlockMs`. Every error that is left is a TransactionError.
 * With transaction version 2 (KIP-890), brokers add partitions and groups to a transaction themselves.
 * Source of the error classes: Kafka's TransactionManager.
 */
import { byTopic } from "../../core/base/group-by.js"
import type { Env } from "../../core/env/env.js"
import { backoffMs, Pauses } from "../../core/env/waiting.js"
import { Errors, errorByCode } from "../../core/protocol/errors.js"
import type { Api, RequestInputOf, ResponseOf } from "../../core/protocol/message.js"
import { addOffsetsToTxn } from "../../core/protocol/messages/add-offsets-to-txn.js"
import { addPartitionsToTxn } from "../../core/protocol/messages/add-partitions-to-txn.js"
import { apiVersions } from "../../core/protocol/messages/api-versions.js"
import { describeTransactions } from "../../core/protocol/messages/describe-transactions.js"
import { endTxn } from "../../core/protocol/messages/end-txn.js"
import { initProducerId } from "../../core/protocol/messages/init-producer-id.js"
import { produce } from "../../core/protocol/messages/produce.js"
import { txnOffsetCommit } from "../../core/protocol/messages/txn-offset-commit.js"
import type { Cluster } from "../cluster/cluster.js"
import { missingTopics, recreatedText } from "../consumer/group/commit-topics.js"
import type { OffsetsOfGroup } from "../consumer/group/transactional-reading.js"
import type { TopicPartition } from "../consumer/record-reader.js"
import { Coordinator } from "../cluster/coordinator.js"
import { ClientError, ClosedError, ConnectionError, type NextStep, TransactionError } from "../errors.js"
import type { ProducerIdentity } from "../producer/partition-queue.js"

export interface TransactionRequestOptions {
  readonly transactionalId: string
  readonly transactionTimeoutMs: number
  readonly requestTimeoutMs: number
  /** How long a request is repeated. */
  readonly maxBlockMs: number
  readonly retryBackoffMs: number
  readonly retryBackoffMaxMs: number
}

type DescribedId = ResponseOf<typeof describeTransactions>["transactionStates"][number]

const limited = <A extends Api>(api: A, maxVersion: number): A => ({ ...api, maxVersion })
/** The versions for a cluster without transaction version 2. */
const produceBefore = limited(produce, 11)
const endBefore = limited(endTxn, 4)
const commitBefore = limited(txnOffsetCommit, 4)
/** Later versions have topic ids in place of names, and other errors of the group. */
const commit = limited(txnOffsetCommit, 5)
/** Only brokers send the later versions. */
const addPartitions = limited(addPartitionsToTxn, 3)

const featureName = "transaction.version"
/** Pause while the coordinator ends the previous transaction, which usually takes only a moment. */
const previousTransactionMs = 20

/** After these errors the transaction can be aborted. All others that cannot be retried end the producer. */
const abortable: ReadonlySet<number> = new Set([
  Errors.TRANSACTION_ABORTABLE,
  // If the transaction was too slow, the coordinator has aborted it. It accepts the abort again, with a new epoch.
  Errors.INVALID_TXN_STATE,
  Errors.UNKNOWN_PRODUCER_ID,
  Errors.OUT_OF_ORDER_SEQUENCE_NUMBER,
  Errors.TOPIC_AUTHORIZATION_FAILED,
  Errors.GROUP_AUTHORIZATION_FAILED,
  Errors.OFFSET_METADATA_TOO_LARGE,
  Errors.INVALID_COMMIT_OFFSET_SIZE,
  Errors.ILLEGAL_GENERATION,
  Errors.STALE_MEMBER_EPOCH,
  Errors.REBALANCE_IN_PROGRESS,
  Errors.UNKNOWN_MEMBER_ID,
  Errors.FENCED_INSTANCE_ID,
])
/** Another transaction with the same records may succeed. */
const passing: ReadonlySet<number> = new Set([
  Errors.TRANSACTION_ABORTABLE,
  Errors.INVALID_TXN_STATE,
  Errors.UNKNOWN_PRODUCER_ID,
  Errors.OUT_OF_ORDER_SEQUENCE_NUMBER,
  Errors.ILLEGAL_GENERATION,
  Errors.STALE_MEMBER_EPOCH,
  Errors.REBALANCE_IN_PROGRESS,
  Errors.UNKNOWN_MEMBER_ID,
])
/** The group has changed. The member may commit as soon as it has joined again, if it has kept its partitions. */
const groupMovedOn: ReadonlySet<number> = new Set([
  Errors.ILLEGAL_GENERATION,
  Errors.STALE_MEMBER_EPOCH,
  Errors.REBALANCE_IN_PROGRESS,
])

export const isFenced = (errorCode: number): boolean =>
  errorCode === Errors.PRODUCER_FENCED || errorCode === Errors.INVALID_PRODUCER_EPOCH

/** Errors that the membership of the consumer must handle. Others are about the transaction. */
const aboutMember: ReadonlySet<number> = new Set([...groupMovedOn, Errors.UNKNOWN_MEMBER_ID, Errors.FENCED_INSTANCE_ID])

export const fencedMessage =
  "another producer has the same transactionalId, or the transaction took longer than transactionTimeout and was aborted"

export const expiredMessage =
  "the transactionalId has expired after transactional.id.expiration.ms without a transaction, and another producer may have had it since"

const messages: Readonly<Record<number, string>> = {
  [Errors.PRODUCER_FENCED]: fencedMessage,
  [Errors.INVALID_PRODUCER_EPOCH]: fencedMessage,
  [Errors.INVALID_PRODUCER_ID_MAPPING]: expiredMessage,
  [Errors.INVALID_TXN_STATE]:
    "the transaction is not open any more, probably because it took longer than transactionTimeout and was aborted",
  [Errors.INVALID_TRANSACTION_TIMEOUT]: "transactionTimeout is larger than the broker's transaction.max.timeout.ms",
}

export function transactionErrorOf(errorCode: number, what: string): TransactionError {
  const {
    name = `ERROR_${errorCode}`,
    message = `error ${errorCode}`,
    retriable = false,
  } = errorByCode(errorCode) ?? {}
  const nextStep: NextStep = abortable.has(errorCode) || retriable ? "abort" : "new producer"
  return new TransactionError(
    name,
    `${what}: ${messages[errorCode] ?? message}`,
    nextStep,
    retriable || passing.has(errorCode),
  )
}

export class TransactionRequests {
  /** Attempts without a response. The coordinator can still receive them later. */
  unanswered = 0
  /** Monotonic time at which the id was last initialized or has ended a transaction. Its expiry counts from then. */
  usedMs = Number.NEGATIVE_INFINITY
  readonly #coordinator: Coordinator
  /** The coordinator of the group whose offsets were sent last. */
  #group: { readonly id: string; readonly coordinator: Coordinator } | undefined
  readonly #pauses: Pauses
  #isClosed = false

  constructor(
    private readonly env: Env,
    private readonly cluster: Cluster,
    private readonly options: TransactionRequestOptions,
  ) {
    this.#pauses = new Pauses(env.timers)
    this.#coordinator = new Coordinator(env, cluster, options.transactionalId, "transaction")
  }

  get #name(): string {
    return `transactional id ${this.options.transactionalId}`
  }

  /** Whether the cluster has transaction version 2. Errors: ConnectionError. */
  async hasVersion2(): Promise<boolean> {
    const who = { clientSoftwareName: "ottla", clientSoftwareVersion: "1" }
    const { finalizedFeatures } = await this.cluster.askAny(apiVersions, who, this.options.requestTimeoutMs)
    return finalizedFeatures.some(({ name, maxVersionLevel }) => name === featureName && maxVersionLevel >= 2)
  }

  produceApi(isVersion2: boolean): typeof produce {
    return isVersion2 ? produce : produceBefore
  }

  /** `current`: the producer continues with its id and a new epoch (KIP-360). */
  async initialize(current: ProducerIdentity | undefined): Promise<ProducerIdentity> {
    const { transactionalId, transactionTimeoutMs } = this.options
    const request = { transactionalId, transactionTimeoutMs, ...current }
    let answer: ProducerIdentity | undefined
    await this.#ask(
      `${this.#name} cannot be used`,
      initProducerId,
      request,
      ({ producerId, producerEpoch, errorCode }) => {
        answer = { producerId, producerEpoch, isTransactional: true }
        return errorCode
      },
    )
    this.usedMs = this.env.clock.monotonicMs()
    return answer!
  }

  /** Who has the id now. An expired id is an error. The permission Write includes this request. */
  async describe(): Promise<DescribedId> {
    const request = { transactionalIds: [this.options.transactionalId] }
    let answer: DescribedId | undefined
    await this.#ask(`${this.#name} cannot be described`, describeTransactions, request, ({ transactionStates }) => {
      answer = transactionStates[0]
      return answer?.errorCode ?? Errors.TRANSACTIONAL_ID_NOT_FOUND
    })
    return answer!
  }

  async addPartitions(producer: ProducerIdentity, partitions: readonly TopicPartition[]): Promise<void> {
    const request = {
      v3AndBelowTransactionalId: this.options.transactionalId,
      v3AndBelowProducerId: producer.producerId,
      v3AndBelowProducerEpoch: producer.producerEpoch,
      v3AndBelowTopics: [...byTopic(partitions)].map(([name, own]) => ({
        name,
        partitions: own.map(({ partition }) => partition),
      })),
      transactions: [],
    }
    const what = `${this.#name}: partitions cannot be added to the transaction`
    await this.#ask(
      what,
      addPartitions,
      request,
      ({ resultsByTopicV3AndBelow: topics }) =>
        mostSevere(topics.flatMap((topic) => topic.resultsByPartition.map((each) => each.partitionErrorCode))),
      "abort",
    )
  }

  /** Returns the identity for the next transaction. Undefined: the current one stays valid. */
  async end(
    producer: ProducerIdentity,
    committed: boolean,
    isVersion2: boolean,
  ): Promise<ProducerIdentity | undefined> {
    const what = `${this.#name}: the transaction is not ${committed ? "committed" : "aborted"}`
    let next: ProducerIdentity | undefined
    const request = { committed, ...this.#identityOf(producer) }
    try {
      await this.#ask(what, isVersion2 ? endTxn : endBefore, request, ({ errorCode, producerId, producerEpoch }) => {
        if (producerId >= 0) next = { producerId, producerEpoch, isTransactional: true }
        return errorCode
      })
    } catch (error) {
      const isFencedCommit = committed && isVersion2 && (error as TransactionError).code === "PRODUCER_FENCED"
      if (isFencedCommit && (await this.#wasTooSlow(producer))) throw transactionErrorOf(Errors.INVALID_TXN_STATE, what)
      throw error
    }
    this.usedMs = this.env.clock.monotonicMs()
    return next
  }

  /**
   * A commit gets the same error if another producer has the transactional id, and if the coordinator has aborted the
   * transaction because of its time limit. In the second case the coordinator accepts the abort.
   */
  #wasTooSlow(producer: ProducerIdentity): Promise<boolean> {
    return this.end(producer, false, true).then(
      () => true,
      () => false,
    )
  }

  #identityOf({ producerId, producerEpoch }: ProducerIdentity) {
    return { transactionalId: this.options.transactionalId, producerId, producerEpoch }
  }

  async commitOffsets(producer: ProducerIdentity, source: OffsetsOfGroup, isVersion2: boolean): Promise<void> {
    const { groupId, instanceId, offsets } = source
    const what = `group ${groupId}: its offsets cannot be added to the transaction`
    if (!isVersion2)
      await this.#ask(
        what,
        addOffsetsToTxn,
        { ...this.#identityOf(producer), groupId },
        ({ errorCode }) => errorCode,
        "abort",
      )
    const topics = [...byTopic(offsets)].map(([name, own]) => ({
      name,
      partitions: own.map(({ partition, offset, leaderEpoch, metadata }) => ({
        partitionIndex: partition,
        committedOffset: offset,
        committedLeaderEpoch: leaderEpoch,
        committedMetadata: metadata,
      })),
    }))
    const coordinator = this.#coordinatorOf(groupId)
    const api = isVersion2 ? commit : commitBefore
    const ofDeletedTopic = (topic: string): TransactionError =>
      new TransactionError("UNKNOWN_TOPIC_ID", `${what}: ${recreatedText(topic)}`, "abort", true)
    await this.#repeat(
      what,
      coordinator,
      async (timeoutMs) => {
        const replaced = offsets.find(({ life }) => life?.isOver)
        if (replaced !== undefined) throw ofDeletedTopic(replaced.topic)
        const { memberId, epoch } = source.identity
        // The coordinator would accept offsets without a member.
        if (!source.isOurs()) return Errors.ILLEGAL_GENERATION
        const member = { groupId, memberId, generationIdOrMemberEpoch: epoch, groupInstanceId: instanceId }
        const request = { ...this.#identityOf(producer), ...member, topics }
        // The question about the ids needs no round trip of its own, because an abort takes the offsets back.
        const [errorCode, [missing]] = await Promise.all([
          coordinator.ask("offsets", api, request, timeoutMs, (answer) =>
            mostSevere(answer.topics.flatMap(({ partitions }) => partitions.map((each) => each.errorCode))),
          ),
          missingTopics(coordinator, offsets, timeoutMs),
        ])
        if (missing !== undefined) this.cluster.refresh()
        if (missing !== undefined && errorCode === Errors.NONE) throw ofDeletedTopic(missing)
        // A group that was deleted meanwhile can give a new member the same generation.
        if (aboutMember.has(errorCode) && source.identity.memberId === memberId) source.refused(errorCode, epoch)
        return errorCode
      },
      "abort",
      (errorCode) => groupMovedOn.has(errorCode) && source.isOurs(),
    )
  }

  #coordinatorOf(groupId: string): Coordinator {
    if (this.#group?.id === groupId) return this.#group.coordinator
    this.#group?.coordinator.close()
    const coordinator = new Coordinator(this.env, this.cluster, groupId)
    this.#group = { id: groupId, coordinator }
    return coordinator
  }

  #ask<A extends Api>(
    what: string,
    api: A,
    request: RequestInputOf<A>,
    take: (response: ResponseOf<A>) => number,
    stepAfterTimeout: NextStep = "retry",
  ): Promise<void> {
    const coordinator = this.#coordinator
    const attempt = (timeoutMs: number) => coordinator.ask("transaction", api, request, timeoutMs, take)
    return this.#repeat(what, coordinator, attempt, stepAfterTimeout)
  }

  async #repeat(
    what: string,
    coordinator: Coordinator,
    attempt: (timeoutMs: number) => Promise<number>,
    stepAfterTimeout: NextStep,
    mayPass: (errorCode: number) => boolean = () => false,
  ): Promise<void> {
    const { clock } = this.env
    const { maxBlockMs, requestTimeoutMs } = this.options
    const endMs = clock.monotonicMs() + maxBlockMs
    for (let attempts = 1; ; attempts++) {
      let delayMs = this.backoffMs(attempts)
      let problem: string
      try {
        const errorCode = await attempt(Math.max(1, Math.min(requestTimeoutMs, endMs - clock.monotonicMs())))
        if (errorCode === Errors.NONE) return
        const info = errorByCode(errorCode)
        if (info?.retriable !== true && !mayPass(errorCode)) throw transactionErrorOf(errorCode, what)
        if (errorCode === Errors.NOT_COORDINATOR || errorCode === Errors.COORDINATOR_NOT_AVAILABLE) coordinator.moved()
        if (errorCode === Errors.CONCURRENT_TRANSACTIONS) delayMs = previousTransactionMs
        problem = info?.message ?? `error ${errorCode}`
      } catch (error) {
        if (this.#isClosed) throw new ClosedError("the producer")
        if (error instanceof TransactionError || !(error instanceof ClientError)) throw error
        if (!(error instanceof ConnectionError)) throw refusalOf(error, what)
        this.unanswered++
        problem = error.message
      }
      if (clock.monotonicMs() + delayMs >= endMs) {
        const late = `${what} within maxBlock = ${maxBlockMs} ms: ${problem}`
        throw new TransactionError("TIMED_OUT", late, stepAfterTimeout, true)
      }
      await this.pause(delayMs)
      if (this.#isClosed) throw new ClosedError("the producer")
    }
  }

  backoffMs(attempts: number): number {
    const { retryBackoffMs, retryBackoffMaxMs } = this.options
    return backoffMs(attempts, retryBackoffMs, retryBackoffMaxMs, this.env.random)
  }

  /** Resolves after the time, or when the requests are closed. */
  pause(ms: number): Promise<void> {
    return this.#pauses.pause(ms)
  }

  close(): void {
    this.#isClosed = true
    this.#pauses.wake()
    this.#coordinator.close()
    this.#group?.coordinator.close()
  }
}

/** An error that retrying does not help against, and that is not about a single partition. */
function refusalOf(error: ClientError, what: string): TransactionError {
  const nextStep = error.code === "GROUP_AUTHORIZATION_FAILED" ? "abort" : "new producer"
  return new TransactionError(error.code, `${what}: ${error.message}`, nextStep, false, error)
}

function mostSevere(codes: readonly number[]): number {
  // The other partitions of a refused request have this error.
  const errors = codes.filter((code) => code !== Errors.NONE && code !== Errors.OPERATION_NOT_ATTEMPTED)
  return errors.find((code) => errorByCode(code)?.retriable !== true) ?? errors[0] ?? Errors.NONE
}
