/**
 * Keeps the members of share groups that the HTTP workers of one caller use, and the receipts of their records.
 *
 * A member is closed when it has had no request and no record for a while, because its group assigns partitions to it.
 * Invariant: a record counts in the room from its arrival until it is finished or its lock is lost.
 */
import { ClientError } from "../client/errors.js"
import type { LockedRecord } from "../client/queue/delivery.js"
import type { GroupSettings } from "../client/queue/group-settings.js"
import { LockLostError } from "../client/queue/lock.js"
import { copyOf } from "../client/queue/share-member.js"
import type { Timer } from "../env/env.js"
import { Problem, problemOf, stopping } from "../http/problem.js"
import { type QueueChoice, QueueMember, type QueueParts } from "./queue-member.js"
import type { QueueRoom } from "./queue-room.js"

export const memberIdleMs = 15_000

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
}

export class QueueReceipts {
  readonly #entries = new Map<string, Entry>()
  readonly #held = new Map<string, Held>()
  readonly #closing = new Set<Promise<void>>()
  /** The start of all receipts of this object. It tells a receipt that has ended from one of another gateway. */
  #prefix: string | undefined
  #isClosed = false

  constructor(
    private readonly parts: QueueParts,
    private readonly room: QueueRoom,
  ) {}

  get isEmpty(): boolean {
    return this.#entries.size === 0
  }

  /** Errors: Problem 429, 503; errors of the client. */
  async receive(choice: QueueChoice, { settings, max, waitMs, signal }: Wanted): Promise<Received[]> {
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
        if (received.length > 0 || deliveries.length === 0 || clock.monotonicMs() >= endMs) return received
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

  /** Releases records that no worker has got. */
  giveBack(received: readonly Received[]): void {
    for (const { receipt } of received) {
      const held = this.#held.get(receipt)
      if (held !== undefined) this.#decide(held, () => held.delivery.release()).catch(() => {})
    }
  }

  /** Errors of this and the next methods: Problem 404, 409; errors of the client. */
  async accept(group: string, receipt: string): Promise<Result> {
    const held = this.#get(group, receipt)
    await this.#decide(held, () => held.delivery.accept())
    return { outcome: "accepted" }
  }

  async extend(group: string, receipt: string): Promise<Result> {
    const { delivery } = this.#get(group, receipt)
    await delivery.renew().catch(rethrow)
    return { outcome: "extended", locked_until: delivery.lockedUntil }
  }

  /** Sets the record aside after its last attempt. Does not wait for a delay. */
  async release(group: string, receipt: string, delay: number, reason: string | undefined): Promise<Result> {
    const held = this.#get(group, receipt)
    const { delivery, entry } = held
    if (delivery.deliveryCount >= entry.member.attempts)
      return this.reject(group, receipt, reason ?? "a worker has released the record in its last attempt")
    const released = this.#decide(held, () => delivery.release({ delay }))
    if (delay > 0) released.catch(() => {})
    else await released
    return { outcome: "released" }
  }

  async reject(group: string, receipt: string, reason = "a worker has rejected the record"): Promise<Result> {
    const held = this.#get(group, receipt)
    const { delivery, entry } = held
    held.isDecided = delivery.lock.isKept = true
    try {
      await entry.member.storeLetter(delivery, reason)
    } catch (error) {
      held.isDecided = delivery.lock.isKept = false
      const remedy = `the record is not rejected: repeat the request when ${entry.member.choice.deadLetterTopic} can store it`
      throw problemOf(error)?.with({ remedy }) ?? error
    }
    await this.#decide(held, () => delivery.reject())
    return { outcome: "dead_letter" }
  }

  #entryFor(choice: QueueChoice): Entry {
    if (this.#isClosed) throw stopping()
    const key = JSON.stringify([choice.group, choice.topics.toSorted(), choice.attempts, choice.deadLetterTopic])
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
    if (entry.uses > 0 || this.#isClosed) return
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
    if (held === undefined || held.isDecided)
      throw lockEnded("the time of the lock is over, or the record was already acknowledged, released or rejected")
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

  /** Releases all records and leaves the groups. */
  async close(): Promise<void> {
    this.#isClosed = true
    for (const entry of this.#entries.values()) this.#end(entry)
    await Promise.all(this.#closing)
  }
}

function rethrow(error: unknown): never {
  throw error instanceof LockLostError ? lockEnded(error.message) : error
}

const lockEnded = (detail: string): Problem =>
  new Problem({
    status: 409,
    slug: "lock-ended",
    title: "The lock of the record has ended",
    field: "receipt",
    detail,
    remedy:
      "continue with receive: an unfinished record comes again with a new receipt. For long work, call extend before locked_until",
    kafka: "INVALID_RECORD_STATE",
  })

const unknownReceipt = (group: string): Problem =>
  new Problem({
    status: 404,
    slug: "unknown-receipt",
    title: "The receipt is not known here",
    field: "receipt",
    detail: `this gateway has not given the receipt to this caller for ${group}, or has forgotten it, as after a restart`,
    remedy:
      "send it to the gateway and group that returned it, with the same credentials and address. Otherwise continue with receive: the record comes again",
    kafka: "INVALID_RECORD_STATE",
  })
