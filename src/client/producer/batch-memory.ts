/**
 * Gives the batches of a producer their memory, within `bufferBytes`.
 *
 * A batch begins small and doubles its memory as it fills. So large batches are possible in any number of partitions.
 */
import type { ProducerBatch } from "./producer-batch.js"

const firstBytesMin = 512
/** Number of unused buffers of the usual size that are kept. */
const spareBatchesMax = 64

const roundedUp = (bytes: number): number => 2 ** Math.ceil(Math.log2(Math.max(firstBytesMin, bytes)))

export class BatchMemory {
  usedBytes = 0
  readonly #spare: Buffer[] = []

  constructor(private readonly limits: { readonly bufferBytes: number; readonly batchBytes: number }) {}

  /**
   * Memory for a new batch with a record of `neededBytes`, which may exceed `bytesMax`. While there is plenty, it has
   * room for `expectedBytes`, which saves copies. Undefined: the record must wait.
   */
  forNewBatch(neededBytes: number, expectedBytes: number, bytesMax: number): Buffer | undefined {
    const { bufferBytes } = this.limits
    const hasPlenty = this.usedBytes + expectedBytes <= bufferBytes / 2
    const wantedBytes = roundedUp(Math.max(neededBytes, hasPlenty ? expectedBytes : 0))
    const bytes = Math.max(neededBytes, Math.min(wantedBytes, bytesMax))
    return this.usedBytes > 0 && this.usedBytes + bytes > bufferBytes ? undefined : this.#take(bytes)
  }

  /** Gives an open batch room for `neededBytes` in total. False: the record must wait. */
  grow(batch: ProducerBatch, neededBytes: number, bytesMax: number): boolean {
    const { memory } = batch
    const bytes = Math.min(roundedUp(neededBytes), bytesMax)
    if (this.usedBytes + bytes - memory.length > this.limits.bufferBytes) return false
    batch.moveTo(this.#take(bytes))
    this.give(memory)
    return true
  }

  give(memory: Buffer): void {
    this.usedBytes -= memory.length
    if (memory.length === this.limits.batchBytes && this.#spare.length < spareBatchesMax) this.#spare.push(memory)
  }

  #take(bytes: number): Buffer {
    this.usedBytes += bytes
    return (bytes === this.limits.batchBytes ? this.#spare.pop() : undefined) ?? Buffer.allocUnsafe(bytes)
  }
}
