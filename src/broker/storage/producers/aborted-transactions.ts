/**
 * Finds the aborted transactions with records in a range of a log, for consumers of committed records.
 *
 * The indexes of full segments are read from their files when they are needed. An invalid file is built again from the
 * records.
 */
import type { LogCommon } from "../log/log-common.js"
import { loadProducers, snapshotOffsets } from "./producer-snapshots.js"
import { floorSegment, type Segment } from "../segment/segment.js"
import { persistAborted } from "../segment/segment-files.js"
import { type AbortedTransaction, readTransactionIndex } from "./transaction-index.js"

export class AbortedTransactions {
  constructor(private readonly common: LogCommon) {}

  /** Returns them at once if the indexes are in memory. */
  in(from: number, to: number): readonly AbortedTransaction[] | Promise<readonly AbortedTransaction[]> {
    const found: AbortedTransaction[] = []
    const { segments } = this.common
    for (let slot = Math.max(0, floorSegment(segments, from)); slot < segments.length; slot++) {
      const { aborted } = segments[slot]!
      if (aborted === "in file") return this.#load(segments[slot]!).then(() => this.in(from, to))
      if (aborted?.collect(from, to, found) === true) break
    }
    return found
  }

  /** The entries of a segment whose markers are at `offset` or later, in the format of the file. */
  async encodedIn(segment: Segment, offset: number): Promise<Buffer> {
    while (segment.aborted === "in file") await this.#load(segment)
    return Buffer.from(segment.aborted?.encoded(segment.aborted.firstWithMarkerFrom(offset)) ?? [])
  }

  async #load(segment: Segment): Promise<void> {
    const { home, path, name, segments } = this.common
    const index = await readTransactionIndex(home.env.disk, path, segment)
    if (segment.aborted !== "in file") return
    if (index !== undefined) {
      segment.aborted = index
      home.indexCache.touch(segment)
      return
    }
    home.env.log.log("warn", "rebuilding the index of aborted transactions of a segment", {
      log: name,
      segment: segment.baseOffset,
    })
    const slot = segments.indexOf(segment)
    const snapshots = snapshotOffsets(await home.env.disk.list(path)).filter((offset) => offset <= segment.baseOffset)
    const endOffset = segments[slot + 1]?.baseOffset ?? this.common.writtenOffset
    await loadProducers(home.env, path, snapshots, endOffset, segments.slice(0, slot + 1), (each, use) =>
      this.common.withFile(each, use),
    )
    if (typeof segment.aborted === "object") await persistAborted(home.env.disk, path, segment, segment.aborted)
  }
}
