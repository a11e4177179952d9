/** Refuses the values that `JSON.stringify` would write as other values. */
import { types } from "node:util"
import { SchemaValueError, schemaDepthMax } from "../format.js"
import { isUnicode } from "../typed/inputs.js"
import { pointerSegment } from "./exact-json.js"

/** The path is built on the way back, so that a valid value allocates nothing. */
type Loss = readonly [path: string, problem: string]

const invalidUnicode: Loss = ["", "expected a string of valid Unicode"]

/** The bigints of a value, and its numbers beyond 2^53. */
let largeIntegers = 0

/**
 * Returns whether the value has a bigint or a number beyond 2^53. `needsUnicode` also refuses half of a surrogate pair.
 * Errors: SchemaValueError.
 */
export function checkNoLoss(value: unknown, needsUnicode: boolean): boolean {
  const before = largeIntegers
  const loss = lossIn(value, needsUnicode, 0)
  const hasLargeIntegers = largeIntegers !== before
  largeIntegers = before
  if (loss !== undefined) throw new SchemaValueError(...loss)
  return hasLargeIntegers
}

function lossIn(value: unknown, needsUnicode: boolean, depth: number): Loss | undefined {
  if (typeof value === "string") return needsUnicode && !isUnicode(value) ? invalidUnicode : undefined
  if (typeof value === "number" && Math.abs(value) <= Number.MAX_SAFE_INTEGER) return undefined
  if (typeof value === "boolean" || value === null) return undefined
  if (typeof value === "object") return lossInObject(value as Record<string, unknown>, needsUnicode, depth)
  if (typeof value !== "bigint" && !Number.isFinite(value))
    return ["", `JSON has no ${typeof value === "number" ? value : typeof value}`]
  largeIntegers++
  return undefined
}

function lossInObject(fields: Record<string, unknown>, needsUnicode: boolean, depth: number): Loss | undefined {
  if (depth >= schemaDepthMax)
    throw new SchemaValueError("", `the value contains itself, or has more than ${schemaDepthMax} levels`)
  if (typeof fields.toJSON === "function") {
    if (types.isDate(fields)) return Number.isNaN(fields.getTime()) ? ["", "JSON has no Invalid Date"] : undefined
    if (types.isUint8Array(fields)) return ["", "JSON has no Buffer: give a text, such as base64"]
    const written: unknown = fields.toJSON("")
    if (written === undefined) return undefined
    if (written !== fields) return lossIn(written, needsUnicode, depth + 1)
  }
  if (Array.isArray(fields)) {
    for (let index = 0; index < fields.length; index++) {
      const loss = lossIn(fields[index], needsUnicode, depth + 1)
      if (loss !== undefined) return [`/${index}${loss[0]}`, loss[1]]
    }
    return undefined
  }
  const isInstance = fields.constructor !== Object && !isPlainObject(fields)
  if (isInstance && hidesContent(fields))
    return [
      "",
      `JSON has no ${(fields.constructor !== Object && fields.constructor?.name) || tagOf(fields)}: give a plain object or an array`,
    ]
  for (const key in fields) {
    const field = fields[key]
    // A function in an instance is one of its methods.
    if (field === undefined || (isInstance && (typeof field === "function" || !Object.hasOwn(fields, key)))) continue
    const loss = needsUnicode && !isUnicode(key) ? invalidUnicode : lossIn(field, needsUnicode, depth + 1)
    if (loss !== undefined) return [pointerSegment(key) + loss[0], loss[1]]
  }
  return undefined
}

/** Unlike `instanceof`, these two also work for objects of another realm, as under Jest. */
const tagOf = (value: object): string => Object.prototype.toString.call(value).slice("[object ".length, -1)
const isPlainObject = (value: object): boolean => Object.getPrototypeOf(Object.getPrototypeOf(value) ?? value) === null

/** Whether the content of an instance is outside of its enumerable fields, as in a Map or in private fields. */
const hidesContent = (value: object): boolean =>
  Symbol.iterator in value || types.isNativeError(value) || types.isPromise(value) || Object.keys(value).length === 0
