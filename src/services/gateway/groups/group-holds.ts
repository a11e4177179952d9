/**
 * Shares the partitions of one member among workers whose requests do not say who sends them.
 *
 * A poll holds the partitions of its records until they are committed or its lease ends. Invariant: the records of a
 * poll start at the committed offset, so no commit of their end passes records that another poll had. A hold is stored
 * with that offset before its records are returned, so it also lasts when another node continues the member.
 */
import type { ConsumerRecord } from "../../../client/consumer/record.js"
import { ClientError } from "../../../client/errors.js"
import type { Env, Timer } from "../../../core/env/env.js"
import { pause } from "../../../core/env/waiting.js"
import { abortedWith, nameOf, type PlainPollOptions } from "./group-polls.js"
import { leaseEnded, whichConsumer } from "./group-problems.js"
import type { GroupSession, Partition, StoredOffset } from "./group-session.js"
import { noteText, parseNote } from "./offset-notes.js"
import { UnnamedCommits } from "./unnamed-commits.js"

export interface Offset extends Partition {
  readonly offset: number
}

/** One poll, from its arrival until it holds nothing. */
interface Lease {
  /** The header Host. Empty: an earlier node has had the poll. */
  readonly host: string
  readonly partitions: Set<Progress>
  /** Wall-clock time, for the next node. */
  endsAtMs: number
  timer?: Timer
}

interface Progress extends Partition {
  /** Where the partition continues when its hold ends. */
  committed: number
  /** `isVoid`: a seek has moved the partition, so commits only end the hold. */
  hold?: { readonly lease: Lease; readonly end: number; isVoid: boolean } | undefined
  /** The end of a hold whose lease is over. */
  lateEnd?: number | undefined
  /** Requests that wait until this state is stored. */
  writes: number
}

/** How long after its lease a worker is expected to continue without a new subscription, if its member has ended. */
const sharedAfterLeaseMs = 600_000
const lateWarning =
  "an HTTP worker has not committed its records within the lease, so they are read again. If it has not crashed, it " +
  "must commit after each poll, and may need a smaller max_records or a larger lease_ms"

export class Holds {
  readonly #partitions = new Map<string, Progress>()
  readonly #leases = new Set<Lease>()
  /** The polls that wait for records, in order. Only the first one reads, and aborting wakes the next. */
  readonly #queue = new Set<AbortController>()
  /** The partitions that the group wants back. They get no new hold. */
  #wanted = new Map<string, Partition>()
  readonly #unnamed: UnnamedCommits
  /** It has the records that were polled while the member had a single worker. */
  #inherited: Lease | undefined
  readonly #unstored = new Set<Progress>()
  #lastWrite: Promise<void> | undefined
  #nextWrite: Promise<void> | undefined

  constructor(
    private readonly env: Env,
    private readonly session: GroupSession,
  ) {
    this.#unnamed = new UnnamedCommits(env.clock)
  }

  get isInUse(): boolean {
    return this.#leases.size > 0
  }

  get isPolled(): boolean {
    return this.#queue.size > 0
  }

