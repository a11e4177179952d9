/** Represents decimal numbers exactly, as Avro, Protobuf and SQL define them: an integer and a scale. */

/** Bounds the digits and the scale of a decimal from outside. PostgreSQL allows a precision of 1,000. */
export const decimalDigitsMax = 2000

/** "halfUp" rounds a tie away from zero, and "down" rounds towards zero. */
export type Rounding = "halfUp" | "down" | "floor" | "ceiling"
export type DecimalInput = Decimal | string | number | bigint

/** A short text such as 1e-1999 needs a large power, and a record can have many. All of them take less than 1 MB. */
const powers = new Map<number, bigint>()

function tenTo(power: number): bigint {
  const result = powers.get(power) ?? 10n ** BigInt(power)
  if (power <= decimalDigitsMax) powers.set(power, result)
  return result
}

const magnitude = (value: bigint): bigint => (value < 0n ? -value : value)

function quotient(dividend: bigint, divisor: bigint, rounding: Rounding): bigint {
  const whole = dividend / divisor
  const rest = magnitude(dividend % divisor)
  if (rest === 0n) return whole
  const isNegative = dividend < 0n !== divisor < 0n
  const isAway =
    rounding === "halfUp" ? 2n * rest >= magnitude(divisor) : rounding === (isNegative ? "floor" : "ceiling")
  return isAway ? whole + (isNegative ? -1n : 1n) : whole
}

export class Decimal {
  /** 9.99 is 999n with the scale 2. */
  constructor(
    readonly unscaled: bigint,
    readonly scale: number,
  ) {}

  /**
   * Reads a decimal from a text. Keeps the zeros at the end. Undefined: the text is no number, or has too many digits.
   */
  static parse(text: string): Decimal | undefined {
    const match = text.length <= decimalDigitsMax ? /^([+-]?)(\d*)(?:\.(\d*))?(?:e([+-]?\d+))?$/i.exec(text) : null
    const [, sign = "", whole = "", fraction = "", power = "0"] = match ?? []
    const scale = fraction.length - Number(power)
    if (whole + fraction === "" || Math.abs(scale) > decimalDigitsMax) return undefined
    return new Decimal(BigInt(sign + whole + fraction), scale)
  }

  /** Converts a text or a number. A number counts as the digits that JavaScript prints for it. Errors: RangeError. */
  static from(value: DecimalInput): Decimal {
    if (value instanceof Decimal) return value
    const decimal = typeof value === "bigint" ? new Decimal(value, 0) : Decimal.parse(String(value))
    if (decimal === undefined) throw new RangeError(`${String(value).slice(0, 80)} is not a decimal number`)
    return decimal
  }

  /** The number of digits of `unscaled`. */
  get precision(): number {
    return String(magnitude(this.unscaled)).length
  }

  /** Returns the exact sum. */
  plus(other: DecimalInput): Decimal {
    const added = Decimal.from(other)
    const scale = Math.max(this.scale, added.scale)
    return new Decimal(this.round(scale).unscaled + added.round(scale).unscaled, scale)
  }

  /** Returns the exact difference. */
  minus(other: DecimalInput): Decimal {
    return this.plus(Decimal.from(other).negated())
  }

  /** Returns the exact product. */
  times(other: DecimalInput): Decimal {
    const { unscaled, scale } = Decimal.from(other)
    return new Decimal(this.unscaled * unscaled, this.scale + scale)
  }

  /** Returns the quotient, rounded to `scale`. Errors: RangeError, for a divisor of zero. */
  dividedBy(other: DecimalInput, scale: number, rounding: Rounding = "halfUp"): Decimal {
    const divisor = Decimal.from(other)
    const shift = scale + divisor.scale - this.scale
    const dividend = this.unscaled * tenTo(Math.max(shift, 0))
    return new Decimal(quotient(dividend, divisor.unscaled * tenTo(Math.max(-shift, 0)), rounding), scale)
  }

  /** Returns the number with the opposite sign. */
  negated(): Decimal {
    return new Decimal(-this.unscaled, this.scale)
  }

  /** The nearest decimal with this scale. */
  round(scale: number, rounding: Rounding = "halfUp"): Decimal {
    return scale === this.scale ? this : this.dividedBy(1n, scale, rounding)
  }

  /** The same value with another scale. Undefined: a digit would be lost. */
  withScale(scale: number): Decimal | undefined {
    const rounded = this.round(scale)
    return scale >= this.scale || rounded.compare(this) === 0 ? rounded : undefined
  }

  /** Without zeros at the end of the fraction, so that equal values have the same text. */
  trimmed(): Decimal {
    let { unscaled, scale } = this.round(Math.max(this.scale, 0))
    for (; scale > 0 && unscaled % 10n === 0n; scale--) unscaled /= 10n
    return new Decimal(unscaled, scale)
  }

  /** Returns -1 if this number is less than `other`, 1 if it is greater, and otherwise 0. */
  compare(other: DecimalInput): number {
    return Math.sign(Number(this.minus(other).unscaled))
  }

  /** The nearest number. */
  toNumber(): number {
    return Number(`${this.unscaled}e${-this.scale}`)
  }

  /** Returns the digits, without an exponent. */
  toString(): string {
    if (this.scale <= 0) return String(this.round(0).unscaled)
    const digits = String(magnitude(this.unscaled)).padStart(this.scale + 1, "0")
    return `${this.unscaled < 0n ? "-" : ""}${digits.slice(0, -this.scale)}.${digits.slice(-this.scale)}`
  }

  /** Returns the same text as `toString`. */
  toJSON(): string {
    return this.toString()
  }

  /** Throws, because `+` would join the texts, and `<` would compare them. */
  valueOf(): never {
    throw new TypeError("a Decimal does not work with operators: use plus(), compare() or toNumber()")
  }

  get [Symbol.toStringTag](): string {
    return "Decimal"
  }
}
