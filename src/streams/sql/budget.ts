/** Limits the size of the values that a query makes of one record. */
import { Decimal } from "../../core/schema/typed/decimal.js"
import { Overflow } from "./numbers.js"
import { isFields, isList, type Value } from "./values.js"

const mebibytesMax = 64
const bytesPerValue = 8

/** A value counts each time it occurs, because it is written each time. A character counts as a byte. */
export class Budget {
  #leftBytes = mebibytesMax * 2 ** 20

  /** Errors: Overflow. */
  counted<V extends Value>(value: V): V {
    this.#count(value)
    return value
  }

  #count(value: Value): void {
    if (typeof value === "string" || Buffer.isBuffer(value)) this.#leftBytes -= value.length
    else if (typeof value === "bigint" || value instanceof Decimal) this.#leftBytes -= String(value).length
    else if (isList(value)) for (const each of value) this.#count(each)
    else if (isFields(value))
      for (const name of Object.keys(value)) {
        this.#leftBytes -= name.length
        this.#count(value[name]!)
      }
    this.spend(bytesPerValue)
  }

  /** Errors: Overflow. */
  spend(bytes: number): void {
    this.#leftBytes -= bytes
    if (this.#leftBytes < 0) throw new Overflow(`the results of a record would have more than ${mebibytesMax} MiB`)
  }
}

/** Like `map`, but stops as soon as the results are too large together. Errors: Overflow. */
export function boundedMap<T, V extends Value>(items: readonly T[], map: (item: T, index: number) => V): V[] {
  const budget = new Budget()
  return items.map((item, index) => budget.counted(map(item, index)))
}
