/**
 * Produce: appends record batches.
 *
 * Behaviour: each partition succeeds or fails separately. The order of the records is decided before the connection's
 *            next request starts. The response follows when the records are safe under the topic's flush policy: on
 *            this replica (acks 1) or on all in-sync replicas (-1). acks 0 has no response; an error closes the
 *            connection, so that the producer notices it.
 * Versions: v3+ only batches with magic 2, v7+ zstd, v8+ invalid records by index (KIP-467), v10+ the new leader
 *           (KIP-951), v12+ adds partitions to the transaction (KIP-890), v13+ topic ids (KIP-516).
 */
import type { TopicImage } from "../../metadata/image.js"
import { topicById } from "../../metadata/image.js"
import type { ProducerIdentity } from "../../coordinator/transaction/transaction.js"
import {
  batchBaseSequence,
  batchProducerEpoch,
  batchProducerId,
  isTransactionalBatch,
} from "../../protocol/batch-header.js"
import {
  type BatchRules,
  type LargeBatch,
  type RefusedBatch,
  type ValidBatch,
  validateBatches,
} from "../../protocol/batch-validator.js"
import { Errors, type ErrorCode } from "../../protocol/errors.js"
import type { RequestOf, ResponseInputOf } from "../../protocol/message.js"
import { produce } from "../../protocol/messages/produce.js"
import { hasSequence } from "../../protocol/sequences.js"
import type { Partition } from "../../replication/partition.js"
import type { Confirmation } from "../../replication/partition-transactions.js"
import { RefusedBatches } from "../../storage/refused-batches.js"
import { accessOf } from "../access/access.js"
import { isInternalTopic } from "../internal-topics.js"
import {
  endpointFor,
  type Handled,
  handler,
  type RequestContext,
  type ResponseOrEnd,
  type Services,
} from "../services.js"

/** From this version on, producers do not add partitions to a transaction by themselves. */
const addsPartitionsSince = 12
/** From this version on, clients know the error TRANSACTION_ABORTABLE. */
const abortableSince = 11

type Response = ResponseInputOf<typeof produce>
type PartitionAnswer = Response["responses"][number]["partitionResponses"][number]

/** The result of one partition, now or when its records are safe. */
type Appended = PartitionAnswer | Promise<PartitionAnswer>
type Checked = ValidBatch | RefusedBatch

export const produceHandler = handler(produce, (services, request, context) => {
  if (services.replicas.appendsHeld !== undefined) return whenAppendsResume(services, request, context)
  if (request.transactionalId === null) return handleProduce(services, request, context)
  return produceInTransaction(services, request, context)
})

/** While a partition moves to another directory, requests wait instead of being refused, so that their order stays. */
async function whenAppendsResume(
  services: Services,
  request: RequestOf<typeof produce>,
  context: RequestContext,
): Promise<ResponseOrEnd<typeof produce>> {
  while (services.replicas.appendsHeld !== undefined) await services.replicas.appendsHeld
  const handled = await produceInTransaction(services, request, context)
  return typeof handled === "object" && "accepted" in handled ? handled.reply : handled
}

/** The first records of a transaction in a partition wait until the transaction's coordinator has confirmed them. */
function produceInTransaction(
  services: Services,
  request: RequestOf<typeof produce>,
  context: RequestContext,
): Handled<typeof produce> {
  const { transactionalId, topicData } = request
  const waiting = new Map<Partition, Confirmation>()
  let producer: ProducerIdentity | undefined
  const access = accessOf(services, context)
  if (transactionalId !== null)
    for (const { name, topicId, partitionData } of topicData) {
      const topic = context.version >= 13 ? topicById(services.image(), topicId) : services.image().topics.get(name)
      if (topic === undefined || !access.allows("write", "topic", topic.name)) continue
      for (const { index, records } of partitionData) {
        const partition = services.replicas.partition(topic.name, index)
        if (partition?.isLeader !== true || !hasSequence(records)) continue
        if (!isTransactionalBatch(records) || !partition.transactions.needsConfirmation(producerOf(records))) continue
        producer ??= producerOf(records)
        waiting.set(partition, partition.transactions.beginConfirmation(producer))
      }
    }
  if (producer === undefined) return handleProduce(services, request, context)
  return confirmThenProduce(services, request, context, producer, waiting)
}

