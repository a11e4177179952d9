/** Lists the functions of SQL that choose, split and mask texts. */
import { badInput } from "../no-result.js"
import { regularExpression } from "../patterns.js"
import { arrayOf, mapOf, types } from "../types.js"
import type { Value } from "../values.js"
import { type Functions, type List, scalar, type ScalarFunction } from "./scalar.js"

const { string, int } = types

/** The argument is a code point, or escapes such as \u004b. */
function character(code: Value): string {
  if (typeof code === "number") return String.fromCodePoint(code)
  return typeof code === "string" && /^(\\u[\da-fA-F]{4}){1,2}$/.test(code)
    ? (JSON.parse(`"${code}"`) as string)
    : badInput("it is no code of a character")
}

function splitToMap(text: string, betweenEntries: string, afterKey: string): Value {
  if (betweenEntries === "" || afterKey === "" || betweenEntries === afterKey)
    badInput("the separators are empty or equal")
  const entries = text.split(betweenEntries).map((entry) => entry.split(afterKey, 2))
  return Object.fromEntries(entries.filter(({ length }) => length === 2))
}

const splitAt = (text: string, pattern: string): List =>
  pattern === "" ? [...text] : regularExpression(pattern).split(text, -1)

/** For capitals, small letters, digits and other characters. NULL leaves a character as it is. */
type Masks = readonly (string | null)[]

const masked = (text: string, ...[upper = "X", lower = "x", digit = "n", other = "-"]: Masks): string =>
  text.replace(/(\p{Lu})|(\p{Ll})|(\p{Nd})|./gsu, (found, isUpper, isLower, isDigit) => {
    const [mask = found] = (isUpper ? upper : isLower ? lower : isDigit ? digit : other) ?? ""
    return mask
  })

const maskPart = (countedFrom: "left" | "right", hidden: "left" | "right"): ScalarFunction =>
  scalar("sn?SSSS", string, (text: string, count: number, ...masks: Masks) => {
    if (count < 0) badInput("the count is negative")
    const at = countedFrom === "left" ? count : Math.max(0, text.length - count)
    const [left, right] = [text.slice(0, at), text.slice(at)]
    return hidden === "left" ? masked(left, ...masks) + right : left + masked(right, ...masks)
  })

export const textFunctions: Functions = {
  CHR: scalar("v", string, character),
  ELT: scalar("n?S*", string, (position: number, ...texts: List) => texts[position - 1]),
  FIELD: scalar("S*", int, (text: Value, ...texts: List) => (text === null ? 0 : texts.indexOf(text) + 1)),
  SPLIT_TO_MAP: scalar("sss", mapOf(string), splitToMap),
  REGEXP_SPLIT_TO_ARRAY: scalar("ss", arrayOf(string), splitAt, 1),
  MASK: scalar("s?SSSS", string, masked),
  MASK_LEFT: maskPart("left", "left"),
  MASK_RIGHT: maskPart("right", "right"),
  MASK_KEEP_LEFT: maskPart("left", "right"),
  MASK_KEEP_RIGHT: maskPart("right", "left"),
}
