/** Rounds the numbers of SQL, for ABS, CEIL, FLOOR, ROUND and TRUNC. */
import { Decimal, decimalDigitsMax, type Rounding } from "../../core/schema/typed/decimal.js"
import type { ExactNumber } from "../../core/schema/typed/json.js"
import { checkedInteger, compareNumbers, simplest } from "./numbers.js"
import { isInteger, sized, type Type, types, wholeDigitsOf } from "./types.js"
import type { Value } from "./values.js"

/** Like Java's Math.round, "nearest" rounds a tie upwards. */
export function rounded(value: ExactNumber, places: number, rounding: Rounding | "nearest"): Decimal {
  const decimal = Decimal.from(value)
  const scale = Math.max(Math.trunc(places), -decimalDigitsMax)
  if (scale >= decimal.scale) return decimal
  return rounding === "nearest"
    ? decimal.plus(new Decimal(5n, scale + 1)).round(scale, "floor")
    : decimal.round(scale, rounding)
}

export const absolute = (value: ExactNumber): Decimal =>
  compareNumbers(value, 0) < 0 ? Decimal.from(value).negated() : Decimal.from(value)

/** A DECIMAL gets another digit, because 9.9 can become 10. */
export function roundedType(type: Type, isWhole: boolean): Type {
  if (type.kind !== "DECIMAL" || (isWhole && type.isLiteral)) return isWhole && !isInteger(type) ? types.bigint : type
  return { ...type, size: type.size && sized(wholeDigitsOf(type.size) + 1, isWhole ? 0 : type.size.scale) }
}

/** Gives the result of these functions the form that values of its type have. Errors: Overflow. */
export function inType(result: Value, type: Type): Value {
  if (!(result instanceof Decimal)) return result
  if (type.kind === "DOUBLE") return result.toNumber()
  if (isInteger(type)) return checkedInteger(result.round(0).unscaled)
  return (type.kind === "DECIMAL" && type.size && result.withScale(type.size.scale)) || simplest(result)
}
