/**
 * Produces the bytes of a segment's object from its local file, in one pass.
 *
 * It verifies each batch in the memory that is uploaded, because the object becomes the only copy.
 */
import { crc32c } from "../../../core/base/crc32c.js"
import { crc32cReseeded } from "../../../core/base/crc32c-combine.js"
import type { File } from "../../../core/env/env.js"
import type { ObjectSource } from "../../../core/env/objects.js"
import {
  batchBytes,
  batchChecksum,
  batchChecksummedFrom,
  batchHeaderBytes,
  batchLastOffset,
  batchMaxTimestamp,
  isOldFormat,
  magicEndBytes,
} from "../../../core/protocol/batch-header.js"
import { oldChecksummedFrom, oldChecksumOf } from "../../../core/protocol/old-formats.js"
import { headerProblem } from "../segment/batch-scan.js"
import { type Block, blockBytesMax, blockEntryBytes, encodeBlocks } from "./block-index.js"
import type { SegmentToCopy } from "./local-segments.js"
import { encodeTrailer, epochEntryBytes, footerBytes } from "./object-trailer.js"
import { noTrailer, type RemotePartition, type RemoteSegment, type TrailerPlace } from "./remote-segment.js"

/** The local file of a segment is damaged. */
export class DamagedSegmentError extends Error {
  override name = "DamagedSegmentError"
}

/** From this length on, the checksum of a block is derived from that of its batch. */
const derivedBytesMin = 8 * 1024

export class ObjectContent implements ObjectSource {
  readonly bytesMax: number
  /** Set when all batches are read. */
  trailer: TrailerPlace = noTrailer
  readonly #blocks: Block[] = []
  /** Positions are those in the object. */
  #position = 0
  #blockStart = 0
  #blockChecksum = 0
  #readChecksum = 0
  #blockTimestamp = -1
  #nextOffset = 0
  #batch = { end: 0, checkedFrom: 0, isOld: false, expected: 0, checksum: 0 }
  /** What follows the batches and is not read yet. */
  #rest: Buffer | undefined

  constructor(
    private readonly partition: RemotePartition,
    private readonly segment: RemoteSegment,
    private readonly local: SegmentToCopy,
    private readonly file: File,
  ) {
    // Two blocks in a row are larger than `blockBytesMax`.
    const indexBytesMax = (2 * Math.ceil(segment.bytes / blockBytesMax) + 1) * blockEntryBytes
    const knownBytes = local.producers.length + local.aborted.length + segment.epochs.length * epochEntryBytes
    this.bytesMax = segment.bytes + indexBytesMax + knownBytes + footerBytes
  }

  async read(target: Buffer): Promise<number> {
    this.#readChecksum = 0
    const length = Math.min(target.length, this.segment.bytes - this.#position)
    if (length > 0) {
      await this.#fill(target, length, this.#position)
      await this.#check(target.subarray(0, length))
      return length
    }
    this.#rest ??= this.#afterBatches()
    const count = this.#rest.copy(target)
    this.#rest = this.#rest.subarray(count)
    this.#readChecksum = crc32c(target, 0, count)
    return count
  }

  lastChecksum(): number {
    return this.#readChecksum
  }

  /** `checksum`: of the next `length` bytes, with this seed. */
  #sum(checksum: number, length: number, seed: number): void {
    this.#blockChecksum = crc32cReseeded(checksum, length, seed, this.#blockChecksum)
    this.#readChecksum = crc32cReseeded(checksum, length, seed, this.#readChecksum)
  }

