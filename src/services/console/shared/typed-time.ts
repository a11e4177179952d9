/** Reads the times that users type or paste into the console. */
import { timeMs } from "../../../core/base/times.js"

/** See `timeMs`. A number is the time since 1970, in seconds if it has ten digits and otherwise in milliseconds. */
export function typedTime(text: string, nowMs: number): number | undefined {
  const trimmed = text.trim()
  if (/^\d{1,16}$/.test(trimmed)) return Number(trimmed) * (trimmed.length === 10 ? 1000 : 1)
  const ms = timeMs(trimmed, nowMs, "local")
  return ms !== undefined && ms >= 0 ? ms : undefined
}
