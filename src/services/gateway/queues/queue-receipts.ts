/**
 * Keeps the members of share groups that the HTTP workers of one caller use, and finds the jobs of their receipts.
 *
 * With Ottla's brokers, a job is handed over before its response (`stored-job.ts`). Otherwise its member holds it, and
 * only this gateway knows its receipt. A member is closed when it has had no request and no record for a while.
 * Invariant: a record counts in the room from its arrival until it is handed over or finished, or its lock is lost.
 */
import { ClientError } from "../../../client/errors.js"
import type { LockedRecord } from "../../../client/queue/delivery.js"
import type { GroupSettings } from "../../../client/queue/group-settings.js"
import { Ack, LockLostError, type Report } from "../../../client/queue/lock.js"
import { problemOfSize } from "../../../client/queue/result-codec.js"
import { refusedResultLine } from "../../../client/queue/result-reports.js"
import { JobSettler } from "../../../client/queue/settle-jobs.js"
import { copyOf } from "../../../client/queue/share-member.js"
import type { Timer } from "../../../core/env/env.js"
import { Problem, stopping } from "../../../core/http/problem.js"
import { problemOf } from "../../../client/http-problems.js"
import { type Decisions, type Job, lockEnded, reportOf } from "./queue-job.js"
import { type QueueChoice, QueueMember, type QueueParts } from "./queue-member.js"
import type { QueueRoom } from "./queue-room.js"
import { parseReceipt, type Receipt, receiptText } from "./receipt-token.js"
import { StoredJob, type StoredJobParts } from "./stored-job.js"
import { digestIn } from "../tokens.js"

export const memberIdleMs = 15_000
const decisionKeyBytes = 16

interface Entry {
  readonly key: string
  readonly member: QueueMember
  /** Requests that receive, and records. */
  uses: number
  /** The error may be final, so the next request gets a new member if possible. */
  hasFailed: boolean
  timer: Timer | undefined
}

export interface Received {
  readonly receipt: string
  readonly delivery: LockedRecord
}

interface Held extends Received {
  readonly entry: Entry
  readonly bytes: number
  isDecided: boolean
}

export interface Wanted {
  readonly settings: GroupSettings
  readonly max: number
  readonly waitMs: number
  readonly signal: AbortSignal
}

export const outcomes = ["accepted", "released", "dead_letter", "extended"] as const

export interface Result {
  readonly outcome: (typeof outcomes)[number]
  readonly locked_until?: number
  readonly warnings?: readonly string[]
}

export class QueueReceipts {
  readonly #entries = new Map<string, Entry>()
  readonly #held = new Map<string, Held>()
  readonly #closing = new Set<Promise<void>>()
  /** The start of all receipts of this object. It tells a receipt that has ended from one of another gateway. */
  #prefix: string | undefined
  readonly #closed = new AbortController()
  readonly #jobParts: StoredJobParts

  constructor(
    private readonly parts: QueueParts,
    private readonly room: QueueRoom,
    private readonly decisions: Decisions,
  ) {
    const settler = new JobSettler(parts.lookup.cluster)
    this.#jobParts = { env: parts.env, settler, storeLetter: (receipt, reason) => this.#storeLetter(receipt, reason) }
  }

  /** Aborts when the gateway stops. */
  get closed(): AbortSignal {
    return this.#closed.signal
  }

  get isEmpty(): boolean {
    return this.#entries.size === 0
  }

  /** Call `handOver` or `giveBack` for the records. Errors: Problem 429, 503; errors of the client. */
  async receive(
    choice: QueueChoice,
    { settings, max, waitMs, signal }: Wanted,
  ): Promise<{ received: Received[]; warnings: readonly string[] }> {
    const { clock } = this.parts.env
    const endMs = clock.monotonicMs() + waitMs
    const entry = this.#entryFor(choice)
    const { member } = entry
    const wait = new AbortController()
    const endWait = () => wait.abort()
    if (signal.aborted) endWait()
    signal.addEventListener("abort", endWait, { once: true })
    this.#use(entry, 1)
    try {
      this.room.beginWait(wait)
      await member.prepare(settings)
      for (;;) {
        const deliveries = await member.receive(max, Math.max(0, endMs - clock.monotonicMs()), wait.signal)
        entry.hasFailed = false
        const received: Received[] = []
        for (const delivery of deliveries) {
          const held = this.#hold(entry, delivery)
          if (!member.isForWorkers(delivery)) void this.#decide(held, () => member.dispose(held.delivery))
          else if (delivery.lock.lost === undefined) received.push(held)
          else this.#forget(held)
        }
        if (received.length > 0 || deliveries.length === 0 || clock.monotonicMs() >= endMs)
          return { received, warnings: await member.warningsFor(deliveries) }
      }
    } catch (error) {
      if (error instanceof ClientError) entry.hasFailed = true
      throw error
    } finally {
      signal.removeEventListener("abort", endWait)
      this.room.endWait(wait)
      this.#use(entry, -1)
    }
  }

