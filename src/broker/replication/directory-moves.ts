/**
 * Moves replicas to other log directories of this broker (KIP-113).
 *
 * A move copies the log, stops appends for a moment, and then swaps the logs. There is always at least one complete
 * copy, and the original is served until the swap.
 *
 * Appends of producers are delayed meanwhile, not refused. After a refusal, a later batch of a pipeline could be stored
 * before an earlier one.
 */
import { resolve } from "node:path"
import { invariant } from "../../core/base/assert.js"
import { topicPartitionName, zeroUuid } from "../../core/base/ids.js"
import { DiskError, type Env } from "../../core/env/env.js"
import { Errors, type ErrorCode } from "../../core/protocol/errors.js"
import { reasons } from "../storage/deletion/deletion-reasons.js"
import { isShortened } from "../storage/directory/folder-names.js"
import type { Log } from "../storage/log/log.js"
import type { LogDirectory } from "../storage/directory/log-directory.js"
import type { LogManager } from "../storage/log-manager.js"
import type { Partition } from "./partition.js"
import { copyLog } from "./replica-copy.js"

interface Move {
  readonly target: LogDirectory
  cancelled: boolean
  done: Promise<void>
}

export interface DirectoryMovesOptions {
  readonly env: Env
  readonly logs: LogManager
  readonly partition: (topic: string, index: number) => Partition | undefined
  /** Why this broker does not have the partition. */
  readonly absenceOf: (topic: string, index: number) => ErrorCode
  /** The replica is in another directory now. */
  readonly moved: (partition: Partition) => void
  readonly deleteLog: (log: Log) => Promise<void>
  /** Runs work on the disk after all earlier work. */
  readonly enqueue: (task: () => Promise<void>) => void
  readonly onBroken: (error: unknown) => void
}

export class DirectoryMoves {
  readonly #moving = new Map<string, Move>()
  readonly #held = new Set<Partition>()
  #stopped = false

  constructor(private readonly options: DirectoryMovesOptions) {}

