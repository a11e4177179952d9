/** Finds the first place at which two values differ in more than JSON keeps. */
import { isDeepStrictEqual } from "node:util"
import { pointerSegment } from "../../core/schema/json/exact-json.js"
import { schemaDepthMax } from "../../core/schema/format.js"

type Fields = Record<string, unknown>

const hasFields = (value: Fields): boolean =>
  value.constructor === Object || Object.prototype.toString.call(value) === "[object Object]"

const isMethod = (value: Fields, name: string): boolean =>
  typeof value[name] === "function" && value.constructor !== Object

const fieldOf = (value: Fields, name: string): unknown => (Object.hasOwn(value, name) ? value[name] : undefined)

/**
 * Returns a JSON pointer, or undefined if the values are equal. These do not count: the order of fields, a field that
 * is undefined, the class and the methods of an object, and whether a safe integer is a number or a bigint.
 */
export function differenceOf(one: unknown, other: unknown, depth = 0): string | undefined {
  if (one === other) return undefined
  if (typeof one === "bigint" && Number.isSafeInteger(other)) return Number(one) === other ? undefined : ""
  if (typeof other === "bigint" && Number.isSafeInteger(one)) return Number(other) === one ? undefined : ""
  if (typeof one !== "object" || typeof other !== "object" || one === null || other === null) return ""
  if (depth > schemaDepthMax) return ""
  if (Array.isArray(one) && Array.isArray(other)) {
    if (one.length !== other.length) return ""
    for (let index = 0; index < one.length; index++) {
      const path = differenceOf(one[index], other[index], depth + 1)
      if (path !== undefined) return `/${index}${path}`
    }
    return undefined
  }
  return differenceOfObjects(one as Fields, other as Fields, depth + 1)
}

function differenceOfObjects(one: Fields, other: Fields, depth: number): string | undefined {
  // The content of such an object, as of a Date or a URL, need not be in its fields.
  if (typeof one.toJSON === "function" || typeof other.toJSON === "function") {
    const isSameKind = one.constructor?.name === other.constructor?.name && "toJSON" in one && "toJSON" in other
    return isSameKind ? differenceOf((one.toJSON as () => unknown)(), (other.toJSON as () => unknown)(), depth) : ""
  }
  if (!hasFields(one) || !hasFields(other)) return isDeepStrictEqual(one, other) ? undefined : ""
  for (const name of Object.keys(one)) {
    const path = isMethod(one, name) ? undefined : differenceOf(one[name], fieldOf(other, name), depth)
    if (path !== undefined) return pointerSegment(name) + path
  }
  for (const name of Object.keys(other))
    if (!Object.hasOwn(one, name) && other[name] !== undefined && !isMethod(other, name)) return pointerSegment(name)
  return undefined
}
