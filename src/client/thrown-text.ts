/** Describes a value that the program has thrown, in one line. `String` would return "[object Object]" for many. */
import { inspect } from "node:util"

export function thrownText(thrown: unknown): string {
  const { name, message } = Object(thrown) as Partial<Error>
  // Errors of another context, as under Jest, are no instances of this Error.
  if (typeof name === "string" && typeof message === "string" && "stack" in Object(thrown)) return `${name}: ${message}`
  return typeof thrown === "string" ? thrown : inspect(thrown, { breakLength: Number.POSITIVE_INFINITY, compact: true })
}
