/** Generates a SELECT for Ottla, and the statement with which PostgreSQL computes its answer. */
import { type Column, column } from "./expressions.js"
import {
  type Choices,
  graceMinutes,
  minuteMs,
  oneStream,
  oneTable,
  type Relation,
  streamWithDerivedTable,
  streamWithTables,
  twoStreams,
  twoTables,
} from "./relations.js"

export interface Query {
  readonly shape: string
  readonly relation: Relation
  readonly isTable: boolean
  /** They are named c0, c1 and so on. */
  readonly columns: readonly Column[]
  /** Without EMIT. It leaves out the rows with NULL in GROUP BY, which the topic of a saved query cannot hold. */
  readonly select: string
  readonly selectForPull: string
  readonly emit: "CHANGES" | "FINAL"
  /** Its records are later than a saved or a push query accepts them. */
  readonly isOnlyPulled: boolean
  /** The last column says whether the row is due. One that is not due may be missing. */
  readonly postgres: string
  readonly postgresForPull: string
}

interface Window {
  readonly ottla: string
  readonly start: Column
  readonly isFinal: boolean
  readonly sizeMs: number
}

function generateRelation(choices: Choices): Relation {
  const lookup = choices.traits.has("derived") ? streamWithDerivedTable : streamWithTables
  const all = [oneStream, oneStream, oneStream, oneTable, streamWithTables, streamWithTables, streamWithTables, lookup]
  return choices.random.pick([...all, lookup, twoTables, twoTables, twoStreams, twoStreams])(choices)
}

function generateWindow({ random }: Choices, mayBeFinal: boolean): Window {
  const minutes = random.pick([5, 30, 60])
  const sizeMs = minutes * minuteMs
  const isFinal = mayBeFinal && random.chance(0.4)
  return {
    ottla: `WINDOW TUMBLING (SIZE ${minutes} MINUTES${isFinal ? `, GRACE PERIOD ${graceMinutes} MINUTES` : ""})`,
    start: column("time", "WINDOWSTART", `a.time / ${sizeMs} * ${sizeMs}`),
    isFinal,
    sizeMs,
  }
}

/** Only a later window of the same group is sure to be in the same task. */
const isClosed = ({ start, sizeMs }: Window, groups: readonly Column[]): string =>
  `MAX(MAX(a.time)) OVER (PARTITION BY ${listOf(groups, "postgres")})
    > ${start.postgres} + ${sizeMs + graceMinutes * minuteMs}`

const listOf = (columns: readonly Column[], language: "ottla" | "postgres"): string =>
  columns.map((each) => each[language]).join(", ")

const clause = (words: string, parts: readonly (string | undefined)[]): string => {
  const given = parts.filter((part) => part !== undefined && part !== "")
  return given.length > 0 ? ` ${words} ${given.join(" AND ")}` : ""
}

export function generateQuery(choices: Choices): Query {
  const { random, traits } = choices
  const relation = generateRelation(choices)
  const { sides, writer, isDue } = relation
  // The rows of a join with a derived table must show that each record has been joined.
  const where = writer === undefined && random.chance(0.4) ? random.pick(sides).condition() : undefined
  const isGrouped = writer === undefined && isDue === undefined && random.chance(sides.length > 1 ? 0.35 : 0.75)
  const groups = isGrouped ? random.pick(sides).groups() : []
  const hasWindow = isGrouped && !relation.isTable && random.chance(0.5)
  const isOnlyPulled = hasWindow && sides.length === 1 && traits.has("days")
  const window = hasWindow ? generateWindow(choices, !isOnlyPulled) : undefined
  const having = [isGrouped && random.chance(0.3) ? random.pick(sides).having() : undefined]
  const keys = window ? [...groups, window.start] : groups
  const columns = isGrouped
    ? [...keys, ...random.pick(sides).aggregates(relation.isTable)]
    : [...(relation.columns ?? []), ...sides.flatMap((side) => side.columns())]

  const keyed = (language: "ottla" | "postgres"): string[] => groups.map((each) => `${each[language]} IS NOT NULL`)
  const postgres = (from: string, due: string | undefined, conditions: readonly string[]): string =>
    `SELECT ${listOf(columns, "postgres")}, ${due ?? "TRUE"} FROM ${from}` +
    clause("WHERE", [where?.postgres, ...conditions]) +
    clause("GROUP BY", [listOf(keys, "postgres")]) +
    clause("HAVING", having)
  const select = (conditions: readonly string[]): string =>
    `SELECT ${columns.map(({ ottla }, index) => `${ottla} AS c${index}`).join(", ")} FROM ${relation.ottla}` +
    (window ? ` ${window.ottla}` : "") +
    clause("WHERE", [where?.ottla, ...conditions]) +
    clause("GROUP BY", [listOf(groups, "ottla")]) +
    clause("HAVING", having)
  return {
    shape: relation.shape + (window ? ", windows" : isGrouped ? ", groups" : ""),
    relation,
    isTable: relation.isTable || isGrouped,
    columns,
    select: select(keyed("ottla")),
    selectForPull: select([]),
    emit: window?.isFinal ? "FINAL" : "CHANGES",
    isOnlyPulled,
    postgres: postgres(relation.postgres, window?.isFinal ? isClosed(window, groups) : isDue, keyed("postgres")),
    postgresForPull: postgres(relation.postgresForPull ?? relation.postgres, isDue, []),
  }
}
