/**
 * Reads batches and passes them to the program's `eachMessage` or `eachBatch`.
 *
 * Invariant: at most one batch of a partition is processed at a time. The client sends heartbeats by itself.
 * `heartbeat()` shows progress, and throws if the group waits too long.
 */
import type { GroupConsumer } from "../consumer/group/group-consumer.js"
import type { ConsumerRecord } from "../record.js"
import { BrokerError, ClosedError } from "../errors.js"
import type { Handlers } from "../handlers/handlers.js"
import type { Clock } from "../../core/env/env.js"
import { deferred } from "../../core/env/waiting.js"
import { Errors } from "../../core/protocol/errors.js"
import { type AssignedPartition, type AssignedPartitions, isKept } from "./assigned-partitions.js"
import { type Batch, batchOf, payloadOf } from "./batch.js"
import type { consumerEvents } from "./consumer-events.js"
import type { ConsumerRunConfig, EachBatchPayload, TopicPartitionOffsetAndMetadata } from "./consumer-types.js"
import { KafkaJSProtocolError } from "./errors.js"
import type { Events } from "./events.js"
import { clientFailure, type Failure, functionFailure } from "./failures.js"
import { type Logger, logThrown } from "./logger.js"
import { messageOf } from "./messages.js"
import type { OffsetCommits } from "./offset-commits.js"

/** Largest number of messages in a batch. */
const batchMessagesMax = 2_000

export interface BatchProcessingParts {
  readonly core: GroupConsumer
  readonly handlers: Handlers
  readonly config: ConsumerRunConfig
  readonly partitions: AssignedPartitions
  readonly offsets: OffsetCommits
  readonly events: Events<typeof consumerEvents>
  readonly clock: Clock
  readonly logger: Logger
  readonly rebalanceTimeoutMs: number
  /** Aborted when the consumer is stopped. */
  readonly signal: AbortSignal
  /** Called after each poll. `isIdle`: there is no partition to fetch. */
  readonly polled: (isIdle: boolean) => void
  /** Methods of the consumer that are also offered to the program's functions. */
  readonly commitOffsets: (offsets: TopicPartitionOffsetAndMetadata[]) => Promise<void>
  readonly pause: (topic: string, partition: number) => () => void
}

export class BatchProcessing {
  /** Offsets without messages were resolved since the last empty poll. */
  #hasSkipped = false
  /** For each running batch, its first offset and the time of its last progress. */
  readonly #running = new Map<AssignedPartition, { readonly first: bigint; sinceMs: number }>()

  constructor(private readonly parts: BatchProcessingParts) {}

