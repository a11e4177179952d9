/** Accesses properties whose names come from a schema or a payload, also in generated code. */

export type Entries = Record<string, unknown>

export const isObject = (value: unknown): value is Entries =>
  typeof value === "object" && value !== null && !Array.isArray(value)

/** A `Map` or a `Date` has no keys, and would silently be written as an empty map. */
export const isPlainObject = (value: unknown): value is Entries =>
  Object.prototype.toString.call(value) === "[object Object]"

export function setEntry(object: Entries, key: string, value: unknown): Entries {
  if (key !== "__proto__") object[key] = value
  else Object.defineProperty(object, key, { value, enumerable: true, writable: true, configurable: true })
  return object
}

/** A field named `constructor` is absent from `{}`. */
export const fieldOf = (object: Entries, name: string): unknown =>
  name in Object.prototype && !Object.hasOwn(object, name) ? undefined : object[name]

/**
 * The only text of a schema that generated code may contain: ASCII word characters in quotes. Undefined: the code must
 * look the name up in an array.
 */
export const literalOf = (name: string): string | undefined =>
  /^\w+$/.test(name) && !(name in Object.prototype) ? `"${name}"` : undefined

/** The function that `code` evaluates to. It sees the keys of `scope`, and `parts` as `part0`, `part1` and so on. */
export function generate<F>(code: string, scope: Entries, parts: readonly unknown[]): F {
  const constants = parts.map((_, index) => `const part${index} = parts[${index}];`).join("\n")
  const body = `"use strict";\n${constants}\nreturn ${code}`
  return new Function("parts", ...Object.keys(scope), body)(parts, ...Object.values(scope))
}
