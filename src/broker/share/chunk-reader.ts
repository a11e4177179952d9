/**
 * Reads chunks of records for share partitions, and keeps the last chunk of each one.
 *
 * Members often acquire only a few records at a time. They are then served from memory.
 */
import type { Offset } from "../../core/base/ids.js"
import { MalformedError } from "../../core/base/reader.js"
import { DiskError } from "../../core/env/env.js"
import { type ErrorCode, Errors } from "../../core/protocol/errors.js"
import type { Partition } from "../replication/partition.js"
import { inMemory } from "../replication/replica-copy.js"
import type { ConsumerIsolation } from "../replication/tiered/remote-reads.js"
import { readRemote } from "../requests/remote-fetch.js"
import type { Services } from "../requests/services.js"
import { Chunk, type ChunkBatch, type SearchedBatch } from "./chunk.js"
import { largeDelays } from "./large-delays.js"

/** Of all share partitions of a broker. The oldest chunk is dropped first. */
export const keptChunkBytesMax = 32 << 20

/** The objects of a small chunk need about so much of the heap. */
const heapBytesPerChunk = 2048
const keptChunksMin = 1000

export class ChunkReader {
  readonly #kept = new Map<object, { readonly chunk: Chunk; readonly bytes: number }>()
  #keptBytes = 0
  readonly #keptMax: number

  /** `heapBytes` limits the number of kept chunks. */
  constructor(
    private readonly services: () => Services,
    heapBytes: number = Number.POSITIVE_INFINITY,
  ) {
    this.#keptMax = Math.max(keptChunksMin, heapBytes / heapBytesPerChunk)
  }

  kept(owner: object): Chunk | undefined {
    return this.#kept.get(owner)?.chunk
  }

  /** To be called again when the chunk has grown. */
  keep(owner: object, chunk: Chunk): void {
    this.forget(owner)
    for (const oldest of this.#kept.keys()) {
      if (this.#keptBytes + chunk.heldBytes <= keptChunkBytesMax && this.#kept.size < this.#keptMax) break
      this.forget(oldest)
    }
    this.#kept.set(owner, { chunk, bytes: chunk.heldBytes })
    this.#keptBytes += chunk.heldBytes
  }

  forget(owner: object): void {
    this.#keptBytes -= this.#kept.get(owner)?.bytes ?? 0
    this.#kept.delete(owner)
  }

  async search({ bytes }: Chunk, { start, end, last }: ChunkBatch): Promise<SearchedBatch> {
    const delays = await this.services().largeBatches.check({ check: () => largeDelays(bytes.subarray(start, end)) })
    return { last, delays }
  }

  /** Returns NONE if there is nothing to read now. */
  async read(
    partition: Partition,
    fetchOffset: Offset,
    maxBytes: number,
    isolation: ConsumerIsolation,
  ): Promise<Chunk | ErrorCode> {
    // A worker makes dead letters of a damaged batch, so no bytes are trusted.
    const request = {
      fetchOffset,
      maxBytes,
      minOneMessage: true,
      checksAlways: true,
      currentLeaderEpoch: -1,
      lastFetchedEpoch: -1,
    }
    let read = await partition.read(request, isolation)
    if (read.isRemote === true)
      read = (await readRemote(this.services(), [{ slot: 0, partition, request, frame: read }], isolation))[0]!
    const { records, errorCode } = read
    // The start of the log has moved meanwhile.
    if (records === undefined) return errorCode === Errors.OFFSET_OUT_OF_RANGE ? Errors.NONE : errorCode
    try {
      if (records.bytes === 0) return Errors.NONE
      const aborted = isolation === "read_committed" ? (read.aborted ?? []) : undefined
      return new Chunk(await inMemory(records.payloads, records.bytes), fetchOffset, aborted)
    } catch (error) {
      if (error instanceof MalformedError) return Errors.CORRUPT_MESSAGE
      if (error instanceof DiskError) return Errors.KAFKA_STORAGE_ERROR
      throw error
    } finally {
      records.release()
    }
  }
}