  get hasRecords(): boolean {
    return [...this.#leases].some(({ partitions }) => partitions.size > 0)
  }

  /** Says why a poll may be empty. Undefined: no partition is held. */
  get hint(): string | undefined {
    const [oldest] = [...this.#leases].find(({ partitions }) => partitions.size > 0)?.partitions ?? []
    if (oldest?.hold === undefined) return undefined
    const { end, lease } = oldest.hold
    const leftS = Math.max(0, Math.round((lease.endsAtMs - this.env.clock.wallMs()) / 1000))
    return `an earlier poll holds ${nameOf(oldest)} until offset ${end} is committed, or its lease ends in ${leftS} s`
  }

  /** Whether a poll holds the partition up to this offset or further. */
  hasReturned(wanted: Offset): boolean {
    return wanted.offset <= (this.#partitions.get(nameOf(wanted))?.hold?.end ?? -1)
  }

  /** Continues the holds that an earlier node has stored. */
  load(stored: readonly StoredOffset[]): void {
    const leases = new Map<number, Lease>()
    for (const each of stored) {
      const { hold } = parseNote(each.metadata)
      if (hold === undefined) continue
      const leftMs = Math.min(this.session.leaseMs, hold.endsAtMs - this.env.clock.wallMs())
      const lease = leases.get(hold.endsAtMs) ?? this.#extend(this.#newLease(""), leftMs)
      leases.set(hold.endsAtMs, lease)
      this.#hold(lease, each, each.committed, hold.end, hold.isVoid)
    }
  }

  /** Turns the records that a single worker has polled into holds. Call it before each request. */
  async begin(): Promise<void> {
    const { session } = this
    while (session.poll !== undefined) await session.poll.end()
    let lease: Lease | undefined
    for (const each of [...session.polled.values()].sort((a, b) => b.polledMs - a.polledMs)) {
      if (each.first >= each.offset) continue
      lease ??= this.#extend(this.#newLease(each.host), each.polledMs + session.leaseMs - this.env.clock.monotonicMs())
      this.#unstored.add(this.#hold(lease, each, Number(each.first), Number(each.offset)))
    }
    session.polled = new Map()
    session.sought.clear()
    this.#inherited = lease ?? this.#inherited
  }

  /** The worker that was the only one has ended, so its records come again at once. */
  async endInherited(): Promise<void> {
    await this.begin()
    if (this.#inherited !== undefined) this.#giveBack(this.#inherited)
  }

  /** Returns records of partitions without a hold. Errors: those of the consumer and of `convert`. */
  async poll<T>(options: PlainPollOptions<T>): Promise<T> {
    const hasOpenPoll = [...this.#leases].some(({ host }) => host === options.host)
    const isAdmitted = this.#unnamed.admitsPoll(options.host, hasOpenPoll, this.session.leaseMs)
    const lease = this.#newLease(options.host)
    try {
      if (!isAdmitted) await pause(this.env.timers, options.timeoutMs, options.signal)
      const records = isAdmitted ? await this.#takeInTurn(lease, options) : []
      this.#extend(lease)
      const converting = options.convert(records)
      const [converted] = await Promise.all([converting, records.length > 0 && this.#store(lease.partitions)])
      if (options.signal.aborted || lease.partitions.size === 0) {
        this.#giveBack(lease)
        return await options.convert([])
      }
      this.#giveBackAt(options.signal, this.#extend(lease))
      return converted
    } catch (error) {
      this.#giveBack(lease)
      throw error
    }
  }

  /** `lost` aborts if the response does not reach the worker. */
  #giveBackAt(lost: AbortSignal, lease: Lease): void {
    this.session.lostResponses.on(lost, () => this.#giveBack(lease))
  }

  async #takeInTurn(lease: Lease, { max, timeoutMs, signal }: PlainPollOptions<unknown>): Promise<ConsumerRecord[]> {
    const { clock, timers } = this.env
    const endMs = clock.monotonicMs() + timeoutMs
    const turn = abortedWith(signal)
    this.#queue.add(turn)
    try {
      if (this.#queue.size > 1) {
        await pause(timers, timeoutMs, turn.signal)
        if (signal.aborted || !turn.signal.aborted) return []
      }
      return await this.#take(lease, max, Math.max(0, endMs - clock.monotonicMs()), signal)
    } finally {
      this.#queue.delete(turn)
      this.#queue.values().next().value?.abort()
    }
  }

  /** Takes one share of the partitions. There is one more share than there are polls, for a worker that comes next. */
  async #take(lease: Lease, max: number, timeoutMs: number, signal: AbortSignal): Promise<ConsumerRecord[]> {
    const { consumer } = this.session
    const records = this.#held(lease, await consumer.poll({ max, timeoutMs, signal }))
    const share = Math.floor(consumer.assignment.length / (this.#leases.size + 1))
    try {
      while (records.length > 0 && records.length < max && lease.partitions.size < share) {
        const more = await consumer.poll({ max: max - records.length, signal: AbortSignal.abort() })
        if (more.length === 0) break
        records.push(...this.#held(lease, more))
      }
    } catch (error) {
      // A later poll reports an error that lasts.
      if (!(error instanceof ClientError)) throw error
    }
    return records
  }

  /**
   * Holds records of one partition, and returns them. After the end of a lease they are only half of those that it had,
   * so that the late commit is not taken for that of the new poll, and slow workers advance.
   */
  #held(lease: Lease, taken: ConsumerRecord[]): ConsumerRecord[] {
    const [first] = taken
    if (first === undefined) return taken
    const lateEnd = this.#partitions.get(nameOf(first))?.lateEnd
    const repeated = lateEnd === undefined ? 0 : taken.filter(({ offset }) => offset < lateEnd).length
    const records = repeated === 0 ? taken : taken.slice(0, Math.ceil(repeated / 2))
    this.#hold(lease, first, Number(first.offset), Number(records.at(-1)!.offset) + 1).lateEnd = undefined
    return records
  }

  /**
   * Commits offsets of assigned partitions, and returns where these continue. An offset that is passed already changes
   * nothing. Errors: Problem 409; those of the consumer.
   */
  async commit(named: readonly Offset[] | undefined, host: string): Promise<Offset[]> {
    this.#unnamed.hasNamedCommits ||= named !== undefined
    const offsets = named ?? this.#polledUnder(host)
    const { consumer, leaseMs } = this.session
    const found = offsets.map(({ topic, partition, offset }) => {
      const progress = this.#partitions.get(nameOf({ topic, partition }))
      const reached = progress?.hold?.end ?? Number(consumer.position(topic, partition) ?? 0)
      if (offset > reached) throw leaseEnded({ topic, partition }, offset, leaseMs)
      return { topic, partition, offset, progress, reached }
    })
    const advanced = new Set<Lease>()
    const results = found.map(({ topic, partition, offset, progress, reached }) => {
      if (progress?.hold === undefined) return { topic, partition, offset: reached }
      const { lease, end, isVoid } = progress.hold
      if (!isVoid && offset > progress.committed) {
        progress.committed = offset
        advanced.add(lease)
      }
      this.#unstored.add(progress)
      if (offset === end) this.#release(progress)
      return { topic, partition, offset: progress.committed }
    })
    const working = [...advanced].filter(({ partitions }) => partitions.size > 0)
    await this.#store(working.flatMap((lease) => [...this.#extend(lease).partitions]))
    return results
  }

  /** Returns what a commit without offsets means: the records of the last poll under this host. Errors: Problem 409. */
  #polledUnder(host: string): Offset[] {
    if (!this.#unnamed.admitsCommit(host, this.session.leaseMs))
      throw whichConsumer(
        `several workers poll ${this.session.subscription.group}, so it is not known which records this one has handled`,
        'send {"offsets": {topic: {partition: offset of the last record + 1}}}, or ',
      )
    return [...this.#leases]
      .flatMap((lease) => (lease.host === host ? [...lease.partitions] : []))
      .map(({ topic, partition, hold }) => ({ topic, partition, offset: hold!.end }))
  }

  /**
   * Commits where an assigned partition continues. A seek to a held record is how its worker gives it back, so it ends
   * the hold. Any other seek waits for the end of the hold. Errors: those of the consumer.
   */
  seek(target: Offset): Promise<void> {
    const progress = this.#progressOf(target)
    const { hold, committed } = progress
    progress.committed = target.offset
    progress.lateEnd = undefined
    if (hold !== undefined) hold.isVoid ||= target.offset < committed || target.offset > hold.end
    if (hold?.isVoid !== true) this.#release(progress)
    return this.#store([progress])
  }

  /** See `Sharing.keeps`. */
  keeps(partitions: readonly Partition[]): boolean {
    const before = this.#wanted
    this.#wanted = new Map(partitions.map((each) => [nameOf(each), each]))
    for (const each of [...before.values(), ...partitions]) this.#pauseOrResume(each)
    return partitions.some((each) => {
      const progress = this.#partitions.get(nameOf(each))
      return progress !== undefined && (progress.hold !== undefined || progress.writes > 0)
    })
  }

  /** The partitions are not assigned any more. */
  forget(partitions: Iterable<Partition>): void {
    for (const each of partitions) {
      const progress = this.#partitions.get(nameOf(each))
      if (progress === undefined) continue
      this.#partitions.delete(nameOf(each))
      this.#unstored.delete(progress)
      this.#endHold(progress)
    }
  }

  close(): void {
    this.forget(this.#partitions.values())
  }

  #newLease(host: string): Lease {
    const lease: Lease = { host, partitions: new Set(), endsAtMs: 0 }
    this.#leases.add(lease)
    this.session.consumer.setHolders(this.#leases.size)
    return lease
  }

  #extend(lease: Lease, forMs: number = this.session.leaseMs): Lease {
    lease.endsAtMs = Math.ceil(this.env.clock.wallMs() + forMs)
    lease.timer?.cancel()
    lease.timer = this.env.timers.after(Math.max(0, forMs), () => {
      const { subscription, leaseMs } = this.session
      const partitions = [...lease.partitions].map(nameOf).join(", ")
      this.env.log.log("warn", lateWarning, { group: subscription.group, partitions, leaseMs })
      for (const progress of lease.partitions) progress.lateEnd = progress.hold!.end
      this.#giveBack(lease)
    })
    return lease
  }

  #progressOf({ topic, partition }: Partition): Progress {
    const name = nameOf({ topic, partition })
    const progress = this.#partitions.get(name) ?? { topic, partition, committed: 0, writes: 0 }
    this.#partitions.set(name, progress)
    return progress
  }

  #hold(lease: Lease, partition: Partition, first: number, end: number, isVoid = false): Progress {
    const progress = this.#progressOf(partition)
    progress.committed = first
    progress.hold = { lease, end, isVoid }
    lease.partitions.add(progress)
    this.#leases.add(lease)
    this.#pauseOrResume(progress)
    return progress
  }

  #giveBack(lease: Lease): void {
    for (const progress of lease.partitions) {
      this.#unstored.add(progress)
      this.#release(progress)
    }
    this.#endLease(lease)
  }

  /** Lets the next poll read the partition from its committed offset. */
  #release(progress: Progress): void {
    const { consumer } = this.session
    this.#endHold(progress)
    consumer.skipTo(progress.topic, progress.partition, BigInt(progress.committed))
    this.#pauseOrResume(progress)
    consumer.reconsider()
  }

  #endHold(progress: Progress): void {
    const lease = progress.hold?.lease
    progress.hold = undefined
    if (lease?.partitions.delete(progress) && lease.partitions.size === 0) this.#endLease(lease)
  }

  #endLease(lease: Lease): void {
    lease.timer?.cancel()
    this.#leases.delete(lease)
  }

  #pauseOrResume(partition: Partition): void {
    const name = nameOf(partition)
    this.session.consumer.setPaused(partition, this.#wanted.has(name) || this.#partitions.get(name)?.hold !== undefined)
  }

  /** Resolves when all changes are committed. Those that are made during one write share the next. */
  async #store(changed: Iterable<Progress>): Promise<void> {
    for (const progress of changed) this.#unstored.add(progress)
    const all = [...this.#unstored]
    for (const progress of all) progress.writes++
    this.#nextWrite ??= Promise.allSettled([this.#lastWrite]).then(() => this.#write())
    this.#lastWrite = this.#nextWrite
    try {
      await this.#nextWrite
    } finally {
      for (const progress of all) progress.writes--
      this.session.consumer.reconsider()
    }
  }

  #noteOf({ hold }: Progress): string {
    const { isAlone, leaseMs } = this.session
    return noteText({
      sharedUntilMs: isAlone ? undefined : Math.ceil(this.env.clock.wallMs()) + leaseMs + sharedAfterLeaseMs,
      hold: hold && { end: hold.end, endsAtMs: hold.lease.endsAtMs, isVoid: hold.isVoid },
    })
  }

  async #write(): Promise<void> {
    this.#nextWrite = undefined
    const all = [...this.#unstored]
    this.#unstored.clear()
    const offsets = all.map((each) => ({ ...each, offset: BigInt(each.committed), metadata: this.#noteOf(each) }))
    try {
      await this.session.consumer.commit(offsets)
    } catch (error) {
      for (const each of all) if (this.#partitions.get(nameOf(each)) === each) this.#unstored.add(each)
      throw error
    }
  }
}
