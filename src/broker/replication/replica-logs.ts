/**
 * Creates, sets aside and deletes the logs of this broker's replicas, in the order of the metadata changes.
 *
 * Each step reads the newest metadata image again, because it may have changed meanwhile. A log is deleted only if the
 * metadata says that its topic was deleted or its replica was moved to another broker, or if it is an unfinished copy
 * that this process has begun.
 */
import { topicPartitionName, type BrokerId, type Uuid, zeroUuid } from "../../core/base/ids.js"
import type { LogConfig } from "../../core/config/log-config.js"
import { DiskError, type Env } from "../../core/env/env.js"
import type { PartitionImage, TopicImage } from "../metadata/image.js"
import { RareWarning } from "../../core/observe/rare-warning.js"
import { type Reason, reasons } from "../storage/deletion/deletion-reasons.js"
import { FolderTakenError } from "../storage/directory/folder-holders.js"
import { parseFolderName } from "../storage/directory/folder-names.js"
import type { Log } from "../storage/log/log.js"
import { isFuturePath } from "../storage/directory/log-directory.js"
import type { LogManager } from "../storage/log-manager.js"
import type { DirectoryMoves } from "./directory-moves.js"

/**
 * Logs that are deleted at the same time. Each waits for checkpoints of its directory that no longer name it, and logs
 * that wait together share these checkpoints.
 */
export const concurrentDeletionsMax = 256

export interface ReplicaLogsOptions {
  readonly env: Env
  readonly nodeId: BrokerId
  readonly logs: LogManager
  readonly configOf: (topic: string) => LogConfig
  /** The partition in the newest image. Undefined: there is no topic with this id. */
  readonly stateOf: (topic: string, topicId: Uuid, index: number) => PartitionImage | undefined
  readonly onBroken: (error: unknown) => void
}

/**
 * The log for a replica. "none": the replica must not have one. "later": it cannot be created now, because the disk is
 * full or a directory has just failed.
 */
export type FoundLog = Log | "none" | "later"

export class ReplicaLogs {
  /** The last piece of queued work on the disk. */
  #work: Promise<void> = Promise.resolve()
  #stopped = false
  readonly #notCreated: RareWarning
  /** The logs that this process has created. */
  readonly #created = new WeakSet<Log>()

  constructor(
    private readonly options: ReplicaLogsOptions,
    private readonly moves: DirectoryMoves,
  ) {
    this.#notCreated = new RareWarning(options.env, "a log could not be created", "error")
  }

  /** Resolves when all work that was requested so far is done. */
  get done(): Promise<void> {
    return this.#work
  }

