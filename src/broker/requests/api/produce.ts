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
import type { Timer } from "../../../core/env/env.js"
import type { TopicImage } from "../../metadata/image.js"
import { writeRefusal } from "../../metadata/mirrors.js"
import { topicById } from "../../metadata/image.js"
import type { ProducerIdentity } from "../../coordinator/transaction/transaction.js"
import {
  batchBaseSequence,
  batchCompression,
  batchHeaderBytes,
  batchProducerEpoch,
  batchProducerId,
  isTransactionalBatch,
} from "../../../core/protocol/batch-header.js"
import {
  type BatchRules,
  recordRulesOf,
  type RefusedBatch,
  type ValidBatch,
  validateBatches,
} from "../../../core/protocol/batch-validator.js"
import { Errors, type ErrorCode } from "../../../core/protocol/errors.js"
import type { RequestOf, ResponseInputOf } from "../../../core/protocol/message.js"
import { produce } from "../../../core/protocol/messages/produce.js"
import { hasSequence } from "../../../core/protocol/sequences.js"
import type { Partition } from "../../replication/partition.js"
import type { Confirmation } from "../../replication/partition-transactions.js"
import type { ParkedHandle } from "../../replication/waiters.js"
import { RefusedBatches } from "../../storage/refused-batches.js"
import { accessOf } from "../access/access.js"
import { earlierAppends, inOrder } from "../connection-order.js"
import { isInternalTopic } from "../internal-topics.js"
import { tooManyProducers } from "../quotas/producer-entries.js"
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

type Request = RequestOf<typeof produce>
type Response = ResponseInputOf<typeof produce>
type PartitionAnswer = Response["responses"][number]["partitionResponses"][number]

type Checked = ValidBatch | RefusedBatch
/** The records are checked in steps, or wait for the schema registry. */
interface Later {
  readonly checked: Promise<Checked>
}

type PartitionData = Request["topicData"][number]["partitionData"][number]

/** What another thread has found when it checked the records of a partition under this `config`. */
interface ThreadResult {
  readonly config: Partition["log"]["config"]
  readonly maxTimestamp: number | undefined
}
type ThreadResults = ReadonlyMap<PartitionData, ThreadResult>

/** The checks of a request on other threads. `results` is complete when all of `running` have resolved. */
interface ThreadChecks {
  readonly running: Promise<void>[]
  readonly results: Map<PartitionData, ThreadResult>
}

/**
 * Appends the records in one `ProduceRound`, after these waits. The usual request has none, and gets no promise here.
 *
 * 1. Other threads check its compressed batches, and the connection's earlier requests append their records.
 * 2. A partition moves to another directory. The request waits instead of being refused, so that the order stays.
 * 3. The coordinator confirms the partitions that are new in the transaction. A move may begin meanwhile, so 2 follows.
 */
export const produceHandler = handler(produce, (services, request, context) => {
  const checks = checkOnThreads(services, request, context)
  if (checks === undefined && earlierAppends(context.connection) === undefined)
    return beginProduce(services, request, context)
  const handled = inOrder<Awaited<Handled<typeof produce>>>(context.connection, checks?.running ?? nothing, () =>
    beginProduce(services, request, context, checks?.results),
  )
  return { accepted: true, reply: handled.then(replyOf) }
})

/** Appends the records after the waits 2 and 3 of `produceHandler`. */
export function beginProduce(
  services: Services,
  request: Request,
  context: RequestContext,
  threadResults?: ThreadResults,
): Handled<typeof produce> {
  const confirmations = request.transactionalId === null ? undefined : new Map<Partition, Confirmation>()
  const wait = nextWait(services, request, context, confirmations)
  if (wait === undefined) return new ProduceRound(services, request, context, threadResults).run()
  return produceAfter(wait, services, request, context, threadResults, confirmations)
}

