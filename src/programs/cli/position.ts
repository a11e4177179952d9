/** Parses positions in partitions (`-o` of consume, `--to` of group seek), and their times. */
import type { Position } from "../../client/admin/positions.js"
import { UsageError } from "../command/errors.js"
import { problemOfTimeUnit } from "../../client/options/time-unit.js"
import { timeMs } from "../../core/base/times.js"

/** `nowMs` is wall time. Errors: UsageError. */
export function parsePosition(text: string, nowMs: number): Position {
  if (text === "earliest" || text === "start" || text === "beginning") return { kind: "earliest" }
  if (text === "latest" || text === "end") return { kind: "latest" }
  if (text.startsWith("@")) return { kind: "time", timestamp: parseTime(text.slice(1), nowMs) }
  const match = /^([+-]?)(\d{1,18})$/.exec(text)
  if (match === null)
    throw new UsageError(
      `${text} is not a position; write earliest, latest, an offset such as 47, -5 (five records before the end), +5 (five records after the start), @2026-01-31T10:00:00Z or @10m (ten minutes ago)`,
    )
  const kind = match[1] === "+" ? "after-start" : match[1] === "-" ? "before-end" : "offset"
  return { kind, count: BigInt(match[2]!) }
}

/**
 * Returns milliseconds since 1970 of "2026-01-31T10:00:00Z", "1767225600000", or a duration before the present: "10m",
 * "2h", "PT2H". `nowMs` is wall time. Without a zone the time is UTC, as for Kafka's tools.
 */
export function parseTime(text: string, nowMs: number): number {
  if (/^\d{9,}$/.test(text)) {
    const problem = problemOfTimeUnit("the time", Number(text))
    if (problem !== undefined) throw new UsageError(problem)
    return Number(text)
  }
  const ms = timeMs(text, nowMs, "utc")
  if (ms === undefined)
    throw new UsageError(
      `${text} is not a time; write it as 2026-01-31T10:00:00Z, as milliseconds since 1970, or as a duration before now, such as 10m`,
    )
  return ms
}
