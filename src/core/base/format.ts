/** Formats numbers, sizes and durations for the reader. An unknown value is a dash. */

type Value = number | null | undefined

export const orDash =
  (text: (value: number) => string) =>
  (value: Value): string =>
    value === null || value === undefined ? "–" : text(value)

/** Creates the format at its first use. That takes 20 ms, which most commands need not spend. */
function numberFormat(options: Intl.NumberFormatOptions): (value: number) => string {
  let format: Intl.NumberFormat | undefined
  return (value) => (format ??= new Intl.NumberFormat("en", options)).format(value)
}

const whole = numberFormat({ maximumFractionDigits: 0 })
const short = numberFormat({ maximumSignificantDigits: 3 })

export const countText = orDash(whole)
/** For rates, which may be below 1. */
export const rateText = orDash((value) => (Math.abs(value) < 100 ? short : whole)(value))
/** `plural(2, "record")` is "2 records". */
export const plural = (count: number, what: string): string => `${countText(count)} ${what}${count === 1 ? "" : "s"}`

const inUnits = (units: Readonly<Record<string, number>>) =>
  orDash((value) => {
    const all = Object.entries(units)
    const [name, size] = all.findLast(([, each]) => Math.abs(value) >= each) ?? all[0]!
    return `${rateText(value / size)} ${name}`
  })

export const bytesText = inUnits({ B: 1, kB: 1e3, MB: 1e6, GB: 1e9, TB: 1e12, PB: 1e15 })

const shortDuration = inUnits({ ms: 1, s: 1000 })
const secondsIn = Object.entries({ d: 86_400, h: 3600, min: 60, s: 1 })

/** The value is in milliseconds. From a minute on it has up to two whole units, such as `1 min 8 s`. */
export const durationText = orDash((ms) => {
  const seconds = Math.round(Math.abs(ms) / 1000)
  if (seconds < 60) return shortDuration(ms)
  const at = secondsIn.findIndex(([, size]) => seconds >= size)
  const [[large, largeSize], [small, smallSize]] = [secondsIn[at]!, secondsIn[at + 1]!]
  const rest = Math.floor((seconds % largeSize) / smallSize)
  return `${ms < 0 ? "-" : ""}${countText(Math.floor(seconds / largeSize))} ${large}${rest > 0 ? ` ${rest} ${small}` : ""}`
})