/** Returns what the request must wait for now. Undefined: nothing, and the caller must append without an `await`. */
function nextWait(
  services: Services,
  request: Request,
  context: RequestContext,
  confirmations: Map<Partition, Confirmation> | undefined,
): Promise<void> | undefined {
  const { appendsHeld } = services.replicas
  if (appendsHeld !== undefined) return appendsHeld
  if (confirmations === undefined || confirmations.size > 0) return undefined
  const producer = beginConfirmations(services, request, context, confirmations)
  return producer && askCoordinator(services, request, context, producer, confirmations)
}

/** Waits for `first` and each further wait, then appends. The connection's next request waits for the response. */
async function produceAfter(
  first: Promise<void>,
  services: Services,
  request: Request,
  context: RequestContext,
  threadResults: ThreadResults | undefined,
  confirmations: Map<Partition, Confirmation> | undefined,
): Promise<ResponseOrEnd<typeof produce>> {
  let wait: Promise<void> | undefined = first
  while (wait !== undefined) {
    await wait
    wait = nextWait(services, request, context, confirmations)
  }
  const handled = await new ProduceRound(services, request, context, threadResults, confirmations).run()
  for (const [partition, confirmation] of confirmations ?? nothing) partition.transactions.endConfirmation(confirmation)
  return replyOf(handled)
}

export const replyOf = (
  handled: Awaited<Handled<typeof produce>>,
): ResponseOrEnd<typeof produce> | Promise<ResponseOrEnd<typeof produce>> =>
  typeof handled === "object" && "accepted" in handled ? handled.reply : handled

function topicOf(services: Services, { name, topicId }: Entry["topicData"], version: number): TopicImage | undefined {
  const image = services.image()
  return version >= 13 ? topicById(image, topicId) : image.topics.get(name)
}

/** Gives compressed batches to other threads, as far as these take them. Quotas count only this thread's time. */
function checkOnThreads(services: Services, request: Request, context: RequestContext): ThreadChecks | undefined {
  const threads = services.env.recordThreads
  if (threads === undefined || !services.quotas.isEmpty) return undefined
  let checks: ThreadChecks | undefined
  for (const topicData of request.topicData)
    for (const data of topicData.partitionData) {
      const { index, records } = data
      if (records === null || records.length < batchHeaderBytes || batchCompression(records) === 0) continue
      const topic = threads.takes(records) ? topicOf(services, topicData, context.version) : undefined
      const partition = topic && services.replicas.partition(topic.name, index)
      if (partition === undefined || !accessOf(services, context).allows("write", "topic", partition.topic)) continue
      const { config } = partition.log
      const check = threads.check(records, recordRulesOf(rulesOf(partition, context)))
      checks ??= { running: [], results: new Map() }
      const { running, results } = checks
      running.push(check.then((maxTimestamp) => void results.set(data, { config, maxTimestamp })))
    }
  return checks
}

/**
 * Adds a confirmation to `waiting` for each partition that gets its first records of the transaction. Returns their
 * producer, or undefined if there is no such partition.
 */
function beginConfirmations(
  services: Services,
  { topicData }: Request,
  context: RequestContext,
  waiting: Map<Partition, Confirmation>,
): ProducerIdentity | undefined {
  let producer: ProducerIdentity | undefined
  const access = accessOf(services, context)
  for (const data of topicData) {
    const topic = topicOf(services, data, context.version)
    if (topic === undefined || !access.allows("write", "topic", topic.name)) continue
    for (const { index, records } of data.partitionData) {
      const partition = services.replicas.partition(topic.name, index)
      if (partition?.servesAsLeader !== true || !hasSequence(records)) continue
      if (!isTransactionalBatch(records) || !partition.transactions.needsConfirmation(producerOf(records))) continue
      producer ??= producerOf(records)
      waiting.set(partition, partition.transactions.beginConfirmation(producer))
    }
  }
  return producer
}

