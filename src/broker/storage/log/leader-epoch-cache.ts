/**
 * The first offset of each leader epoch in the log of one partition.
 *
 * Contains only epochs between the start and the end of the log. Epochs and offsets both strictly increase. This module
 * only keeps them in memory; the log writes them to `leader-epoch-checkpoint`. Source: KIP-101, KIP-279; Kafka's
 * LeaderEpochFileCache.
 */
import { invariant } from "../../../core/base/assert.js"

export interface EpochEntry {
  readonly epoch: number
  readonly startOffset: number
}

export interface EpochEndOffset {
  readonly leaderEpoch: number
  /** Exclusive end of the epoch. -1: the log does not know the epoch. */
  readonly endOffset: number
}

export const undefinedEpochEndOffset: EpochEndOffset = { leaderEpoch: -1, endOffset: -1 }

export class LeaderEpochCache {
  #entries: EpochEntry[]
  /** The entries have changed since the file was written. The log resets this when it writes the file. */
  dirty = false

  /** `entries` may come from a file or a peer. One that contradicts a later one is dropped. */
  constructor(entries: readonly EpochEntry[] = []) {
    this.#entries = []
    for (const { epoch, startOffset } of entries) this.assign(epoch, Math.max(0, startOffset))
    this.dirty = false
  }

  get entries(): readonly EpochEntry[] {
    return this.#entries
  }

  get latestEpoch(): number {
    return this.#entries.at(-1)?.epoch ?? -1
  }

  /** Where the latest epoch begins. -1: there is none. */
  get latestStartOffset(): number {
    return this.#entries.at(-1)?.startOffset ?? -1
  }

  /** Checks the order of the entry in this slot and the one before it. */
  #check(slot: number): void {
    if (slot < 1 || slot >= this.#entries.length) return
    const before = this.#entries[slot - 1]!
    const entry = this.#entries[slot]!
    invariant(before.epoch < entry.epoch, "the leader epochs of a log must increase")
    invariant(before.startOffset < entry.startOffset, "a later leader epoch must begin at a later offset")
  }

  /**
   * Stores that `epoch` starts at `startOffset`. Removes entries with a later start or a higher epoch: their records
   * were truncated.
   */
  assign(epoch: number, startOffset: number): void {
    if (epoch < 0) return
    const latest = this.#entries.at(-1)
    if (latest !== undefined && latest.epoch === epoch && startOffset >= latest.startOffset) return
    while (this.#entries.length > 0) {
      const last = this.#entries.at(-1)!
      if (last.epoch < epoch && last.startOffset < startOffset) break
      this.#entries.pop()
    }
    this.#entries.push({ epoch, startOffset })
    this.dirty = true
    this.#check(this.#entries.length - 1)
  }

  /** The leader epoch of the record at `offset`. -1: unknown. */
  epochAt(offset: number): number {
    for (let slot = this.#entries.length - 1; slot >= 0; slot--) {
      const entry = this.#entries[slot]!
      if (entry.startOffset <= offset) return entry.epoch
    }
    return -1
  }

  /**
   * Where `epoch` ended in this log. A follower whose last records are of this epoch truncates its log there. For an
   * epoch that this log skipped, returns the next lower epoch and its end (KIP-279).
   */
  endOffsetFor(epoch: number, logEndOffset: number): EpochEndOffset {
    if (epoch < 0) return undefinedEpochEndOffset
    if (epoch === this.latestEpoch) return { leaderEpoch: epoch, endOffset: logEndOffset }
    const slot = this.#entries.findIndex((entry) => entry.epoch > epoch)
    if (slot === -1) return undefinedEpochEndOffset
    const floor = this.#entries[slot - 1]
    return { leaderEpoch: floor?.epoch ?? epoch, endOffset: this.#entries[slot]!.startOffset }
  }

  /** The log now ends at `endOffset`: removes epochs that began there or later. */
  truncateFromEnd(endOffset: number): void {
    while (this.#entries.length > 0 && this.#entries.at(-1)!.startOffset >= endOffset) {
      this.#entries.pop()
      this.dirty = true
    }
  }

  /** The log now starts at `startOffset`: the epoch of that offset stays and starts there. */
  truncateFromStart(startOffset: number): void {
    let floor = -1
    while (floor + 1 < this.#entries.length && this.#entries[floor + 1]!.startOffset <= startOffset) floor++
    const holder = this.#entries[floor]
    if (holder === undefined || holder.startOffset === startOffset) {
      if (floor > 0) {
        this.#entries = this.#entries.slice(floor)
        this.dirty = true
      }
      return
    }
    this.#entries = [{ epoch: holder.epoch, startOffset }, ...this.#entries.slice(floor + 1)]
    this.dirty = true
    this.#check(1)
  }

  clear(): void {
    if (this.#entries.length > 0) this.dirty = true
    this.#entries = []
  }

  /** Restores what `entries` returned earlier. */
  restore(entries: readonly EpochEntry[]): void {
    this.#entries = [...entries]
    this.dirty = true
    for (let slot = 1; slot < entries.length; slot++) this.#check(slot)
  }
}