async function confirmThenProduce(
  services: Services,
  request: RequestOf<typeof produce>,
  context: RequestContext,
  producer: ProducerIdentity,
  waiting: ReadonlyMap<Partition, Confirmation>,
): Promise<ResponseOrEnd<typeof produce>> {
  const partitions = [...waiting.keys()].map(({ topic, partition }) => ({ topic, partitionIds: [partition] }))
  const isAdding = context.version >= addsPartitionsSince
  const errorOf = await services.transactionConfirmations.confirm(request.transactionalId!, producer, partitions, {
    isAdding,
    knowsAbortable: context.version >= abortableSince,
  })
  for (const [{ topic, partition }, confirmation] of waiting)
    confirmation.errorCode = confirmationError(errorOf(topic, partition), isAdding)
  while (services.replicas.appendsHeld !== undefined) await services.replicas.appendsHeld
  const handled = await handleProduce(services, request, context, waiting)
  for (const [partition, confirmation] of waiting) partition.transactions.endConfirmation(confirmation)
  return typeof handled === "object" && "accepted" in handled ? handled.reply : handled
}

const producerOf = (batch: Buffer): ProducerIdentity => ({
  producerId: batchProducerId(batch),
  producerEpoch: batchProducerEpoch(batch),
})

/** Errors of coordinators that producers do not know get one after which they send the records again. */
function confirmationError(errorCode: ErrorCode, isAdding: boolean): ErrorCode {
  switch (errorCode) {
    case Errors.CONCURRENT_TRANSACTIONS:
      return isAdding ? errorCode : Errors.NOT_ENOUGH_REPLICAS
    case Errors.COORDINATOR_LOAD_IN_PROGRESS:
    case Errors.COORDINATOR_NOT_AVAILABLE:
    case Errors.NOT_COORDINATOR:
      return Errors.NOT_ENOUGH_REPLICAS
    default:
      return errorCode
  }
}

/** Why records cannot be appended as part of their transaction. */
function transactionFailure(
  transactionalId: string | null,
  { transactions, log }: Partition,
  batch: Buffer,
  confirmation: Confirmation | undefined,
  isAdding: boolean,
): { errorCode: ErrorCode; errorMessage: string | null } | undefined {
  if (transactionalId === null)
    return {
      errorCode: Errors.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
      errorMessage: "Records of a transaction need a transactional id.",
    }
  const producer = producerOf(batch)
  const errorCode = confirmationError(transactions.check(producer, confirmation), isAdding)
  if (errorCode === Errors.INVALID_TXN_STATE)
    return { errorCode, errorMessage: "The transaction does not include this partition." }
  if (errorCode !== Errors.NONE) return { errorCode, errorMessage: null }
  // These clients begin each transaction with sequence number 0.
  if (isAdding && batchBaseSequence(batch) !== 0 && log.producers.get(producer.producerId) === undefined)
    return {
      errorCode: Errors.OUT_OF_ORDER_SEQUENCE_NUMBER,
      errorMessage: "The first records of the transaction are missing in this partition.",
    }
  return undefined
}

