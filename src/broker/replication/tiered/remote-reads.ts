/**
 * Serves consumers from the remote segments of a replica: records, their aborted transactions, and searches by time.
 *
 * Records that cannot be read cause an error, never an empty result or "out of range", so no consumer skips them.
 */
import type { Offset } from "../../../core/base/ids.js"
import { type ErrorCode, Errors } from "../../../core/protocol/errors.js"
import { UnreadableBlock } from "../../storage/files/resource-errors.js"
import type { Batches } from "../../storage/tiered/object-reader.js"
import type { RemoteObject } from "../../storage/tiered/remote-segment.js"
import type { TimestampedOffset } from "../../storage/segment/timestamp-search.js"
import type { AbortedTransaction } from "../../storage/producers/transaction-index.js"
import { failedRead, type PartitionRead, type ReadRequest, readRecords } from "../partition-reads.js"
import type { Piece } from "./lineage.js"
import { isAboutObject, MetadataError, MissingSegmentError, type TierContext } from "./tier-context.js"
import type { TieredReplica } from "./tiered-replica.js"
import { skipDeleted } from "./tiered-retention.js"

export type ConsumerIsolation = "read_uncommitted" | "read_committed"

/** Clients repeat a failed fetch at once. */
const failurePauseMs = 100

/** The records were deleted, or replaced by a truncation, during the read. */
class LogChanged extends Error {}

export class RemoteReads {
  constructor(private readonly context: TierContext) {}

  /**
   * Completes `frame`, the result of a read whose records are remote. It stays without records while the quota is used
   * up or the list of segments is not available. Errors: OFFSET_OUT_OF_RANGE, UNKNOWN_SERVER_ERROR.
   */
  async read(
    replica: TieredReplica,
    request: ReadRequest,
    isolation: ConsumerIsolation,
    frame: PartitionRead,
    waitMs: number,
  ): Promise<PartitionRead> {
    const { context } = this
    const { fetchQuota } = context.options
    if (fetchQuota.waitMs() > 0) await context.pause(Math.min(waitMs, fetchQuota.waitMs()))
    if (fetchQuota.waitMs() > 0) return frame
    try {
      const read = await this.#unchanged(replica, () => this.#read(replica, request, isolation, frame), release)
      fetchQuota.take(read.records?.bytes ?? 0)
      context.counts.readBytes += read.records?.bytes ?? 0
      replica.problems.delete("read")
      return read
    } catch (error) {
      if (request.fetchOffset < replica.log.logStartOffset) return failedRead(Errors.OFFSET_OUT_OF_RANGE)
      if (error instanceof LogChanged) return frame
      context.failed(replica, error instanceof MetadataError ? "metadata" : "read", error)
      await context.pause(Math.min(waitMs / 2, failurePauseMs))
      return error instanceof MetadataError ? frame : failedRead(Errors.UNKNOWN_SERVER_ERROR)
    }
  }