  /** Returns the receipt for the worker. Undefined: the lock is lost. Errors: those of the client. */
  async handOver({ receipt: own }: Received): Promise<string | undefined> {
    const held = this.#held.get(own)
    if (held?.delivery.lock.partition.isQueue !== true) return held?.receipt
    const { lock, deliveryCount: attempt, lockedUntil } = held.delivery
    const { member } = held.entry
    const receipt: Receipt = {
      group: member.choice.group,
      topic: lock.partition.topic,
      topicId: lock.partition.topicId,
      partition: lock.partition.index,
      offset: lock.offset,
      deliveryCount: lock.deliveryCount,
      attempt,
      isLastAttempt: attempt >= member.attempts,
      lockedUntil,
      deadLetterTopic: member.choice.deadLetterTopic,
    }
    const outcome = await new StoredJob(this.#jobParts, receipt).takeOver()
    if (outcome === "refused") return own
    lock.lose("an HTTP worker has the record")
    return outcome === "done" ? receiptText(this.parts.identity, receipt) : undefined
  }

  /** Releases a record that no worker has got. If that fails, it comes again at the end of its lock. */
  giveBack(group: string, receipt: string): void {
    const held = this.#held.get(receipt)
    const given =
      held === undefined
        ? this.#storedJob(group, receipt)?.giveBack()
        : this.#decide(held, () => held.delivery.giveBack())
    given?.catch(() => {})
  }

  /** Errors of this and the next methods: Problem 404, 409; errors of the client. */
  accept(group: string, receipt: string, result: Buffer | undefined): Promise<Result> {
    return this.#once(group, receipt, "acknowledge", async (job) => {
      const problem = result && problemOfSize(result)
      await job.accept(problem ?? result)
      if (problem === undefined) return { outcome: "accepted" }
      this.parts.env.log.log("warn", refusedResultLine, { groupId: group, error: problem })
      return { outcome: "accepted", warnings: [`${refusedResultLine}: ${problem}`] }
    })
  }

  async extend(group: string, receipt: string): Promise<Result> {
    return { outcome: "extended", locked_until: await this.#jobOf(group, receipt).extend() }
  }

  /** Sets the record aside after its last attempt. Does not wait for a delay. */
  release(group: string, receipt: string, delayMs: number, reason: string | undefined): Promise<Result> {
    return this.#once(group, receipt, "release", async (job) => {
      if (job.isLastAttempt) await job.reject(reason ?? "a worker has released the record in its last attempt")
      else await job.release(delayMs)
      return { outcome: job.isLastAttempt ? "dead_letter" : "released" }
    })
  }

  reject(group: string, receipt: string, reason = "a worker has rejected the record"): Promise<Result> {
    return this.#once(group, receipt, "reject", async (job) => {
      await job.reject(reason)
      return { outcome: "dead_letter" }
    })
  }

  #once(group: string, receipt: string, step: string, work: (job: Job) => Promise<Result>): Promise<Result> {
    return this.decisions.once(this.#keyOf(group, receipt), step, () => work(this.#jobOf(group, receipt)))
  }

  #keyOf(...names: string[]): string {
    return digestIn(names, this.parts.identity, decisionKeyBytes).toString("base64")
  }

  #storedJob(group: string, text: string): StoredJob | undefined {
    const receipt = parseReceipt(this.parts.identity, group, text)
    return receipt && new StoredJob(this.#jobParts, receipt)
  }

  #jobOf(group: string, receipt: string): Job {
    return this.#storedJob(group, receipt) ?? this.#heldJob(this.#get(group, receipt))
  }

  #heldJob(held: Held): Job {
    const { delivery } = held
    const { member } = held.entry
    return {
      isLastAttempt: delivery.deliveryCount >= member.attempts,
      accept: (result) => this.#decide(held, () => acceptWith(delivery, result)),
      extend: () => delivery.renew().then(() => delivery.lockedUntil, rethrow),
      release: async (delay) => {
        const released = this.#decide(held, () => delivery.release({ delay }))
        if (delay > 0 && !delivery.lock.partition.isQueue) released.catch(() => {})
        else await released
      },
      reject: async (reason) => {
        held.isDecided = delivery.lock.isKept = true
        try {
          await member.storeLetter(delivery, reason)
        } catch (error) {
          held.isDecided = delivery.lock.isKept = false
          throw notRejected(error, member.choice.deadLetterTopic)
        }
        delivery.lock.report = reportOf(reason)
        await this.#decide(held, () => delivery.reject())
      },
    }
  }

  /** A member that only stores letters does not join its group. */
  async #storeLetter(receipt: Receipt, reason: string): Promise<void> {
    const { group, topic, deadLetterTopic } = receipt
    const isFitting = ({ member: { choice } }: Entry): boolean =>
      choice.group === group && choice.deadLetterTopic === deadLetterTopic
    const entry =
      [...this.#entries.values()].find(isFitting) ??
      this.#entryFor({ group, topics: [topic], attempts: undefined, deadLetterTopic, isolation: undefined })
    this.#use(entry, 1)
    try {
      // The request may be repeated because only the step after the letter has failed.
      const key = this.#keyOf(JSON.stringify(receipt))
      await this.decisions.once(key, "reject", () => entry.member.storeLetterOf(receipt, reason))
    } catch (error) {
      throw notRejected(error, deadLetterTopic)
    } finally {
      this.#use(entry, -1)
    }
  }

  #entryFor(choice: QueueChoice): Entry {
    if (this.closed.aborted) throw stopping()
    const key = JSON.stringify([
      choice.group,
      choice.topics.toSorted(),
      choice.attempts,
      choice.deadLetterTopic,
      choice.isolation,
    ])
    let entry = this.#entries.get(key)
    if (entry !== undefined) return entry
    this.room.addMember()
    try {
      entry = { key, member: new QueueMember(this.parts, choice), uses: 0, hasFailed: false, timer: undefined }
    } catch (error) {
      this.room.removeMember()
      throw error
    }
    this.#entries.set(key, entry)
    return entry
  }

  #use(entry: Entry, change: number): void {
    entry.uses += change
    entry.timer?.cancel()
    entry.timer = undefined
    if (entry.uses > 0 || this.closed.aborted) return
    if (entry.hasFailed) this.#end(entry)
    else entry.timer = this.parts.env.timers.after(memberIdleMs, () => this.#end(entry))
  }

  #hold(entry: Entry, acquired: LockedRecord): Held {
    const { random } = this.parts.env
    const { record, bytes } = copyOf(acquired.record)
    this.#prefix ??= random.bytes(4).toString("hex")
    const receipt = this.#prefix + random.bytes(16).toString("hex")
    const held: Held = { receipt, delivery: acquired.with(record), entry, bytes, isDecided: false }
    this.#held.set(receipt, held)
    this.#use(entry, 1)
    this.room.addRecords(1, bytes)
    acquired.lock.onLost = () => this.#forget(held)
    return held
  }

  async #decide(held: Held, finish: () => Promise<void>): Promise<void> {
    held.isDecided = true
    // The record stays in memory until `finish` ends, also without its lock.
    held.delivery.lock.onLost = undefined
    await finish()
      .catch(rethrow)
      .finally(() => this.#forget(held))
  }

  #forget({ receipt, entry, bytes }: Held): void {
    if (!this.#held.delete(receipt)) return
    this.room.addRecords(-1, -bytes)
    this.#use(entry, -1)
  }

  #get(group: string, receipt: string): Held {
    const held = this.#held.get(receipt)
    const isOwn = this.#prefix !== undefined && receipt.startsWith(this.#prefix)
    if (!isOwn || (held !== undefined && held.entry.member.choice.group !== group)) throw unknownReceipt(group)
    if (held === undefined || held.isDecided) throw lockEnded()
    return held
  }

  #end({ key, member, timer }: Entry): void {
    timer?.cancel()
    this.#entries.delete(key)
    const closed = member
      .close()
      .catch((error: unknown) =>
        this.parts.env.log.log("warn", "a member of a share group did not leave cleanly", { reason: String(error) }),
      )
      .finally(() => {
        this.room.removeMember()
        this.#closing.delete(closed)
      })
    this.#closing.add(closed)
  }

  /** Releases the held records and leaves the groups. */
  async close(): Promise<void> {
    this.#closed.abort()
    for (const entry of this.#entries.values()) this.#end(entry)
    await Promise.all(this.#closing)
    this.#jobParts.settler.close()
  }
}

/** `delivery.accept` takes a result only if the member itself has turned results on. */
function acceptWith(delivery: LockedRecord, result: Report | undefined): Promise<void> {
  const { lock } = delivery
  if (result === undefined || lock.isSettled) return delivery.accept()
  lock.report = result
  return new Promise((resolve, reject) =>
    lock.acknowledge(Ack.accept, [(error) => (error === undefined ? resolve() : reject(error))]),
  )
}

function rethrow(error: unknown): never {
  throw error instanceof LockLostError ? lockEnded(error.message) : error
}

const notRejected = (error: unknown, deadLetterTopic: string): unknown =>
  problemOf(error)?.with({
    remedy: `the record is not rejected: repeat the request when ${deadLetterTopic} can store it`,
  }) ?? error

const unknownReceipt = (group: string): Problem =>
  new Problem({
    status: 404,
    slug: "unknown-receipt",
    title: "The receipt is not known here",
    field: "receipt",
    detail: `it is no receipt of this caller for ${group}, or it is valid only in the gateway process that returned it`,
    remedy:
      "send it unchanged to its group, with the same credentials; with Apache Kafka also to the same gateway. Otherwise continue with receive: the record comes again",
    kafka: "INVALID_RECORD_STATE",
  })
