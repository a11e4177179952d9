/** Checks the defaults of fields as Java does: any string fits an enum or a fixed, and any branch of a union counts. */
import { InvalidSchemaError } from "../format.js"
import { JsonNumber, type JsonValue } from "../json-value.js"
import { type AvroType, branchName, excerpt, type RecordType, typeDepthMax } from "./model.js"
import { integerOf } from "./numbers.js"

/** A default can leave out fields that have defaults, so a short text can stand for a huge or endless value. */
export const defaultStepsMax = 1_000_000

/** Errors: InvalidSchemaError. */
export function checkDefaults(records: readonly RecordType[]): void {
  let steps = 0
  let place = (): string => ""

  function fits(type: AvroType, value: JsonValue | undefined, depth: number): boolean {
    if (++steps > defaultStepsMax || depth > typeDepthMax)
      throw new InvalidSchemaError(`${place()} contains itself or is too large`)
    switch (type.kind) {
      case "null":
        return value === null
      case "boolean":
        return typeof value === "boolean"
      case "int":
      case "long":
        return integerOf(value, type.kind === "int" ? 32 : 64) !== undefined
      case "float":
      case "double":
        return value instanceof JsonNumber
      case "array":
        return Array.isArray(value) && value.every((each) => fits(type.element, each, depth + 1))
      case "map":
        if (!(value instanceof Map)) return false
        for (const each of value.values()) if (!fits(type.element, each, depth + 1)) return false
        return true
      case "union":
        return type.branches.some((branch) => fits(branch, value, depth + 1))
      case "record":
        return (
          value instanceof Map &&
          type.fields.every((field) =>
            fits(field.type, value.has(field.name) ? value.get(field.name) : field.default, depth + 1),
          )
        )
      default:
        return typeof value === "string"
    }
  }

  for (const record of records)
    for (const field of record.fields) {
      if (field.default === undefined) continue
      place = () => `the default of field ${excerpt(field.name)} of ${record.fullName}`
      if (!fits(field.type, field.default, 0))
        throw new InvalidSchemaError(`${place()} is not a valid ${branchName(field.type)}`)
    }
}
