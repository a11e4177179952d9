/**
 * Parses and prints the JSON of schemas. Unlike `JSON.parse`, it keeps the order of all keys and the digits of numbers.
 */
import { InvalidSchemaError, schemaDepthMax } from "./format.js"

export class JsonNumber {
  /** As it was written. */
  constructor(readonly text: string) {}
}

export type JsonObject = Map<string, JsonValue>
export type JsonValue = null | boolean | string | JsonNumber | JsonValue[] | JsonObject

export interface JsonOptions {
  /** Allows comments of the two kinds that JavaScript has. */
  readonly hasComments?: boolean
  readonly depthMax?: number
  /** Collects the strings that are written with an escape. */
  readonly escaped?: Set<string>
}

const space = /[ \t\r\n]*/y
const comment = /\/\/[^\r\n]*|\/\*.*?\*\//sy
const number = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y
const words: readonly (readonly [string, JsonValue])[] = [
  ["null", null],
  ["true", true],
  ["false", false],
]

/**
 * Skips all white space of JavaScript at the start, which includes a byte-order mark. Of two equal keys, the last value
 * counts. Errors: InvalidSchemaError.
 */
export function parseJsonValue(text: string, options: JsonOptions = {}): JsonValue {
  const { hasComments = false, depthMax = schemaDepthMax } = options
  let at = text.length - text.trimStart().length

  const fail = (what: string): never => {
    const before = text.slice(0, at)
    const place = `line ${before.split("\n").length}, column ${at - before.lastIndexOf("\n")}`
    throw new InvalidSchemaError(`invalid JSON at ${place}: ${what}`)
  }
  const take = (pattern: RegExp): boolean => {
    pattern.lastIndex = at
    if (!pattern.test(text)) return false
    at = pattern.lastIndex
    return true
  }
  const peek = (): string | undefined => {
    if (text.charCodeAt(at) <= 0x20) take(space)
    while (hasComments && text[at] === "/" && take(comment)) take(space)
    return text[at]
  }
  const skip = (mark: string): boolean => peek() === mark && ++at > 0

  function string(): string {
    let isPlain = true
    let end = at + 1
    for (let code = text.charCodeAt(end); code !== 0x22; code = text.charCodeAt(++end)) {
      if (end >= text.length) fail("the text has no closing quote")
      if (code === 0x5c) end++
      if (code === 0x5c || code < 0x20) isPlain = false
    }
    let found = text.slice(at + 1, end)
    try {
      if (!isPlain) found = JSON.parse(`"${found}"`) as string
    } catch {
      fail("the text has an invalid escape or a control character")
    }
    if (!isPlain) options.escaped?.add(found)
    at = end + 1
    return found
  }

  function members(close: string, member: () => void): void {
    if (skip(close)) return
    do member()
    while (skip(","))
    if (!skip(close)) fail(`expected , or ${close}`)
  }

  function value(depth: number): JsonValue {
    if (depth > depthMax) fail(`there are more than ${depthMax} levels`)
    if (peek() === '"') return string()
    if (skip("[")) {
      const array: JsonValue[] = []
      members("]", () => array.push(value(depth + 1)))
      return array
    }
    if (skip("{")) {
      const object: JsonObject = new Map()
      members("}", () => {
        const key = peek() === '"' ? string() : fail("expected a name in double quotes")
        if (!skip(":")) fail("expected :")
        object.set(key, value(depth + 1))
      })
      return object
    }
    const from = at
    if (take(number)) return new JsonNumber(text.slice(from, at))
    const [word, meaning] = words.find(([each]) => text.startsWith(each, at)) ?? fail("expected a value")
    at += word.length
    return meaning
  }

  const parsed = value(0)
  if (peek() !== undefined) fail("expected the end of the text")
  return parsed
}

/** Compact JSON. `numberText` returns the digits to write for a number. */
export function printJsonValue(value: JsonValue, numberText = (number: JsonNumber): string => number.text): string {
  if (typeof value === "string") return quoted(value)
  if (value instanceof JsonNumber) return numberText(value)
  if (Array.isArray(value)) return `[${value.map((each) => printJsonValue(each, numberText)).join(",")}]`
  if (!(value instanceof Map)) return String(value)
  return `{${[...value].map(([key, each]) => `${quoted(key)}:${printJsonValue(each, numberText)}`).join(",")}}`
}

/** Java's libraries write the digits of an escape in upper case, and the hash of a schema depends on it. */
export function quoted(text: string): string {
  const json = JSON.stringify(text)
  if (json.length === text.length + 2) return json
  return json.replace(/\\(?:u(....)|.)/g, (all, digits?: string) =>
    digits === undefined ? all : `\\u${digits.toUpperCase()}`,
  )
}
