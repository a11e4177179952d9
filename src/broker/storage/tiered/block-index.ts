/**
 * The index of a segment's object, with one entry for each block.
 *
 * A block is a run of whole batches, and the unit of checksums. A chunk is a run of whole blocks, and the unit of
 * downloads. So every read begins and ends between two batches, and each byte is verified before a consumer gets it.
 */
import { crc32c } from "../../../core/base/crc32c.js"
import type { Offset } from "../../../core/base/ids.js"
import { setInt64 } from "../../../core/protocol/batch-header.js"

/** Only a block with one batch is larger. */
export const blockBytesMax = 64 * 1024
/** Only a chunk with one block is larger. */
export const chunkBytesMax = 8 * 1024 * 1024
/** End offset minus the segment's start offset, end position, CRC-32C, and largest timestamp. */
export const blockEntryBytes = 20

export interface Block {
  readonly endOffset: Offset
  readonly endPosition: number
  readonly checksum: number
  readonly maxTimestamp: number
}

/** Numbers of blocks. `to` is exclusive. */
export interface BlockRange {
  readonly from: number
  readonly to: number
}

export function encodeBlocks(startOffset: Offset, blocks: readonly Block[]): Buffer {
  const bytes = Buffer.alloc(blocks.length * blockEntryBytes)
  for (const [slot, block] of blocks.entries()) {
    const at = slot * blockEntryBytes
    bytes.writeUInt32BE(block.endOffset - startOffset, at)
    bytes.writeUInt32BE(block.endPosition, at + 4)
    bytes.writeUInt32BE(block.checksum, at + 8)
    setInt64(bytes, at + 12, block.maxTimestamp)
  }
  return bytes
}

export class BlockIndex {
  readonly count: number
  readonly chunks: readonly BlockRange[]

  constructor(
    private readonly startOffset: Offset,
    private readonly bytes: Buffer,
  ) {
    this.count = bytes.length / blockEntryBytes
    const chunks: BlockRange[] = []
    for (let from = 0, to = 0; from < this.count; from = to) {
      to++
      while (to < this.count && this.size({ from, to: to + 1 }) <= chunkBytesMax) to++
      chunks.push({ from, to })
    }
    this.chunks = chunks
  }

  /** No earlier block has this offset or a later one. */
  offset(block: number): Offset {
    return this.startOffset + (block === 0 ? 0 : this.bytes.readUInt32BE((block - 1) * blockEntryBytes))
  }

  position(block: number): number {
    return block === 0 ? 0 : this.bytes.readUInt32BE((block - 1) * blockEntryBytes + 4)
  }

  size({ from, to }: BlockRange): number {
    return this.position(to) - this.position(from)
  }

  maxTimestamp(block: number): number {
    return Number(this.bytes.readBigInt64BE(block * blockEntryBytes + 12))
  }

  /** The first block with this offset or a later one. `count`: there is none. */
  blockOf(offset: Offset): number {
    let [low, high] = [0, this.count]
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.offset(middle + 1) <= offset) low = middle + 1
      else high = middle
    }
    return low
  }

  /** Whether `bytes` are those of the blocks. */
  matches({ from, to }: BlockRange, bytes: Buffer): boolean {
    const start = this.position(from)
    for (let block = from; block < to; block++) {
      const checksum = crc32c(bytes, this.position(block) - start, this.position(block + 1) - start)
      if (checksum !== this.bytes.readUInt32BE(block * blockEntryBytes + 8)) return false
    }
    return true
  }
}
