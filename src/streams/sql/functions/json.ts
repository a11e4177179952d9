/** Lists the functions of SQL for texts that hold JSON. Numbers keep their digits. */
import { identityOf } from "../comparisons.js"
import { textOf } from "../conversions.js"
import { jsonText, parseJson } from "../json.js"
import { badInput } from "../no-result.js"
import { arrayOf, mapOf, type Type, types } from "../types.js"
import { fieldOf, type Fields, isFields, isList, type Value } from "../values.js"
import { type Functions, type List, scalar, type ScalarFunction } from "./scalar.js"

const { string, int, boolean } = types

/** Paths such as `$.a.b[0]`. */
function jsonField(text: string, path: string): Value {
  let value = parseJson(text)
  for (const step of path.split(/[.[\]]+/).slice(1))
    if (step !== "") value = (isList(value) ? value[Number(step)] : fieldOf(value, step, true)) ?? null
  return value === null ? null : textOf(value)
}

/** Undefined: the text is no JSON within the limits of a record. */
function validJson(text: string | null): Value | undefined {
  try {
    return parseJson(text ?? "")
  } catch {
    return undefined
  }
}

const ofJson = <T extends Value>(
  fits: (json: Value) => json is T,
  type: Type,
  run: (json: T) => Value,
): ScalarFunction =>
  scalar("s", type, (text: string) => {
    const json = parseJson(text)
    return fits(json) ? run(json) : badInput("the JSON is of another kind")
  })

function concatenated(...texts: readonly string[]): string {
  const all = texts.map(parseJson)
  if (all.every(isFields)) return jsonText(Object.fromEntries(all.flatMap((each) => Object.entries(each))))
  return jsonText(all.flatMap((each): List => (isList(each) ? each : [each])))
}

function contains(text: string | null, value: Value): boolean {
  const json = text === null ? null : validJson(text)
  if (json === undefined) return badInput("it is not JSON", false)
  return isList(json) && json.map(identityOf).includes(identityOf(value))
}

const records = (json: Fields): Fields =>
  Object.fromEntries(Object.entries(json).map(([name, each]) => [name, textOf(each ?? "null")]))

export const jsonFunctions: Functions = {
  EXTRACTJSONFIELD: scalar("ss", string, jsonField),
  TO_JSON_STRING: scalar("J", string, jsonText),
  IS_JSON_STRING: scalar("S", boolean, (text: string | null) => validJson(text) !== undefined),
  JSON_ARRAY_CONTAINS: scalar("SV", boolean, contains),
  JSON_ARRAY_LENGTH: ofJson(isList, int, ({ length }) => length),
  JSON_ITEMS: ofJson(isList, arrayOf(string), (list) => list.map((each) => jsonText(each))),
  JSON_KEYS: ofJson(isFields, arrayOf(string), Object.keys),
  JSON_RECORDS: ofJson(isFields, mapOf(string), records),
  JSON_CONCAT: scalar("s*", string, concatenated),
}
