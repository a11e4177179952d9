/**
 * Limits the memory for the writes that wait for the disk, in all stores of a thread.
 *
 * From half of the limit on, the largest buffers are written, one at a time. lmdb needs less time for each entry of a
 * large buffer, because more of them share a page.
 */
import type { StreamsError } from "../errors.js"
import { DraftBuffer, draftPageBytes } from "./draft-buffer.js"
import { emptyBytes, MemoryStore } from "./memory-store.js"
import type { Page } from "./page.js"

export class WriteBuffers {
  readonly stores = new Set<{ readonly savableBytes: number; save(): void }>()
  readonly #sparePages: Page[] = []
  #bytes = 0
  /** The part of `#bytes` that is being written. */
  #writingBytes = 0
  #writes = 0
  #last = Promise.resolve()

  constructor(
    private readonly bytesMax: number,
    private readonly failed: (error: StreamsError) => void,
  ) {}

  get #isFull(): boolean {
    return this.#bytes - this.#writingBytes >= this.bytesMax / 2
  }

  /** The buffers can be written as soon as they are committed. */
  get needsCommit(): boolean {
    return this.#isFull && this.#writes === 0
  }

  get backlog(): Promise<void> | undefined {
    return this.#bytes >= this.bytesMax && this.#writes > 0 ? this.#last : undefined
  }

  /** Resolves when the writes that have started are finished. */
  get written(): Promise<void> {
    return this.#last
  }

  newBuffer(isDraft = false): MemoryStore {
    const resized = (growth: number): void => {
      this.#bytes += growth
    }
    return isDraft ? new DraftBuffer(resized, this.#sparePages) : new MemoryStore(resized)
  }

  /** Keeps the pages of a written buffer for the next ones, up to a quarter of the limit. */
  reuse(buffer: DraftBuffer): void {
    buffer.release(this.bytesMax / 4 / draftPageBytes)
  }

  dropSparePages(): void {
    this.#sparePages.length = 0
  }

  /** Call it when stores have new committed entries. */
  saveIfFull(): void {
    if (!this.needsCommit) return
    for (const store of [...this.stores].sort((a, b) => b.savableBytes - a.savableBytes))
      if (this.#writingBytes < this.bytesMax / 8) store.save()
  }

  /** Runs `write` after the earlier ones. It rejects with StreamsError. The result does not reject. */
  write(buffer: MemoryStore, write: () => Promise<void>): Promise<void> {
    const bytes = buffer.bytes - emptyBytes
    this.#writingBytes += bytes
    this.#writes++
    this.#last = this.#last
      .then(write)
      .catch(this.failed)
      .then(() => {
        // A read can change the size of a draft buffer.
        this.#bytes -= buffer.bytes - emptyBytes
        this.#writingBytes -= bytes
        this.#writes--
        this.saveIfFull()
      })
    return this.#last
  }
}
