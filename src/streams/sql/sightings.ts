/** Finds the fields that a query names and that no record has, because their names are probably mistyped. */
import { advice, type Place, SqlError } from "./errors.js"
import type { Token } from "./tokens.js"
import type { Column } from "./types.js"
import { isFields, type Value } from "./values.js"

export const quoteAdvice = ({ source, start }: Token): string =>
  source[start] === '"' ? " (a text needs single quotes)" : ""

/** A query that writes a topic has no end, so it warns after this number of values without the field. */
const missesMax = 100

/** Other tools have these names for the parts of a record. */
const recordColumns = new Map(
  Object.entries({ KEY: "ROWKEY", PARTITION: "ROWPARTITION", OFFSET: "ROWOFFSET", TIMESTAMP: "ROWTIME" }),
)

/** What the records have shown about a field that is not declared. */
export class Sighting {
  #needsNote = true
  #misses = 0
  #names: readonly string[] = []

  constructor(
    readonly at: Token,
    /** The fields of the schema, which lacks this one. Empty: there is no schema. */
    inSchema: readonly Column[],
    private readonly isWritten: boolean,
    private readonly warn: (at: Place, reason: string) => void,
  ) {
    if (inSchema.length === 0) return
    this.#names = inSchema.map(({ name }) => name)
    this.#needsNote = false
    warn(at, `the schema has no field ${at.text}, so it is NULL unless a record has it${this.#hint}`)
  }

  /** `field` is what `outer` has under the name. */
  see(outer: Value, field: Value | undefined): void {
    if (field !== undefined) this.#needsNote = false
    if (!this.#needsNote || outer === null) return
    if (this.#names.length === 0 && isFields(outer)) this.#names = Object.keys(outer)
    this.#misses++
    if (this.isWritten && this.#misses === missesMax) this.warn(this.at, this.#reason)
  }

  /** Undefined unless the field was looked for in records and was in none of them. */
  get note(): string | undefined {
    return this.#needsNote && this.#misses > 0 ? new SqlError(this.at, this.#reason).message : undefined
  }

  get #reason(): string {
    return `no record so far has the field ${this.at.text}, so it is NULL${this.#hint}`
  }

  get #hint(): string {
    const own = recordColumns.get(this.at.name)
    if (own !== undefined) return `. The ${this.at.name.toLowerCase()} of a record is ${own}`
    return advice(this.at.text, this.#names) + quoteAdvice(this.at)
  }
}
