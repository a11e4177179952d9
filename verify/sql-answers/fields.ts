/** Generates the fields of records, and writes them as the JSON of a source. */
import type { SeededRandom } from "../../src/core/sim/random.js"
import type { KeyType, Source } from "./sources.js"

export interface Fields {
  readonly customer: string | null
  readonly product: string | null
  readonly kind: string | null
  readonly qty: number | null
  readonly net: string | null
  readonly tax: string | null
  /** In ISO 8601. It is not the time of the record. */
  readonly placed: string | null
}

export const hourMs = 3_600_000
/** The day of the field `placed`. */
export const placedDay = "2025-06-15"

/** Their order as texts is not their order as numbers, and some are equal only as numbers. */
const amounts = ["9.99", "100.00", "100", "25.50", "25.5", "3", "-4.25", "-12.00", "0.10", "1200.75", "20.00"]
/** Keys of four and of eight digits are as long as Java's binary numbers. */
const firstNumbers = [1, 1001, 10_000_001]

function keyOf(prefix: string, index: number, type: KeyType): string {
  return type === "STRING" ? `${prefix}${index}` : String(firstNumbers[index % firstNumbers.length]! + index)
}

function placedText(random: SeededRandom): string {
  const timeMs = Date.parse(placedDay) + random.int(24) * hourMs
  if (random.chance(0.7)) return new Date(timeMs).toISOString()
  return `${new Date(timeMs + 2 * hourMs).toISOString().slice(0, 19)}+02:00`
}

/** `keyCount` is the number of customers, and that of products. */
export function generateFields(random: SeededRandom, { keyType, isTable, keyedBy }: Source, keyCount: number): Fields {
  const orNull = <T>(value: T, chance: number): T | null => (random.chance(chance) ? null : value)
  const reference = (field: "customer" | "product"): string | null =>
    orNull(keyOf(field[0]!, random.int(keyCount), keyType), isTable && keyedBy === field ? 0 : 0.07)
  const kind = orNull(random.pick(["a", "b", "c", "free"]), 0.1)
  return {
    customer: reference("customer"),
    product: reference("product"),
    kind,
    qty: orNull(random.between(-2, 12), 0.15),
    net: orNull(random.pick(amounts), kind === "free" ? 1 : 0.1),
    tax: orNull(random.pick(amounts), 0.1),
    placed: orNull(placedText(random), 0.1),
  }
}

/** `n` is the number of the record. In every second record, a NULL is a missing field. */
export function jsonOf({ keyType, hasTextAmounts, hasTextTimes }: Source, n: number, fields: Fields): string {
  const numeric = (text: string | null, staysText: boolean): string | number | null =>
    text === null || staysText ? text : Number(text)
  const value = {
    n,
    ...fields,
    customer: numeric(fields.customer, keyType === "STRING"),
    product: numeric(fields.product, keyType === "STRING"),
    net: numeric(fields.net, hasTextAmounts),
    tax: numeric(fields.tax, hasTextAmounts),
    placed: fields.placed === null || hasTextTimes ? fields.placed : Date.parse(fields.placed),
  }
  return JSON.stringify(value, (_, each) => (each === null && n % 2 === 0 ? undefined : each))
}
