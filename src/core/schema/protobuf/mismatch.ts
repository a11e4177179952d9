/** Reports where a value does not match its message. The path grows while the error passes the enclosing fields. */
import { SchemaValueError, schemaDepthMax } from "../format.js"

/** Nesting of messages in a value. The descriptor of the deepest schema fits. */
export const valueDepthMax = schemaDepthMax + 10
const shownLengthMax = 60

export class Mismatch extends Error {
  path = ""
}

const asMismatch = (error: unknown): Mismatch =>
  error instanceof Mismatch ? error : new Mismatch(error instanceof Error ? error.message : String(error))

/** Puts the names before the path of the error. */
export function within(error: unknown, ...names: readonly (string | number | undefined)[]): Mismatch {
  const mismatch = asMismatch(error)
  const steps = names.map((name) =>
    name === undefined ? "" : `/${`${name}`.replaceAll("~", "~0").replaceAll("/", "~1")}`,
  )
  mismatch.path = steps.join("") + mismatch.path
  return mismatch
}

export function inside<T>(name: string | number, convert: () => T): T {
  try {
    return convert()
  } catch (error) {
    throw within(error, name)
  }
}

export function valueError(error: unknown, prefix = ""): SchemaValueError {
  const { path, message } = asMismatch(error)
  return new SchemaValueError(path, prefix + message)
}

export function refuse(reason: string, name?: string): never {
  throw within(new Mismatch(reason), name)
}

function shown(value: unknown): string {
  if (typeof value === "string") return JSON.stringify(value.slice(0, shownLengthMax))
  if (typeof value !== "object" && typeof value !== "function") return String(value).slice(0, shownLengthMax)
  return value === null
    ? "null"
    : Array.isArray(value)
      ? "an array"
      : isObject(value)
        ? "an object"
        : `a ${tagOf(value)}`
}

export const expected = (what: string, value: unknown): never => refuse(`expected ${what}, found ${shown(value)}`)

const tagOf = (value: object): string => Object.prototype.toString.call(value).slice("[object ".length, -1)

/** A Map, a Date or a Buffer would be written as an empty message. */
export const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === "object" && value !== null && (value.constructor === Object || tagOf(value) === "Object")

export function checkDepth(depth: number): void {
  if (depth > valueDepthMax) refuse(`there are more than ${valueDepthMax} levels of messages`)
}