  async #fill(target: Buffer, length: number, position: number): Promise<void> {
    const count = await this.file.read(target, 0, length, this.local.position + position)
    if (count < length) throw this.#damaged(position + count, "the file ends")
  }

  async #check(piece: Buffer): Promise<void> {
    const start = this.#position
    /** The bytes of the piece before it are part of a block's checksum. */
    let summed = 0
    const sumUpTo = (end: number): void => {
      this.#sum(crc32c(piece, summed, end, this.#blockChecksum), end - summed, this.#blockChecksum)
      summed = end
    }
    for (let at = 0; at < piece.length;) {
      if (start + at === this.#batch.end) {
        const headerBytes = Math.min(batchHeaderBytes, this.segment.bytes - start - at)
        let [header, headerAt] = [piece, at]
        if (at + headerBytes > piece.length) {
          ;[header, headerAt] = [Buffer.alloc(headerBytes), 0]
          await this.#fill(header, headerBytes, start + at)
        }
        if (start + at + batchBytes(header, headerAt) - this.#blockStart > blockBytesMax) {
          sumUpTo(at)
          this.#endBlock(start + at)
        }
        this.#beginBatch(header, headerAt, start + at)
      }
      const batch = this.#batch
      const end = Math.min(piece.length, batch.end - start)
      const from = Math.max(at, batch.checkedFrom - start)
      const seed = batch.checksum
      if (from < end) batch.checksum = (batch.isOld ? oldChecksumOf : crc32c)(piece, from, end, seed)
      if (end - from >= derivedBytesMin && !batch.isOld) {
        sumUpTo(from)
        this.#sum(batch.checksum, end - from, seed)
        summed = end
      }
      if (start + end === batch.end && batch.checksum !== batch.expected)
        throw this.#damaged(start + at, "the checksum of a batch does not match")
      at = end
    }
    sumUpTo(piece.length)
    this.#position += piece.length
  }

  #beginBatch(bytes: Buffer, at: number, position: number): void {
    const room = this.segment.bytes - position
    const problem = room < magicEndBytes ? "the file ends" : headerProblem(bytes, at, room, this.#nextOffset, false)
    if (problem !== undefined) throw this.#damaged(position, problem)
    this.#nextOffset = batchLastOffset(bytes, at) + 1
    if (this.#nextOffset <= this.segment.startOffset || this.#nextOffset > this.segment.endOffset)
      throw this.#damaged(position, `offset ${this.#nextOffset - 1} does not belong to it`)
    this.#blockTimestamp = Math.max(this.#blockTimestamp, batchMaxTimestamp(bytes, at))
    const isOld = isOldFormat(bytes, at)
    const checkedFrom = position + (isOld ? oldChecksummedFrom : batchChecksummedFrom)
    const end = position + batchBytes(bytes, at)
    this.#batch = { end, checkedFrom, isOld, expected: batchChecksum(bytes, at), checksum: 0 }
  }

  #endBlock(endPosition: number): void {
    if (endPosition === this.#blockStart) return
    const [endOffset, checksum, maxTimestamp] = [this.#nextOffset, this.#blockChecksum, this.#blockTimestamp]
    this.#blocks.push({ endOffset, endPosition, checksum, maxTimestamp })
    this.#blockStart = endPosition
    this.#blockChecksum = 0
    this.#blockTimestamp = -1
  }

  #afterBatches(): Buffer {
    const { partition, segment } = this
    const { producers, aborted, isGapless } = this.local
    if (isGapless && this.#nextOffset !== segment.endOffset)
      throw this.#damaged(this.#position, `records from ${this.#nextOffset} to ${segment.endOffset} are missing`)
    this.#endBlock(this.#position)
    const index = encodeBlocks(segment.startOffset, this.#blocks)
    const trailer = encodeTrailer(partition, segment, { producers, index, aborted })
    this.trailer = {
      trailerPosition: segment.bytes + producers.length,
      trailerBytes: trailer.length,
      trailerChecksum: trailer.readUInt32BE(trailer.length - 4),
    }
    return Buffer.concat([producers, trailer])
  }

  #damaged(position: number, problem: string): DamagedSegmentError {
    return new DamagedSegmentError(`${this.file.path} is damaged at byte ${this.local.position + position}: ${problem}`)
  }
}
