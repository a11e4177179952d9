/**
 * Parses values of options: sizes, durations, rates, settings, partitions, percentages and whole numbers.
 *
 * Errors: UsageError with the text and the expected format.
 */
import { ownValue } from "../../core/base/own-value.js"
import { durationMs, plainSettingValue, sizeBytes, sizeUnits } from "../../core/base/units.js"
import { UsageError } from "../command/errors.js"

function notSize(text: string): never {
  throw new UsageError(`${text} is not a size; write it as 64KiB, 10MB or 2GiB`)
}

function notDuration(text: string): never {
  throw new UsageError(`${text} is not a duration; write it as 500ms, 10s, 5m, 1h30m or 7d`)
}

/** Returns bytes: 1048576, 64KiB, 2GiB, 10MB (decimal). */
export const parseSize = (text: string): number => sizeBytes(text) ?? notSize(text)

/** Like `parseSize`, but the unit must be complete: 48TB or 48TiB, not 48T or 48. */
export function parseCapacity(text: string): number {
  if (/^[\d.]+\s*[kmgtp]?$/i.test(text.trim()))
    throw new UsageError(`${text} has no complete unit; write it as 500GB, 48TB or 2TiB`)
  return parseSize(text)
}

const periodSeconds: Readonly<Record<string, number>> = { s: 1, sec: 1, min: 60, h: 3600, d: 86_400, day: 86_400 }

/**
 * Returns bytes per second of 1GB/s, 1GiB/s, 2TB/d, 10Gbit/s or 10Gbps.
 *
 * People write 10Gb/s for bits and for bytes, so it is refused.
 */
export function parseByteRate(text: string): number {
  const written = text.trim().replace(/bps$/, "bit/s").replace(/Bps$/, "B/s")
  const [, number, prefix = "", unit, period = ""] =
    /^(\d+(?:\.\d+)?)\s*((?:[kmgtp]i?)?)(bits?|b)\s*\/\s*([a-z]+)$/i.exec(written) ?? []
  const seconds = ownValue(periodSeconds, period.toLowerCase())
  if (unit === undefined || seconds === undefined)
    throw new UsageError(`${text} is not a data rate; write it as 500MB/s, 1GiB/s, 10Gbit/s or 2TB/d`)
  if (unit === "b") {
    const start = `${number}${prefix.replace(/^./, (letter) => letter.toUpperCase())}`
    throw new UsageError(`${text} can mean bits or bytes; write ${start}bit/${period} or ${start}B/${period}`)
  }
  const bytes = Number(number) * sizeUnits[`${prefix.toLowerCase()}b`]!
  return bytes / (unit.length > 1 ? 8 : 1) / seconds
}

/** Returns milliseconds of 500ms, 10s, 5m, 1h30m, 7d, or PT1H30M as in Kafka's tools. */
export const parseDuration = (text: string): number => durationMs(text) ?? notDuration(text)

/** Returns a number per second: 100, 5k/s, 60/m. */
export function parseRate(text: string): number {
  const match = /^(\d+(?:\.\d+)?)(k|m)?(?:\/(s|m))?$/i.exec(text.trim())
  const rate = Number(match?.[1]) * { k: 1e3, m: 1e6, "": 1 }[(match?.[2] ?? "").toLowerCase() as "k" | "m" | ""]!
  if (match === null || rate === 0) throw new UsageError(`${text} is not a rate; write it as 100/s, 5k/s or 60/m`)
  return match[3]?.toLowerCase() === "m" ? rate / 60 : rate
}

/** Splits `name=value` at the first equals sign. */
export function parseSetting(text: string): [name: string, value: string] {
  const at = text.indexOf("=")
  if (at <= 0) throw new UsageError(`${text} is not a setting; write it as name=value, such as retention.ms=86400000`)
  return [text.slice(0, at).trim(), text.slice(at + 1)]
}

/** Converts a value with a unit to Kafka's format if the setting is a size or a duration. */
export const settingValue = (name: string, value: string): string =>
  plainSettingValue(name, value) ?? (name.endsWith(".ms") ? notDuration(value) : notSize(value))

/** Parses partitions: 0, 0,3, 0-4. */
export function parsePartitions(text: string): number[] {
  const partitions = text.split(",").flatMap((part) => {
    const match = /^(\d{1,7})(?:-(\d{1,7}))?$/.exec(part.trim())
    if (match === null || Number(match[2] ?? match[1]) < Number(match[1]))
      throw new UsageError(`${text} is not a list of partitions; write it as 0, 0,3 or 0-4`)
    const first = Number(match[1])
    return Array.from({ length: Number(match[2] ?? first) - first + 1 }, (_, index) => first + index)
  })
  return [...new Set(partitions)]
}

/** Parses a whole number within limits. `what` is its name in the error. */
export const wholeNumber =
  (what: string, min: number, max: number) =>
  (text: string): number => {
    const value = Number(text)
    if (!(min < 0 ? /^-?\d+$/ : /^\d+$/).test(text) || value < min || value > max)
      throw new UsageError(`${what} ${text}: write a whole number from ${min} to ${max}`)
    return value
  }

/** Returns the share of 25% or 25, which is 0.25. A fraction is refused, because 0.25 can mean 25% or 0.25%. */
export function parsePercent(text: string): number {
  const match = /^(\d{1,3})\s*%?$/.exec(text.trim())
  if (match === null) throw new UsageError(`${text} is not a whole percentage; write it as 25%`)
  return Number(match[1]) / 100
}

/** Adds limits to a parser, and the name of the option to its errors. The limits are written as a user writes them. */
export const within =
  (option: string, parse: (text: string) => number, min: string, max: string) =>
  (text: string): number => {
    let value: number
    try {
      value = parse(text)
    } catch (error) {
      throw error instanceof UsageError ? new UsageError(`${option} ${error.message}`) : error
    }
    if (!(value >= parse(min) && value <= parse(max)))
      throw new UsageError(`${option} ${text}: write a value from ${min} to ${max}`)
    return value
  }

/** A version or an id of a schema. */
export const schemaNumber = (flag: string): ((text: string) => number) => wholeNumber(flag, 1, 2 ** 31 - 1)
