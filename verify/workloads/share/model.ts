/**
 * Checks the deliveries of one share partition, as its members see them.
 *
 * A member is sure of a lock from the request that acquired or renewed it until the lock time is over, unless it gives
 * the lock up or a fault happens meanwhile. Without that certainty the broker may keep the lock or end it.
 */
import { kafkaLetterReasons } from "../../../src/core/config/kafka-letters.js"
import { expect } from "../mirror/model.js"
import type { Options } from "./options.js"

export interface Delivery {
  readonly offset: number
  readonly count: number
  /** Undefined: the offset has no record for applications. */
  readonly value: string | undefined
  readonly hasDelay: boolean
  /** When the request was sent that acquired it, or the last confirmed renewal. */
  lockedMs: number
  /** When it was released or its session ended, or may have. */
  givenUpMs: number
  /** An acceptance or a rejection. `possible`: it was sent. `sure`: it was confirmed during the lock. */
  finish: "none" | "possible" | "confirmed" | "sure"
  confirmedMs: number
  wasRejected: boolean
}

export interface Letter {
  readonly offset: number
  readonly count: number
  readonly reason: string
  readonly value: string | undefined
}

export interface Time {
  readonly nowMs: number
  /** No fault has had an effect since this time. */
  isCalmSince(ms: number): boolean
}

export class PartitionModel {
  readonly #deliveries = new Map<number, Delivery[]>()
  /** When fetches have ended whose result is unknown. Each may have used up one delivery of any record. */
  readonly #lostFetchesMs: number[] = []
  /** The records below it may be deleted. */
  deletedBelow = 0

  constructor(
    private readonly name: string,
    private readonly options: Options,
    private readonly time: Time,
  ) {}

  isLocked({ offset, lockedMs, givenUpMs }: Delivery): boolean {
    const { nowMs } = this.time
    const isInTime = nowMs < givenUpMs && nowMs < lockedMs + 0.98 * this.options.lockMs
    return isInTime && offset >= this.deletedBelow && this.time.isCalmSince(lockedMs)
  }

  /** The deliveries whose members surely have them and have not acknowledged them. */
  held(): Delivery[] {
    return [...this.#deliveries.values()].flat().filter((each) => each.finish === "none" && this.isLocked(each))
  }

  delivered(delivery: Delivery): void {
    const { offset, count, lockedMs: askedMs } = delivery
    const what = `${this.name} offset ${offset}`
    expect(count >= 1 && count <= this.options.deliveryLimit, `${what} has the delivery count ${count}`)
    const known = this.#deliveries.get(offset) ?? []
    for (const other of known) {
      expect(other.count !== count, `${what} is delivered twice with the count ${count}`)
      if (other.count > count) continue
      expect(!this.isLocked(other), `${what} has two owners`)
      const isFinished = other.finish === "sure" || (other.finish === "confirmed" && other.confirmedMs < askedMs)
      expect(!isFinished || offset < this.deletedBelow, `${what} is delivered after it was finished`)
    }
    this.#deliveries.set(offset, [...known, delivery])
  }

  /** For the last offset of a response. */
  checkLockLimit(offset: number): void {
    const { maxLocks, batchRecordsMax } = this.options
    const behind = this.held().find((each) => !each.hasDelay && offset - each.offset >= maxLocks + batchRecordsMax)
    // After a load, a delayed record that was delivered before counts as an ordinary one.
    const isFirst = this.#deliveries.get(offset)!.every(({ count }) => count === 1)
    expect(behind === undefined || !isFirst, `${this.name} delivers ${offset} while ${behind?.offset} is unfinished`)
  }

  fetchLost(): void {
    this.#lostFetchesMs.push(this.time.nowMs)
  }

  /** `records`: the values that the group must get, by offset. `hidden`: the offsets that it must not get. */
  checkEnd(records: ReadonlyMap<number, string>, hidden: ReadonlySet<number>): void {
    for (const offset of hidden) expect(!this.#deliveries.has(offset), `${this.name} has delivered aborted ${offset}`)
    for (const [offset, value] of records) {
      const known = this.#deliveries.get(offset) ?? []
      for (const each of known) expect(each.value === value, `${this.name} has delivered ${each.value} for ${value}`)
      if (offset < this.deletedBelow || known.some(({ finish }) => finish !== "none")) continue
      const last = known.toSorted((a, b) => b.count - a.count)[0]
      const unseen = this.#lostFetchesMs.filter((ms) => ms >= (last?.lockedMs ?? 0)).length
      const isExhausted = (last?.count ?? 0) + unseen >= this.options.deliveryLimit
      expect(isExhausted, `${this.name} has lost offset ${offset} after ${last?.count ?? 0} deliveries`)
    }
  }

  /** Each record that was not accepted has a letter, and no other. Arguments: as for `checkEnd`. */
  checkLetters(records: ReadonlyMap<number, string>, hidden: ReadonlySet<number>, letters: readonly Letter[]): void {
    const { deliveryLimit, faultChance } = this.options
    const offsets = new Set(letters.map(({ offset }) => offset))
    expect(faultChance > 0 || offsets.size === letters.length, `${this.name} has a letter twice without a fault`)
    for (const { offset, count, reason, value } of letters) {
      const what = `the letter of ${this.name} offset ${offset}`
      const known = this.#deliveries.get(offset) ?? []
      const isAccepted = known.some(({ finish, wasRejected }) => finish === "sure" && !wasRejected)
      expect(!hidden.has(offset) && !isAccepted, `${what} is that of an aborted or accepted record`)
      const wasRejected = known.some((each) => each.wasRejected && each.count === count)
      expect(reason === kafkaLetterReasons.rejected ? wasRejected : count === deliveryLimit, `${what} says ${reason}`)
      const expected = this.options.letters === "headers" ? undefined : (records.get(offset) ?? value)
      expect(value === expected, `${what} has the value ${value}`)
    }
    for (const offset of records.keys()) {
      const mayBeAccepted = this.#deliveries.get(offset)?.some((each) => each.finish !== "none" && !each.wasRejected)
      const isSettled = offset < this.deletedBelow || mayBeAccepted === true || offsets.has(offset)
      expect(isSettled, `${this.name} has given up offset ${offset} without a letter`)
    }
  }
}