  /**
   * Resolves when a moving replica accepts appends again. Undefined, which is nearly always the case: none refuses
   * them.
   */
  get appendsHeld(): Promise<void> | undefined {
    for (const partition of this.#held) return partition.appendsResumed
    return undefined
  }

  /** Resolves when this partition has no move in progress. */
  async ended(topic: string, index: number): Promise<void> {
    await this.#moving.get(topicPartitionName(topic, index))?.done
  }

  /** Ends the move of a replica and keeps the original. Returns the directory it was moving to. */
  async cancel(topic: string, index: number): Promise<string | undefined> {
    const move = this.#moving.get(topicPartitionName(topic, index))
    if (move === undefined) return undefined
    move.cancelled = true
    await move.done
    return move.target.path
  }

  /**
   * Starts to move a replica to another directory of this broker (KIP-113). The move continues after this resolves.
   * Another directory changes the destination, and the current directory of the replica ends the move.
   */
  async begin(topic: string, index: number, path: string): Promise<ErrorCode> {
    const { logs } = this.options
    // After a crash, a copy with a shortened name would not be found as this replica.
    if (isShortened(topic, index, "future")) return Errors.INVALID_TOPIC_EXCEPTION
    const target = logs.directories.find((directory) => resolve(directory.path) === resolve(path))
    if (target === undefined) return Errors.LOG_DIR_NOT_FOUND
    if (target.failureReason !== undefined) return Errors.KAFKA_STORAGE_ERROR
    if (logs.cordonedDirectories().includes(target)) return Errors.INVALID_REPLICA_ASSIGNMENT
    for (let other = this.#moving.get(topicPartitionName(topic, index)); other !== undefined;) {
      if (other.target === target) return Errors.NONE
      other.cancelled = true
      await other.done
      other = this.#moving.get(topicPartitionName(topic, index))
    }
    const partition = this.options.partition(topic, index)
    if (partition === undefined) {
      logs.preferDirectory(topic, index, target)
      return this.options.absenceOf(topic, index)
    }
    if (partition.log.offlineReason !== undefined) return Errors.KAFKA_STORAGE_ERROR
    if (logs.directoryOf(partition.log) === target) return Errors.NONE
    const { topicId } = partition
    const made = logs.create(
      topic,
      index,
      {
        topicId,
        config: partition.log.config,
        directoryId: target.directoryId,
        neverInSync: partition.log.neverInSync,
      },
      "future",
    )
    this.#beginMove(partition, made, target)
    return made.then(
      () => Errors.NONE,
      (error: unknown) => {
        if (error instanceof DiskError) return Errors.KAFKA_STORAGE_ERROR
        throw error
      },
    )
  }

  #beginMove(partition: Partition, made: Log | Promise<Log>, target: LogDirectory): void {
    const move: Move = { target, cancelled: false, done: Promise.resolve() }
    this.#moving.set(partition.name, move)
    move.done = this.#move(partition, made, move).then(
      () => {
        this.#moving.delete(partition.name)
      },
      (error: unknown) => this.options.onBroken(error),
    )
  }

  async #move(partition: Partition, made: Log | Promise<Log>, move: Move): Promise<void> {
    const { env } = this.options
    const isGone = () => this.options.partition(partition.topic, partition.partition) !== partition
    const isStopped = () => this.#stopped || move.cancelled || isGone()
    let future: Log | undefined
    partition.isMoving = true
    try {
      future = await made
      // An interrupted copy begins again. A power cut can have emptied one of its segments, which looks like a gap of
      // compaction, and the original can have lost records that the copy has.
      if (future.logEndOffset > 0) await future.truncateFullyAndStartAt(0, reasons.otherCopy(partition.log))
      let complete = await copyLog(partition.log, future, env, isStopped)
      // Copies the records that have arrived meanwhile, so that appends are stopped only for a short time.
      complete &&= await copyLog(partition.log, future, env, isStopped)
      if (complete && !isStopped()) {
        partition.holdAppends()
        this.#held.add(partition)
        const { log } = partition
        if ((await copyLog(log, future, env, isStopped)) && (await future.flush()) && !isStopped()) {
          invariant(future.logEndOffset === log.logEndOffset, "a complete copy must end where the original does")
          await this.#swap(partition, future)
          return
        }
      }
      // If the broker stops, the copy is kept, so that the move begins again after the next start.
      if (!this.#stopped) await this.#dropFuture(partition, future)
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      env.log.log("error", "a replica could not be moved", { partition: partition.name, error: error.message })
      if (future !== undefined && !this.#stopped) await this.#dropFuture(partition, future)
    } finally {
      partition.isMoving = false
      this.#held.delete(partition)
      partition.resumeAppends()
    }
  }

  async #swap(partition: Partition, future: Log): Promise<void> {
    const { env, logs } = this.options
    future.config = partition.log.config
    const { directoryId } = logs.directoryOf(partition.log)
    // The report does not wait for the deletion of the original, which a failing disk can delay for long.
    await logs.replaceWithFuture(partition.topic, partition.partition, (log) => {
      partition.replaceLog(log)
      partition.formerDirectories = [...new Set(partition.formerDirectories).add(directoryId)]
      this.options.moved(partition)
    })
    env.log.log("info", "a replica has moved to another directory", {
      partition: partition.name,
      path: partition.log.path,
    })
  }

  async #dropFuture({ topic, partition }: Partition, future: Log): Promise<void> {
    if (this.options.logs.getFuture(topic, partition) === future) await this.options.deleteLog(future)
  }

  /** Repeats a move that was interrupted by a stop. */
  resume(): void {
    const { logs } = this.options
    for (const future of [...logs.futureLogs()]) {
      const partition = this.options.partition(future.topic, future.partition)
      if (partition === undefined || this.#moving.has(partition.name)) continue
      if (future.topicId === partition.topicId) this.#beginMove(partition, future, logs.directoryOf(future))
      // The creation of the copy was interrupted: it is empty, and the original is served.
      else if (future.topicId === zeroUuid) this.options.enqueue(() => this.options.deleteLog(future))
      else this.options.enqueue(() => logs.setAside(future))
    }
  }

  async stop(): Promise<void> {
    this.#stopped = true
    await Promise.all([...this.#moving.values()].map(({ done }) => done))
  }
}
