/** Carries out polls, commits and seeks without a position, as `poll-ledger.ts` decides. */
import { ClientError } from "../../../client/errors.js"
import type { ConsumerRecord } from "../../../client/record.js"
import type { Env, Timer } from "../../../core/env/env.js"
import { resultWithin } from "../../../core/env/waiting.js"
import { gatherAdvice } from "../../../core/protocol/member-mark.js"
import type { StoredOffset } from "./client-group-consumer.js"
import { beingPolled, missingOffsets } from "./group-problems.js"
import type { GroupSession } from "./group-session.js"
import { noteText, parseNote } from "./offset-notes.js"
import { nameOf, type Offset, type Partition } from "./partitions.js"
import { isBlocked, type LedgerHost, type OtherWorkers, Poll, PollLedger, type Progress } from "./poll-ledger.js"
import { type PollOptions, takeRecords } from "./poll-turns.js"
import type { SlowPolls } from "./slow-polls.js"

export interface PlainPollOptions<T> extends PollOptions {
  /** Converts the records for the response. */
  convert(records: readonly ConsumerRecord[]): T | Promise<T>
  /** See `GroupForwarding.confirmation`. */
  confirmation(): Promise<true> | undefined
}

const confirmationMsMax = 1000
/** How long a poll waits for the commit of gaps. */
const gapCommitMsMax = 1000
const lateWarning = `an HTTP worker has not committed its records within the lease, so other polls can get them. ${gatherAdvice}`

/** The signal of a forwarded poll outlives the member, and must not keep it in memory. */
const onLoss = (signal: AbortSignal, open: { ledger?: PollLedger }, poll: Poll): void =>
  signal.addEventListener("abort", () => open.ledger?.lost(poll))

export class GroupPolls implements LedgerHost {
  readonly ledger: PollLedger
  /** `close` empties it. */
  readonly #open: { ledger?: PollLedger }
  /** The partitions that the group wants back. They get no new hold. */
  #wanted = new Map<string, Partition>()
  /** Without holds: the last poll with records, and the confirmation of its forwarding node. */
  #last: { readonly poll: Poll; readonly confirmed: Promise<true> | undefined } | undefined
  /** A request has come while a poll waited for records, so they have different senders. */
  #hasSeveralCallers = false
  #timer: Timer | undefined
  /** The partitions of each request that waits for a write. */
  readonly #writing = new Set<ReadonlySet<Progress>>()
  #lastWrite: Promise<void> | undefined
  #nextWrite: Promise<void> | undefined

  constructor(
    private readonly env: Env,
    private readonly session: GroupSession,
    slow: SlowPolls,
    gathers: boolean,
  ) {
    this.ledger = new PollLedger(env.clock, this, slow, gathers)
    this.#open = { ledger: this.ledger }
  }

  leaseMs(): number {
    return this.session.leaseMs
  }

  position({ topic, partition }: Partition): number {
    return Number(this.session.consumer.position(topic, partition) ?? -1)
  }

