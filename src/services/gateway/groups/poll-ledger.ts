/**
 * Knows which records the workers of one member have, if they send no position, and decides what their requests change.
 * It is synchronous: `group-polls.ts` reads, waits and stores.
 *
 * Invariant: while polls hold, each starts at the committed offset, so no commit passes the records of another poll.
 *
 * A gap is a range of offsets without a record for the group. No worker sees it, so the ledger commits it.
 */
import type { Clock } from "../../../core/env/env.js"
import { leaseEnded, notRead } from "./group-problems.js"
import { nameOf, type Offset, type Partition, type PartitionOfTopic } from "./partitions.js"
import type { SlowPolls } from "./slow-polls.js"

/** One poll, from its arrival until it has no uncommitted records. */
export class Poll {
  /** The first offset that it has got of each partition. */
  readonly firsts = new Map<Progress, number>()
  /** Those that it still has. */
  readonly partitions = new Set<Progress>()
  records = 0
  leaseMs = 0
  /** Monotonic times. The lease starts when the response leaves, and again with a partial commit. */
  sinceMs = 0
  endsMs = Number.POSITIVE_INFINITY
  /** No partition has been taken from it or moved back. */
  isIntact = true

  /** `owner`: the subscription, if there is only one. */
  constructor(readonly owner?: string) {}
}

export interface Progress extends Partition {
  /** The topic in which the partition was assigned last. */
  life?: PartitionOfTopic["life"]
  /**
   * `free`: no record is uncommitted. `sought`: the same after a plain seek, which no commit undoes. `open`: the next
   * poll continues after the uncommitted records. `held`: it waits for their commit. `void`: a seek has moved the held
   * partition, so their commit only ends the hold. `resting`: a worker has given all its records back.
   */
  state: "free" | "sought" | "open" | "held" | "void" | "resting"
  poll?: Poll | undefined
  /** Where the partition continues if its uncommitted records are given back, and the offset after them. */
  from: number
  end: number
  /** After the last record that was ever returned. Infinite: an earlier node may have returned any. */
  readUpTo: number
  /** `readUpTo` at the last seek. A worker may still send such offsets. */
  staleUpTo: number
  /** Where the partition was before a seek that is not committed. */
  beforeSeek?: number | undefined
  /** The end of the last hold, if its lease was over before any commit. */
  lateEnd?: number | undefined
  /** A gap, which may be empty, reaches from here to the consumer's position. Undefined: the consumer has not moved. */
  gapFrom?: number | undefined
  /** The last offset that was given to a write, or at which the consumer has begun. Undefined: it is not known. */
  committed?: number | undefined
  /** The start of a hold that a seek back has ended. No poll crosses it, so a commit of that hold skips nothing. */
  endedFrom?: number | undefined
}

/** Whether another worker than the sender of a seek may have the held records. */
export type OtherWorkers = "none" | "possible" | "seen"

export interface LedgerHost {
  leaseMs(): number
  /** Of the next record that is read. -1: not known yet. */
  position(partition: Partition): number
  /** The state has changed. With `offset`, reading continues there. */
  changed(partition: Progress, offset?: number): void
}

/** So a record that always fails does not keep the workers busy. */
const restMs = 1000

export const isBlocked = ({ poll, state }: Progress): boolean => poll !== undefined && state !== "open"

/**
 * The first offset of a poll whose response has not left. No worker has its records, so no commit may pass them. One
 * can name them: an offset from before a seek, or a commit without offsets that overlaps the poll.
 */
const firstUnsent = (each: Progress): number =>
  each.poll?.endsMs === Number.POSITIVE_INFINITY ? each.poll.firsts.get(each)! : Number.POSITIVE_INFINITY

export class PollLedger {
  readonly polls = new Set<Poll>()
  /** The partitions in the states `held` and `void`, oldest first. */
  readonly held = new Set<Progress>()
  /** The offsets that the next write commits. */
  readonly unstored = new Map<Progress, number>()
  readonly #partitions = new Map<string, Progress>()

  constructor(
    private readonly clock: Clock,
    private readonly host: LedgerHost,
    readonly slow: SlowPolls,
    /** The subscriptions have `"hold": false`: each poll continues after the last one. */
    readonly gathers: boolean,
  ) {}

  /** Oldest first. */
  get uncommitted(): Progress[] {
    return [...this.polls].flatMap(({ partitions }) => [...partitions])
  }

  get holds(): boolean {
    return !this.gathers || this.held.size > 0
  }

