/**
 * Describes the values that a codec with `logicalTypes` reads and writes, in the same terms for all schema languages.
 *
 * Each value can also be null or absent. The description of a recursive schema has cycles.
 */
import type { TimeDigits } from "./times.js"

export type ValueType = ValueKind & ExampleHints

/** What an example needs where not each value of the kind is valid. */
interface ExampleHints {
  readonly example?: unknown
  /** Of a union. */
  readonly firstBranch?: ValueType
  /** Of fixed bytes. */
  readonly size?: number
}

type ValueKind =
  /** An enum and a UUID are strings, and bytes are a Buffer. "any": a union, or a value without a declared type. */
  | { readonly kind: "any" | "boolean" | "string" | "uuid" | "bytes" }
  /** A number, and a bigint beyond 2^53. "int" has 32 bits and a sign. "long" is every larger integer. */
  | { readonly kind: "int" | "long"; readonly isUint64?: boolean }
  | { readonly kind: "float" | "double" }
  /** A number of JSON: a number, a bigint or a Decimal, as `exactNumber` chooses. */
  | { readonly kind: "number" }
  /** A Decimal. Without `scale`, each value has its own. */
  | { readonly kind: "decimal"; readonly precision?: number; readonly scale?: number }
  /** A CalendarDate. */
  | { readonly kind: "date" }
  /** A TimeOfDay. */
  | { readonly kind: "time"; readonly digits: TimeDigits }
  /** A Timestamp. */
  | { readonly kind: "timestamp"; readonly digits: TimeDigits; readonly isLocal: boolean }
  /** A map is a plain object. */
  | { readonly kind: "array" | "map"; readonly element: ValueType }
  /** A plain object. In JSON it can have further fields. */
  | { readonly kind: "record"; readonly fields: readonly ValueField[] }

export interface ValueField {
  /** As the schema spells it. */
  readonly name: string
  /** Protobuf: the name in JSON. */
  readonly jsonName?: string
  /** Protobuf: only one field with this name can have a value. */
  readonly oneof?: string
  readonly type: ValueType
}

export interface TypedValue {
  readonly value: unknown
  /** The same object for all records of a compiled schema. */
  readonly type: ValueType
}

export const anyType: ValueType = { kind: "any" }

/** The fields are described at their first use, so a cycle or a long chain of types needs no recursion. */
export function recordType(describe: () => readonly ValueField[]): ValueType {
  let fields: readonly ValueField[] | undefined
  return {
    kind: "record",
    get fields(): readonly ValueField[] {
      fields ??= describe()
      return fields
    },
  }
}
