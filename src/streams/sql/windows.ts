/** Compiles the clause WINDOW, and decides how long windows and joins of streams wait for late records. */
import { hopping, session, tumbling, type Windows } from "../dsl/windows.js"
import { TopologyError } from "../errors.js"
import { SqlError } from "./errors.js"
import type { Select } from "./syntax.js"

/** Without GRACE PERIOD, ksqlDB keeps windows for a day. */
export const defaultGraceMs = (sizeMs: number): number => Math.max(0, 86_400_000 - sizeMs)

export function windowsOf({ window, emit }: Select): Windows | undefined {
  if (window === undefined) return undefined
  const { at, sizeMs, advanceMs, graceMs } = window
  const isFinal = emit?.name === "FINAL"
  const options = {
    grace: graceMs ?? (isFinal ? 0 : defaultGraceMs(sizeMs)),
    emit: isFinal ? "final" : "changes",
  } as const
  try {
    if (window.isSession) return session(sizeMs, options)
    return at.name === "HOPPING" ? hopping(sizeMs, advanceMs, options) : tumbling(sizeMs, options)
  } catch (error) {
    throw error instanceof TopologyError ? new SqlError(at, error.message) : error
  }
}
