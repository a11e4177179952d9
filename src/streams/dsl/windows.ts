/** Defines the kinds of windows. */
import type { Codec } from "../../client/typed/codecs.js"
import type { Duration } from "../../client/options/duration.js"
import { endOfTime, type Windowed, windowedCodec } from "../codecs.js"
import { TopologyError } from "../errors.js"
import { checkOptions, milliseconds, oneOf } from "./options.js"

export interface WindowOptions {
  /** How long a window accepts late records after its end, in stream time. Later ones are dropped. */
  readonly grace: Duration
  /** "changes": a result for each update. "final": one result, when the window closes. Default: "changes". */
  readonly emit?: "changes" | "final" | undefined
}

export type WindowKind = "tumbling" | "hopping" | "sliding" | "session" | "unlimited"

export interface Windows<Kind extends WindowKind = WindowKind> {
  readonly kind: Kind
  /** For sessions: the gap. */
  readonly sizeMs: number
  readonly advanceMs: number
  readonly graceMs: number
  readonly isFinal: boolean
}

/** Each record updates size / advance windows. */
const windowsPerRecordMax = 10_000

/** There is no default: a short grace drops records, and a long one needs memory and delays results. */
export function statedGraceMs(operator: string, grace: Duration | undefined): number {
  if (grace !== undefined) return milliseconds("grace", grace)
  throw new TopologyError(
    `${operator} needs the option \`grace\`: how long it waits for late records, such as { grace: "1m" }. ` +
      "With { grace: 0 } it waits for none, so a record that is slightly out of order can be lost",
  )
}

function windows<Kind extends WindowKind>(
  kind: Kind,
  sizeMs: number,
  advanceMs: number,
  options: Partial<WindowOptions> = {},
): Windows<Kind> {
  checkOptions(kind, options, ["grace", "emit"])
  const isFinal = oneOf("emit", options.emit ?? "changes", ["changes", "final"]) === "final"
  return { kind, sizeMs, advanceMs, graceMs: statedGraceMs(kind, options.grace), isFinal }
}

/** Windows [start, start + size) that follow each other. Their starts are multiples of the size since 1970, in UTC. */
export function tumbling(size: Duration, options: WindowOptions): Windows<"tumbling"> {
  const sizeMs = milliseconds("size", size, 1)
  return windows("tumbling", sizeMs, sizeMs, options)
}

/** Windows [start, start + size) that start at each multiple of `advance`, so they overlap. */
export function hopping(size: Duration, advance: Duration, options: WindowOptions): Windows<"hopping"> {
  const [sizeMs, advanceMs] = [milliseconds("size", size, 1), milliseconds("advance", advance, 1)]
  if (advanceMs > sizeMs || sizeMs / advanceMs > windowsPerRecordMax)
    throw new TopologyError(
      `hopping: the size must be 1 to ${windowsPerRecordMax} times the advance, not ${sizeMs} ms with ${advanceMs} ms`,
    )
  return windows("hopping", sizeMs, advanceMs, options)
}

/** A window for each distinct set of records whose times differ by at most `size`. */
export const sliding = (size: Duration, options: WindowOptions): Windows<"sliding"> =>
  windows("sliding", milliseconds("size", size, 1), 0, options)

/** A window for each run of records of a key that are at most `gap` apart. */
export const session = (gap: Duration, options: WindowOptions): Windows<"session"> =>
  windows("session", milliseconds("gap", gap), 0, options)

/** One window that starts at 0 and never ends. */
export const unlimited = (): Windows<"unlimited"> => windows("unlimited", endOfTime, endOfTime, { grace: 0 })

/** The codec for keys with these windows in a topic, in the format of Java's windowed serdes. */
export const windowed = <K>(key: Codec<K>, { kind, sizeMs }: Windows): Codec<Windowed<K>> =>
  windowedCodec(key, kind === "session" ? "session" : sizeMs)
