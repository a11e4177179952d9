/**
 * Appends the records of one Produce request, waits until they are safe, and responds.
 *
 * A round has few objects, no promise and no timer: thousands of requests can wait for a sync, and the garbage
 * collector copies all that they keep.
 */
import { type Deferred, defer } from "../../../core/base/deferred.js"
import { Expiring } from "../../../core/env/deadline-queue.js"
import { batchProducerId } from "../../../core/protocol/batch-header.js"
import type { ValidBatch } from "../../../core/protocol/batch-validator.js"
import { Errors, type ErrorCode } from "../../../core/protocol/errors.js"
import type { produce } from "../../../core/protocol/messages/produce.js"
import type { TopicImage } from "../../metadata/image.js"
import type { Partition } from "../../replication/partition.js"
import type { Confirmation } from "../../replication/partition-transactions.js"
import type { ParkedHandle } from "../../replication/waiters.js"
import { RefusedBatches } from "../../storage/producers/refused-batches.js"
import { accessOf } from "../access/access.js"
import { tooManyProducers } from "../quotas/producer-entries.js"
import { leaderEndpoints, type ResponseOrEnd, type Services } from "../services.js"
import {
  failed,
  invalid,
  type PartitionAnswer,
  type PartitionData,
  type ProduceContext,
  type ProduceRequest,
  type TopicAnswer,
  type TopicData,
  withLeaderIfMoved,
} from "./answers.js"
import { refusalOf, topicOf, unknownTopic, usesTopicIds } from "./destination.js"
import { type Checked, checkRecords, type ThreadResults } from "./record-checks.js"
import { transactionFailure } from "./transactions.js"

/** The records of one partition in a request, and the place of their answer in the response. */
interface Entry {
  readonly topicData: TopicData
  readonly data: PartitionData
  readonly answers: PartitionAnswer[]
  readonly slot: number
  /** Present while the records are not safe. */
  parked: ParkedHandle | undefined
  parkedBefore: Entry | undefined
}

const none: readonly never[] = []

export class ProduceRound extends Expiring implements Deferred {
  readonly #lease: FrameLease
  readonly #responses: TopicAnswer[]
  #lastParked: Entry | undefined
  /** What the response waits for: parked entries, and `run` itself. */
  #open = 1
  #hasFailure = false

  constructor(
    private readonly services: Services,
    private readonly request: ProduceRequest,
    private readonly context: ProduceContext,
    private readonly threadResults: ThreadResults | undefined,
    private readonly confirmations?: ReadonlyMap<Partition, Confirmation>,
  ) {
    super()
    this.#lease = new FrameLease(context)
    this.#responses = new Array(request.topicData.length)
  }

  /** Appends or refuses the records of each partition. Returns a promise if the check of some takes time. */
  run(): Promise<void> | undefined {
    const { services, request, context } = this
    const access = accessOf(services, context)
    let checks: Promise<void>[] | undefined
    for (let at = 0; at < request.topicData.length; at++) {
      const topicData = request.topicData[at]!
      const { name, topicId, partitionData } = topicData
      const answers = new Array<PartitionAnswer>(partitionData.length)
      this.#responses[at] = { name, topicId, partitionResponses: answers }
      const topic = topicOf(services.image(), topicData, context.version)
      const knownName = usesTopicIds(context.version) ? topic?.name : name
      const isDenied = knownName !== undefined && !access.may("write", "topic", knownName)
      for (let slot = 0; slot < partitionData.length; slot++) {
        const data = partitionData[slot]!
        const entry: Entry = { topicData, data, answers, slot, parked: undefined, parkedBefore: undefined }
        if (isDenied) this.#refuse(entry, failed(data.index, { errorCode: Errors.TOPIC_AUTHORIZATION_FAILED }))
        else {
          const check = this.#decide(entry, topic)
          if (check !== undefined) (checks ??= []).push(this.#decideAfter(check, entry))
        }
      }
    }
    this.#lease.release()
    if (checks !== undefined) return this.#closeAfter(checks)
    if (--this.#open === 0) this.#respond()
    return undefined
  }

  async #closeAfter(checks: readonly Promise<void>[]): Promise<void> {
    await Promise.all(checks)
    this.#closeOne()
  }

  /** Stores the answer of the entry, or returns the check of its records if that takes time. */
  #decide(entry: Entry, topic: TopicImage | undefined, checked?: Checked): Promise<Checked> | undefined {
    const { index, records } = entry.data
    const partition = topic === undefined ? undefined : this.services.replicas.partition(topic.name, index)
    const answer = this.#attempt(entry, topic, partition, checked)
    if (answer instanceof Promise) return answer
    if (answer.errorCode === Errors.NONE) {
      entry.answers[entry.slot] = answer
      this.#refusedBatches.appended(this.#nameOf(entry), index, records!)
      return undefined
    }
    const errorCode = this.#refusedBatches.refused(this.#nameOf(entry), index, records, answer.errorCode, partition)
    const errorMessage = `An earlier batch of this producer was refused: ${answer.errorMessage}`
    this.#refuse(entry, errorCode === answer.errorCode ? answer : { ...answer, errorCode, errorMessage })
    return undefined
  }

