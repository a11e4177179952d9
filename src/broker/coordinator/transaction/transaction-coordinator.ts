/**
 * The transaction coordinator of a broker: passes each request about a transactional id to the shard that has its
 * state.
 *
 * The shards are the partitions of `__transaction_state` that this broker leads. A decision that needs a new producer
 * id is repeated with one.
 */
import type { Env } from "../../../core/env/env.js"
import type { MetadataImage } from "../../metadata/image.js"
import { type ErrorCode, Errors } from "../../../core/protocol/errors.js"
import type { ReplicaManager } from "../../replication/replica-manager.js"
import type { Now, Shard } from "../shard.js"
import { type Respond, Shards } from "../shards.js"
import type { MarkerSender } from "./marker-sender.js"
import { needsProducerId, type ProducerIdentity, type TopicPartitions, type Transaction } from "./transaction.js"
import { transactionCodec, type TransactionRecord } from "./transaction-records.js"
import {
  type EndReason,
  type ListedTransaction,
  type ProducerAnswer,
  type ProducerResult,
  refusedProducer,
  type TransactionFilter,
  type TransactionOutcome,
  type TransactionSettings,
  TransactionShard,
} from "./transaction-shard.js"
import { restoreOf } from "../../metadata/restored.js"

export const transactionStateTopic = "__transaction_state"

export interface TransactionCoordinatorOptions {
  readonly env: Env
  readonly replicas: ReplicaManager
  readonly settings: TransactionSettings
  readonly markers: MarkerSender
  readonly image: () => MetadataImage
  readonly trustedWallMs: () => number
  /** `max.message.bytes` of the topic `__transaction_state`. */
  readonly batchBytesMax: () => number
  /** Undefined: there is none at present. */
  readonly newProducerId: () => Promise<number | undefined>
  /** Whether another broker may have taken over, without this one knowing. */
  readonly isInDoubt: () => boolean
  readonly onBroken: (error: unknown) => void
}

/** How long a request waits until its records are written: the default `request.timeout.ms` of Kafka's brokers. */
const writeTimeoutMs = 30_000

type Decide = (
  state: TransactionShard,
  newProducerId: number | undefined,
  respond: Respond<ProducerAnswer>,
  now: Now,
) => TransactionOutcome

export class TransactionCoordinator {
  /** Transactions whose end this broker has decided. */
  readonly ended: Record<EndReason, number> = { commit: 0, abort: 0, timeout: 0, replaced: 0 }
  readonly #shards: Shards<TransactionShard, TransactionRecord>

