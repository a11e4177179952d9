/** Generates columns, conditions and aggregates, each in the SQL of Ottla and in that of PostgreSQL. */
import type { SeededRandom } from "../../src/core/sim/random.js"
import { placedDay } from "./fields.js"
import type { Source } from "./sources.js"
import type { Traits } from "./traits.js"

export interface Expression {
  readonly ottla: string
  readonly postgres: string
}

export interface Column extends Expression {
  /** How its values are compared. */
  readonly type: "number" | "time" | "text"
}

export const column = (type: Column["type"], ottla: string, postgres: string = ottla): Column => ({
  type,
  ottla,
  postgres,
})

const same = (text: string): Expression => ({ ottla: text, postgres: text })

/** The expressions of one source, which has the name `alias` in the query. */
export class Expressions {
  constructor(
    private readonly random: SeededRandom,
    private readonly traits: Traits,
    private readonly source: Source,
    private readonly alias: string,
  ) {}

  /** Texts without a declaration are equal, and in one group, only if they have the same characters. */
  get #hasCharacters(): boolean {
    return !this.source.declaresFields && this.source.hasTextAmounts
  }

  get #comparesTimes(): boolean {
    return this.source.declaresFields || this.traits.has("texts")
  }

  #some<T>(items: T[], countMax: number): T[] {
    return this.random.shuffle(items).slice(0, this.random.between(1, countMax))
  }

  /** The key, if it has the customer. */
  get customer(): string {
    return `${this.alias}.${this.source.keyedBy === "customer" ? "id" : "customer"}`
  }

  /** The first one tells which record a row has come from. */
  columns(): Column[] {
    const a = this.alias
    const others = [
      column("text", `${a}.kind`),
      column("number", `${a}.net`),
      column("number", `${a}.net + ${a}.tax`),
      column("number", `${a}.net * ${a}.qty - ${a}.tax`),
      column("number", `COALESCE(${a}.qty, 0) + 1`),
      column("number", `CASE WHEN ${a}.net > ${a}.tax THEN 1 ELSE 0 END`),
      column("time", `${a}.placed`),
    ]
    return [column("number", `${a}.n`), ...this.#some(others, 3)]
  }

  #comparison(): Expression {
    const { random, alias: a } = this
    const order = random.pick(["<", "<=", ">", ">="])
    const hour = random.between(10, 14)
    const time = random.pick([` ${hour}:00`, `T${hour}:00`, `T${hour}:00:00Z`])
    const equality = random.pick(["=", "<>"])
    const suffix = this.#hasCharacters ? "_text" : ""
    return random.pick([
      same(`${a}.qty ${order} ${random.between(2, 8)}`),
      same(`${a}.net ${order} 20`),
      same(`${a}.net ${order} ${a}.tax`),
      same(`${a}.net + ${a}.tax ${order} 50`),
      same(`${a}.net BETWEEN 3 AND 100`),
      same(`${a}.kind IN ('a', 'free')`),
      same(`${a}.kind <> 'b'`),
      same(`${a}.tax IS NOT NULL`),
      { ottla: `${a}.net ${equality} ${a}.tax`, postgres: `${a}.net${suffix} ${equality} ${a}.tax${suffix}` },
      ...(this.#comparesTimes ? [same(`${a}.placed ${order} '${placedDay}${time}'`)] : []),
    ])
  }

  condition(): Expression {
    const [one, other] = [this.#comparison(), this.#comparison()]
    const combine = this.random.pick<(one: string, other: string) => string>([
      (x) => x,
      (x) => `NOT (${x})`,
      (x, y) => `(${x} OR ${y})`,
      (x, y) => `(${x} AND ${y})`,
    ])
    return { ottla: combine(one.ottla, other.ottla), postgres: combine(one.postgres, other.postgres) }
  }

  groups(): Column[] {
    const a = this.alias
    const [customer, kind] = [column("text", this.customer), column("text", `${a}.kind`)]
    return this.random.pick([
      [customer],
      [customer],
      [kind],
      [column("text", `${a}.product`)],
      [kind, customer],
      this.#hasCharacters ? [column("text", `${a}.net`, `${a}.net_text`)] : [kind],
    ])
  }

  /** A table has no MIN, MAX and COUNT_DISTINCT. */
  aggregates(isOfTable: boolean): Column[] {
    const a = this.alias
    const sum = (term: string): Column => column("number", `SUM(${term})`)
    const extremes = ["MIN", "MAX"].flatMap((name) => [
      column("number", `${name}(${a}.net)`),
      this.#comparesTimes ? column("time", `${name}(${a}.placed)`) : column("number", `${name}(${a}.qty)`),
    ])
    const others = [
      column("number", `COUNT(${a}.net)`),
      sum(`${a}.qty`),
      sum(`${a}.net`),
      sum(`${a}.net + ${a}.tax`),
      column("number", this.traits.has("nothing") ? `AVG(${a}.net)` : `AVG(COALESCE(${a}.qty, 0))`),
      ...(isOfTable ? [] : [...extremes, column("number", `COUNT_DISTINCT(${a}.n)`, `COUNT(DISTINCT ${a}.n)`)]),
    ]
    return [column("number", "COUNT(*)"), ...this.#some(others, 4)]
  }

  having(): string {
    const a = this.alias
    return this.random.pick([
      `COUNT(*) > ${this.random.between(1, 3)}`,
      "COUNT(*) < 6",
      `SUM(${a}.qty) > 10`,
      ...(this.traits.has("nothing") ? [`AVG(${a}.net) < 50.003`] : []),
    ])
  }
}