/** Asks the transaction's coordinator about the partitions, and stores its answers in their confirmations. */
async function askCoordinator(
  services: Services,
  request: Request,
  context: RequestContext,
  producer: ProducerIdentity,
  waiting: ReadonlyMap<Partition, Confirmation>,
): Promise<void> {
  const partitions = [...waiting.keys()].map(({ topic, partition }) => ({ topic, partitionIds: [partition] }))
  const isAdding = context.version >= addsPartitionsSince
  const errorOf = await services.transactionConfirmations.confirm(request.transactionalId!, producer, partitions, {
    isAdding,
    knowsAbortable: context.version >= abortableSince,
  })
  for (const [{ topic, partition }, confirmation] of waiting) {
    const errorCode = confirmationError(errorOf(topic, partition), isAdding)
    // Only this error makes producers look for a newer leader.
    const looksElsewhere = errorCode === Errors.NOT_ENOUGH_REPLICAS && services.outdatedMetadata.isInDoubt
    confirmation.errorCode = looksElsewhere ? Errors.NOT_LEADER_OR_FOLLOWER : errorCode
  }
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

/** The records of one partition in a request, and the place of their answer in the response. */
interface Entry {
  readonly topicData: Request["topicData"][number]
  readonly index: number
  readonly records: Buffer | null
  readonly answers: PartitionAnswer[]
  readonly slot: number
  /** Present while the records are not safe. */
  parked: ParkedHandle | undefined
  parkedBefore: Entry | undefined
}

/**
 * One request, from its first append to the response. It has few objects and no function for each step: thousands of
 * requests can wait for a sync, and the garbage collector copies all that they keep.
 */
class ProduceRound {
  readonly #lease: FrameLease
  #responses: Response["responses"] = nothing
  #lastParked: Entry | undefined
  /** Entries without their final answer. */
  #open = 0
  #deadline: Timer | undefined
  #resolve: ((response: ResponseOrEnd<typeof produce>) => void) | undefined

  constructor(
    private readonly services: Services,
    private readonly request: Request,
    private readonly context: RequestContext,
    private readonly threadResults: ThreadResults | undefined,
    private readonly confirmations?: ReadonlyMap<Partition, Confirmation>,
  ) {
    this.#lease = new FrameLease(context)
  }

  run(): Handled<typeof produce> {
    const access = accessOf(this.services, this.context)
    let checks: Promise<void>[] | undefined
    this.#responses = this.request.topicData.map((topicData) => {
      const { name, topicId, partitionData } = topicData
      const answers = new Array<PartitionAnswer>(partitionData.length)
      const topic = topicOf(this.services, topicData, this.context.version)
      const knownName = this.#byId ? topic?.name : name
      const isDenied = knownName !== undefined && !access.may("write", "topic", knownName)
      for (let slot = 0; slot < partitionData.length; slot++) {
        const { index, records } = partitionData[slot]!
        if (isDenied) {
          answers[slot] = failed(index, { errorCode: Errors.TOPIC_AUTHORIZATION_FAILED })
          continue
        }
        const entry: Entry = { topicData, index, records, answers, slot, parked: undefined, parkedBefore: undefined }
        const later = this.#decide(entry, topic)
        if (later === undefined) continue
        checks ??= []
        checks.push(this.#decideLater(entry, later))
      }
      return { name, topicId, partitionResponses: answers }
    })
    this.#lease.release()
    // The connection's next request waits for the response, so that the order stays.
    if (checks !== undefined) return this.#after(checks)
    return this.#open === 0 ? this.#response() : { accepted: true, reply: this.#whenSafe() }
  }

  get #byId(): boolean {
    return this.context.version >= 13
  }

  /** Stores the answer of the entry, unless the check of its batch takes time. */
  #decide(entry: Entry, topic: TopicImage | undefined, checked?: Checked): Later | undefined {
    const { replicas } = this.services
    const { topicData, index, records, answers, slot } = entry
    const partition = topic === undefined ? undefined : replicas.partition(topic.name, index)
    const decided = this.#attempt(entry, topic, partition, checked)
    if ("checked" in decided) return decided
    answers[slot] = decided
    const refusedBatches = RefusedBatches.of(this.context.connection.state, replicas.absentPartitions)
    const said = this.#byId ? topicData.topicId : topicData.name
    if (decided.errorCode === Errors.NONE) {
      refusedBatches.appended(said, index, records!)
      return undefined
    }
    const errorCode = refusedBatches.refused(said, index, records, decided.errorCode, partition)
    if (errorCode === decided.errorCode) return undefined
    const errorMessage = `An earlier batch of this producer was refused: ${decided.errorMessage}`
    answers[slot] = { ...decided, errorCode, errorMessage }
    return undefined
  }

  /** Stores the answer of the entry after its check. A move to another directory may have begun during the check. */
  async #decideLater(entry: Entry, later: Later): Promise<void> {
    const { replicas } = this.services
    const release = this.#lease.take()
    try {
      const checked = await later.checked
      while (replicas.appendsHeld !== undefined) await replicas.appendsHeld
      this.#decide(entry, topicOf(this.services, entry.topicData, this.context.version), checked)
    } finally {
      release()
    }
  }

  #attempt(
    entry: Entry,
    topic: TopicImage | undefined,
    partition: Partition | undefined,
    checked: Checked | undefined,
  ): PartitionAnswer | Later {
    const { request, context } = this
    const { index } = entry
    const refused = refusal(request.acks, topic, this.#byId)
    if (refused !== undefined) return failed(index, refused)
    const errorMessage = writeRefusal(this.services.image(), topic!.topicId, index)
    if (errorMessage !== undefined) return failed(index, { errorCode: Errors.INVALID_REQUEST, errorMessage })
    if (partition === undefined) return failed(index, this.services.replicas.absenceOf(topic!, index))
    const valid = checked ?? this.#check(entry, partition)
    if (valid instanceof Promise) return { checked: valid }
    if (!valid.ok) return invalid(index, valid)
    if (valid.isTransactional && partition.servesAsLeader) {
      const isAdding = context.version >= addsPartitionsSince
      const confirmation = this.confirmations?.get(partition)
      const unfit = transactionFailure(request.transactionalId, partition, valid.bytes, confirmation, isAdding)
      if (unfit !== undefined) return failed(index, unfit)
    }
    const hasEntry = this.#claimProducerEntry(entry, partition, batchProducerId(valid.bytes))
    return hasEntry ? this.#append(entry, partition, valid) : failed(index, tooManyProducers)
  }

  #claimProducerEntry(
    { topicData }: Entry,
    { servesAsLeader, log, partition }: Partition,
    producerId: number,
  ): boolean {
    if (producerId < 0 || !servesAsLeader || log.producers.get(producerId) !== undefined) return true
    const { identity, clientId, connection } = this.context
    const refused = RefusedBatches.of(connection.state, this.services.replicas.absentPartitions)
    const awaited = refused.awaitedOf(this.#byId ? topicData.topicId : topicData.name, partition, producerId)
    if (awaited !== undefined) log.producers.awaitFirst(producerId, awaited)
    return this.services.producerEntries.add({ address: identity.address, clientId, principal: identity.principal })
  }

  #check({ records, topicData, slot }: Entry, partition: Partition): Checked | Promise<Checked> {
    const threadResult = this.threadResults?.get(topicData.partitionData[slot]!)
    const valid = validateBatches(records, rulesOf(partition, this.context, threadResult))
    if (valid.ok !== "later") return this.#checkSchemas(valid, partition)
    return this.services.largeBatches.check(valid).then((checked) => this.#checkSchemas(checked, partition))
  }

  #checkSchemas(checked: Checked, { topic, log }: Partition): Checked | Promise<Checked> {
    const { schemaRules } = log.config
    if (!checked.ok || schemaRules.length === 0) return checked
    const refused = this.services.schemaChecks.check(topic, schemaRules, checked.bytes)
    return refused instanceof Promise ? refused.then((found) => found ?? checked) : (refused ?? checked)
  }

  /** The answer counts only if the records become safe. */
  #append(entry: Entry, partition: Partition, valid: ValidBatch): PartitionAnswer {
    const { context } = this
    const { acks } = this.request
    const result = partition.appendAsLeader(valid.bytes, {
      origin: "client",
      requiredAcks: acks,
      nowMs: context.nowMs,
      release: !valid.rebuilt && context.frame.isReusable ? this.#lease.take() : undefined,
    })
    if (!result.ok) {
      const answer = failed(entry.index, { errorCode: result.error as ErrorCode, errorMessage: result.message })
      return withLeaderIfMoved(answer, partition, context)
    }
    const answer: PartitionAnswer = {
      index: entry.index,
      errorCode: Errors.NONE,
      baseOffset: result.baseOffset,
      logAppendTimeMs: result.logAppendTimeMs,
      logStartOffset: partition.logStartOffset,
      recordErrors: nothing,
    }
    const safeOffset = result.lastOffset + 1
    const isSafe = safeOffset <= (acks === -1 ? partition.highWatermark : partition.locallySafeOffset)
    if (acks === 0 || isSafe) {
      this.#countWrite(partition)
      return answer
    }
    const waiters = acks === -1 ? partition.offsets.acknowledged : partition.offsets.safeHere
    this.#open++
    entry.parkedBefore = this.#lastParked
    this.#lastParked = entry
    this.#deadline ??= this.services.env.timers.after(this.request.timeoutMs, () => this.#timedOut())
    entry.parked = waiters.park(safeOffset, (error) => this.#settle(entry, error, partition))
    return answer
  }

  #countWrite({ traffic }: Partition): void {
    traffic.writes++
    traffic.writeMs += this.services.env.clock.monotonicMs() - this.context.beganMs
  }

  /** The records may still become safe, as the error code allows. */
  #timedOut(): void {
    for (let entry = this.#lastParked; entry !== undefined; entry = entry.parkedBefore) {
      if (entry.parked === undefined) continue
      entry.parked.cancel()
      this.#settle(entry, Errors.REQUEST_TIMED_OUT)
    }
  }

  #settle(entry: Entry, errorCode: ErrorCode | undefined, partition?: Partition): void {
    entry.parked = undefined
    if (errorCode !== undefined) {
      const answer = failed(entry.index, { errorCode })
      entry.answers[entry.slot] = partition === undefined ? answer : withLeaderIfMoved(answer, partition, this.context)
    } else if (partition !== undefined) this.#countWrite(partition)
    if (--this.#open > 0) return
    this.#deadline?.cancel()
    this.#deadline = undefined
    this.#resolve?.(this.#response())
  }

  async #after(checks: readonly Promise<void>[]): Promise<ResponseOrEnd<typeof produce>> {
    await Promise.all(checks)
    return this.#open === 0 ? this.#response() : this.#whenSafe()
  }

  #whenSafe(): Promise<ResponseOrEnd<typeof produce>> {
    return new Promise((resolve) => {
      this.#resolve = resolve
    })
  }

  #countFailures(): void {
    const { services, request, context } = this
    const errors: number[] = []
    for (const [at, topicData] of request.topicData.entries()) {
      const topic = topicOf(services, topicData, context.version)
      for (const [slot, { index, errorCode }] of this.#responses[at]!.partitionResponses.entries()) {
        if (errorCode === Errors.NONE) continue
        errors.push(errorCode)
        const traffic = topic && services.replicas.partition(topic.name, index)?.traffic
        if (traffic === undefined || errorCode === Errors.NOT_LEADER_OR_FOLLOWER) continue
        traffic.failedWrites++
        traffic.failedBytes += topicData.partitionData[slot]!.records?.length ?? 0
      }
    }
    if (request.acks === 0) context.unsentErrors = errors
  }

  #response(): ResponseOrEnd<typeof produce> {
    const responses = this.#responses
    const hasFailed = responses.some(hasFailure)
    if (hasFailed) this.#countFailures()
    if (this.request.acks === 0) return hasFailed ? "close" : "none"
    if (!hasFailed || this.context.version < 10) return { responses, nodeEndpoints: nothing }
    const answers = responses.flatMap(({ partitionResponses }) => partitionResponses)
    return { responses, nodeEndpoints: leaderEndpoints(this.services, answers, this.context.listenerName) }
  }
}

