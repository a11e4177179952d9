/** Refuses the values that `JSON.stringify` would write as other values. */
import { types } from "node:util"
import { SchemaValueError } from "../format.js"
import { isUnicode } from "../typed/inputs.js"
import { pointerSegment } from "./exact-json.js"

/** The path is built on the way back, so that a valid value allocates nothing. */
type Loss = readonly [path: string, problem: string]

const invalidUnicode: Loss = ["", "expected a string of valid Unicode"]

/** The value must have no cycle. `needsUnicode` also refuses half of a surrogate pair. Errors: SchemaValueError. */
export function checkNoLoss(value: unknown, needsUnicode: boolean): void {
  const loss = lossIn(value, needsUnicode)
  if (loss !== undefined) throw new SchemaValueError(...loss)
}

function lossIn(value: unknown, needsUnicode: boolean): Loss | undefined {
  if (typeof value === "string") return needsUnicode && !isUnicode(value) ? invalidUnicode : undefined
  if (typeof value === "number") return Number.isFinite(value) ? undefined : ["", `JSON has no ${value}`]
  if (typeof value !== "object" || value === null) return undefined
  const fields = value as Record<string, unknown>
  if (typeof fields.toJSON === "function")
    return types.isDate(value) && Number.isNaN(value.getTime()) ? ["", "JSON has no Invalid Date"] : undefined
  if (Array.isArray(value)) {
    for (let index = 0; index < value.length; index++) {
      const loss = lossIn(value[index], needsUnicode)
      if (loss !== undefined) return [`/${index}${loss[0]}`, loss[1]]
    }
    return undefined
  }
  const isInstance = fields.constructor !== Object
  if (isInstance && hidesContent(value)) return ["", `JSON has no ${tagOf(value)}: give a plain object or an array`]
  for (const key in fields) {
    if (isInstance && !Object.hasOwn(fields, key)) continue
    const loss = needsUnicode && !isUnicode(key) ? invalidUnicode : lossIn(fields[key], needsUnicode)
    if (loss !== undefined) return [pointerSegment(key) + loss[0], loss[1]]
  }
  return undefined
}

/** Unlike `instanceof`, this also works for objects of another realm, as under Jest. */
const tagOf = (value: object): string => Object.prototype.toString.call(value).slice("[object ".length, -1)

/** Whether the content is outside of the enumerable fields, as in a RegExp or a Promise. */
function hidesContent(value: object): boolean {
  if (tagOf(value) === "Object" || types.isTypedArray(value) || types.isBoxedPrimitive(value)) return false
  if (types.isMap(value) || types.isSet(value)) return value.size > 0
  if (types.isNativeError(value)) return value.message !== "" && !Object.keys(value).includes("message")
  return Object.keys(value).length === 0
}