  of({ topic, partition }: Partition): Progress {
    const name = nameOf({ topic, partition })
    if (!this.#partitions.has(name))
      this.#partitions.set(name, { topic, partition, state: "free", from: 0, end: 0, readUpTo: 0, staleUpTo: 0 })
    return this.#partitions.get(name)!
  }

  /** A further worker has subscribed. It must not miss records because of another one's seek. */
  subscribed(): void {
    for (const each of this.#partitions.values()) {
      if ((each.beforeSeek ?? each.from) < each.from) this.#free(each, each.beforeSeek)
      else if (this.gathers && each.poll !== undefined) this.#free(each)
      each.beforeSeek = undefined
    }
  }

  /** Gives the poll records of one partition, and returns how many of them it may have. */
  take(poll: Poll, partition: Partition, read: readonly number[]): number {
    const [each, { holds }] = [this.of(partition), this]
    if (isBlocked(each) || this.host.position(each) <= read.at(-1)!) return 0
    if (!holds || read[0]! >= (each.endedFrom ?? 0)) each.endedFrom = undefined
    const { endedFrom } = each
    const offsets = endedFrom === undefined ? read : read.filter((offset) => offset < endedFrom)
    // With the same end, the late commit would be taken for that of this poll.
    const count = holds && offsets.at(-1)! + 1 === each.lateEnd ? Math.ceil(offsets.length / 2) : offsets.length
    if (each.state !== "open") each.from = offsets[0]!
    each.gapFrom = each.end = offsets[count - 1]! + 1
    each.readUpTo = Math.max(each.readUpTo, each.end)
    poll.records += count
    this.set(each, holds ? "held" : "open", poll, offsets[0])
    return count
  }

  /** The consumer has passed a gap. Its first move begins at the committed offset. */
  skipped(partition: Partition, fromOffset: number): void {
    const each = this.of(partition)
    if (each.gapFrom !== undefined) return
    each.gapFrom = fromOffset
    each.committed ??= fromOffset
  }

  /**
   * Commits each gap that begins at the committed offset, and returns whether a write is needed. Call it only when
   * `take` has seen all records that the consumer has returned.
   */
  commitGaps(): boolean {
    let mustWrite = false
    for (const each of this.#partitions.values()) {
      const { poll, gapFrom, committed } = each
      if (poll !== undefined || gapFrom === undefined || committed === undefined || committed < gapFrom) continue
      const position = this.host.position(each)
      if (committed < position) this.#store(each, position)
      mustWrite ||= this.unstored.has(each)
    }
    return mustWrite
  }

  #store(each: Progress, offset: number): void {
    each.committed = offset
    this.unstored.set(each, offset)
  }

  /** Starts the lease. */
  extend(poll: Poll, forMs: number = this.host.leaseMs()): Poll {
    poll.endsMs = this.clock.monotonicMs() + forMs
    poll.leaseMs = this.host.leaseMs()
    poll.sinceMs = poll.endsMs - poll.leaseMs
    return poll
  }

  /** The response leaves. */
  responded(poll: Poll): void {
    if (this.extend(poll).partitions.size === 0) this.polls.delete(poll)
  }

  /** The worker has not got the response. Its records come again, and cannot be committed before. */
  lost(poll: Poll): void {
    for (const [each, first] of poll.firsts) {
      if (each.state === "open") each.readUpTo = each.end = Math.max(each.from, Math.min(first, each.end))
      else if (each.poll !== poll) continue
      each.poll!.isIntact = false
      if (each.state === "open" && each.from < each.end) this.host.changed(each, each.end)
      else this.#free(each)
    }
    if (poll.partitions.size === 0) this.polls.delete(poll)
  }

  /** The uncommitted records come again at once: all, or those of a worker that was the only one. */
  giveBack(owner?: string): void {
    for (const each of this.uncommitted) if (owner === undefined || each.poll!.owner === owner) this.#free(each)
  }

  /** Ends the holds whose time is over. Returns the partitions that were not committed in time. */
  expire(): Progress[] {
    const over = this.uncommitted.filter((each) => isBlocked(each) && each.poll!.endsMs <= this.clock.monotonicMs())
    const late = over.filter(({ state }) => state !== "resting")
    for (const poll of new Set(late.map(({ poll }) => poll!))) this.slow.add(poll)
    for (const each of late) each.lateEnd = each.end
    for (const each of over) this.#free(each)
    return late
  }

