/**
 * The partitions that are assigned to a consumer, and which of their records are processed.
 *
 * Invariant: `toCommit` never returns an offset after a record that the program is still processing.
 */
import type { Env } from "../../../core/env/env.js"
import { within } from "../../../core/env/waiting.js"
import type { FinishedRecords, OffsetRange, Position } from "../../positions/position.js"
import type { TopicPartition } from "../record-reader.js"
import type { TopicLife } from "../../positions/topic-life.js"
import { noteIn, withoutNote } from "../../positions/commit-notes.js"
import { finishedText, isFinishedText } from "../../positions/finished-records.js"
import { FormerOffsets } from "./former-offsets.js"
import { partitionKey } from "./membership.js"
import type { OffsetToCommit } from "./offsets.js"
import type { RecordWork } from "./record-work.js"

export interface Assigned extends TopicPartition {
  readonly position: Position
  /** The committed offset. -1: none, as far as it is known. */
  committed: number
  /** The metadata of that commit if it lists finished records, otherwise empty. */
  committedFinished: string
  /** That commit only marks where the group has begun. */
  isStartMark?: boolean
  /** The commit must be repeated with a note, because the topic may grow before it gets another record. */
  lacksNote?: boolean
  /** What the database of the handler has stored. Commits pass it on to the next member. */
  stored?: string | undefined
  /** The next commit is needed even at the same offset, because `stored` has changed. */
  hasMovedBack?: boolean
  /** Offset of the first record that was returned to the program and is not committed. Undefined: there is none. */
  uncommittedFrom?: number | undefined
}

/** A position that must be committed at once. Until then, the next member might start at a later end. */
export interface Start {
  readonly assigned: Assigned
  readonly offset: number
  isUncommitted(): boolean
}

export class Processed {
  readonly #assigned = new Map<string, Assigned>()
  /** The partitions that have a `pendingFrom`. */
  #pending: Position[] = []
  readonly #waiting = new Set<() => void>()
  /** The current `run`, which knows its unfinished records. `ConsumerRun` adds them. */
  work: RecordWork | undefined
  /** Records count as processed when the transaction that contains their results is committed. */
  isTransactional = false
  /** False if the brokers refuse metadata of this size. */
  commitsFinished = true
  /** Partitions that were given up with records that were returned and not committed. */
  readonly #lost = new Set<string>()
  readonly #former = new FormerOffsets()

  constructor(
    private readonly env: Env,
    private readonly onCommitted: (assigned: Assigned) => void = () => {},
  ) {}

