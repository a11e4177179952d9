/** Formats numbers, sizes, durations and times for the reader. An unknown value is a dash. */
import { orDash } from "../../../../core/base/format.js"
import { typedTime } from "../../shared/typed-time.js"

export { recordsText } from "../../../../core/base/record-count.js"
export { bytesText, countText, durationText, plural, rateText } from "../../../../core/base/format.js"

const offsetMs = (date: Date): number => -date.getTimezoneOffset() * 60_000

/** In the reader's time zone, as `2026-01-31 10:00:00.000`. A number that is not a possible time stays a number. */
export const timeText = orDash((ms) => {
  const local = new Date(ms + offsetMs(new Date(ms)))
  return Number.isNaN(local.getTime()) ? String(ms) : local.toISOString().replace("T", " ").slice(0, -1)
})

/** The last time that a date can have. */
export const timeMsMax = 8.64e15

/** See `typedTime`. The result for a text such as `1h` changes with each call. */
export const parseTime = (text: string): number | undefined => typedTime(text, Date.now())

export const timeZone: string = new Intl.DateTimeFormat().resolvedOptions().timeZone