const nothing: readonly never[] = []
const isFailure = ({ errorCode }: PartitionAnswer): boolean => errorCode !== Errors.NONE
const hasFailure = (topic: Response["responses"][number]): boolean => topic.partitionResponses.some(isFailure)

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

const rulesOf = (
  { log: { config } }: Partition,
  { version, nowMs }: RequestContext,
  checked?: ThreadResult,
): BatchRules => ({
  checkedMaxTimestamp: checked?.config === config ? checked.maxTimestamp : undefined,
  produceVersion: version,
  maxMessageBytes: config.maxMessageBytes,
  segmentBytes: config.segmentBytes,
  isCompacted: config.cleanupPolicy.compact,
  timestampType: config.timestampType,
  beforeMaxMs: config.timestampBeforeMaxMs,
  afterMaxMs: config.timestampAfterMaxMs,
  compressionType: config.compressionType,
  compressionLevel: compressionLevel(config),
  nowMs,
})

function invalid(index: number, { error, message, recordErrors = [] }: RefusedBatch): PartitionAnswer {
  return {
    ...failed(index, { errorCode: error, errorMessage: message }),
    recordErrors: recordErrors.map((each) => ({ batchIndex: each.index, batchIndexErrorMessage: each.message })),
  }
}

function compressionLevel(config: Partition["log"]["config"]): number | undefined {
  switch (config.compressionType) {
    case "gzip":
      return config.compressionGzipLevel
    case "lz4":
      return config.compressionLz4Level
    case "zstd":
      return config.compressionZstdLevel
    default:
      return undefined
  }
}

