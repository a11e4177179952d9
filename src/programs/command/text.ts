/** Formats tables, durations and sizes for people, and escapes control characters. */
import type { Io } from "./io.js"

const escapes: Readonly<Record<string, string>> = { "\n": "\\n", "\r": "\\r", "\t": "\\t" }
const escaped = (character: string): string =>
  escapes[character] ?? `\\x${character.charCodeAt(0).toString(16).padStart(2, "0")}`

/**
 * Names and keys come from users: a line break would end a row of a table, and a terminal would execute escape
 * sequences. So control characters are printed as escapes such as `\x1b`.
 */
export const visible = (text: string): string => text.replace(/\p{Cc}/gu, escaped)

/** Like `visible`, for several lines. */
export const visibleLines = (text: string): string => text.split("\n").map(visible).join("\n")

/** `describeConfigs` becomes `describe-configs`. */
export const kebab = (name: string): string => name.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)

/** Lines of a table. Each column is as wide as its widest cell. */
export function table(head: readonly string[], cells: readonly (readonly string[])[]): string[] {
  const rows = cells.map((row) => row.map(visible))
  const widths = head.map((name, column) =>
    rows.reduce((width, row) => Math.max(width, row[column]!.length), name.length),
  )
  return [head, ...rows].map((row) =>
    row
      .map((cell, column) => cell.padEnd(widths[column]!))
      .join("  ")
      .trimEnd(),
  )
}

const units = [
  [86_400_000, "d"],
  [3_600_000, "h"],
  [60_000, "m"],
  [1000, "s"],
] as const

/** At most two units: 1d 3h, 4m 10s, 2.5s, 80ms. */
export function durationText(ms: number): string {
  if (ms < 1000) return `${Math.round(ms)}ms`
  if (ms < 60_000) return `${(ms / 1000).toFixed(1)}s`
  const first = units.findIndex(([unitMs]) => ms >= unitMs)
  const [unitMs, name] = units[first]!
  const [restMs, restName] = units[first + 1]!
  const rest = Math.floor((ms % unitMs) / restMs)
  return `${Math.floor(ms / unitMs)}${name}${rest > 0 ? ` ${rest}${restName}` : ""}`
}

const sizeUnits = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"] as const

/** 980 B, 1.5 KiB, 12.0 GiB. */
export function sizeText(bytes: number): string {
  const unit = Math.min(sizeUnits.length - 1, Math.floor(Math.log2(Math.max(1, bytes)) / 10))
  return unit === 0 ? `${bytes} B` : `${(bytes / 1024 ** unit).toFixed(1)} ${sizeUnits[unit]}`
}

export const say = (io: Io, line: string): void => {
  io.stderr.write(`ottla: ${visibleLines(line)}\n`)
}