  /**
   * Judges each offset, and returns where the partitions continue. `releases`: the records after the offsets are given
   * back. Errors: Problem 400 without holds; 409 with holds, if the commit has a wrong offset and no right one.
   */
  commit(offsets: readonly Offset[], releases: boolean): Offset[] {
    const isOfPoll = (given: Offset): boolean =>
      this.of(given).poll !== undefined && this.of(given).end === given.offset
    const late = new Set(offsets.filter((given) => this.slow.has(given, Math.max(0, this.host.position(given)))))
    this.slow.committed(offsets, offsets.some(isOfPoll))
    const { holds } = this
    const reached = (each: Progress): number =>
      holds && each.poll !== undefined ? each.end : Math.max(this.host.position(each), holds ? 0 : each.readUpTo)
    const isRight = (given: Offset, each = this.of(given)): boolean =>
      given.offset <= reached(each) || (late.has(given) && each.poll === undefined)
    const wrong = offsets.find((given) => !isRight(given) && !(holds && given.offset <= this.of(given).staleUpTo))
    if (wrong !== undefined && !holds) throw notRead(wrong, reached(this.of(wrong)))
    if (wrong !== undefined && !offsets.some((given) => isRight(given))) throw leaseEnded(wrong, this.host.leaseMs())
    const polls = new Set(offsets.flatMap((given) => this.of(given).poll ?? []))
    const results = offsets.map((given) => {
      const each = this.of(given)
      const isFirst = given.offset === each.from
      const upTo = Math.min(given.offset, firstUnsent(each))
      const offset = holds ? this.#commitHeld(each, isRight(given) ? upTo : -1) : this.#commitOpen(each, upTo)
      if (releases && each.poll !== undefined && (offset === given.offset || each.state === "void")) {
        this.#free(each)
        if (isFirst) this.set(each, "resting", this.extend(new Poll(), restMs))
      }
      return { ...given, offset }
    })
    for (const poll of polls) if (!this.polls.has(poll)) this.slow.finished(poll)
    return results
  }

  /** An offset that is passed already changes nothing. */
  #commitHeld(each: Progress, offset: number): number {
    const position = Math.max(0, this.host.position(each))
    if (each.poll === undefined && offset <= position) return position
    if (each.poll === undefined) this.#free(each, offset)
    else if (each.state === "held" && offset > each.from) {
      each.from = offset
      each.lateEnd = each.beforeSeek = undefined
      each.poll.endsMs = this.clock.monotonicMs() + this.host.leaseMs()
      for (const other of each.poll.partitions) this.#store(other, other.from)
    }
    if (offset === each.end && each.state !== "resting") this.#free(each)
    this.#store(each, each.from)
    return each.from
  }

  #commitOpen(each: Progress, given: number): number {
    const offset = each.state === "sought" ? each.from : given
    const isFromElsewhere = each.readUpTo === Number.POSITIVE_INFINITY && offset > Math.max(each.staleUpTo, each.end)
    if (isFromElsewhere) this.#free(each, offset)
    else if (each.state === "open" && offset >= each.end) this.set(each, "free")
    else if (each.state === "open") each.from = offset
    each.beforeSeek = undefined
    this.#store(each, offset)
    return offset
  }

  /**
   * Moves a partition. With holds that is committed: a seek to a held record ends the hold, and any other one waits for
   * its end if other workers were seen, which could get the partition too. `isPlain`: the caller may be an operator.
   */
  seek({ offset, ...partition }: Offset, isPlain: boolean, others: OtherWorkers): void {
    const [each, { holds }] = [this.of(partition), this]
    const waits = each.state === "void" || (each.state === "held" && (offset < each.from || offset > each.end))
    const before = each.beforeSeek ?? (each.poll === undefined ? this.host.position(each) : each.from)
    if (others === "possible" && each.state === "held" && offset < each.from) each.endedFrom = each.from
    this.slow.forget(each)
    Object.assign(each, {
      from: offset,
      staleUpTo: each.readUpTo,
      lateEnd: undefined,
      beforeSeek: holds ? undefined : Math.max(0, before),
    })
    if (waits && others === "seen") this.set(each, "void", each.poll)
    else this.#free(each)
    if (holds) this.#store(each, offset)
    else if (isPlain) each.state = "sought"
  }

  /** The partition is not assigned any more. */
  forget(partition: Partition): void {
    const each = this.of(partition)
    each.beforeSeek = each.endedFrom = undefined
    this.set(each, "free")
    this.unstored.delete(each)
    each.gapFrom = each.committed = undefined
  }

  /** The member has got the partition. What was read in an earlier topic with its name allows no commit. */
  assigned({ life, ...partition }: PartitionOfTopic): void {
    const each = this.of(partition)
    this.slow.forgetOthers(each, life.topicId)
    if (each.life?.isOver === true) Object.assign(each, { from: 0, end: 0, readUpTo: 0, staleUpTo: each.readUpTo })
    each.life = life
  }

  #free(each: Progress, from: number = each.from): void {
    each.gapFrom = each.from = each.end = from
    this.set(each, "free")
    this.host.changed(each, from)
  }

  /** The beginning and the end of a hold are stored, so that it also lasts when another node continues the member. */
  set(each: Progress, state: Progress["state"], poll?: Poll, first: number = each.from): void {
    const before = each.poll
    const isHeld = state === "held" || state === "void"
    if (this.held.delete(each) || isHeld) this.#store(each, each.from)
    if (isHeld) this.held.add(each)
    before?.partitions.delete(each)
    poll?.partitions.add(each)
    Object.assign(each, { state, poll })
    if (poll !== undefined) this.polls.add(poll)
    if (poll?.firsts.has(each) === false) poll.firsts.set(each, first)
    if (before !== undefined && poll === undefined) before.isIntact = false
    if (before?.partitions.size === 0) this.polls.delete(before)
    this.host.changed(each)
  }
}
