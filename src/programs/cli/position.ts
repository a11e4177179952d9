/** Parses positions in partitions (`-o` of consume, `--to` of group seek). */
import type { Position } from "../../client/admin/positions.js"
import { UsageError } from "../command/errors.js"
import type { Io } from "../command/io.js"
import { parseTime } from "./units.js"

/** `nowMs` is wall time. Errors: UsageError. */
export function parsePosition(io: Io, text: string, nowMs: number): Position {
  if (text === "earliest" || text === "start" || text === "beginning") return { kind: "earliest" }
  if (text === "latest" || text === "end") return { kind: "latest" }
  if (text.startsWith("@")) return { kind: "time", timestamp: parseTime(io, text.slice(1), nowMs) }
  const match = /^([+-]?)(\d{1,18})$/.exec(text)
  if (match === null)
    throw new UsageError(
      `${text} is not a position; write earliest, latest, an offset such as 47, -5 (five before the end), +5 (five after the start), @2026-01-31T10:00:00Z or @10m (ten minutes ago)`,
    )
  const kind = match[1] === "+" ? "after-start" : match[1] === "-" ? "before-end" : "offset"
  return { kind, count: BigInt(match[2]!) }
}
