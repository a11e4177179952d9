/**
 * Finds a time that was given in seconds or microseconds instead of milliseconds since 1970.
 *
 * The ranges are fixed, so that the result does not depend on a clock. As milliseconds they are three months of 1970,
 * and the years after 5138.
 */
export const secondsMin = 1e9
const secondsMax = 1e10
const millisecondsMax = 1e14

/** Returns a message that begins with `name`, or undefined if `time` can be milliseconds. */
export function problemOfTimeUnit(name: string, time: number): string | undefined {
  if (time < secondsMin || (time > secondsMax && time <= millisecondsMax)) return undefined
  const unit = time <= secondsMax ? "seconds" : "microseconds or nanoseconds"
  return `${name}: ${time} looks like ${unit}. Give milliseconds since 1970`
}
