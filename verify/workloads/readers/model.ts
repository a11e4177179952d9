/**
 * Says which records a reader must get, and how often. It is the contract of all readers as code, and knows none of
 * them. The manual states the same rules in docs/concepts/guarantees.md.
 */
import type { RecordCount } from "../../../src/core/base/record-count.js"
import { ViolationError } from "../../history.js"
import type { From } from "./story.js"

export interface Entry {
  /** A redriven copy has the id of its original. */
  readonly id: number
  readonly partition: number
  readonly timestamp: number
  readonly isCopy: boolean
  /** Unknown until the send is acknowledged. */
  offset: number
  state: "open" | "committed" | "aborted"
  /** Its transaction has just ended. The end is acknowledged before its marker is written. */
  mayLackMarker?: boolean
}

/** How often the reader must and may get the records with one id. */
interface Due {
  least: number
  most: number
  got: number
}

export interface Traits {
  /** It leaves out what a redrive has appended for another group. */
  readonly hasGroup?: boolean
  /** Not even a kill repeats a record. */
  readonly isExact?: boolean
}

/** The times of the records that are wanted. */
export interface Span {
  readonly since?: number
  readonly before?: number
}

/** The partitions of which a reader says that it has read them only up to an open transaction. */
export type Held = readonly number[] | "all"

const fail = (rule: string, what: string): never => {
  throw new ViolationError(`${rule}: ${what}`)
}

const isCommitted = ({ state }: Entry): boolean => state === "committed"

export class Model {
  /** The records that the topic has now. Those of a partition are in the order of their offsets. */
  entries: Entry[] = []
  /** Records were deleted since the reader last said so. */
  hasLost = false
  readonly #all: Entry[] = []
  readonly #dues = new Map<number, Due>()
  #hasStarted: boolean
  /** The topic is new, and a group may not have stored its start in it. */
  #isStartUnstored = false
  /** It was stopped in that state. So it may get the later records, and need not. */
  #mayHaveStarted = false
  /** The broker has lost the group, and a member may still read until its next heartbeat tells it. */
  #mayBeOutside = false

  constructor(
    private readonly from: From,
    private readonly traits: Traits,
  ) {
    this.#hasStarted = from === "earliest"
  }

  get nextId(): number {
    return this.#dues.size + 1
  }

