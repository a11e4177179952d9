/**
 * Generates the records of a scenario, so that its query has only one right answer.
 *
 * 1. Times rise in a table that can have a key in two partitions, and in the stream from which a table is derived.
 * 2. The first record of a key in a table is its oldest one, and no deletion.
 * 3. After the first start, a change of a table is later than all stream records before it, and a key that a record has
 *    named gets no first row.
 * 4. A stream record is later than the changes of its row in a derived table. That row does not change again until the
 *    record has been joined.
 */
import { wallStartMs } from "../../src/core/sim/clock.js"
import type { SeededRandom } from "../../src/core/sim/random.js"
import { type Fields, generateFields, hourMs } from "./fields.js"
import type { Query } from "./queries.js"
import { graceMinutes, minuteMs } from "./relations.js"
import { partitionOf, type Source, spreadsKeys } from "./sources.js"
import type { Traits } from "./traits.js"

export interface SourceRecord {
  /** Counts the records of all topics, in the order in which they are written. */
  readonly n: number
  readonly source: Source
  readonly partition: number
  readonly key: string | null
  readonly timeMs: number
  /** null: a deletion. */
  readonly fields: Fields | null
}

export const backlogRecordsMax = 60
/** Records that are written together can be read in any order. So they must be much closer than a grace period. */
const liveStepMsMax = 10_000
/** The records after the backlog need less than this time, so none is ahead of the clock. */
const liveMsMax = hourMs
const secondMs = 1000

export class Records {
  readonly all: SourceRecord[] = []
  hasAllPartitions = false
  #hasStarted = false
  #keyCount: number
  #clockMs: number
  #stepMsMax: number
  readonly #delayMsMax: number
  /** The stream records with a lower `n` have been joined. */
  #joinedCount = 0

  constructor(
    private readonly random: SeededRandom,
    private readonly traits: Traits,
    private readonly query: Query,
  ) {
    this.#keyCount = random.between(3, 8)
    this.#stepMsMax = query.isOnlyPulled ? 2 * hourMs : random.pick([liveStepMsMax, 10 * minuteMs, 2 * hourMs])
    this.#clockMs = wallStartMs - liveMsMax - backlogRecordsMax * this.#stepMsMax
    const delaysMs = query.select.includes("GRACE") ? [(graceMinutes / 2) * minuteMs] : [minuteMs, hourMs, 6 * hourMs]
    this.#delayMsMax = query.isOnlyPulled ? 48 * hourMs : traits.has("disorder") ? random.pick(delaysMs) : 0
  }

  /** The query has started. Later records have a further key. */
  beginRound(): void {
    this.#hasStarted = true
    this.#stepMsMax = liveStepMsMax
    this.#keyCount++
  }

  /** The results of all records so far have been seen. */
  markJoined(): void {
    this.#joinedCount = this.all.length
  }

  /** Returns the new records. There are fewer than `count` if a rule has refused some. */
  add(count: number, sources: readonly Source[] = this.query.relation.sources): SourceRecord[] {
    const first = this.all.length
    let source = this.random.pick(sources)
    for (let index = 0; index < count; index++) {
      if (this.random.chance(0.4)) source = this.random.pick(sources)
      this.#addTo(source)
    }
    return this.all.slice(first)
  }

  #addTo(source: Source): void {
    const { random } = this
    const n = this.all.length
    const fields = generateFields(random, source, this.#keyCount)
    const key = source.keyedBy === "nothing" ? null : source.keyedBy === "other" ? `k${n}` : fields[source.keyedBy]
    const versions = this.#hasVersions(source) ? this.#versionsOf(source, fields) : undefined
    if (versions && !this.#mayChange(source, fields, versions)) return
    this.#clockMs += secondMs * random.between(1, this.#stepMsMax / secondMs)
    const timeMs = versions ? this.#timeOfChange(source, versions) : this.#timeOfEvent(fields)
    const partition = partitionOf(
      random,
      source,
      key,
      this.hasAllPartitions ? source.partitions : source.firstPartitions,
    )
    const isDeletion = source.isTable && versions!.length > 0 && random.chance(0.2)
    this.all.push({ n, source, partition, key, timeMs, fields: isDeletion ? null : fields })
  }

  #isDerivedFrom(source: Source): boolean {
    return this.query.relation.writer !== undefined && source.name === "payments"
  }

  #hasVersions(source: Source): boolean {
    return source.isTable || this.#isDerivedFrom(source)
  }

  #versionsOf(source: Source, fields: Fields): SourceRecord[] {
    const field = rowFieldOf(source)
    return this.all.filter(
      (each) => each.source === source && (source.isTable ? each.key : each.fields![field]) === fields[field],
    )
  }

  #mayChange(source: Source, fields: Fields, versions: readonly SourceRecord[]): boolean {
    if (this.query.relation.isTable) return true
    const field = rowFieldOf(source)
    const lastUse = this.all.findLast((each) => each.source !== source && each.fields?.[field] === fields[field])
    if (lastUse === undefined) return true
    if (this.#isDerivedFrom(source)) return versions.length > 0 && lastUse.n < this.#joinedCount
    return versions.length > 0 || (!this.#hasStarted && this.traits.has("disorder"))
  }

  #delayed(): number {
    const delayMs = this.random.chance(0.4) ? secondMs * this.random.int(this.#delayMsMax / secondMs) : 0
    return this.#clockMs - delayMs
  }

  #timeOfChange(source: Source, versions: readonly SourceRecord[]): number {
    if (spreadsKeys(source) || !source.isTable) return this.#clockMs
    const events = this.#hasStarted ? this.all.filter((each) => !each.source.isTable) : []
    return Math.max(this.#delayed(), ...[...events, ...versions.slice(0, 1)].map(({ timeMs }) => timeMs + 1))
  }

  #timeOfEvent({ customer }: Fields): number {
    const changes = this.all.filter(({ source }) => this.#hasVersions(source))
    if (this.query.relation.writer !== undefined) {
      const own = changes.filter(({ fields }) => fields!.customer === customer)
      return Math.max(this.#delayed(), ...own.map(({ timeMs }) => timeMs + 1))
    }
    // A record of exactly the time of a change meets the new row.
    const change = changes.findLast(({ key }) => key === customer)
    const isSimultaneous = change && this.#clockMs - change.timeMs < this.#delayMsMax && this.random.chance(0.15)
    return isSimultaneous ? change.timeMs : this.#delayed()
  }
}

/** The field that names the row which a record of this source changes. */
const rowFieldOf = ({ keyedBy }: Source): "customer" | "product" => (keyedBy === "product" ? "product" : "customer")