  constructor(private readonly options: TransactionCoordinatorOptions) {
    const { env, replicas, image, batchBytesMax, onBroken } = options
    this.#shards = new Shards<TransactionShard, TransactionRecord>({
      env,
      topic: transactionStateTopic,
      replicas,
      image,
      codec: transactionCodec(() => this.#transactionVersion()),
      batchBytesMax,
      writeTimeoutMs,
      newState: (shard) => this.#newState(shard),
      onBroken,
    })
  }

  #transactionVersion(): number {
    return this.options.image().features.get("transaction.version") ?? 0
  }

  #newState(shard: Shard<TransactionShard, TransactionRecord>): TransactionShard {
    const { env, settings, markers, trustedWallMs, newProducerId } = this.options
    const { generation, backup } = restoreOf(this.options.image())
    return new TransactionShard({
      env,
      settings,
      timers: shard,
      markers,
      coordinatorEpoch: shard.leaderEpoch,
      isRestored: backup !== undefined && shard.partition.log.latestEpoch < generation,
      transactionVersion: () => this.#transactionVersion(),
      trustedWallMs,
      newProducerId,
      submit: (decide) => shard.submit(decide),
      ended: (reason) => {
        this.ended[reason]++
      },
    })
  }

  /** See `Shards.hold`. */
  hold(): () => boolean {
    return this.#shards.hold()
  }

  /** Call this after the replicas have been updated to the metadata. */
  onMetadata(): void {
    this.#shards.followLeaderships()
  }

  async #withProducerId(transactionalId: string, decide: Decide): Promise<ProducerResult> {
    let newProducerId: number | undefined
    while (true) {
      const answer = await this.#shards.askInTime<ProducerAnswer>(
        transactionalId,
        refusedProducer,
        (state, respond, now) => decide(state, newProducerId, respond, now),
      )
      if (answer !== needsProducerId)
        return this.#isUnproven(answer.errorCode) ? refusedProducer(Errors.NOT_COORDINATOR) : answer
      newProducerId = await this.options.newProducerId()
      if (newProducerId === undefined) return refusedProducer(Errors.COORDINATOR_LOAD_IN_PROGRESS)
    }
  }

  /** `expected`: the id and epoch with which the producer wants to continue (KIP-360). */
  initProducer(
    transactionalId: string,
    timeoutMs: number,
    expected: ProducerIdentity | undefined,
  ): Promise<ProducerResult> {
    return this.#withProducerId(transactionalId, (state, newProducerId, respond, now) =>
      state.initProducer(transactionalId, timeoutMs, expected, newProducerId, respond, now),
    )
  }

  addPartitions(
    transactionalId: string,
    producer: ProducerIdentity,
    partitions: TopicPartitions,
    clientTransactionVersion: number,
  ): Promise<ErrorCode> {
    return this.#shards
      .askInTime<ErrorCode>(
        transactionalId,
        (error) => error,
        (state, respond, now) =>
          state.addPartitions(transactionalId, producer, partitions, clientTransactionVersion, respond, now),
      )
      .then((errorCode) => (this.#isUnproven(errorCode) ? Errors.NOT_COORDINATOR : errorCode))
  }

  /** A refusal writes no record, so it may come from an old state. The producer would end, or ask for ever. */
  #isUnproven(errorCode: ErrorCode): boolean {
    return errorCode !== Errors.NONE && this.options.isInDoubt()
  }

  /** Returns NONE, an error for all partitions, or the partitions that are not part of the transaction. */
  async verifyPartitions(
    transactionalId: string,
    producer: ProducerIdentity,
    partitions: TopicPartitions,
  ): Promise<ErrorCode | TopicPartitions> {
    const missing = await this.#shards.read<TopicPartitions>(transactionalId, (state) =>
      state.verifyPartitions(transactionalId, producer, partitions),
    )
    const errorCode =
      typeof missing === "number" ? missing : missing.length > 0 ? Errors.INVALID_TXN_STATE : Errors.NONE
    return this.#isUnproven(errorCode) ? Errors.NOT_COORDINATOR : missing
  }

  endTransaction(
    transactionalId: string,
    producer: ProducerIdentity,
    isCommit: boolean,
    clientTransactionVersion: number,
  ): Promise<ProducerResult> {
    return this.#withProducerId(transactionalId, (state, newProducerId, respond, now) =>
      state.endTransaction(transactionalId, producer, isCommit, clientTransactionVersion, newProducerId, respond, now),
    )
  }

  describe(transactionalId: string): Promise<Transaction | ErrorCode> {
    return this.#shards.read(
      transactionalId,
      (state) => state.get(transactionalId) ?? Errors.TRANSACTIONAL_ID_NOT_FOUND,
    )
  }

  /** Lists the transactional ids that this broker coordinates. */
  list(filter: TransactionFilter): Promise<readonly ListedTransaction[] | ErrorCode> {
    const nowMs = this.options.env.clock.wallMs()
    return this.#shards.list((state) => state.list(filter, nowMs))
  }

  /** The start of each open transaction. An error while the state is being loaded. */
  openSinceMs(): Promise<readonly number[] | ErrorCode> {
    return this.#shards.list((state) => state.openSinceMs())
  }

  stop(): void {
    this.#shards.stop()
  }
}
