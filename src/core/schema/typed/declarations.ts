/** Names the TypeScript types of typed values, for generated declarations. */
import type { ValueType } from "./types.js"

const decimalTypeText = 'import("ottla/client").Decimal'

const texts: Partial<Record<ValueType["kind"], string>> = {
  boolean: "boolean",
  string: "string",
  uuid: "string",
  bytes: "Buffer",
  int: "number",
  long: "(number | bigint)",
  float: "number",
  double: "number",
  number: `(number | bigint | ${decimalTypeText})`,
  decimal: decimalTypeText,
  date: 'import("ottla/client").CalendarDate',
  time: 'import("ottla/client").TimeOfDay',
  timestamp: 'import("ottla/client").Timestamp',
  any: "unknown",
}

/** Undefined: it is a record, an array or a map. */
export const scalarTypeText = ({ kind }: ValueType): string | undefined => texts[kind]
