/** Decides whether a schema may follow earlier versions under a compatibility level. */
import type { Difference, ParsedSchema, SchemaType } from "./format.js"
import type { CompatibilityLevel } from "./terms.js"

export { type CompatibilityLevel, compatibilityLevels } from "./terms.js"

export interface TypedSchema {
  readonly type: SchemaType
  readonly parsed: ParsedSchema
}

export interface Conflict<V> {
  /** The newest version that does not fit. */
  readonly version: V
  readonly differences: readonly Difference[]
}

const otherType: Difference = {
  type: undefined,
  path: undefined,
  description: "Incompatible because of different schema type",
}

/**
 * `versions` are the earlier ones, the oldest first. Only those that are compared are passed to `schemaOf`. Undefined:
 * the schema is compatible. Errors: InvalidSchemaError.
 */
export function findConflict<V>(
  next: TypedSchema,
  versions: readonly V[],
  schemaOf: (version: V) => TypedSchema,
  { level, isLenient }: { readonly level: CompatibilityLevel; readonly isLenient: boolean },
): Conflict<V> | undefined {
  if (level === "NONE") return undefined
  for (const version of level.endsWith("_TRANSITIVE") ? versions.toReversed() : versions.slice(-1)) {
    const { type, parsed } = schemaOf(version)
    if (type !== next.type) return { version, differences: [otherType] }
    const differences = [
      ...(level.startsWith("BACKWARD") ? [] : parsed.differencesFrom(next.parsed, { isLenient, isReaderNew: false })),
      ...(level.startsWith("FORWARD") ? [] : next.parsed.differencesFrom(parsed, { isLenient, isReaderNew: true })),
    ]
    if (differences.length > 0) return { version, differences }
  }
  return undefined
}
