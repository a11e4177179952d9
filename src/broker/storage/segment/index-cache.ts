/**
 * Decides which parts of indexes stay in memory: those used most recently, up to a budget.
 *
 * The parts are the pages of all indexes, and the rest of the indexes of sealed segments. An active segment always
 * keeps that rest: its newest entries, and the last entry of each page.
 */
import { Segment } from "./segment.js"

export interface CachedPage {
  readonly bytes: Buffer
  readonly number: number
  /** The pages of its index that are in memory. */
  readonly pages: Map<number, CachedPage>
}

/** With the default `index.interval.bytes`, a page describes at least 2 MiB of records. */
export const indexPageEntries = 512
/** The objects around the bytes of a part. */
const overheadBytes = 512

export class IndexCache {
  readonly #parts = new Map<Segment | CachedPage, number>()
  #bytes = 0

  constructor(
    readonly budgetBytes: number,
    readonly pageEntries = indexPageEntries,
  ) {}

  get bytes(): number {
    return this.#bytes
  }

  /** The segment's indexes were used. */
  touch(segment: Segment): void {
    // Files that are being renamed cannot be read again by their name.
    if (!segment.sealed || !segment.indexesDurable || segment.nameSuffix !== "") return
    const { offsetIndex, timeIndex, aborted } = segment
    const abortedBytes = typeof aborted === "object" ? aborted.bytes : 0
    this.#use(segment, (offsetIndex?.entries.memoryBytes ?? 0) + (timeIndex?.entries.memoryBytes ?? 0) + abortedBytes)
  }

  touchPage(page: CachedPage): void {
    this.#use(page, page.bytes.length)
  }

  /** For a segment that was deleted, or is written to again. */
  forget(part: Segment | CachedPage): void {
    this.#bytes -= this.#parts.get(part) ?? 0
    this.#parts.delete(part)
  }

  #use(part: Segment | CachedPage, bytes: number): void {
    this.forget(part)
    this.#parts.set(part, bytes + overheadBytes)
    this.#bytes += bytes + overheadBytes
    if (this.#bytes <= this.budgetBytes) return
    for (const oldest of this.#parts.keys()) {
      if (this.#bytes <= this.budgetBytes || oldest === part) return
      this.forget(oldest)
      if (oldest instanceof Segment) unload(oldest)
      else oldest.pages.delete(oldest.number)
    }
  }
}

function unload(segment: Segment): void {
  segment.offsetIndex = undefined
  segment.timeIndex = undefined
  if (typeof segment.aborted === "object" && segment.aborted.isPersisted) segment.aborted = "in file"
}
