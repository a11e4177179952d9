/** Makes a small typed value for a schema, as the start of a user's input. Patterns and lengths are not considered. */
import type { ValueField, ValueType } from "./types.js"

/** After this number, further values are null. */
const valuesMax = 500

const scalars: Partial<Record<ValueType["kind"], unknown>> = {
  any: null,
  boolean: true,
  string: "text",
  uuid: "123e4567-e89b-42d3-a456-426614174000",
  date: "2026-01-31",
  time: "10:00:00",
  decimal: 0,
}

const isFirstOfItsOneof = (field: ValueField, _: number, all: readonly ValueField[]): boolean =>
  field.oneof === undefined || all.find(({ oneof }) => oneof === field.oneof) === field

export function exampleOf(root: ValueType): unknown {
  let count = 0
  /** Undefined: the type is inside itself, or there are too many values. */
  function valueFor(type: ValueType, outer: readonly ValueType[]): unknown {
    count++
    if (count > valuesMax || outer.includes(type)) return undefined
    if (type.example !== undefined) return type.example
    const inner = (each: ValueType): unknown => valueFor(each, [...outer, type])
    if (type.firstBranch !== undefined) return inner(type.firstBranch)
    switch (type.kind) {
      case "record": {
        const fields = type.fields.slice(0, valuesMax).filter(isFirstOfItsOneof)
        return Object.fromEntries(fields.map((field) => [field.name, inner(field.type) ?? null]))
      }
      case "array":
        return [inner(type.element)].filter((item) => item !== undefined)
      case "map":
        return {}
      case "bytes":
        return Buffer.alloc(Math.min(type.size ?? 0, valuesMax), "x")
      case "timestamp":
        return `2026-01-31T10:00:00${type.isLocal ? "" : "Z"}`
      default:
        return type.kind in scalars ? scalars[type.kind] : 1
    }
  }
  return valueFor(root, [])
}