  /** Processes batches until the consumer is stopped or something fails. */
  async run(): Promise<Failure | undefined> {
    const { core, config, partitions, offsets, signal } = this.parts
    const concurrency = Math.max(1, config.partitionsConsumedConcurrently ?? 1)
    const inWork = new Set<Promise<void>>()
    let failure: Failure | undefined
    core.activity.batchesInWork = () =>
      Array.from(this.#running, ([{ topic, partition, resolved = 0n }, { first, sinceMs }]) => ({
        ...{ topic, partition, sinceMs },
        offset: resolved > first ? resolved : first,
      }))
    core.onSkipped = ({ topic, partition }, start) => this.#skipped(topic, partition, start)
    while (!signal.aborted && failure === undefined) {
      if (inWork.size >= concurrency) {
        await Promise.race(inWork)
        continue
      }
      let records: ConsumerRecord[]
      try {
        records = await core.poll({ max: batchMessagesMax, signal, timeout: 500 })
      } catch (error) {
        if (error instanceof ClosedError) break
        failure = clientFailure(error)
        break
      }
      const first = records[0]
      const assigned = first === undefined ? undefined : partitions.get(first.topic, first.partition)
      this.parts.polled(assigned === undefined && partitions.all.every((each) => partitions.isPaused(each)))
      if (assigned === undefined) {
        const isBatchOver = this.#hasSkipped
        this.#hasSkipped = false
        await offsets.commitIfDue(core, partitions.all, isBatchOver)
        continue
      }
      // The next poll must not return this partition before its batch is processed. Without concurrency there is no
      // such poll, and the client can read ahead.
      if (concurrency > 1) core.setPaused(assigned, true)
      // It is set before the program is called, because the program may seek at once.
      const { promise: work, resolve: finished } = deferred()
      assigned.work = work
      inWork.add(work)
      void this.#process(assigned, records)
        .then(
          () => {
            assigned.failures = 0
          },
          (thrown: unknown) => {
            if (thrown instanceof Rebalancing) return
            assigned.failures++
            failure ??= functionFailure(thrown, assigned.failures)
          },
        )
        .then(() => {
          inWork.delete(work)
          finished()
        })
    }
    await Promise.all(inWork)
    return failure
  }

  /**
   * Resolves markers and aborted records that have arrived without a message, because they would count as lag. All
   * earlier messages are resolved: otherwise `#process` has moved the position back to them.
   */
  #skipped(topic: string, partition: number, start: bigint): void {
    const { core, partitions, events } = this.parts
    const assigned = partitions.get(topic, partition)
    if (assigned === undefined || assigned.work !== undefined) return
    const end = core.position(topic, partition)!
    assigned.resolved = end
    assigned.count++
    this.#hasSkipped = true
    const payload = payloadOf(batchOf(assigned, [], { start, end, lag: core.lag(topic, partition) ?? 0 }))
    events.emitSoon("consumer.start_batch_process", payload)
    events.emitSoon("consumer.end_batch_process", { ...payload, duration: 0 })
  }

  async #process(assigned: AssignedPartition, records: readonly ConsumerRecord[]): Promise<void> {
    const { core, partitions, offsets, events, clock } = this.parts
    const { topic, partition } = assigned
    const messages = records.map(messageOf)
    const first = records[0]!.offset
    const last = records.at(-1)!.offset
    // The log was truncated, and these messages replace some that were resolved.
    if (assigned.resolved !== undefined && assigned.resolved > first) assigned.resolved = first
    const next = () => (assigned.resolved !== undefined && assigned.resolved > first ? assigned.resolved : first)
    const readTo = core.position(topic, partition) ?? 0n
    const end = readTo > last ? readTo : last + 1n
    const batch = batchOf(assigned, messages, { start: first, end, lag: core.lag(topic, partition) ?? 0 })
    const payload = payloadOf(batch)
    const startMs = clock.monotonicMs()
    this.#running.set(assigned, { first, sinceMs: startMs })
    try {
      events.emit("consumer.start_batch_process", payload)
      await this.#callProgram(assigned, batch)
      const duration = Math.round(clock.monotonicMs() - startMs)
      // As in kafkajs, a batch that a rebalance has cut short has no end. Programs take its lag for theirs.
      if (isKept(core, assigned) || next() > last) events.emit("consumer.end_batch_process", { ...payload, duration })
    } finally {
      this.#running.delete(assigned)
      core.keepAlive()
      // Messages that were not resolved are read again: here, or by the next member that has the partition.
      const isCurrent = isKept(core, assigned) && partitions.get(topic, partition) === assigned && !assigned.isStale
      const position = isCurrent ? core.position(topic, partition) : undefined
      // The log was truncated during this batch, and reading continues at its new end.
      if (position !== undefined && position <= last) assigned.resolved = position
      else if (isCurrent && next() <= last) core.seek(topic, partition, next())
      else if (position !== undefined && position < end) assigned.resolved = position
      if (isCurrent) await offsets.commitIfDue(core, partitions.all, true)
      assigned.work = undefined
      if (partitions.get(topic, partition) === assigned) {
        assigned.isStale = false
        if (isKept(core, assigned) && !partitions.isPaused(assigned)) core.setPaused(assigned, false)
      }
    }
  }

  async #callProgram(assigned: AssignedPartition, batch: Batch): Promise<void> {
    const { core, config, partitions, offsets, rebalanceTimeoutMs, signal, commitOffsets } = this.parts
    const { topic, partition } = assigned
    const { eachBatch, eachMessage, eachBatchAutoResolve = true } = config
    const pause = () => this.parts.pause(topic, partition)
    const { first } = this.#running.get(assigned)!
    const lastMessage = batch.messages.at(-1)!.offset
    // The last message also resolves the markers and aborted records after it, which would otherwise count as lag.
    const resolve = (offset: string): void => {
      if (assigned.isStale) return
      const before = assigned.resolved !== undefined && assigned.resolved > first ? assigned.resolved : first
      assigned.resolved = BigInt(String(offset) === lastMessage ? batch.lastOffset() : offset) + 1n
      // As in kafkajs, an offset counts with all before it. One that leads back must be committed too.
      assigned.count = Math.max(1, assigned.count + Number(assigned.resolved - before))
    }
    const running = this.#running.get(assigned)!
    const progressed = (): void => {
      running.sinceMs = this.parts.clock.monotonicMs()
    }
    const heartbeat = async () => {
      progressed()
      await core.turn.pause(running.sinceMs)
      core.turn.handOut()
      // Other members wait for this partition. A message that takes too long is given up and read again by the next
      // member.
      if (core.awaitedForMs(topic, partition) > rebalanceTimeoutMs / 2) throw new Rebalancing(topic, partition)
    }
    const call = async <Payload>(run: (payload: Payload) => unknown, offset: string | null, payload: Payload) => {
      try {
        await this.parts.handlers.call(run, payload)
      } catch (thrown) {
        const what = `${eachBatch === undefined ? "eachMessage" : "eachBatch"} has failed`
        if (!(thrown instanceof Rebalancing)) logThrown(this.parts.logger, what, thrown, { topic, partition, offset })
        throw thrown
      }
    }
    if (eachBatch !== undefined) {
      /** The program reports its progress, so it can leave the batch without repeating messages. */
      let resolvesOffsets = !eachBatchAutoResolve
      /** The program may have left the batch early. Resolving the rest would skip these messages. */
      let isToldToEnd = false
      const tellToEnd = (shouldEnd: boolean): boolean => {
        isToldToEnd ||= shouldEnd
        return shouldEnd
      }
      await call<EachBatchPayload>(eachBatch, batch.firstOffset(), {
        ...{ batch, heartbeat, pause },
        resolveOffset: (offset) => {
          progressed()
          resolvesOffsets = true
          resolve(offset)
        },
        commitOffsetsIfNecessary: (given) =>
          given === undefined
            ? offsets.commitIfDue(core, partitions.all)
            : commitOffsets(
                given.topics.flatMap((each) => each.partitions.map((one) => ({ topic: each.topic, ...one }))),
              ),
        uncommittedOffsets: () => partitions.uncommitted(),
        isRunning: () => !tellToEnd(signal.aborted),
        isStale: () => assigned.isStale || tellToEnd(resolvesOffsets && (signal.aborted || !isKept(core, assigned))),
      })
      if (eachBatchAutoResolve && !isToldToEnd) resolve(batch.lastOffset())
    } else if (eachMessage !== undefined)
      for (const message of batch.messages) {
        const turned = core.turn.pause(running.sinceMs)
        if (turned !== undefined) await turned
        if (this.#isOver(assigned)) break
        await call(eachMessage, message.offset, { topic, partition, message, heartbeat, pause })
        progressed()
        resolve(message.offset)
        if (offsets.commitsWithinBatches) await offsets.commitIfDue(core, partitions.all)
      }
  }

  /** The rest of the batch must not be processed. */
  #isOver(assigned: AssignedPartition): boolean {
    const { core, partitions, signal } = this.parts
    return !isKept(core, assigned) || assigned.isStale || signal.aborted || partitions.isPaused(assigned)
  }
}

/** Thrown by `heartbeat()`. The program's function should let it pass. */
class Rebalancing extends KafkaJSProtocolError {
  constructor(topic: string, partition: number) {
    super(new BrokerError(Errors.REBALANCE_IN_PROGRESS, `${topic}-${partition}`))
  }
}
