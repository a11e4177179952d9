/** Reads the keywords of one schema object, and refuses values of the wrong JSON type as Confluent does. */
import { InvalidSchemaError } from "../format.js"
import { JsonNumber, type JsonObject, type JsonValue } from "../json-value.js"
import { type Draft, isModern, shortened } from "./documents.js"
import type { TypeKind } from "./model.js"
import { isPattern } from "./patterns.js"

const countMax = 2 ** 31 - 1

const common = {
  array: ["items", "minItems", "maxItems", "uniqueItems"],
  object: ["properties", "required", "minProperties", "maxProperties", "patternProperties", "additionalProperties"],
  number: ["minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf"],
  string: ["minLength", "maxLength", "pattern"],
}
type KeywordsByKind = Readonly<Record<TypeKind, readonly string[]>>
const draft4: KeywordsByKind = {
  ...common,
  array: [...common.array, "additionalItems"],
  object: [...common.object, "dependencies"],
  string: [...common.string, "format"],
}
const draft6: KeywordsByKind = {
  ...draft4,
  array: [...draft4.array, "contains"],
  object: [...draft4.object, "propertyNames"],
}
const modern: KeywordsByKind = {
  ...common,
  array: [...common.array, "prefixItems", "contains", "unevaluatedItems"],
  object: [...common.object, "propertyNames", "dependentRequired", "dependentSchemas", "unevaluatedProperties"],
}

/** The keywords that apply to one type of value. */
export const typeKeywords: Readonly<Record<Draft, KeywordsByKind>> = {
  4: draft4,
  6: draft6,
  7: draft6,
  2019: modern,
  2020: modern,
}

export const invalid = (place: string, what: string): InvalidSchemaError =>
  new InvalidSchemaError(`at ${shortened(place)}: ${what}`)

export function checkPattern(source: string, place: string): void {
  if (!isPattern(source)) throw invalid(place, `"${shortened(source)}" is not a regular expression, or is too long`)
}

export function namesIn(json: JsonValue, place: string): Set<string> {
  if (Array.isArray(json) && json.every((each) => typeof each === "string")) return new Set(json)
  throw invalid(place, "expected a list of strings")
}

/** The methods return undefined for an absent keyword. Errors: InvalidSchemaError. */
export class Keywords {
  constructor(
    readonly json: JsonObject,
    readonly draft: Draft,
    private readonly place: string,
  ) {}

  placeOf(keyword: string): string {
    return `${this.place}/${keyword}`
  }

  text(keyword: string): string | undefined {
    return this.read(keyword, "a string", (json) => typeof json === "string")
  }

  flag(keyword: string): boolean | undefined {
    return this.read(keyword, "true or false", (json) => typeof json === "boolean")
  }

  list(keyword: string): JsonValue[] | undefined {
    return this.read(keyword, "a list", (json) => Array.isArray(json))
  }

  object(keyword: string): JsonObject | undefined {
    return this.read(keyword, "an object", (json) => json instanceof Map)
  }

  numberText(keyword: string): string | undefined {
    return this.read(keyword, "a number", (json) => json instanceof JsonNumber)?.text
  }

  number(keyword: string): number | undefined {
    const text = this.numberText(keyword)
    return text === undefined ? undefined : Number(text)
  }

  count(keyword: string): number | undefined {
    const count = this.number(keyword)
    if (count === undefined || isModern(this.draft)) return count
    if (Number.isInteger(count) && Math.abs(count) <= countMax) return count
    throw invalid(this.placeOf(keyword), "expected an integer of 32 bits")
  }

  private read<T extends JsonValue>(keyword: string, what: string, is: (json: JsonValue) => json is T): T | undefined {
    const json = this.json.get(keyword)
    if (json === undefined || is(json)) return json
    throw invalid(this.placeOf(keyword), `expected ${what}`)
  }
}