function handleProduce(
  services: Services,
  request: RequestOf<typeof produce>,
  context: RequestContext,
  confirmations?: ReadonlyMap<Partition, Confirmation>,
): Handled<typeof produce> {
  const lease = new FrameLease(context)
  const refusedBatches = RefusedBatches.of(context.connection.state, services.replicas.absentPartitions)
  const access = accessOf(services, context)
  let isSerial = false
  const answers = request.topicData.map(({ name, topicId, partitionData }) => {
    const byId = context.version >= 13
    const find = () => (byId ? topicById(services.image(), topicId) : services.image().topics.get(name))
    let topic = find()
    const knownName = byId ? topic?.name : name
    if (knownName !== undefined && !access.may("write", "topic", knownName))
      return partitionData.map(({ index }) => failed(index, { errorCode: Errors.TOPIC_AUTHORIZATION_FAILED }))
    const said = byId ? topicId : name
    const attempt = (
      partition: Partition | undefined,
      index: number,
      records: Buffer | null,
      checked?: Checked,
    ): Appended | LargeBatch => {
      const refused = refusal(request.acks, topic, byId)
      if (refused !== undefined) return failed(index, refused)
      if (partition === undefined) return failed(index, services.replicas.absenceOf(topic!, index))
      const valid = checked ?? validateBatches(records, rulesOf(partition, context))
      if (valid.ok === "later") return valid
      if (valid.ok && valid.isTransactional && partition.isLeader) {
        const isAdding = context.version >= addsPartitionsSince
        const unfit = transactionFailure(
          request.transactionalId,
          partition,
          valid.bytes,
          confirmations?.get(partition),
          isAdding,
        )
        if (unfit !== undefined) return failed(index, unfit)
      }
      return append(services, partition, index, valid, request.acks, request.timeoutMs, context, lease)
    }
    const decide = (index: number, records: Buffer | null, checked?: Checked): Appended | LargeBatch => {
      const partition = topic === undefined ? undefined : services.replicas.partition(topic.name, index)
      const decided = attempt(partition, index, records, checked)
      if ("check" in decided) return decided
      if (decided instanceof Promise || decided.errorCode === Errors.NONE) {
        refusedBatches.appended(said, index, records!)
        return decided
      }
      const errorCode = refusedBatches.refused(said, index, records, decided.errorCode, partition)
      if (errorCode === decided.errorCode) return decided
      return {
        ...decided,
        errorCode,
        errorMessage: `An earlier batch of this producer was refused: ${decided.errorMessage}`,
      }
    }
    const appendLater = async (index: number, records: Buffer | null, batch: LargeBatch, release: () => void) => {
      try {
        const checked = await services.largeBatches.check(batch)
        while (services.replicas.appendsHeld !== undefined) await services.replicas.appendsHeld
        topic = find()
        return await (decide(index, records, checked) as Appended)
      } finally {
        release()
      }
    }
    return partitionData.map(({ index, records }): Appended => {
      const decided = decide(index, records)
      if (!("check" in decided)) return decided
      // The connection's next request waits for the response, so that the order stays.
      isSerial = true
      return appendLater(index, records, decided, lease.take())
    })
  })
  lease.release()
  const response = (settled: PartitionAnswer[][]): Response => ({
    responses: request.topicData.map(({ name, topicId }, index) => ({
      name,
      topicId,
      partitionResponses: settled[index]!,
    })),
    nodeEndpoints: context.version >= 10 ? leaderEndpoints(services, settled, context.listenerName) : [],
  })
  const isFailed = (answer: Appended) => answer instanceof Promise || answer.errorCode !== Errors.NONE
  const end = (settled: Appended[][]) => (settled.some((partitions) => partitions.some(isFailed)) ? "close" : "none")
  const all = () => Promise.all(answers.map((partitions) => Promise.all(partitions)))
  if (isSerial) return all().then((settled) => (request.acks === 0 ? end(settled) : response(settled)))
  if (request.acks === 0) return end(answers)
  if (answers.every((partitions) => partitions.every((answer) => !(answer instanceof Promise))))
    return response(answers as PartitionAnswer[][])
  return { accepted: true, reply: all().then(response) }
}

function refusal(
  acks: number,
  topic: TopicImage | undefined,
  byId: boolean,
): { errorCode: ErrorCode; errorMessage?: string } | undefined {
  if (topic === undefined) return { errorCode: byId ? Errors.UNKNOWN_TOPIC_ID : Errors.UNKNOWN_TOPIC_OR_PARTITION }
  if (acks !== 0 && acks !== 1 && acks !== -1) return { errorCode: Errors.INVALID_REQUIRED_ACKS }
  if (isInternalTopic(topic.name)) {
    return { errorCode: Errors.INVALID_TOPIC_EXCEPTION, errorMessage: `Cannot append to internal topic ${topic.name}` }
  }
  return undefined
}

const failed = (index: number, failure: { errorCode: ErrorCode; errorMessage?: string | null }): PartitionAnswer => ({
  index,
  baseOffset: -1,
  errorMessage: null,
  recordErrors: [],
  ...failure,
})

