/**
 * Compares the positions in the database with those that a consumer has stored, and moves the consumer back if the
 * database has lost transactions.
 *
 * A running member remembers what it has stored. The next member learns it from a note in the group's commit. An
 * operator's seek removes that note, so it is not undone. Invariant: a position never moves a consumer forward.
 */
import type { Env, Timer } from "../../core/env/env.js"
import { within } from "../../core/env/waiting.js"
import type { Assigned } from "../consumer/group/processed.js"
import type { RunPartitions, RunWatcher } from "../consumer/group/run-partitions.js"
import type { ClientCore } from "../core.js"
import { type Call, unlessZero } from "../handlers/call.js"
import type { Claimed } from "./claim.js"
import type { Database } from "./database.js"
import { reasonOf } from "./driver-errors.js"
import type { Layouts } from "./layout.js"
import {
  type Move,
  moveOf,
  type Place,
  readPositions,
  type Slot,
  type StoredPosition,
  storeSeeks,
  storeStarts,
} from "./position-rows.js"
import type { Names } from "./tables.js"

/** New partitions are looked at after the first time, and all after the second. Each record checks its own. */
const lookMs = { fresh: 1000, all: 10_000 } as const
const lookMsMax = 15_000

export interface PositionsParts {
  readonly client: ClientCore
  readonly database: Database<unknown>
  readonly layouts: Layouts
}

interface Known extends StoredPosition {
  readonly topicId: string
  /** The slots of running handlers. */
  readonly taken: Set<number>
  /** Of the consumer's position, which counts its seeks. Undefined: an operator may have moved the group. */
  generation: number | undefined
}

/** One handler's use of a slot. */
export interface Step extends Move {
  /** False: the database may have lost transactions. */
  fits(claimed: Claimed): boolean
  committed(claimed: Claimed): void
  end(): void
}

/** What a member knew of a partition before it has asked the database. */
interface Expected {
  readonly assigned: Assigned
  readonly place: Place
  readonly known: Known | undefined
  readonly slots: readonly (readonly [number, Slot])[]
}

function totalOf({ slots }: StoredPosition): Slot {
  let [nextOffset, commits] = [0, 0]
  for (const slot of slots.values()) {
    nextOffset = Math.max(nextOffset, slot.nextOffset)
    commits += slot.commits
  }
  return { nextOffset, commits }
}

function noteOf(position: StoredPosition): string {
  const { commits, nextOffset } = totalOf(position)
  return `${position.token}.${commits}.${nextOffset}`
}

function isBehind(found: StoredPosition, { assigned, known, slots }: Expected): boolean {
  const [token, commits, nextOffset] = assigned.stored?.split(".") ?? []
  if (token !== found.token) return false
  if (known !== undefined) return slots.some(([at, slot]) => (found.slots.get(at)?.commits ?? 0) < slot.commits)
  const total = totalOf(found)
  return total.commits < Number(commits) || total.nextOffset < Number(nextOffset)
}

export class Positions implements RunWatcher {
  readonly #env: Env
  readonly #known = new WeakMap<Assigned, Known>()
  #timer: Timer | undefined
  #lookedMs = 0
  #isEnded = false

  constructor(
    readonly parts: PositionsParts,
    private readonly group: string,
    private readonly partitions: RunPartitions,
  ) {
    this.#env = parts.client.cluster.env
    this.#lookLater()
  }

  #lookLater(): void {
    if (this.#isEnded) return
    this.#timer = this.#env.timers.after(lookMs.fresh, async () => {
      const nowMs = this.#env.clock.monotonicMs()
      const isDue = nowMs - this.#lookedMs >= lookMs.all
      if (isDue) this.#lookedMs = nowMs
      await this.look(this.partitions.all().filter((each) => isDue || this.#hasMoved(each)))
      this.#lookLater()
    })
  }

