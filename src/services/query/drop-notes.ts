/** Tells the caller of a SELECT how many records it has dropped, and why. */
import { plural } from "../../core/base/format.js"
import type { DropReason } from "../../streams/engine/counts.js"

const dropped = (count: number, why: string): string => `the query has dropped ${plural(count, "record")} ${why}`

/** Undefined: the record has its own note, or it is only a step of a join that a newer one replaces. */
const notes: Readonly<Record<DropReason, ((count: number) => string) | undefined>> = {
  "null key": (count) => dropped(count, "with NULL in the columns of a join, or with neither key nor value"),
  "null value": (count) => dropped(count, "without a value. Only a table reads such a record, as a deletion"),
  late: (count) => `closed windows have refused ${plural(count, "late record")}. A longer GRACE PERIOD accepts them`,
  "negative timestamp": (count) => dropped(count, "with a time before 1970"),
  duplicate: (count) => dropped(count, "that it had already read"),
  "older version": (count) => dropped(count, "for which a table has a newer row"),
  "outdated answer": undefined,
  "skipped after an error": undefined,
  "dead letter": undefined,
}

export class DropNotes {
  readonly #said = new Map<DropReason, number>()

  constructor(private readonly say: (line: string) => void) {}

  /** Names each reason once. A push query may never end, so it cannot wait for its totals. */
  sayNew(counts: ReadonlyMap<DropReason, number>): void {
    this.sayTotals(new Map([...counts].filter(([reason]) => !this.#said.has(reason))))
  }

  sayTotals(counts: ReadonlyMap<DropReason, number>): void {
    for (const [reason, count] of counts) {
      const note = notes[reason]
      if (note !== undefined && count !== this.#said.get(reason)) this.say(`note: ${note(count)}`)
      this.#said.set(reason, count)
    }
  }
}
