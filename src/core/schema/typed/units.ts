/** Finds a field whose raw values mean something else in another version of a schema. */
import type { ValueType } from "./types.js"

const unitOf = (type: ValueType): number | undefined =>
  type.kind === "decimal" ? type.scale : "digits" in type ? type.digits : undefined

/** Returns the path of a decimal with another scale, or of a time with another unit. */
export function changedUnit(before: ValueType, now: ValueType): string | undefined {
  const seen = new Set<ValueType>()
  const pairs = [{ was: before, is: now, path: "" }]
  for (const { was, is, path } of pairs) {
    if (was.kind !== is.kind || seen.has(is)) continue
    if (unitOf(was) !== unitOf(is)) return path || "/"
    if ("element" in was && "element" in is) pairs.push({ was: was.element, is: is.element, path })
    if (was.kind !== "record" || is.kind !== "record") continue
    seen.add(is)
    const earlier = new Map(was.fields.map(({ name, type }) => [name, type]))
    for (const { name, type } of is.fields)
      if (earlier.has(name)) pairs.push({ was: earlier.get(name)!, is: type, path: `${path}/${name}` })
  }
  return undefined
}