  get partitions(): TopicPartition[] {
    return [...this.#assigned.values()].map(({ topic, partition }) => ({ topic, partition }))
  }

  /** The first partition of the last poll, unless its records are processed. */
  get pending(): Position | undefined {
    return this.#pending[0]
  }

  get all(): Assigned[] {
    return [...this.#assigned.values()]
  }

  of(topic: string, partition: number): Assigned | undefined {
    return this.#assigned.get(partitionKey(topic, partition))
  }

  /** Whether the partition has been assigned to this consumer without interruption. */
  isStill(assigned: Assigned): boolean {
    return this.of(assigned.topic, assigned.partition) === assigned
  }

  /** The topic that an offset of the program belongs to. Undefined: the partition is not assigned. */
  lifeOf(place: TopicPartition, offset: number): TopicLife | undefined {
    const position = this.of(place.topic, place.partition)?.position
    return this.#former.lifeOf(place, offset, position?.offset ?? -1) ?? position?.life
  }

  add(assigned: Assigned): void {
    this.#assigned.set(partitionKey(assigned.topic, assigned.partition), assigned)
  }

  /** Returns false if the partition was revoked in the meantime, also if it was assigned again. */
  remove(assigned: Assigned): boolean {
    this.forgetRecords(assigned.position)
    if (!this.isStill(assigned)) return false
    this.#former.givenUp(assigned.position)
    if (assigned.uncommittedFrom !== undefined) this.#lost.add(partitionKey(assigned.topic, assigned.partition))
    this.#assigned.delete(partitionKey(assigned.topic, assigned.partition))
    return true
  }

  /** Gives up all partitions. A transaction cannot commit the results of their uncommitted records afterwards. */
  clear(): void {
    for (const [key, { uncommittedFrom }] of this.#assigned) if (uncommittedFrom !== undefined) this.#lost.add(key)
    this.#assigned.clear()
  }

  /** The records from this offset up to the position go to the program. */
  taken(position: Position, fromOffset: number): void {
    this.#former.handedOut(position)
    const assigned = this.of(position.topic, position.partition)
    if (assigned !== undefined) assigned.uncommittedFrom ??= Math.max(0, fromOffset)
  }

  /** Like `taken`, for the records of a poll. They are unprocessed until `processed` is called. */
  polled(position: Position, fromOffset: number): void {
    this.taken(position, fromOffset)
    if (position.pendingFrom === undefined) this.#pending.push(position)
    position.pendingFrom = Math.max(0, fromOffset)
  }

  /** The position has been reset. Undefined: the next member can continue at the committed offset. */
  startOf(position: Position): Start | undefined {
    const assigned = this.of(position.topic, position.partition)
    if (assigned === undefined || (assigned.committed >= 0 && position.missingOffset === undefined)) return undefined
    const { committed } = assigned
    const isUncommitted = (): boolean =>
      this.isStill(assigned) &&
      !position.life.isOver &&
      assigned.committed === committed &&
      position.offset !== committed
    return { assigned, offset: this.processedOffset(position), isUncommitted }
  }

  /** The commits of these partitions that must be repeated with a note. */
  withoutNotes(partitions: readonly TopicPartition[]): Start[] {
    return partitions.flatMap(({ topic, partition }) => {
      const assigned = this.of(topic, partition)
      if (assigned?.lacksNote !== true) return []
      const isUncommitted = (): boolean => this.isStill(assigned) && assigned.lacksNote === true
      return { assigned, offset: assigned.committed, isUncommitted }
    })
  }

  /** The starts of these partitions, which have no commit and are read from their beginning. */
  atBeginning(partitions: readonly TopicPartition[]): Start[] {
    return partitions.map(({ topic, partition }) => {
      const assigned = this.of(topic, partition)!
      const isUncommitted = (): boolean =>
        this.isStill(assigned) && !assigned.position.life.isOver && assigned.committed < 0
      return { assigned, offset: 0, isUncommitted }
    })
  }

  /** The program has processed the records of the last poll. */
  processed(): void {
    while (this.#pending.length > 0) this.#pending.pop()!.pendingFrom = undefined
    if (!this.isTransactional) this.endWaits()
  }

  /** This offset of the partition is committed. */
  committed(assigned: Assigned, { offset, metadata }: OffsetToCommit): void {
    assigned.committed = offset
    assigned.committedFinished = isFinishedText(metadata) ? withoutNote(metadata) : ""
    assigned.lacksNote = assigned.hasMovedBack = false
    assigned.isStartMark = noteIn(metadata)?.isStart === true
    if (offset >= assigned.position.offset) assigned.uncommittedFrom = undefined
    else if (assigned.uncommittedFrom !== undefined) assigned.uncommittedFrom = offset
    this.onCommitted(assigned)
  }

  /** Whether a partition was given up after its records were returned and before they were committed. */
  get hasLostUncommitted(): boolean {
    return this.#lost.size > 0
  }

  /** The results of records that were returned and not committed are given up. */
  forgetLost(): void {
    this.#lost.clear()
  }

  /** The records of this partition that were returned no longer matter for commits. */
  forgetRecords(position: Position): void {
    this.work?.forget(position)
    if (position.pendingFrom === undefined) return
    position.pendingFrom = undefined
    this.#pending = this.#pending.filter((each) => each !== position)
    if (this.#pending.length === 0) this.processed()
  }

  /**
   * Resolves when the program has processed its records of these partitions, when `endWaits` is called, or after
   * `withinMs`.
   */
  whenProcessed(positions: readonly Position[], withinMs: number): Promise<void> {
    const isBusy = (position: Position) =>
      position.pendingFrom !== undefined ||
      (this.isTransactional && this.of(position.topic, position.partition)?.uncommittedFrom !== undefined)
    if (!positions.some(isBusy)) return Promise.resolve()
    return within(this.env.timers, withinMs, new Promise<void>((resolve) => this.#waiting.add(resolve)))
  }

  /** Ends all waits of `whenProcessed`. */
  endWaits(): void {
    const waiting = [...this.#waiting]
    this.#waiting.clear()
    for (const end of waiting) end()
  }

  /** Returns the offsets and finished records that are not committed yet, for partitions that are still assigned. */
  toCommit(assigned: readonly Assigned[]): OffsetToCommit[] {
    return assigned.flatMap((each) => {
      const { topic, partition, position, committed, committedFinished } = each
      const offset = this.processedOffset(position)
      if (!this.isStill(each) || offset < 0) return []
      const metadata = this.commitsFinished ? finishedText(offset, this.finishedAfter(position, offset)) : ""
      if (offset === committed && metadata === committedFinished && each.hasMovedBack !== true) return []
      return { topic, partition, offset, leaderEpoch: position.epochFor(offset), metadata, life: position.life }
    })
  }

  /** The records after `offset` that this consumer or an earlier member has finished. */
  finishedAfter(position: Position, offset: number): FinishedRecords {
    const ranges: OffsetRange[] = []
    let start = offset
    if (this.work?.isByKey === true) {
      for (const end of [...this.work.unfinished(position).filter((at) => at < position.offset), position.offset]) {
        if (start < end) ranges.push({ start, end })
        start = end + 1
      }
      start = position.offset
    }
    for (const range of position.finished?.ranges ?? [])
      if (range.end > start) ranges.push({ start: Math.max(start, range.start), end: range.end })
    return { ranges, leaderEpoch: Math.max(position.offsetEpoch, position.finished?.leaderEpoch ?? -1) }
  }

  /** Offset of the first unprocessed record. -1: not known yet. */
  processedOffset(position: Position): number {
    const unprocessed = position.pendingFrom ?? this.work?.unfinished(position)[0]
    // The position where reading starts is also committed. Otherwise the next member might start later and skip
    // records. The position is lower than the first unprocessed record if the log has lost that record.
    return Math.min(unprocessed ?? position.offset, position.returnedOffset)
  }
}
