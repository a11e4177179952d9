/** Converts the messages that are one string in Protobuf's JSON mapping: Timestamp, Duration and FieldMask. */
import type { MessageValue } from "./decoder.js"
import { camelCase } from "./slots.js"

/** Both functions return undefined for what the form cannot express. */
interface StringForm {
  readonly example: string
  parse(text: string): MessageValue | undefined
  print(value: MessageValue): string | undefined
}

const nanosPerSecond = 1e9
/** The years 1 to 9999. */
export const isTimestamp = (seconds: number): boolean => seconds >= -62_135_596_800 && seconds <= 253_402_300_799
const durationSecondsMax = 315_576_000_000

const nanosOf = (fraction: string): number => Number(fraction.padEnd(9, "0"))
const fractionOf = (nanos: number): string =>
  nanos === 0
    ? ""
    : `.${String(nanos)
        .padStart(9, "0")
        .replace(/(?:000)+$/, "")}`
const dateTimeOf = (seconds: number): string => new Date(seconds * 1000).toISOString().slice(0, -".000Z".length)
const partsOf = ({ seconds = 0, nanos = 0 }: MessageValue): [number, number] => [Number(seconds), Number(nanos)]

const timestamp: StringForm = {
  example: "2026-01-31T12:00:00Z",
  parse(text) {
    const [, local, fraction = "", zone] =
      /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(?:\.(\d{1,9}))?(Z|[+-]\d\d:\d\d)$/.exec(text) ?? []
    const seconds = Date.parse(`${local}${zone}`) / 1000
    // Date.parse accepts the 30th of February.
    if (!isTimestamp(seconds) || dateTimeOf(Date.parse(`${local}Z`) / 1000) !== local) return undefined
    return { seconds, nanos: nanosOf(fraction) }
  },
  print(value) {
    const [seconds, nanos] = partsOf(value)
    if (!isTimestamp(seconds) || nanos < 0 || nanos >= nanosPerSecond) return undefined
    return `${dateTimeOf(seconds)}${fractionOf(nanos)}Z`
  },
}

const duration: StringForm = {
  example: "1.5s",
  parse(text) {
    const [, sign, whole, fraction = ""] = /^(-?)(\d{1,12})(?:\.(\d{1,9}))?s$/.exec(text) ?? []
    const signed = (value: number): number => (sign ? 0 - value : value)
    return Number(whole) <= durationSecondsMax
      ? { seconds: signed(Number(whole)), nanos: signed(nanosOf(fraction)) }
      : undefined
  },
  print(value) {
    const [seconds, nanos] = partsOf(value)
    if (Math.abs(seconds) > durationSecondsMax || Math.abs(nanos) >= nanosPerSecond || seconds * nanos < 0)
      return undefined
    return `${seconds < 0 || nanos < 0 ? "-" : ""}${Math.abs(seconds)}${fractionOf(Math.abs(nanos))}s`
  },
}

const snakeCase = (path: string): string => path.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`)

const fieldMask: StringForm = {
  example: "user.displayName,photo",
  parse: (text) => (text.includes("_") ? undefined : { paths: text === "" ? [] : text.split(",").map(snakeCase) }),
  print(value) {
    const paths = (value.paths ?? []) as string[]
    const isExact = paths.every((path) => /^[^,]+$/.test(path) && snakeCase(camelCase(path)) === path)
    return isExact ? paths.map(camelCase).join(",") : undefined
  },
}

/** By the name in the package `google.protobuf`. */
export const stringForms: ReadonlyMap<string, StringForm> = new Map([
  ["Timestamp", timestamp],
  ["Duration", duration],
  ["FieldMask", fieldMask],
])
