/** Describes the query of a definition as text, and decides whether another query can continue its application. */
import type { Definition } from "./definitions.js"
import { SqlError } from "./errors.js"
import type { Layout } from "./formats.js"
import type { TimeColumn } from "./record-times.js"
import type { Create } from "./syntax.js"

export interface SavedQuery {
  readonly text: string
  readonly key: Layout
  readonly value: Layout
  readonly sources: readonly Definition[]
  /** Of the records of the result. */
  readonly time?: TimeColumn
}

/** Leaves out what does not change how the records are read, and what the version of the query implies. */
const asSource = (definition: Definition): Definition => ({
  ...definition,
  key: { ...definition.key, isUnchecked: undefined },
  value: { ...definition.value, isUnchecked: undefined },
  query: undefined,
  firstQuery: undefined,
  isReadOnly: undefined,
  formats: undefined,
  version: undefined,
  beforeFirstRow: undefined,
})

/** The id of the application is a hash of this text, so it must stay the same for a saved query. */
export const queryText = ({ text, key, value, sources, time }: SavedQuery): string =>
  JSON.stringify([text, key, value, sources.map(asSource), ...(time?.timestamp === undefined ? [] : [time])])

export function savedQuery(query: string): SavedQuery {
  const [text, key, value, sources] = JSON.parse(query) as [string, Layout, Layout, Definition[]]
  return { text, key, value, sources }
}

const isSame = (one: unknown, other: unknown): boolean => JSON.stringify(one) === JSON.stringify(other)

/** TRY changes only the results of records that have failed, so the state of a query stays right without it. */
function withoutTry(words: readonly string[]): string[] {
  const areOfTry: boolean[] = []
  return words.flatMap((word, index) => {
    if (word === "(") areOfTry.push(words[index - 1] === "TRY")
    const isOfTry =
      word === "(" ? areOfTry.at(-1) : word === ")" ? areOfTry.pop() : word === "TRY" && words[index + 1] === "("
    return isOfTry ? [] : word === "TRY_CAST" && words[index + 1] === "(" ? "CAST" : word
  })
}

/** The words of each clause, by its first word. */
function clausesOf({ text }: SavedQuery): Map<string, string[]> {
  const clauses = new Map<string, string[]>()
  let words: string[] = []
  for (const [word] of text.matchAll(/"(?:[^"\\]|\\.)*"|(?:(?:->|\.|DISTINCT) (?!"))?\S+/g)) {
    if (/^(SELECT|FROM|WINDOW|WHERE|GROUP|PARTITION|HAVING|EMIT)$/.test(word)) {
      words = clauses.get(word) ?? []
      clauses.set(word, words)
    }
    words.push(word)
  }
  return clauses
}

/** Refuses a change after which the state or the records of the earlier query would be read wrongly. */
export function checkReplacement(create: Create, earlier: Definition, later: Definition): void {
  const { name, select } = create
  const drop = `DROP ${earlier.isTable ? "TABLE" : "STREAM"} ${name.text} first`
  const refusal = (reason: string): SqlError => new SqlError(name, `${reason}. To replace it, use ${drop}`)
  if (!create.orReplace || select === undefined) throw refusal("another query has created this name")
  const [old, next] = [savedQuery(earlier.query!), savedQuery(later.query!)]
  const [before, after] = [clausesOf(old), clausesOf(next)]
  const isGrouped = select.groupBy.length > 0
  if (select.joins.length > 0 || (isGrouped && next.sources[0]!.isTable))
    throw refusal("OR REPLACE cannot change a join, or the aggregation of a table")
  const fixed = [
    "FROM",
    "WINDOW",
    "GROUP",
    "PARTITION",
    ...(isGrouped ? ["SELECT", "HAVING"] : []),
    ...(select.window ? ["EMIT"] : []),
  ]
  const changed = fixed.find(
    (clause) => !isSame(withoutTry(before.get(clause) ?? []), withoutTry(after.get(clause) ?? [])),
  )
  if (changed !== undefined) throw refusal(`OR REPLACE cannot change the clause ${changed} of this query`)
  const sourcesOf = ({ sources }: SavedQuery): unknown =>
    later.isTable ? sources : sources.map(({ topic, isTable }) => [topic, isTable])
  if (earlier.topic !== later.topic || !isSame(sourcesOf(old), sourcesOf(next)))
    throw refusal("OR REPLACE cannot change the topic or the source of a query")
  const kept = { ...next.value, columns: next.value.columns.slice(0, old.value.columns.length) }
  if (!isSame([old.key, old.value], [next.key, kept]))
    throw refusal("OR REPLACE can add columns at the end, but cannot change the formats or the other columns")
}
