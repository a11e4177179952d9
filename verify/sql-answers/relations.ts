/** Generates the FROM of a query, with its joins, and states in PostgreSQL's SQL which rows it has. */
import type { SeededRandom } from "../../src/core/sim/random.js"
import { type Column, column, Expressions } from "./expressions.js"
import type { Source, Sources } from "./sources.js"
import type { Traits } from "./traits.js"

export interface Relation {
  readonly shape: string
  readonly sources: readonly Source[]
  readonly isTable: boolean
  /** For each side that has the usual fields. The first one is called `a`. */
  readonly sides: readonly Expressions[]
  /** Each query without GROUP BY shows them. */
  readonly columns?: readonly Column[]
  readonly ottla: string
  readonly postgres: string
  /** In place of `postgres`, for the pull query. */
  readonly postgresForPull?: string
  /** The condition under which a row must have been sent. Default: always. */
  readonly isDue?: string
  /** A statement that creates the table of the join. */
  readonly writer?: string
}

export interface Choices {
  readonly random: SeededRandom
  readonly traits: Traits
  readonly sources: Sources
}

/** It is longer than the disorder of the records in a query that states it. */
export const graceMinutes = 60
export const minuteMs = 60_000

const sideOf = ({ random, traits }: Choices, source: Source, alias: string): Expressions =>
  new Expressions(random, traits, source, alias)

/** The views are those of `postgres.ts`. */
const presentRows = (table: string): string => `(SELECT * FROM present_rows WHERE topic = '${table}')`
const rowAt = (table: string, key: string): string => `LATERAL row_at('${table}', ${key}, a.time)`

export function oneStream(choices: Choices): Relation {
  const { orders } = choices.sources
  const sides = [sideOf(choices, orders, "a")]
  return { shape: "stream", sources: [orders], isTable: false, sides, ottla: "orders a", postgres: "orders a" }
}

export function oneTable(choices: Choices): Relation {
  const { customers } = choices.sources
  return {
    shape: "table",
    sources: [customers],
    isTable: true,
    sides: [sideOf(choices, customers, "a")],
    columns: [column("text", "a.id")],
    ottla: "customers a",
    postgres: `${presentRows("customers")} a`,
  }
}

interface Lookup {
  readonly kind: string
  readonly table: string
  readonly alias: string
  readonly key: string
}

function withLookups(lookups: readonly Lookup[]): Pick<Relation, "isTable" | "ottla" | "postgres" | "postgresForPull"> {
  const from = (rows: (table: string, key: string) => string): string =>
    lookups.reduce(
      (text, { kind, table, alias, key }) =>
        `${text} ${kind} JOIN ${rows(table, key)} ${alias} ON ${key} = ${alias}.id`,
      "orders a",
    )
  return { isTable: false, ottla: from((table) => table), postgres: from(rowAt), postgresForPull: from(presentRows) }
}

function ordersOfJoin({ random, traits, sources }: Choices): Source {
  const keyedBy = random.pick(["other", "other", "nothing", "nothing", "customer"] as const)
  return { ...sources.orders, keyedBy: traits.has("rekeying") ? keyedBy : "customer" }
}

export function streamWithTables(choices: Choices): Relation {
  const { random, traits, sources } = choices
  const joined = [ordersOfJoin(choices), sources.customers]
  const sides = [sideOf(choices, joined[0]!, "a"), sideOf(choices, sources.customers, "b")]
  const kind = (): string => random.pick(["INNER", "LEFT"])
  const lookups = [{ kind: kind(), table: "customers", alias: "b", key: sides[0]!.customer }]
  if (traits.has("rekeying") && random.chance(0.4)) {
    lookups.push({ kind: kind(), table: "products", alias: "c", key: random.pick(["a.product", "b.product"]) })
    joined.push(sources.products)
    sides.push(sideOf(choices, sources.products, "c"))
  }
  const shape = lookups.length > 1 ? "stream and two tables" : "stream and table"
  return { shape, sources: joined, sides, ...withLookups(lookups) }
}

export function streamWithDerivedTable(choices: Choices): Relation {
  const [orders, { payments }] = [ordersOfJoin(choices), choices.sources]
  const side = sideOf(choices, orders, "a")
  const { customer } = sideOf(choices, payments, "p")
  const kind = choices.random.pick(["INNER", "LEFT"])
  return {
    shape: "stream and derived table",
    sources: [orders, payments],
    sides: [side],
    columns: [column("number", "b.n"), column("number", "b.qty")],
    writer: `CREATE TABLE totals AS SELECT ${customer} AS id, MAX(p.n) AS n, COUNT(*) AS qty FROM payments p WHERE ${customer} IS NOT NULL GROUP BY ${customer}`,
    ...withLookups([{ kind, table: "totals", alias: "b", key: side.customer }]),
  }
}

export function twoTables(choices: Choices): Relation {
  const { random, sources } = choices
  const isByKey = random.chance(0.5)
  const [right, key] = isByKey ? [sources.accounts, "a.id"] : [sources.products, "a.product"]
  const kind = random.pick(isByKey ? ["INNER", "LEFT", "RIGHT", "FULL OUTER"] : ["INNER", "LEFT"])
  return {
    shape: isByKey ? "tables by key" : "tables by foreign key",
    sources: [sources.customers, right],
    isTable: true,
    sides: [sideOf(choices, sources.customers, "a"), sideOf(choices, right, "b")],
    columns: [column("text", "COALESCE(a.id, b.id)")],
    ottla: `customers a ${kind} JOIN ${right.name} b ON ${key} = b.id`,
    postgres: `${presentRows("customers")} a ${kind} JOIN ${presentRows(right.name)} b ON ${key} = b.id`,
  }
}

export function twoStreams(choices: Choices): Relation {
  const { random, sources } = choices
  const sides = [sideOf(choices, sources.orders, "a"), sideOf(choices, sources.payments, "b")]
  const kind = random.pick(["INNER", "INNER", "LEFT", "FULL OUTER"])
  const minutes = random.pick([1, 10, 45])
  const grace = kind !== "INNER" || random.chance(0.5) ? ` GRACE PERIOD ${graceMinutes} MINUTES` : ""
  const on = `${sides[0]!.customer} = ${sides[1]!.customer}`
  // Only a later record of the same key is sure to reach the task that holds a record without a partner.
  const isClosed = `EXISTS (SELECT FROM records later WHERE later.customer = COALESCE(a.customer, b.customer)
    AND later.time > COALESCE(a.time, b.time) + ${(2 * minutes + graceMinutes) * minuteMs})`
  return {
    shape: kind === "INNER" ? "two streams" : "two streams, outer",
    sources: [sources.orders, sources.payments],
    isTable: false,
    sides,
    ottla: `orders a ${kind} JOIN payments b WITHIN ${minutes} MINUTES${grace} ON ${on}`,
    postgres: `orders a ${kind} JOIN payments b ON ${on} AND ABS(a.time - b.time) <= ${minutes * minuteMs}`,
    isDue: `a.n IS NOT NULL AND b.n IS NOT NULL OR ${isClosed}`,
  }
}