const rulesOf = ({ log: { config } }: Partition, { version, nowMs }: RequestContext): BatchRules => ({
  produceVersion: version,
  maxMessageBytes: config.maxMessageBytes,
  segmentBytes: config.segmentBytes,
  isCompacted: config.cleanupPolicy.compact,
  timestampType: config.timestampType,
  beforeMaxMs: config.timestampBeforeMaxMs,
  afterMaxMs: config.timestampAfterMaxMs,
  compressionType: config.compressionType,
  ...compressionLevel(config),
  nowMs,
})

function append(
  services: Services,
  partition: Partition,
  index: number,
  valid: Checked,
  acks: number,
  timeoutMs: number,
  context: RequestContext,
  lease: FrameLease,
): Appended {
  if (!valid.ok) {
    const recordErrors = (valid.recordErrors ?? []).map((each) => ({
      batchIndex: each.index,
      batchIndexErrorMessage: each.message,
    }))
    return { ...failed(index, { errorCode: valid.error as ErrorCode, errorMessage: valid.message }), recordErrors }
  }
  const result = partition.appendAsLeader(valid.bytes, {
    origin: "client",
    requiredAcks: acks,
    nowMs: context.nowMs,
    ...(!valid.rebuilt && context.frame.isReusable && { release: lease.take() }),
  })
  if (!result.ok) {
    const answer = failed(index, { errorCode: result.error as ErrorCode, errorMessage: result.message })
    return withLeaderIfMoved(answer, partition, context)
  }
  const answer: PartitionAnswer = {
    index,
    errorCode: Errors.NONE,
    baseOffset: result.baseOffset,
    logAppendTimeMs: result.logAppendTimeMs,
    logStartOffset: partition.logStartOffset,
    recordErrors: [],
  }
  const safeOffset = result.lastOffset + 1
  const isSafe = safeOffset <= (acks === -1 ? partition.highWatermark : partition.locallySafeOffset)
  if (acks === 0 || isSafe) return answer
  const waiters = acks === -1 ? partition.offsets.acknowledged : partition.offsets.safeHere
  return new Promise((resolve) => {
    const deadline = services.env.timers.after(timeoutMs, () => {
      parked.cancel()
      // The records may still become safe, as the error code allows.
      resolve(failed(index, { errorCode: Errors.REQUEST_TIMED_OUT }))
    })
    const parked = waiters.park(safeOffset, (error) => {
      deadline.cancel()
      resolve(error === undefined ? answer : withLeaderIfMoved(failed(index, { errorCode: error }), partition, context))
    })
  })
}

function compressionLevel(config: Partition["log"]["config"]): { compressionLevel?: number } {
  switch (config.compressionType) {
    case "gzip":
      return { compressionLevel: config.compressionGzipLevel }
    case "lz4":
      return { compressionLevel: config.compressionLz4Level }
    case "zstd":
      return { compressionLevel: config.compressionZstdLevel }
    default:
      return {}
  }
}

/** The new leader for the client (KIP-951). */
function withLeaderIfMoved(answer: PartitionAnswer, partition: Partition, context: RequestContext): PartitionAnswer {
  if (answer.errorCode !== Errors.NOT_LEADER_OR_FOLLOWER || context.version < 10) return answer
  return { ...answer, currentLeader: { leaderId: partition.leaderId, leaderEpoch: partition.leaderEpoch } }
}

function leaderEndpoints(
  services: Services,
  answers: PartitionAnswer[][],
  listenerName: string,
): NonNullable<Response["nodeEndpoints"]> {
  const image = services.image()
  const leaders = new Set(
    answers.flat().flatMap(({ currentLeader }) => (currentLeader === undefined ? [] : [currentLeader.leaderId ?? -1])),
  )
  return [...leaders].flatMap((nodeId) => {
    const endpoint = endpointFor(image, nodeId, listenerName)
    return endpoint === undefined
      ? []
      : [{ nodeId, host: endpoint.host, port: endpoint.port, rack: image.brokers.get(nodeId)!.rack }]
  })
}

/** The memory of the request. It is released when the last batch was written and removed from the cache. */
class FrameLease {
  #holders = 1

  constructor(private readonly context: RequestContext) {
    context.keepFrame()
  }

  take(): () => void {
    this.#holders++
    return () => this.release()
  }

  release(): void {
    if (--this.#holders === 0) this.context.frame.release()
  }
}