  changed(each: Progress, offset?: number): void {
    const { consumer } = this.session
    if (offset !== undefined) consumer.skipTo(each.topic, each.partition, BigInt(offset))
    consumer.setPaused(each, isBlocked(each) || this.#wanted.has(nameOf(each)))
    if (offset !== undefined) consumer.reconsider()
  }

  /** Says why a poll may be empty. Undefined: no partition is held. */
  get hint(): string | undefined {
    const [oldest] = this.ledger.held
    if (oldest === undefined) return undefined
    const leftS = Math.max(0, Math.round(this.#leftMs(oldest) / 1000))
    return `an earlier poll holds ${nameOf(oldest)} until offset ${oldest.end} is committed, or its lease ends in ${leftS} s. ${gatherAdvice}`
  }

  #leftMs({ poll }: Progress): number {
    return Math.min(this.leaseMs(), poll!.endsMs - this.env.clock.monotonicMs())
  }

  /** Continues with what an earlier node has stored. */
  load(stored: readonly StoredOffset[]): void {
    const { ledger } = this
    const polls = new Map<number, Poll>()
    for (const { committed, metadata, ...partition } of stored) {
      const { hold, seek, hasSeveralCallers } = parseNote(metadata)
      if (seek?.memberId === this.session.memberId) ledger.seek({ ...partition, offset: seek.offset }, false, "none")
      const each = Object.assign(ledger.of(partition), { readUpTo: Number.POSITIVE_INFINITY })
      if (committed >= 0) each.committed ??= committed
      if (hold === undefined) continue
      this.#hasSeveralCallers ||= hasSeveralCallers === true
      const leftMs = Math.min(this.leaseMs(), hold.endsAtMs - this.env.clock.wallMs())
      const poll = polls.get(hold.endsAtMs) ?? ledger.extend(new Poll(), leftMs)
      polls.set(hold.endsAtMs, poll)
      poll.records += Math.max(0, hold.end - committed)
      ledger.set(Object.assign(each, { from: committed, end: hold.end }), hold.isVoid ? "void" : "held", poll)
    }
    this.expire()
  }

  /** Ends the holds whose lease is over, and waits for the next. Call it when there may be a new one. */
  expire(): void {
    const partitions = this.ledger.expire().map(nameOf).join(", ")
    if (partitions !== "") this.warn(lateWarning, { partitions, leaseMs: this.leaseMs() })
    const leftMs = Math.min(...this.ledger.uncommitted.filter(isBlocked).map((each) => this.#leftMs(each)))
    this.#timer?.cancel()
    if (Number.isFinite(leftMs)) this.#timer = this.env.timers.after(Math.max(1, leftMs), () => this.expire())
  }

  warn(line: string, fields: object = {}): void {
    this.env.log.log("warn", line, { group: this.session.subscription.group, ...fields })
  }

  /** Errors: Problem 409; those of the consumer and of `convert`. */
  async poll<T>(options: PlainPollOptions<T>): Promise<T> {
    const { ledger, session } = this
    const { signal, convert } = options
    const last = this.#last
    this.#last = undefined
    if (last?.confirmed && !(await resultWithin(this.env.timers, confirmationMsMax, last.confirmed)))
      ledger.lost(last.poll)
    while (!session.turns.isIdle && !session.turns.isAwaited) await session.turns.endAll()
    if (!session.turns.isIdle && !ledger.holds) throw beingPolled()
    this.#hasSeveralCallers ||= session.turns.isAwaited
    const poll = new Poll(session.onlyId)
    ledger.polls.add(poll)
    try {
      this.expire()
      const records = (await session.turns.run(options, (left) => this.#take(poll, left))) ?? []
      await session.settle()
      const [converted] = await Promise.all([convert(records), records.length > 0 && ledger.holds && this.#store()])
      if (signal.aborted || !poll.isIntact) {
        ledger.lost(poll)
        return await convert([])
      }
      ledger.responded(poll)
      if (records.length === 0) return converted
      if (!ledger.holds) this.#last = { poll, confirmed: options.confirmation() }
      onLoss(signal, this.#open, poll)
      this.expire()
      return converted
    } catch (error) {
      ledger.lost(poll)
      throw error
    }
  }

  /** Several workers get one share of the partitions each. There is one more share for a worker that comes next. */
  async #take(poll: Poll, options: PollOptions): Promise<ConsumerRecord[]> {
    const { ledger } = this
    const { consumer } = this.session
    consumer.setHolders(ledger.holds ? ledger.polls.size : 0)
    const keep = (part: ConsumerRecord[]): ConsumerRecord[] => {
      const offsets = part.map(({ offset }) => Number(offset))
      return part.slice(0, ledger.take(poll, part[0]!, offsets))
    }
    const isAlone = !ledger.holds || (poll.owner !== undefined && ledger.polls.size === 1)
    const wantsMore = (): boolean =>
      isAlone || poll.firsts.size < Math.floor(consumer.assignment.length / (ledger.polls.size + 1))
    const max = Math.min(options.max, ledger.slow.recordsMax)
    const records = await takeRecords(consumer, { ...options, max }, keep, wantsMore)
    // The write of a new hold has the gaps too.
    if (ledger.commitGaps() && !(records.length > 0 && ledger.holds)) await this.#storeGaps()
    return records
  }

  /** A failure does not concern the worker, and the next poll tries again. */
  async #storeGaps(): Promise<void> {
    const stored = this.#store().catch((error: unknown) => {
      if (!(error instanceof ClientError)) throw error
    })
    await resultWithin(this.env.timers, gapCommitMsMax, stored)
  }

  /**
   * Returns where the partitions continue. Only a worker without holds may omit the offsets, which then mean all that
   * it has polled. Errors: Problem 400, 409; those of the consumer.
   */
  async commit(named: readonly Offset[] | undefined, releases: boolean): Promise<Offset[]> {
    if (named === undefined && this.ledger.holds) throw missingOffsets()
    const offsets =
      named ?? this.ledger.uncommitted.map(({ topic, partition, end }) => ({ topic, partition, offset: end }))
    const results = this.ledger.commit(offsets, releases)
    this.expire()
    await this.#store()
    await this.session.settle()
    return results
  }

  /** Without holds the seek is only noted, for a node that continues the member. Errors: those of the consumer. */
  async seek(target: Offset, isPlain: boolean): Promise<void> {
    const { consumer, memberId, turns } = this.session
    this.#hasSeveralCallers ||= turns.isAwaited && this.ledger.held.size > 0
    const stored = this.ledger.holds ? [] : await consumer.renew()
    const committed = stored.find((each) => nameOf(each) === nameOf(target))?.committed ?? -1
    const { holds } = this.ledger
    this.ledger.seek(target, isPlain, this.#otherWorkers(isPlain))
    const metadata = noteText({ seek: { memberId, offset: target.offset } })
    if (holds) await this.#store()
    else if (committed >= 0) await consumer.commit([{ ...target, offset: BigInt(committed), metadata }])
  }

  #otherWorkers(isPlain: boolean): OtherWorkers {
    const isOnly = this.session.onlyId !== undefined
    if (this.#hasSeveralCallers && (isPlain || !isOnly)) return "seen"
    return isOnly ? "none" : "possible"
  }

  /** See `Sharing.keeps`. */
  keeps(partitions: readonly Partition[]): boolean {
    const before = this.#wanted
    this.#wanted = new Map(partitions.map((each) => [nameOf(each), each]))
    for (const each of [...before.values(), ...partitions]) this.changed(this.ledger.of(each))
    const wanted = partitions.map((each) => this.ledger.of(each))
    return wanted.some((each) => isBlocked(each) || [...this.#writing].some((all) => all.has(each)))
  }

  close(): void {
    delete this.#open.ledger
    this.#timer?.cancel()
    for (const each of this.ledger.uncommitted) this.ledger.forget(each)
  }

  /** Resolves when all changes are committed. Those that are made during one write share the next. */
  async #store(): Promise<void> {
    const partitions = new Set(this.ledger.unstored.keys())
    this.#writing.add(partitions)
    this.#lastWrite = this.#nextWrite ??= Promise.allSettled([this.#lastWrite]).then(() => this.#write())
    await this.#lastWrite.finally(() => {
      this.#writing.delete(partitions)
      this.session.consumer.reconsider()
    })
  }

  async #write(): Promise<void> {
    const { unstored } = this.ledger
    const [wallMs, nowMs] = [this.env.clock.wallMs(), this.env.clock.monotonicMs()]
    const all = [...unstored]
    const offsets = all.map(([{ topic, partition, state, end, poll }, offset]) => {
      const endsAtMs = Math.ceil(wallMs + Math.min(this.leaseMs(), (poll?.endsMs ?? 0) - nowMs))
      const hold = state === "held" || state === "void" ? { end, endsAtMs, isVoid: state === "void" } : undefined
      const hasSeveralCallers = hold !== undefined && this.#hasSeveralCallers ? true : undefined
      return { topic, partition, offset: BigInt(offset), metadata: noteText({ hold, hasSeveralCallers }) }
    })
    this.#nextWrite = undefined
    unstored.clear()
    try {
      if (all.length > 0) await this.session.consumer.commit(offsets)
    } catch (error) {
      for (const [each, offset] of all) if (this.position(each) >= 0 && !unstored.has(each)) unstored.set(each, offset)
      throw error
    }
  }
}
