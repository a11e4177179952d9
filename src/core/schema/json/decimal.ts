/** Prints and divides decimal numbers exactly. The work does not depend on the size of an exponent. */
import { InvalidSchemaError } from "../format.js"

/** The limit of Confluent's JSON parser. */
export const numberCharsMax = 1000
/** The limit of Java's BigDecimal. */
const exponentMax = 2 ** 31 - 1

/** The value is `digits` times 10 to the power of `exponent`. */
interface Decimal {
  readonly sign: "" | "-"
  /** Without leading zeros. */
  readonly digits: string
  readonly exponent: number
}

function decimalOf(text: string): Decimal {
  if (text.length > numberCharsMax) throw new InvalidSchemaError(`a number has more than ${numberCharsMax} characters`)
  const [, minus, whole = "", fraction = "", power = "0"] = /^(-?)(\d+)(?:\.(\d+))?(?:e(.+))?$/i.exec(text) ?? []
  const exponent = Number(power) - fraction.length
  if (Math.abs(exponent) > exponentMax) throw new InvalidSchemaError(`the exponent of ${text} is too large`)
  const digits = (whole + fraction).replace(/^0+(?=.)/, "")
  return { sign: minus && digits !== "0" ? "-" : "", digits, exponent }
}

function withoutTrailingZeros({ sign, digits, exponent }: Decimal): Decimal {
  if (digits === "0") return { sign, digits, exponent: 0 }
  let end = digits.length
  while (digits[end - 1] === "0") end--
  return { sign, digits: digits.slice(0, end), exponent: exponent + digits.length - end }
}

/** A number of JSON as Java's BigDecimal prints it: `1e2` is `1E+2`. Errors: InvalidSchemaError. */
export function javaNumberText(text: string): string {
  if (/^[1-9]\d{0,18}$/.test(text)) return text
  const { sign, digits, exponent } = decimalOf(text)
  if (exponent === 0) return sign + digits
  const magnitude = digits.length - 1 + exponent
  if (exponent < 0 && magnitude >= -6) {
    const padded = digits.padStart(1 - exponent, "0")
    return `${sign}${padded.slice(0, exponent)}.${padded.slice(exponent)}`
  }
  const fraction = digits.length > 1 ? `.${digits.slice(1)}` : ""
  return `${sign}${digits[0]}${fraction}E${magnitude < 0 ? "" : "+"}${magnitude}`
}

/** The same text for all spellings of a number. */
export function numberKey(text: string): string {
  const { sign, digits, exponent } = withoutTrailingZeros(decimalOf(text))
  return `${sign}${digits}e${exponent}`
}

export function isMultiple(text: string, divisorText: string): boolean {
  const value = withoutTrailingZeros(decimalOf(text))
  const divisor = withoutTrailingZeros(decimalOf(divisorText))
  if (value.digits === "0") return true
  if (divisor.digits === "0" || value.exponent < divisor.exponent) return false
  // Zeros add only the factors 2 and 5, and the divisor has fewer than four of each per digit.
  const zeros = Math.min(value.exponent - divisor.exponent, 4 * divisor.digits.length)
  return BigInt(value.digits + "0".repeat(zeros)) % BigInt(divisor.digits) === 0n
}