  async look(chosen: readonly Assigned[] = this.partitions.all()): Promise<void> {
    if (chosen.length === 0) return
    const { timers, log } = this.#env
    const compared = this.#compare(chosen).catch((error: unknown) => {
      this.parts.layouts.failed(error)
      log.log("debug", "the positions in the database cannot be read", { reason: reasonOf(error) })
    })
    await within(timers, lookMsMax, timers.expectPollEnd?.(compared) ?? compared)
  }

  end(): void {
    this.#isEnded = true
    this.#timer?.cancel()
  }

  #hasMoved(assigned: Assigned): boolean {
    return this.#known.get(assigned)?.generation !== assigned.position.generation
  }

  #knownOf(assigned: Assigned, topicId: string | undefined): Known | undefined {
    const known = this.#known.get(assigned)
    return known?.topicId === topicId ? known : undefined
  }

  /** `isInDoubt`: the last step of the call did not fit. Errors: those of the driver and the brokers. */
  async stepFor(call: Call, isInDoubt: boolean): Promise<Step> {
    const { topic, partition } = call.record
    const topicId = call.topicId!
    const assigned = this.partitions.of(call.record)
    if (assigned !== undefined && (isInDoubt || this.#hasMoved(assigned) || !this.#knownOf(assigned, topicId)))
      await this.#compare([assigned])
    call.aborter.signal.throwIfAborted()
    const known = assigned && this.#knownOf(assigned, topicId)
    if (known === undefined) throw new Error("the position of its partition is not known")
    const { slots, taken, token } = known
    const { nextOffset } = call
    let slot = 0
    while (taken.has(slot)) slot++
    taken.add(slot)
    const isCurrent = (): boolean => this.#known.get(assigned!) === known
    return {
      ...moveOf(this.group, { topic, topicId, partition }, slot, token, nextOffset),
      fits: ({ commits, incarnation }) =>
        isCurrent() && incarnation === known.incarnation && commits > (slots.get(slot)?.commits ?? 0),
      committed({ commits }) {
        slots.set(slot, { commits, nextOffset })
        if (isCurrent()) assigned!.stored = noteOf(known)
      },
      end: () => void taken.delete(slot),
    }
  }

  async #compare(chosen: readonly Assigned[], mayStart = true): Promise<void> {
    const { database, layouts } = this.parts
    const { group, partitions } = this
    const names = await layouts.current()
    const all = chosen.flatMap((assigned): Expected[] => {
      const { topic, partition } = assigned
      const topicId = unlessZero(assigned.position.life.topicId)
      if (topicId === undefined || partitions.offsetOf(assigned) < 0) return []
      const known = this.#knownOf(assigned, topicId)
      return [{ assigned, place: { topic, topicId, partition }, known, slots: [...(known?.slots ?? [])] }]
    })
    const found = await readPositions(
      database,
      names,
      group,
      all.map(({ place }) => place),
    )
    const firstOffsets = await this.#firstOffsets(all.filter((each, at) => found[at] && isBehind(found[at], each)))
    const missing: Expected[] = []
    for (const [at, each] of all.entries()) {
      const { assigned, place, known } = each
      // Another comparison or a rebalance has been faster.
      if (this.#isEnded || partitions.of(place) !== assigned || this.#knownOf(assigned, place.topicId) !== known)
        continue
      if (found[at] === undefined) missing.push(each)
      else this.#take(each, found[at], firstOffsets.get(each))
    }
    await this.#storeSeeks(
      names,
      all.filter((_, at) => found[at] !== undefined),
    )
    if (missing.length === 0 || !mayStart) return
    this.#forget(missing)
    const starts = missing.map(({ assigned, place }) => ({ ...place, offset: partitions.offsetOf(assigned) }))
    await storeStarts(database, names, { group, token: this.#env.random.uuid().slice(0, 8) }, starts)
    await this.#compare(
      missing.map(({ assigned }) => assigned),
      false,
    )
  }

  /** Otherwise a restore would lead to a position from before the seek. */
  async #storeSeeks(names: Names, all: readonly Expected[]): Promise<void> {
    const seeks = all.flatMap(({ assigned, place }) => {
      const [known, offset] = [this.#knownOf(assigned, place.topicId), this.partitions.offsetOf(assigned)]
      const isNeeded = known !== undefined && this.#hasMoved(assigned) && this.partitions.of(place) === assigned
      return isNeeded ? { assigned, known, generation: assigned.position.generation, to: { ...place, offset } } : []
    })
    const changed = seeks.filter(({ known, to }) => totalOf(known).nextOffset !== to.offset).map(({ to }) => to)
    if (changed.length > 0) await storeSeeks(this.parts.database, names, this.group, changed)
    for (const { assigned, known, generation, to } of seeks) {
      known.generation = generation
      for (const [at, { commits }] of known.slots) known.slots.set(at, { commits, nextOffset: to.offset })
      if (this.#known.get(assigned) === known) assigned.stored = noteOf(known)
    }
  }

  async #firstOffsets(behind: readonly Expected[]): Promise<Map<Expected, number>> {
    if (behind.length === 0) return new Map()
    const queries = behind.map(({ place: { topic, partition } }) => ({ topic, partition, at: "earliest" as const }))
    const results = await this.partitions.admin().listOffsets(queries)
    return new Map(
      results.map((result, at) => {
        if (result.error !== undefined) throw result.error
        return [behind[at]!, Number(result.offset)]
      }),
    )
  }

  /** `firstOffset` is set if the database is behind. */
  #take({ assigned, place, known }: Expected, found: StoredPosition, firstOffset: number | undefined): void {
    if (firstOffset === undefined && known?.token === found.token) {
      known.incarnation = found.incarnation
      return
    }
    const continues =
      assigned.stored?.startsWith(found.token) && this.partitions.offsetOf(assigned) === assigned.committed
    const generation = continues ? assigned.position.generation : undefined
    this.#known.set(assigned, { ...found, topicId: place.topicId, taken: new Set(), generation })
    assigned.stored = noteOf(found)
    if (firstOffset === undefined) return
    const fromOffset = this.partitions.offsetOf(assigned)
    const { nextOffset } = totalOf(found)
    const offset = Math.min(fromOffset, Math.max(nextOffset, firstOffset))
    this.partitions.moveBack(assigned, offset)
    const { topic, partition } = place
    const what = `the database has lost transactions, as in a restore. The consumer continues at offset ${offset} of ${topic}-${partition}`
    const gap = `. The topic has deleted the offsets ${nextOffset} to ${offset - 1}, so their effects are missing`
    const fields = { groupId: this.group, topic, partition, offset, fromOffset }
    this.#env.log.log(offset > nextOffset ? "error" : "warn", offset > nextOffset ? what + gap : what, fields)
  }

  /** Tests empty all tables, and must not get their earlier records again. */
  #forget(missing: readonly Expected[]): void {
    const read = missing.filter(({ assigned }) => Number(assigned.stored?.split(".")[1]) > 0)
    for (const { assigned } of missing) {
      this.#known.delete(assigned)
      assigned.stored = undefined
    }
    if (read.length === 0) return
    const line = `the database has no position for partitions that the group has read. If it lacks their effects too, stop the group and run: ottla group seek ${this.group} --to earliest`
    this.#env.log.log("warn", line, { groupId: this.group, topic: read[0]!.place.topic, partitions: read.length })
  }
}