  /** Call it before the record is sent, because a reader can have it before its sender knows. */
  add(entry: Entry): void {
    this.entries.push(entry)
    this.#all.push(entry)
    const due = this.#dues.getOrInsert(entry.id, { least: 0, most: 0, got: 0 })
    if (entry.isCopy && this.traits.hasGroup) return
    if (this.#hasStarted) due.least = Math.max(due.least, due.got) + 1
    if (this.#hasStarted || this.#mayHaveStarted) due.most += this.#mayBeOutside ? 2 : 1
  }

  /** No open transaction is at or before it. */
  isStable(entry: Entry): boolean {
    const upToIt = this.entries.slice(0, this.entries.indexOf(entry) + 1)
    return !upToIt.some(({ partition, state }) => partition === entry.partition && state === "open")
  }

  /** A reader may still see an open transaction at or before it. */
  #mayBeHeld(entry: Entry): boolean {
    const upToIt = this.entries.slice(0, this.entries.indexOf(entry) + 1)
    return !this.isStable(entry) || upToIt.some((each) => each.partition === entry.partition && each.mayLackMarker)
  }

  /** A process begins. At the end, the records of an open transaction are later ones: they do not count yet. */
  starts(): void {
    // Nothing in a broker that has lost its data tells a new member that its group has run before.
    if (this.#mayBeOutside && this.#isStartUnstored) this.#forgetStart()
    if (this.#hasStarted) return
    this.#hasStarted = true
    for (const entry of this.entries.filter((each) => this.#mayBeHeld(each))) {
      const due = this.#dues.get(entry.id)!
      due.most++
      if (entry.state === "open") due.least++
    }
  }

  /** The last process has ended. The deletion of a topic takes the offsets of its groups along. */
  stopped(): void {
    this.#mayBeOutside = false
    if (!this.#isStartUnstored) return
    this.#forgetStart()
    this.#isStartUnstored = false
    this.#mayHaveStarted = true
  }

  #forgetStart(): void {
    if (this.from === "earliest") return
    this.#hasStarted = false
    for (const due of this.#dues.values()) due.least = 0
  }

  /** A process or the broker was killed. */
  crashed(): void {
    if (!this.traits.isExact) for (const due of this.#dues.values()) if (due.most > 0) due.most++
  }

  /** The broker loses its data while a process runs. */
  wiped(): void {
    this.#mayBeOutside = this.traits.hasGroup === true
  }

  /** The reader says that it cannot continue. The program reloads its state, and starts at the end again. */
  toldOfLoss(reason: string): void {
    if (!this.hasLost) fail("start", `the reader gives up with "${reason}", but no record was deleted`)
    this.#forgetStart()
  }

  /** The reader has all that it could get, and has had time to store that. */
  settled(): void {
    this.#mayBeOutside = false
    this.#isStartUnstored = false
  }

  replaced(isRunning: boolean): void {
    this.#remove(this.entries)
    this.hasLost = true
    this.#isStartUnstored = this.traits.hasGroup === true
    if (!isRunning) this.stopped()
  }

  #remove(gone: readonly Entry[]): void {
    this.entries = this.entries.filter((entry) => !gone.includes(entry))
    this.hasLost ||= gone.length > 0
    for (const { id } of gone) this.#dues.get(id)!.least--
  }

  /**
   * Where an entry is in relation to the position of a time. That is at the first record that is not older. If this one
   * is not committed, the position may be anywhere up to the first one that is.
   */
  #sideOf(entry: Entry, timeMs: number): "before" | "either" | "after" {
    const upToIt = this.entries.slice(0, this.entries.indexOf(entry) + 1)
    const newer = upToIt.filter(({ partition, timestamp }) => partition === entry.partition && timestamp >= timeMs)
    return newer.some(isCommitted) ? "after" : newer.length > 0 ? "either" : "before"
  }

  /** `starts`: the first offset of each partition after a trim by time. `told`: the number that its user got. */
  trimmed(timeMs: number, starts: readonly number[], told: RecordCount): void {
    const gone = this.entries.filter(({ partition, offset }) => offset < starts[partition]!)
    for (const entry of this.entries) {
      const side = this.#sideOf(entry, timeMs)
      if (side !== "either" && gone.includes(entry) !== (side === "before"))
        fail("times", `the trim has ${side === "before" ? "kept" : "deleted"} record ${entry.id}`)
    }
    if (told.records < gone.filter(isCommitted).length || (!told.isLimit && told.records > gone.length))
      fail("counts", `the trim has deleted ${gone.length} records, and says ${told.records}`)
    this.#remove(gone)
  }

  /** The stopped group was moved to this time. */
  sought(timeMs: number): void {
    this.#hasStarted = true
    this.#isStartUnstored = false
    for (const due of this.#dues.values()) due.least = due.most = due.got
    for (const entry of this.entries.filter(({ isCopy }) => !isCopy)) {
      const [due, side] = [this.#dues.get(entry.id)!, this.#sideOf(entry, timeMs)]
      if (side !== "before") due.most++
      if (side === "after") due.least++
    }
  }

  #expectCommitted(id: number): void {
    const entry = this.#all.find((each) => each.id === id)
    if (entry?.state !== "committed")
      fail("transactions", `it gets record ${id}, which is ${entry?.state ?? "unknown"}`)
  }

  partitionOf(id: number): number {
    return this.#all.find((each) => each.id === id)!.partition
  }

  got(id: number): void {
    this.#expectCommitted(id)
    const due = this.#dues.get(id)!
    if (++due.got > due.most) fail("repeats", `it gets record ${id} ${due.got} times, and may get it ${due.most} times`)
  }

  /** The records that a running reader can get now, and lacks. */
  missing(): Entry[] {
    const isDue = ({ id }: Entry): boolean => this.#dues.get(id)!.got < this.#dues.get(id)!.least
    const isHeld = ({ id }: Entry): boolean => this.entries.some((each) => each.id === id && !this.isStable(each))
    return this.entries.filter((entry) => isCommitted(entry) && isDue(entry) && !isHeld(entry))
  }

  /** A reading of all so far begins. Returns the judge of its result. */
  reading({ since = 0, before = Infinity }: Span): (ids: readonly number[], held: Held) => void {
    const isWanted = (entry: Entry): boolean => entry.timestamp >= since && entry.timestamp < before
    const wanted = this.entries.filter((entry) => isCommitted(entry) && isWanted(entry))
    const behind = wanted.filter((entry) => !this.isStable(entry))
    const allowed = this.entries.filter((entry) => entry.timestamp < before && this.#sideOf(entry, since) !== "before")
    const maybeBehind = wanted.filter((entry) => this.#mayBeHeld(entry))
    return (ids, held) => {
      const needed = wanted.filter((entry) =>
        held === "all" ? !behind.includes(entry) : !(maybeBehind.includes(entry) && held.includes(entry.partition)),
      )
      for (const id of new Set([...ids, ...needed.map((entry) => entry.id)])) {
        const times = (entries: readonly Entry[]): number => entries.filter((entry) => entry.id === id).length
        const got = ids.filter((each) => each === id).length
        if (got > 0) this.#expectCommitted(id)
        if (got < times(needed)) fail("end", `all so far lacks record ${id}`)
        if (got > times(allowed)) fail("times", `all so far has record ${id} too often: ${got} times`)
      }
    }
  }
}