/** The new leader for the client (KIP-951). */
function withLeaderIfMoved(answer: PartitionAnswer, partition: Partition, context: RequestContext): PartitionAnswer {
  if (answer.errorCode !== Errors.NOT_LEADER_OR_FOLLOWER || context.version < 10) return answer
  return { ...answer, currentLeader: { leaderId: partition.leaderId, leaderEpoch: partition.leaderEpoch } }
}

function leaderEndpoints(
  services: Services,
  answers: readonly PartitionAnswer[],
  listenerName: string,
): NonNullable<Response["nodeEndpoints"]> {
  const image = services.image()
  const leaders = new Set(
    answers.flatMap(({ currentLeader }) => (currentLeader === undefined ? [] : [currentLeader.leaderId ?? -1])),
  )
  return [...leaders].flatMap((nodeId) => {
    const endpoint = endpointFor(image, nodeId, listenerName)
    return endpoint === undefined
      ? []
      : [{ nodeId, host: endpoint.host, port: endpoint.port, rack: image.brokers.get(nodeId)!.rack }]
  })
}

/** The memory of the request. It is released when the logs have copied or dropped all its batches. */
class FrameLease {
  #holders = 1
  /** The cache can keep the lease for a long time, so it must not refer to the rest of the request. */
  readonly #frame: RequestContext["frame"]

  constructor(context: RequestContext) {
    this.#frame = context.frame
    context.keepFrame()
  }

  take(): () => void {
    this.#holders++
    return this.release
  }

  readonly release = (): void => {
    if (--this.#holders === 0) this.#frame.release()
  }
}
