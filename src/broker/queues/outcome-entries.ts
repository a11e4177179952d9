/**
 * Keeps the place of each key's outcome within a share of the budget, and knows whether a forgotten outcome can count.
 *
 * The last record of a key is not always the one that counts: a redrive and a replaced leader store outcomes of earlier
 * jobs. So an entry is trusted only if its job is later than all that were forgotten before the entry began.
 */
import type { LeaderEpoch, Offset } from "../../core/base/ids.js"
import type { BudgetShare } from "../share/job-budget.js"
import { endings, type OutcomeFacts, type WantedOutcome } from "../share/outcome-contract.js"

export interface Entry extends OutcomeFacts {
  /** Of its record. */
  readonly at: Offset
  /** The last earlier job that has ended by itself. Its waiter may not have asked again yet. */
  ranBefore: Entry | undefined
  /** Outcomes of the key's jobs up to this offset may be missing. */
  missingUpTo: Offset
}

/** The latest job of a source whose outcome is forgotten. */
interface Source {
  /** Equal texts share their memory. */
  readonly name: string
  offset: Offset
  jobEpoch: LeaderEpoch
}

const entryBytes = 110
const keyBytes = 70
/** An entry needs at least so much. */
export const outcomeBytesMin: number = keyBytes + entryBytes
const bytesOf = (key: string, entry: Entry | undefined): number =>
  entry === undefined ? 0 : keyBytes + key.length + (entry.ranBefore === undefined ? 1 : 2) * entryBytes

function isEarlier(a: Entry, b: Entry): boolean {
  if (a.source !== b.source) return false
  const isRedriven = a.redriven >= 0 || (b.redriven >= 0 && a.offset === b.offset)
  const order = (isRedriven ? 0 : a.jobEpoch - b.jobEpoch) || a.offset - b.offset
  // The offsets of two redrives can be those of different topics, so the later record counts.
  if (order === 0 && a.redriven !== b.redriven) return a.redriven < 0
  // A handler that has skipped a repeated job must not replace its result.
  if (order === 0 && a.ending === "unreported" && b.ending === "done") return true
  return (order || a.epoch - b.epoch) < 0
}

function noteEarlier(newest: Entry, earlier: Entry): void {
  const { ranBefore } = newest
  if (earlier.offset >= newest.offset || (ranBefore && isEarlier(earlier, ranBefore))) return
  if (earlier.ending !== "cancelled") newest.ranBefore = { ...earlier, ranBefore: undefined }
  else if (earlier.offset === ranBefore?.offset) newest.ranBefore = undefined
}

/** The entry of a key after its next record. It may change both arguments. */
export function merged(known: Entry | undefined, entry: Entry): Entry {
  if (known === undefined) return entry
  if (isEarlier(entry, known)) {
    noteEarlier(known, entry)
    return known
  }
  entry.missingUpTo = known.source === entry.source ? known.missingUpTo : -1
  if (known.source === entry.source) for (const each of [known.ranBefore, known]) if (each) noteEarlier(entry, each)
  return entry
}

/** The outcome that a waiter gets. */
export function entryFor(entry: Entry | undefined, { awaited, logEnd }: WantedOutcome): Entry | undefined {
  if (awaited < 0 || entry?.ranBefore === undefined) return entry
  return entry.offset >= logEnd && entry.ranBefore.offset >= awaited ? entry.ranBefore : entry
}

export class OutcomeEntries {
  /** Records before it may be forgotten. */
  forgottenEnd: Offset = 0
  /** The oldest record first. */
  readonly #entries = new Map<string, Entry>()
  readonly #sources = new Map<string, Source>()

  constructor(private readonly share: Pick<BudgetShare, "add" | "bytes">) {}

  /** For the record at this offset, as if no outcome were forgotten. */
  entryOf(at: Offset, facts: OutcomeFacts): Entry {
    const { offset, jobEpoch, redriven, epoch } = facts
    // A part of the header's text would keep all of it in memory.
    const ending = endings.find((each) => each === facts.ending)!
    const source = this.#sources.getOrInsertComputed(facts.source, (name) => ({ name, offset: -1, jobEpoch: -1 })).name
    return { at, source, ending, offset, jobEpoch, redriven, epoch, ranBefore: undefined, missingUpTo: -1 }
  }

  /** For each record, in the order of the log. */
  add(key: string, at: Offset, facts: OutcomeFacts): void {
    const [known, entry] = [this.#entries.get(key), this.entryOf(at, facts)]
    const bytesBefore = bytesOf(key, known)
    const forgotten = this.#sources.get(entry.source)!
    const isOfEarlierEpoch = entry.redriven < 0 && entry.jobEpoch < forgotten.jobEpoch
    entry.missingUpTo = isOfEarlierEpoch ? Number.MAX_SAFE_INTEGER : forgotten.offset
    const next = merged(known, entry)
    if (known !== undefined && next !== known) this.#entries.delete(key)
    this.#entries.set(key, next)
    this.share.add(bytesOf(key, next) - bytesBefore)
  }

  /** `unsure`: a forgotten outcome may count. The log has the records from `logStartOffset` on. */
  find(wanted: WantedOutcome, logStartOffset: Offset): Entry | "unsure" | undefined {
    const entry = this.#entries.get(wanted.key)
    if (this.forgottenEnd <= logStartOffset) return entryFor(entry, wanted)
    if (entry === undefined) return "unsure"
    const lowest = wanted.awaited >= 0 && entry.offset >= wanted.logEnd ? wanted.awaited : entry.offset
    return Math.min(lowest, entry.offset) > entry.missingUpTo ? entryFor(entry, wanted) : "unsure"
  }

  /** In place of `add`, for a record that would be forgotten soon. It may replace any entry. */
  skip(at: Offset, facts: OutcomeFacts): void {
    if (this.#entries.size > 0) this.shrinkTo(0)
    this.#noteForgotten(this.entryOf(at, facts))
  }

  #noteForgotten({ at, source: name, offset, jobEpoch }: Entry): void {
    const source = this.#sources.get(name)!
    source.offset = Math.max(source.offset, offset)
    source.jobEpoch = Math.max(source.jobEpoch, jobEpoch)
    this.forgottenEnd = Math.max(this.forgottenEnd, at + 1)
  }

  /** Forgets the oldest outcomes. */
  shrinkTo(bytes: number): void {
    for (const [key, entry] of this.#entries) {
      if (this.share.bytes <= bytes) return
      this.#noteForgotten(entry)
      this.#entries.delete(key)
      this.share.add(-bytesOf(key, entry))
    }
  }
}
