/** Decides whether a promotion or a fail-back may happen. Exact and translated mirrors use the same rules. */
import { ClientError, ConfigError, TimeoutError } from "../errors.js"
import { matching } from "./mirror-rules.js"
import {
  type MirrorComparison,
  type MirrorDescription,
  type MirrorDifference,
  type MirrorDifferenceKind,
  type MirrorSelection,
  mirrorDifferenceKinds,
} from "./mirror-types.js"
import { optionMs } from "../options/duration.js"

export const schemasTopic = "_schemas"
const defaults = { quietMs: 5000, readBytes: 256 << 20, timeoutMs: 60_000 }
const namedDifferencesMax = 3

/** What a fail-back is for. It saves what it replaces. */
export const acceptedByFailBack: readonly MirrorDifferenceKind[] = [
  "records",
  "keys",
  "schema",
  "group",
  "group-setting",
  "acl",
]

/** What a command asks of the broker or the runner that has the login of the source. */
export interface ComparisonRequest {
  /** "promote" also copies the schemas, unless a difference refuses the promotion. */
  readonly purpose: "compare" | "promotionDryRun" | "promote" | "failBack"
  readonly topics: readonly string[]
  readonly accept: readonly string[]
  readonly readBytes: number
  readonly readMs: number
}

function amountOf(selection: MirrorSelection, name: "quietMs" | "readBytes"): number {
  const value = selection[name] ?? defaults[name]
  if (!Number.isSafeInteger(value) || value < 0) throw new ConfigError(`${name} must be a whole number, at least 0`)
  return value
}

export const quietMsOf = (selection: MirrorSelection): number => amountOf(selection, "quietMs")

export const timeoutMsOf = ({ timeout = defaults.timeoutMs }: MirrorSelection): number => optionMs("timeout", timeout)

export const purposeOf = ({ failBack, promotion }: MirrorSelection): ComparisonRequest["purpose"] =>
  failBack ? "failBack" : promotion ? "promotionDryRun" : "compare"

/** Errors: ConfigError. */
export function comparisonRequest(
  purpose: ComparisonRequest["purpose"],
  selection: MirrorSelection,
): ComparisonRequest {
  const { topics = [".*"], accept = [] } = selection
  matching(topics)
  const unknown = accept.find((kind) => kind !== "all" && !mirrorDifferenceKinds.includes(kind))
  if (unknown !== undefined)
    throw new ConfigError(`accept: ${unknown} is not one of ${mirrorDifferenceKinds.join(", ")}, all`)
  return {
    purpose,
    topics,
    accept: [...accept, ...(purpose === "failBack" ? acceptedByFailBack : [])],
    readBytes: amountOf(selection, "readBytes"),
    readMs: Math.ceil(Math.min(timeoutMsOf(selection) / 2, 2 ** 30)),
  }
}

export const notCompared = (text: string, isHarmful: boolean): MirrorComparison => ({
  differences: [{ kind: "unread", name: "everything", text, isHarmful }],
  omitted: 0,
  compared: [],
})

export const refusedBy = ({ differences }: MirrorComparison, accept: readonly string[]): MirrorDifference[] =>
  differences.filter(({ kind, isHarmful }) => isHarmful && !accept.includes(kind) && !accept.includes("all"))

/** Errors: ClientError with the code MIRROR_DIFFERENT. */
export function requireAccepted(comparison: MirrorComparison, { accept }: ComparisonRequest): void {
  const refused = refusedBy(comparison, accept)
  if (refused.length === 0) return
  const named = refused.slice(0, namedDifferencesMax).map(({ kind, name, text }) => `${kind} ${name}: ${text}`)
  if (refused.length > named.length) named.push(`and ${refused.length - named.length} more`)
  const kinds = [...new Set(refused.map(({ kind }) => kind))].join(",")
  const message = `refused, because data could be lost or changed (${named.join("; ")}). Correct this, or add --accept ${kinds}`
  throw new ClientError("MIRROR_DIFFERENT", message, false)
}

/** A destination with its own `_schemas` hinders no move, because a promotion adds the source's schemas to it. */
export const withSchemasApart = (skipped: MirrorDescription["skipped"]): MirrorDescription["skipped"] =>
  skipped.map((each) =>
    each.kind === "topic" && each.name === schemasTopic
      ? {
          ...each,
          kind: "schema",
          reason: `only promote copies the schemas. The topic is not mirrored: ${each.reason}`,
        }
      : each,
  )

export interface SourceEnds {
  readonly name: string
  readonly offsets: readonly number[]
  readonly hasOpenTransaction: boolean
  /** It refuses all producers. ACLs do not count, because they do not apply to super users. */
  readonly isFenced: boolean
}

/** Watches the ends of the source's topics during one promotion. */
export class QuietSource {
  #before: Map<string, SourceEnds> | undefined
  #quietSinceMs: number | undefined

  constructor(private readonly quietMs: number) {}

  /** Returns what the promotion must wait for. Errors: TimeoutError if the source has grown. */
  obstacle(ends: readonly SourceEnds[], nowMs: number): string | undefined {
    const before = this.#before
    this.#before = new Map(ends.map((each) => [each.name, each]))
    const sumOf = (topic: SourceEnds | undefined): number => topic?.offsets.reduce((sum, end) => sum + end, 0) ?? 0
    const grown = before === undefined ? [] : ends.filter((each) => sumOf(each) !== sumOf(before.get(each.name)))
    const writes = ({ name }: SourceEnds): string => `producers still write to ${name} in the source. Stop them`
    // The end of a transaction adds a marker.
    const written = grown.find(({ name }) => before?.get(name)?.hasOpenTransaction !== true)
    if (written !== undefined) throw new TimeoutError(`${writes(written)}, or fence it. Nothing was promoted`)
    const open = ends.find(({ hasOpenTransaction }) => hasOpenTransaction)
    if (grown.length > 0 || open !== undefined) {
      this.#quietSinceMs = undefined
      return grown.length > 0 ? writes(grown[0]!) : `${open!.name} has an open transaction in the source`
    }
    this.#quietSinceMs ??= nowMs
    const unfenced = ends.find(({ isFenced }) => !isFenced)
    if (unfenced === undefined || nowMs - this.#quietSinceMs >= this.quietMs) return undefined
    return `${unfenced.name} is not read-only in the source, so it must get no record for ${this.quietMs / 1000} s`
  }
}
