/** Converts the messages that stand for a typed value: Google's Timestamp and Confluent's Decimal. */
import { Decimal } from "../typed/decimal.js"
import { bytesOfDecimal, decimalOfBytes } from "../typed/decimal-bytes.js"
import { decimalFrom, timestampFrom } from "../typed/inputs.js"
import { Timestamp } from "../typed/times.js"
import type { MessageValue } from "./decoder.js"
import { isTimestamp } from "./json-strings.js"
import { expected, refuse } from "./mismatch.js"

export const decimalName = "confluent.type.Decimal"
const secondNanos = 1_000_000_000n

export const decimalOfMessage = ({ value, scale }: MessageValue): Decimal =>
  decimalOfBytes(value as Buffer, scale as number) ?? refuse("the decimal has too many digits")

export function messageOfDecimal(given: unknown): MessageValue {
  const decimal = decimalFrom(given) ?? expected("a decimal", given)
  const value = bytesOfDecimal(decimal) ?? refuse("the decimal has too many digits")
  return { value, precision: decimal.precision, scale: decimal.scale }
}

export const timestampOfMessage = ({ seconds, nanos }: MessageValue): Timestamp =>
  new Timestamp(BigInt(seconds as number) * secondNanos + BigInt(nanos as number))

export function messageOfTimestamp(given: unknown): MessageValue {
  const { nanos } =
    timestampFrom(given, false) ?? expected('a timestamp with a zone such as "2026-01-31T10:00:00Z"', given)
  const seconds = new Decimal(nanos, 9).round(0, "floor").unscaled
  if (!isTimestamp(Number(seconds))) refuse("a timestamp must be in the years 1 to 9999")
  return { seconds, nanos: Number(nanos - seconds * secondNanos) }
}