  enqueue(task: () => Promise<void>): void {
    this.#work = this.#work.then(async () => {
      if (this.#stopped) return
      try {
        await task()
      } catch (error) {
        this.options.onBroken(error)
      }
    })
  }

  /** Skips all queued work. Resolves when the current piece has ended. */
  stop(): Promise<void> {
    this.#stopped = true
    return this.#work
  }

  /** The log of a replica that this broker has by `state`: the existing one, or a new one. */
  async findOrMake(topic: TopicImage, index: number, state: PartitionImage): Promise<FoundLog> {
    const { nodeId, logs, configOf } = this.options
    if (logs.directories.every(({ failureReason }) => failureReason !== undefined)) return "later"
    try {
      let log = await logs.claim(topic.name, index, topic.topicId)
      if (log !== undefined && this.isDamaged(log) && !this.isCountedOn(state) && this.isKeptByOthers(state)) {
        if (!(await this.setAsideDamaged(log))) return "later"
        log = undefined
      }
      if (log !== undefined && this.isOutdated(log, state)) {
        if (!(await this.#dropOutdated(log))) return "later"
        log = undefined
      }
      // An empty log must not replace one that the metadata relies on (KIP-966).
      if (log === undefined && this.isCountedOn(state) && this.#liesInFailedDirectory(state)) return "none"
      if (log === undefined) {
        log = await logs.create(topic.name, index, {
          topicId: topic.topicId,
          config: configOf(topic.name),
          neverInSync: !this.#isInSync(state),
          needsRoom: state.addingReplicas.includes(nodeId),
          ...wantedDirectory(state, nodeId),
        })
        this.#created.add(log)
      }
      if (log.topicId === zeroUuid) await logs.assignTopicId(log, topic.topicId)
      await this.#dropForeignFuture(log)
      return log
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      if (error instanceof FolderTakenError) this.enqueue(() => this.#setAsideUnknown(error.holder))
      this.#notCreated.log({
        partition: topicPartitionName(topic.name, index),
        error: error.message,
      })
      return "later"
    }
  }

  /**
   * Whether a new replica must start without the log that it already has. The log may be from an earlier assignment or
   * another leader, and this leader may have removed tombstones and markers that it lacks. Without a leader it stays,
   * because it may be the only copy.
   */
  isOutdated(log: Log, state: PartitionImage): boolean {
    const { nodeId, configOf } = this.options
    const isNew = log.neverInSync || state.addingReplicas.includes(nodeId)
    if (!isNew || state.leader === -1 || this.isCountedOn(state)) return false
    return log.offlineReason === undefined && log.logEndOffset > 0 && configOf(log.topic).cleanupPolicy.compact
  }

  /**
   * Deletes an unfinished copy of this process, because each change of the leader would leave one. Any other log keeps
   * its files: it may be complete, and the leader may have failed since the metadata was written. False: the disk has
   * failed.
   */
  async #dropOutdated(log: Log): Promise<boolean> {
    const { env, logs } = this.options
    await this.moves.cancel(log.topic, log.partition)
    // A move to another directory may have replaced the log just before its cancellation.
    const current = logs.get(log.topic, log.partition) ?? log
    const future = logs.getFuture(log.topic, log.partition)
    if (future !== undefined) await this.delete(future, reasons.otherCopy(current))
    const isUnfinished = current.neverInSync && this.#created.has(current)
    if (!(await this.#retire(current, isUnfinished ? reasons.unfinishedCopy(current) : undefined))) return false
    env.log.log("info", "a new replica starts again, because its old log may lack deletions", { log: log.name })
    return true
  }

  /** Deletes the log if there is a reason, and sets it aside otherwise. False: the disk has failed. */
  async #retire(log: Log, reason?: Reason): Promise<boolean> {
    const { logs } = this.options
    const directory = logs.directoryOf(log)
    try {
      await (reason === undefined ? logs.setAside(log) : logs.delete(log, reason))
      return true
    } catch (error) {
      directory.reportFailure(error)
      return false
    }
  }

  /** A log of a topic that no longer exists gives up its folder, as it does for a new topic with exactly its name. */
  async #setAsideUnknown(folder: string): Promise<void> {
    const { logs, stateOf } = this.options
    const { topic, partition } = parseFolderName(folder)!
    const log = logs.get(topic, partition)
    if (log === undefined || stateOf(topic, log.topicId, partition) !== undefined) return
    // Without an id, it may belong to a topic that has not claimed it yet.
    if (log.topicId === zeroUuid && log.logEndOffset > 0) return
    await this.#retire(log)
  }

  /** Applies the metadata of the partition to its log. */
  follow(log: Log, state: PartitionImage): void {
    if ((log.neverInSync || log.isIncomplete) && this.#isInSync(state)) void this.options.logs.cameIntoSync(log)
  }

  /**
   * If the partition has no leader, the last in-sync replica may have lost its disk, so it does not count as in sync.
   */
  #isInSync({ leader, isr }: PartitionImage): boolean {
    return leader !== -1 && isr.includes(this.options.nodeId)
  }

  /** The log is offline or incomplete, but its directory is online. */
  isDamaged(log: Log): boolean {
    const isFaulty = log.offlineReason !== undefined || log.isIncomplete
    return isFaulty && this.options.logs.directoryOf(log).failureReason === undefined
  }

  /** Other replicas have all committed records. */
  isKeptByOthers({ isr }: PartitionImage): boolean {
    return isr.some((brokerId) => brokerId !== this.options.nodeId)
  }

  /**
   * Whether the metadata relies on this replica. An empty log in its place would count as having all committed records,
   * or the most of them.
   */
  isCountedOn({ leader, isr, elr, lastKnownElr }: PartitionImage): boolean {
    const { nodeId } = this.options
    return leader === nodeId || [isr, elr, lastKnownElr].some((members) => members.includes(nodeId))
  }

  #liesInFailedDirectory(state: PartitionImage): boolean {
    const { directoryId } = wantedDirectory(state, this.options.nodeId)
    return directoryId !== undefined && this.options.logs.failedDirectoryIds().includes(directoryId)
  }

  /**
   * A copy that belongs to an earlier topic with this name must never be served. If the topic is the same, the move
   * truncates the copy.
   */
  async #dropForeignFuture(log: Log): Promise<void> {
    const future = this.options.logs.getFuture(log.topic, log.partition)
    if (future !== undefined && future.topicId !== log.topicId) await this.delete(future, reasons.otherCopy(log))
  }

  /** The files are kept for an investigation, under a name that is not served. */
  async setAsideDamaged(log: Log): Promise<boolean> {
    const { env } = this.options
    if (!(await this.#retire(log))) return false
    env.log.log("warn", "a damaged replica starts again from its leader", { log: log.name, reason: log.offlineReason })
    return true
  }

  async delete(log: Log, reason: Reason): Promise<void> {
    const { env, logs } = this.options
    try {
      await logs.delete(log, reason)
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      env.log.log("error", "a log could not be deleted", { log: log.name, error: error.message })
    }
  }

  /** Deletes all logs of the topic that exist now, whether or not they were served. */
  async deleteTopic({ name, topicId, partitions }: TopicImage): Promise<void> {
    const { logs } = this.options
    await Promise.all(partitions.map((_, index) => this.moves.ended(name, index)))
    const doomed = partitions.flatMap((_, index) => logs.copies(name, index).filter((log) => log.topicId === topicId))
    await inParallel(doomed, (log) => this.delete(log, reasons.topicDeleted(new Set([topicId]))))
  }

  /**
   * The metadata says that this broker has no replica any more. If this has changed by now, the log is kept and served
   * again.
   */
  async deleteReplica(topic: string, topicId: Uuid, index: number): Promise<void> {
    const { logs } = this.options
    await this.moves.cancel(topic, index)
    for (const log of logs.copies(topic, index))
      if (log.topicId === topicId && !this.#belongsHere(log)) await this.delete(log, this.#reassigned(log))
  }

  #reassigned({ topic, topicId, partition }: Log): Reason {
    return reasons.reassigned(this.options.nodeId, this.options.stateOf(topic, topicId, partition)?.replicas ?? [])
  }

  #belongsHere({ topic, topicId, partition }: Log): boolean {
    return this.options.stateOf(topic, topicId, partition)?.replicas.includes(this.options.nodeId) === true
  }

  /**
   * Handles logs that the metadata does not assign to this broker. Logs of topics in `removedTopicIds`, and of
   * partitions that moved to other brokers, are deleted. All others are unknown, so they are kept and reported. A log
   * that no checkpoint of its directory named may have been brought from another broker by hand, as the only copy. So
   * it is set aside instead of deleted.
   * `isKnown`: a topic with this name and id exists.
   */
  clearStrays(removedTopicIds: ReadonlySet<Uuid>, isKnown: (log: Log) => boolean): void {
    const { env, logs, nodeId } = this.options
    const isOurs = ({ topic, topicId, partition }: Log) =>
      this.options.stateOf(topic, topicId, partition)?.replicas.includes(nodeId) !== false
    const isRemoved = (log: Log) => (isKnown(log) ? !isOurs(log) : removedTopicIds.has(log.topicId))
    const removed: Log[] = []
    for (const log of [...logs.logs(), ...logs.futureLogs(), ...logs.namesakes()]) {
      if (log.topicId === zeroUuid) continue
      if (isRemoved(log)) removed.push(log)
      if (isRemoved(log) || isKnown(log)) continue
      env.log.log("warn", "a log belongs to no topic in the metadata, and is kept", {
        path: log.path,
        topicId: log.topicId,
      })
    }
    // Meanwhile the replica may be assigned to this broker again, or another change may have removed the log.
    const isHere = (log: Log) => logs.copies(log.topic, log.partition).includes(log)
    const reasonOf = (log: Log): Reason =>
      isKnown(log) ? this.#reassigned(log) : reasons.topicDeleted(removedTopicIds)
    const remove = async (log: Log): Promise<void> => {
      if (!isRemoved(log) || !isHere(log)) return
      const directory = logs.directoryOf(log)
      const isBrought = isKnown(log) && log.logEndOffset > 0 && !directory.recoveryPoints.has(log.name)
      if (!isBrought || isFuturePath(log.path)) return this.delete(log, reasonOf(log))
      await this.#retire(log)
    }
    if (removed.length > 0) this.enqueue(() => inParallel(removed, remove))
  }
}

function wantedDirectory(state: PartitionImage, nodeId: BrokerId): { directoryId?: Uuid } {
  const directoryId = state.directories[state.replicas.indexOf(nodeId)]
  return directoryId === undefined || directoryId === zeroUuid ? {} : { directoryId }
}

export async function inParallel<T>(
  items: readonly T[],
  task: (item: T) => Promise<void>,
  atOnceMax = concurrentDeletionsMax,
): Promise<void> {
  let next = 0
  const lane = async () => {
    while (next < items.length) await task(items[next++]!)
  }
  await Promise.all(Array.from({ length: Math.min(atOnceMax, items.length) }, lane))
}