  async #read(
    replica: TieredReplica,
    request: ReadRequest,
    isolation: ConsumerIsolation,
    frame: PartitionRead,
  ): Promise<PartitionRead> {
    const { context } = this
    const { maxBytes, minOneMessage } = request
    // A segment of a log with gaps may have no batch from the offset on.
    for (let offset = request.fetchOffset; offset < frame.readableOffset;) {
      if (offset >= replica.log.localStartOffset)
        return readRecords(replica.partition, { ...request, fetchOffset: offset }, isolation)
      let end = offset
      const records = await this.#fromAny(replica, offset, (object, { to }): Promise<Batches | undefined> => {
        end = to
        const wanted = { offset, maxOffset: Math.min(to, frame.readableOffset), maxBytes, minOneMessage }
        return context.options.reader.read(object, wanted, this.#objectsFrom(replica, to))
      })
      if (records === undefined) offset = end
      else if (isolation !== "read_committed") return { ...frame, records }
      else
        try {
          return { ...frame, records, aborted: await this.#aborted(replica, offset, records.nextOffset) }
        } catch (error) {
          records.release()
          throw error
        }
    }
    return frame
  }

  /** The aborted transactions with records in `[from, to)`. Their markers may be in any later segment. */
  async #aborted(replica: TieredReplica, from: Offset, to: Offset): Promise<AbortedTransaction[]> {
    const { log } = replica
    const found: AbortedTransaction[] = []
    for (let offset = from; ;) {
      if (offset >= log.localStartOffset) {
        const local = await log.abortedTransactions(offset, to)
        if (offset >= log.localStartOffset) return [...found, ...local]
        continue
      }
      const [known] = replica.piecesAt(offset)
      if (known?.segment.hasAborted === false) {
        offset = replica.unmarkedEnd(offset)
        continue
      }
      const { piece, aborted } = await this.#fromAny(replica, offset, async (object, each) => ({
        piece: each,
        aborted: (await this.context.options.reader.trailer(object)).aborted,
      }))
      const collected: AbortedTransaction[] = []
      const isComplete = aborted.collect(offset, to, collected)
      for (const transaction of collected) if (transaction.lastOffset < piece.to) found.push(transaction)
      // Markers after the end of the piece belong to another log.
      if (isComplete && piece.to === piece.segment.endOffset) return found
      offset = piece.to
    }
  }

  /** Like that of the log, with the remote records. Errors: OFFSET_NOT_AVAILABLE, UNKNOWN_SERVER_ERROR. */
  async offsetForTimestamp(
    replica: TieredReplica,
    timestamp: number,
  ): Promise<TimestampedOffset | ErrorCode | undefined> {
    const { log } = replica
    const search = async () => {
      for (let offset = log.logStartOffset; ; offset = Math.max(offset, log.logStartOffset)) {
        if (offset >= log.localStartOffset) {
          const local = await log.offsetForTimestamp(timestamp)
          if (Math.max(offset, log.logStartOffset) >= log.localStartOffset) return local
          continue
        }
        const [known] = replica.piecesAt(offset)
        if (known !== undefined && known.segment.maxTimestamp < timestamp) {
          offset = known.to
          continue
        }
        const found = await this.#fromAny(replica, offset, async (object, { from, to }) => {
          const record = await this.context.options.reader.findTimestamp(object, timestamp, from, to)
          offset = to
          return record
        })
        if (found !== undefined) return found
      }
    }
    try {
      return await this.#unchanged(replica, search, () => {})
    } catch (error) {
      if (error instanceof LogChanged) return Errors.OFFSET_NOT_AVAILABLE
      if (error instanceof UnreadableBlock) return Errors.KAFKA_STORAGE_ERROR
      this.context.failed(replica, error instanceof MetadataError ? "metadata" : "read", error)
      return error instanceof MetadataError ? Errors.OFFSET_NOT_AVAILABLE : Errors.UNKNOWN_SERVER_ERROR
    }
  }

  async #unchanged<T>(
    { partition, log }: TieredReplica,
    read: () => Promise<T>,
    drop: (result: T) => void,
  ): Promise<T> {
    const { truncations } = log.local
    const result = await read()
    if (partition.log === log && log.local.truncations === truncations) return result
    drop(result)
    throw new LogChanged()
  }

  /** Uses a segment with the offset, and the next one if its object is missing or damaged. */
  async #fromAny<T>(
    replica: TieredReplica,
    offset: Offset,
    use: (object: RemoteObject, piece: Piece) => Promise<T>,
  ): Promise<T> {
    const { context } = this
    if (replica.piecesAt(offset).length === 0) {
      await context.options.lists.sync(replica)
      skipDeleted(replica)
    }
    if (offset < replica.log.logStartOffset) throw new LogChanged()
    let failure: unknown
    for (const piece of replica.piecesAt(offset))
      try {
        const { segment } = piece
        return await context.using(replica, segment.segmentId, () => use(context.objectOf(replica, segment), piece))
      } catch (error) {
        if (!isAboutObject(error)) throw error
        failure ??= error
      }
    throw failure ?? new MissingSegmentError(offset)
  }

  *#objectsFrom(replica: TieredReplica, offset: Offset): Generator<RemoteObject> {
    for (const { segment, from } of replica.lineage.chain(replica.log, offset, replica.isTrusted)) {
      if (from >= replica.log.localStartOffset) return
      yield this.context.objectOf(replica, segment)
    }
  }
}

const release = ({ records }: PartitionRead): void => records?.release()
