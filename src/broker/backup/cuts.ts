/**
 * Notes the ends of the logs that this broker leads, so that a backup is a state in which the cluster could have been.
 *
 * All brokers finish a stage before the next one begins. A log is cut before the logs to which its records refer: no
 * group is ahead of its topic, and no record lacks its schema. Meanwhile the transaction coordinators do not act on new
 * decisions. So each committed transaction has all its records, and no other one has a marker.
 */
import type { Offset, Uuid } from "../../core/base/ids.js"
import { remoteLogMetadataTopic } from "../coordinator/tiered/segment-records.js"
import { transactionStateTopic } from "../coordinator/transaction/transaction-coordinator.js"
import type { Timer } from "../../core/env/env.js"
import { Errors } from "../../core/protocol/errors.js"
import type { RequestOf, ResponseInputOf } from "../../core/protocol/message.js"
import type { cutLogs } from "../../core/protocol/messages/store-backup.js"
import type { Partition } from "../replication/partition.js"
import type { Log } from "../storage/log/log.js"
import type { BackupContext } from "./context.js"
import { BackupError, type Cut, logKey } from "./manifest.js"

export const stages = { begin: 0, transactions: 1, groups: 2, queues: 3, records: 4, last: 5 } as const

/** Longest delay of a transaction by one attempt. */
const holdMsMax = 1000
/** Cuts are forgotten after this time without a request. */
const idleMsMax = 600_000

export interface NotedEnd {
  readonly partition: Partition
  readonly log: Log
  readonly leaderEpoch: number
  readonly truncations: number
  readonly logStartOffset: Offset
  readonly endOffset: Offset
}

/** Whether the replica still has the records that were committed at the cut. It need not lead any more. */
export const isUnchanged = ({ partition, log, truncations }: NotedEnd): boolean =>
  !partition.isStopped && partition.log === log && log.local.truncations === truncations

export class Cuts {
  readonly #stageOf: ReadonlyMap<string, number>
  readonly #ends = new Map<string, NotedEnd>()
  #attempt: Uuid | undefined
  #hold: { readonly timer: Timer; readonly release: () => boolean } | undefined
  #expiry: Timer | undefined

  /** `holdTransactions`: see `Shards.hold`. */
  constructor(
    private readonly context: BackupContext,
    private readonly holdTransactions: () => () => boolean,
  ) {
    this.#stageOf = new Map([
      [transactionStateTopic, stages.transactions],
      ["__consumer_offsets", stages.groups],
      ["__idempotency_keys", stages.groups],
      ["__share_group_state", stages.queues],
      [context.schemasTopic, stages.last],
      [remoteLogMetadataTopic, stages.last],
    ])
  }

  /** Errors: BackupError. */
  async take({ attempt, stage }: RequestOf<typeof cutLogs>): Promise<ResponseInputOf<typeof cutLogs>> {
    const { env, replicas } = this.context
    if (stage === stages.begin) {
      this.end()
      this.#attempt = attempt
    }
    const ends = this.of(attempt)
    if (stage === stages.transactions)
      this.#hold ??= { release: this.holdTransactions(), timer: env.timers.after(holdMsMax, () => this.#release()) }
    for (const partition of replicas.partitions())
      if ((this.#stageOf.get(partition.topic) ?? stages.records) === stage) this.#note(partition)
    if (stage !== stages.last) return { cuts: [] }
    const wasHeld = this.#release()
    const cuts: Cut[] = []
    for (const end of [...ends.values()]) {
      await env.longWork.step()
      const cut = this.#describe(end)
      if (cut !== undefined) cuts.push(cut)
    }
    return { wasHeld, cuts }
  }

  /** By `logKey`. Errors: BackupError. */
  of(attempt: Uuid): ReadonlyMap<string, NotedEnd> {
    if (attempt !== this.#attempt) throw new BackupError("it has restarted, or another broker makes a backup")
    this.#expiry?.cancel()
    this.#expiry = this.context.env.timers.after(idleMsMax, () => this.end())
    return this.#ends
  }

  #note(partition: Partition): void {
    const { log, leaderEpoch, logStartOffset, highWatermark: endOffset } = partition
    // The high watermark of a new leader can be below acknowledged records.
    if (partition.checkLeader(-1) !== Errors.NONE || endOffset < partition.leadership!.epochStartOffset) return
    // A record after the cut must not remove an earlier one with its key.
    log.compaction.endOffsetMax = endOffset
    const { truncations } = log.local
    this.#ends.set(logKey(partition), { partition, log, leaderEpoch, truncations, logStartOffset, endOffset })
  }

  #describe(end: NotedEnd): Cut | undefined {
    const { partition, log, leaderEpoch, logStartOffset, endOffset } = end
    const fromOffset = this.#tieredEnd(end)
    if (fromOffset === undefined || !isUnchanged(end) || log.logStartOffset !== logStartOffset) return undefined
    const cleanedBelow = log.config.cleanupPolicy.compact ? Math.max(0, log.firstDirtyOffset) : log.firstDirtyOffset
    const epochs = log.epochs.entries.filter(({ startOffset }) => startOffset < endOffset)
    const { topicId } = partition
    return {
      topicId,
      partition: partition.partition,
      leaderEpoch,
      logStartOffset,
      fromOffset,
      endOffset,
      cleanedBelow,
      epochs,
    }
  }

  /** A restored log continues at the end of a remote segment, because the object has the producers at this offset. */
  #tieredEnd({ partition, log, endOffset }: NotedEnd): Offset | undefined {
    let end = log.localStartOffset
    if (log.config.remoteStorage || end > log.logStartOffset) {
      const replica = this.context.tiering.replicaOf(partition)
      if (!replica.isInformedLeader && end > log.logStartOffset) return undefined
      for (const { segment, to } of replica.lineage.chain(log, end, replica.isTrusted))
        if (to === segment.endOffset && to <= endOffset) end = to
    }
    return end <= endOffset ? end : undefined
  }

  #release(): boolean {
    const hold = this.#hold
    this.#hold = undefined
    hold?.timer.cancel()
    return hold?.release() ?? false
  }

  end(): void {
    this.#release()
    this.#expiry?.cancel()
    for (const { log } of this.#ends.values()) log.compaction.endOffsetMax = Number.POSITIVE_INFINITY
    this.#ends.clear()
    this.#attempt = undefined
  }
}
