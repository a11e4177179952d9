/** Gives a replica without a leader the log that the object store has. Errors: BackupError, those of the store. */
import type { Offset } from "../../core/base/ids.js"
import { partitionMirror } from "../metadata/mirrors.js"
import {
  batchBaseOffset,
  batchLastOffset,
  setBatchBaseOffset,
  setBatchLeaderEpoch,
} from "../../core/protocol/batch-header.js"
import { batchesIn } from "../../core/protocol/record-batch.js"
import { checkFetchedRecords } from "../replication/fetched-records.js"
import type { Partition } from "../replication/partition.js"
import { markerBatch } from "../replication/partition-transactions.js"
import { reasons } from "../storage/deletion/deletion-reasons.js"
import type { BackupContext } from "./context.js"
import { BackupError, type Chunk } from "./manifest.js"
import { epochBefore } from "../storage/tiered/segment-history.js"
import type { StoredLog } from "./stored-log.js"
import { isAboutObject } from "../replication/tiered/tier-context.js"

export class LogLoader {
  /** What was given up. */
  readonly notes: string[] = []
  readonly #leaderEpoch: number

  constructor(
    private readonly context: BackupContext,
    private readonly partition: Partition,
    private readonly acceptsMissing: boolean,
  ) {
    this.#leaderEpoch = partition.leaderEpoch
  }

  /** A replica that has the beginning of the stored log keeps it, so an interrupted call continues. */
  async load(stored: StoredLog): Promise<void> {
    const { log } = this.partition
    const logStartOffset = Math.max(stored.logStartOffset, Math.min(log.logStartOffset, stored.endOffset))
    const isBeginning =
      log.logEndOffset >= stored.fromOffset &&
      log.logEndOffset <= stored.endOffset &&
      log.latestEpoch === epochBefore(stored.epochs, log.logEndOffset)
    if (!isBeginning) await this.#restart(stored)
    for (const chunk of stored.chunks) {
      if (chunk.endOffset <= log.logEndOffset) continue
      const batches = await this.#batchesFrom(chunk, log.logEndOffset)
      if (batches instanceof Error) await this.#skip(chunk, batches)
      else await this.#append(batches)
    }
    this.#check(true)
    log.updateHighWatermark(log.logEndOffset)
    if (logStartOffset <= log.logStartOffset) return
    log.maybeIncrementLogStartOffset(logStartOffset, reasons.recover(this.partition.state))
    this.#check(await this.context.replicas.checkpointLogStartOffset(this.partition))
  }

  async #restart({ logStartOffset, fromOffset: offset, epochs, producers, chunks: [first] }: StoredLog): Promise<void> {
    const { partition } = this
    // The start of a log can be inside a batch.
    const found = first && (await this.#batchesFrom(first, offset))
    const batches = found instanceof Error ? undefined : found
    const baseOffset = batches?.length ? Math.min(offset, batchBaseOffset(batches)) : offset
    const remote = {
      logStartOffset,
      offset,
      epochs: epochs.filter(({ startOffset }) => startOffset < offset),
      producers,
    }
    const reason = reasons.recover(partition.state)
    this.#check(
      await partition.truncate(this.#leaderEpoch, (log) =>
        logStartOffset < offset
          ? log.restartAfterRemote(remote, reason)
          : log.truncateFullyAndStartAt(baseOffset, reason),
      ),
    )
    if (batches !== undefined) await this.#append(batches)
  }

  /** The chunk may have had the markers of open transactions, so a later marker must not commit these. */
  async #skip({ startOffset, endOffset }: Chunk, damage: Error): Promise<void> {
    const { log } = this.partition
    await this.abortOpenTransactions(log.latestEpoch, endOffset - log.logEndOffset)
    this.notes.push(`offsets ${startOffset} to ${endOffset - 1} are lost: ${damage.message}`)
  }

  /** Returns the damage if the operator accepts it. */
  async #batchesFrom(chunk: Chunk, offset: Offset): Promise<Buffer | Error> {
    const bytes = await this.context.store.readChunk(chunk).catch((error: Error) => {
      if (this.acceptsMissing && isAboutObject(error)) return error
      throw error
    })
    if (bytes instanceof Error) return bytes
    for (const { start } of batchesIn(bytes)) if (batchLastOffset(bytes, start) >= offset) return bytes.subarray(start)
    return Buffer.alloc(0)
  }

  async #append(batches: Buffer): Promise<void> {
    const { partition } = this
    const { log } = partition
    const { env, replicas } = this.context
    if (batches.length === 0) return
    const currentLeaderEpoch = this.#leaderEpoch
    const checked = checkFetchedRecords(batches, {
      fetchOffset: log.logEndOffset,
      lastEpoch: log.latestEpoch,
      currentLeaderEpoch,
    })
    if (!checked.ok) throw new BackupError(`the backup does not continue the log: ${checked.problem}`)
    if (checked.hasGaps && !partition.acceptsGaps)
      this.#check(await partition.allowGaps(() => replicas.checkpointLogStartOffset(partition)))
    const result = partition.appendAsFollower(batches, { nowMs: env.clock.wallMs(), currentLeaderEpoch })
    if (!result.ok) throw new BackupError(result.message)
    const { logEndOffset } = log
    this.#check((await log.flush()) && log.logEndOffset === logEndOffset)
  }

  /**
   * Aborts the open transactions. Their coordinators may have written the markers to the lost
   * log, and would not write them again. A mirror gets the markers from its source.
   */
  async abortOpenTransactions(leaderEpoch = this.#leaderEpoch, offsetsMax = Infinity): Promise<void> {
    const { env, image } = this.context
    const { log, topicId, partition } = this.partition
    if ((partitionMirror(image(), topicId, partition)?.state ?? "STOPPED") !== "STOPPED") return
    const open = [...log.producers.entries()].filter(({ currentTxnFirstOffset }) => currentTxnFirstOffset >= 0)
    const markers = open.slice(0, offsetsMax).map((producer, at) => {
      const marker = markerBatch({ ...producer, isCommit: false, transactionVersion: 0 }, env.clock.wallMs())
      setBatchBaseOffset(marker, 0, log.logEndOffset + at)
      setBatchLeaderEpoch(marker, 0, leaderEpoch)
      return marker
    })
    await this.#append(Buffer.concat(markers))
    if (markers.length > 0) this.notes.push(`transactions whose end is not in the store are aborted: ${markers.length}`)
  }

  #check(isWritten: boolean): void {
    if (this.partition.leaderEpoch !== this.#leaderEpoch) throw new BackupError("its leader has changed meanwhile")
    if (!isWritten) throw new BackupError("the disk of its replica is full or has failed")
  }
}