  /** A move to another directory may have begun during the check. */
  async #decideAfter(check: Promise<Checked>, entry: Entry): Promise<void> {
    const { services } = this
    const release = this.#lease.take()
    try {
      const checked = await check
      while (services.replicas.appendsHeld !== undefined) await services.replicas.appendsHeld
      this.#decide(entry, topicOf(services.image(), entry.topicData, this.context.version), checked)
    } finally {
      release()
    }
  }

  #attempt(
    entry: Entry,
    topic: TopicImage | undefined,
    partition: Partition | undefined,
    checked: Checked | undefined,
  ): PartitionAnswer | Promise<Checked> {
    const { services, request, context } = this
    const { index, records } = entry.data
    if (topic === undefined) return failed(index, unknownTopic(context.version))
    const refusal = refusalOf(services.image(), topic, index, request.acks)
    if (refusal !== undefined) return failed(index, refusal)
    if (partition === undefined) return failed(index, services.replicas.absenceOf(topic, index))
    const valid = checked ?? checkRecords(services, context, records, partition, this.threadResults?.get(entry.data))
    if (valid instanceof Promise) return valid
    if (!valid.ok) return invalid(index, valid)
    if (valid.isTransactional && partition.servesAsLeader) {
      const confirmation = this.confirmations?.get(partition)
      const unfit = transactionFailure(request.transactionalId, partition, valid.bytes, confirmation, context.version)
      if (unfit !== undefined) return failed(index, unfit)
    }
    const hasEntry = this.#claimProducerEntry(entry, partition, batchProducerId(valid.bytes))
    return hasEntry ? this.#append(entry, partition, valid) : failed(index, tooManyProducers)
  }

  get #refusedBatches(): RefusedBatches {
    return RefusedBatches.of(this.context.connection.state, this.services.replicas.absentPartitions)
  }

  /** The name or the id of the topic, as the client has sent it. */
  #nameOf({ topicData }: Entry): string {
    return usesTopicIds(this.context.version) ? topicData.topicId : topicData.name
  }

  #claimProducerEntry(entry: Entry, { servesAsLeader, log, partition }: Partition, producerId: number): boolean {
    if (producerId < 0 || !servesAsLeader || log.producers.get(producerId) !== undefined) return true
    const { identity, clientId } = this.context
    const awaited = this.#refusedBatches.awaitedOf(this.#nameOf(entry), partition, producerId)
    if (awaited !== undefined) log.producers.awaitFirst(producerId, awaited)
    return this.services.producerEntries.add({ address: identity.address, clientId, principal: identity.principal })
  }

  /** The answer counts only if the records become safe. */
  #append(entry: Entry, partition: Partition, valid: ValidBatch): PartitionAnswer {
    const { context } = this
    const { index } = entry.data
    const { acks } = this.request
    const result = partition.appendAsLeader(valid.bytes, {
      origin: "client",
      requiredAcks: acks,
      nowMs: context.nowMs,
      release: !valid.rebuilt && context.frame.isReusable ? this.#lease.take() : undefined,
    })
    if (!result.ok) {
      const answer = failed(index, { errorCode: result.error as ErrorCode, errorMessage: result.message })
      return withLeaderIfMoved(answer, partition, context.version)
    }
    const safeOffset = result.lastOffset + 1
    const isSafe = safeOffset <= (acks === -1 ? partition.highWatermark : partition.locallySafeOffset)
    if (acks === 0 || isSafe) {
      this.#countWrite(partition)
    } else this.#park(entry, partition, safeOffset)
    return {
      index,
      errorCode: Errors.NONE,
      baseOffset: result.baseOffset,
      logAppendTimeMs: result.logAppendTimeMs,
      logStartOffset: partition.logStartOffset,
      recordErrors: none,
    }
  }

  #park(entry: Entry, partition: Partition, safeOffset: number): void {
    const { env, deadlines } = this.services
    const { acks, timeoutMs } = this.request
    const waiters = acks === -1 ? partition.offsets.acknowledged : partition.offsets.safeHere
    this.#open++
    entry.parkedBefore = this.#lastParked
    this.#lastParked = entry
    if (!this.hasDeadline) deadlines.add(this, env.clock.monotonicMs() + timeoutMs)
    entry.parked = waiters.park(safeOffset, (error) => this.#settle(entry, partition, error))
  }

  #settle(entry: Entry, partition: Partition, errorCode: ErrorCode | undefined): void {
    entry.parked = undefined
    if (errorCode === undefined) this.#countWrite(partition)
    else
      this.#refuse(entry, withLeaderIfMoved(failed(entry.data.index, { errorCode }), partition, this.context.version))
    this.#closeOne()
  }

  /** The records may still become safe, as the error code allows. */
  expire(): void {
    for (let entry = this.#lastParked; entry !== undefined; entry = entry.parkedBefore) {
      if (entry.parked === undefined) continue
      entry.parked.cancel()
      entry.parked = undefined
      this.#refuse(entry, failed(entry.data.index, { errorCode: Errors.REQUEST_TIMED_OUT }))
      this.#closeOne()
    }
  }

  #refuse({ answers, slot }: Entry, answer: PartitionAnswer): void {
    answers[slot] = answer
    this.#hasFailure = true
  }

  #closeOne(): void {
    if (--this.#open === 0) defer(this)
  }

  #countWrite({ traffic }: Partition): void {
    traffic.writes++
    traffic.writeMs += this.services.env.clock.monotonicMs() - this.context.beganMs
  }

  runDeferred(): void {
    this.#respond()
  }

  #respond(): void {
    const { services, request, context } = this
    services.deadlines.remove(this)
    try {
      if (this.#hasFailure) context.respond(this.#responseWithFailures())
      else context.respond(request.acks === 0 ? "none" : { responses: this.#responses, nodeEndpoints: none })
    } catch (error) {
      context.fail(error)
    }
  }

  #responseWithFailures(): ResponseOrEnd<typeof produce> {
    const { services, request, context } = this
    const responses = this.#responses
    const errors: number[] = []
    const leaderIds: number[] = []
    for (const [at, topicData] of request.topicData.entries()) {
      const topic = topicOf(services.image(), topicData, context.version)
      for (const [slot, { index, errorCode, currentLeader }] of responses[at]!.partitionResponses.entries()) {
        if (errorCode === Errors.NONE) continue
        errors.push(errorCode)
        if (currentLeader !== undefined) leaderIds.push(currentLeader.leaderId ?? -1)
        const traffic = topic && services.replicas.partition(topic.name, index)?.traffic
        if (traffic === undefined || errorCode === Errors.NOT_LEADER_OR_FOLLOWER) continue
        traffic.failedWrites++
        traffic.failedBytes += topicData.partitionData[slot]!.records?.length ?? 0
      }
    }
    if (request.acks !== 0)
      return { responses, nodeEndpoints: leaderEndpoints(services.image(), leaderIds, context.listenerName) }
    context.unsentErrors = errors
    return "close"
  }
}

/** The memory of the request. It is released when the logs have copied or dropped all its batches. */
class FrameLease {
  #holders = 1
  /** The cache can keep the lease for a long time, so it must not refer to the rest of the request. */
  readonly #frame: ProduceContext["frame"]

  constructor(context: ProduceContext) {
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
