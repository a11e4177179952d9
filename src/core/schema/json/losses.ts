/** Refuses the values that `JSON.stringify` would write as other values. */
import { SchemaValueError } from "../format.js"
import { isUnicode } from "../typed/inputs.js"
import { pointerSegment } from "./exact-json.js"

/** The value must have no cycle. `needsUnicode` also refuses half of a surrogate pair. Errors: SchemaValueError. */
export function checkNoLoss(value: unknown, needsUnicode: boolean, path = ""): void {
  const isInvalidDate = value instanceof Date && Number.isNaN(value.getTime())
  if (isInvalidDate || (typeof value === "number" && !Number.isFinite(value)))
    throw new SchemaValueError(path, `JSON has no ${value}`)
  if (needsUnicode && (!isUnicode(path) || (typeof value === "string" && !isUnicode(value))))
    throw new SchemaValueError(path, "expected a string of valid Unicode")
  if (typeof value !== "object" || value === null || "toJSON" in value) return
  if ((value instanceof Map || value instanceof Set) && value.size > 0)
    throw new SchemaValueError(path, "JSON has no Map and no Set: give a plain object or an array")
  for (const [key, each] of Object.entries(value)) checkNoLoss(each, needsUnicode, path + pointerSegment(key))
}
