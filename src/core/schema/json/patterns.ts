/** Checks the syntax of patterns, and runs them on an engine whose time is linear in the length of the text. */
import { loadRe2js } from "../../base/re2.js"
import { InvalidSchemaError } from "../format.js"
import { shortened } from "./documents.js"
import { lookAroundPattern, lookAroundsMax } from "./look-around.js"

/** Characters of a pattern that is run, with its repetitions written out. */
export const patternSizeMax = 20_000
const patternCharsMax = 100_000

export interface Pattern {
  /** Whether a part of the text matches. */
  test(text: string): boolean
}

const javaOnly = /\\Q.*?(?:\\E|$)|\\x\{\w{1,6}\}|\\.|\(\?(?:[idmsuxU-]+[):]|>)|[*+?}]\+/gs

/** Replaces what only Java knows with something of the same shape. */
function inJavaScript(token: string): string {
  if (token.startsWith("\\Q")) return "q"
  if (token.startsWith("\\x{")) return `\\u${token.slice(2)}`
  if (token.startsWith("\\")) return token
  if (token.startsWith("(")) return token.endsWith(")") ? "" : "(?:"
  return token.slice(0, 1)
}

/** Whether Java or JavaScript can read the pattern. It is not run. */
export function isPattern(source: string): boolean {
  if (source.length > patternCharsMax) return false
  const translated = source.replace(javaOnly, inJavaScript)
  return ["", "u"].some((flags) => {
    try {
      return Boolean(new RegExp(translated, flags))
    } catch {
      return false
    }
  })
}

/** An escape, a class of characters, a counted repetition, or one character. */
const tokens = /\\.|\[(?:\\.|[^\\\]])*\]?|\{(\d+)(?:,(\d*))?\}|./gs

/** An estimate of the length of the pattern's program. The time to compile and to run it grows with this length. */
export function patternSize(source: string): number {
  if (source.length > patternSizeMax) return source.length
  const outer: number[] = []
  let size = 0
  let last = 0
  for (const [token, least, most] of source.matchAll(tokens)) {
    if (token === "(") outer.push(size)
    const added = least === undefined ? 1 : last * Math.min(Number(most || least), patternSizeMax)
    size += added
    if (size > patternSizeMax) break
    if (token === ")") last = size - (outer.pop() ?? 0)
    else last = least === undefined ? 1 : last + added
  }
  return Math.max(size, source.length)
}

interface Condition {
  readonly source: string
  readonly mustMatch: boolean
}

/** RE2 is fast, but has no look-ahead. The usual ones, directly after the first `^`, become separate patterns. */
function conditionsOf(source: string): Condition[] {
  const conditions: Condition[] = []
  let depth = 0
  let restAt = 1
  if (source.startsWith("^"))
    for (const { 0: token, index } of source.matchAll(tokens)) {
      if (token === "|" && depth === 0) return [{ source, mustMatch: true }]
      if (token === "(") depth++
      if (token !== ")" || --depth > 0) continue
      const opening = source.slice(restAt, restAt + 3)
      if (opening !== "(?=" && opening !== "(?!") continue
      conditions.push({ source: `^(?:${source.slice(restAt + 3, index)})`, mustMatch: opening === "(?=" })
      restAt = index + 1
    }
  return [...conditions, { source: source.slice(0, 1) + source.slice(restAt), mustMatch: true }]
}

/** The classes of ECMA 262. Those of RE2 have only the spaces of ASCII. */
const spaceClasses: Readonly<Record<string, string>> = {
  "\\s": "\\s\v\u00a0\u1680\u2000-\u200a\u2028\u2029\u202f\u205f\u3000\ufeff\\s",
  "\\S":
    "\\d\\x00-\\x08\\x0e-\\x1f!-\u009f\u00a1-\u167f\u1681-\u1fff\u200b-\u2027\u202a-\u202e\u2030-\u205e\u2060-\u2fff" +
    "\u3001-\ufefe\uff00-\u{10ffff}\\d",
}

/** Each class begins and ends with an escape, so that a `-` beside it makes no range. */
const withUnicodeSpaces = (source: string): string =>
  source.replace(tokens, (token) => {
    const replaced = token.replace(/\\./gs, (found) => spaceClasses[found] ?? found)
    return token in spaceClasses ? `[${replaced}]` : replaced
  })

/** Errors: InvalidSchemaError. */
export function compilePattern(source: string): Pattern {
  const refuse = (why: string): InvalidSchemaError =>
    new InvalidSchemaError(`the pattern "${shortened(source)}" cannot be run in linear time: ${why}`)
  if (patternSize(source) > patternSizeMax)
    throw refuse(`with its repetitions it has over ${patternSizeMax} characters`)
  const { RE2JS, RE2JSException } = loadRe2js()
  try {
    const conditions = conditionsOf(source).map(({ source, mustMatch }) => ({
      engine: RE2JS.compile(RE2JS.translateRegExp(withUnicodeSpaces(source))),
      mustMatch,
    }))
    return { test: (text) => conditions.every(({ engine, mustMatch }) => engine.test(text) === mustMatch) }
  } catch (error) {
    if (!(error instanceof RE2JSException)) throw error
    const pattern = lookAroundPattern(source)
    if (pattern !== undefined) return pattern
    throw refuse(
      `${shortened(error.message)}. Write it without back-references, and with at most ${lookAroundsMax} look-arounds`,
    )
  }
}
