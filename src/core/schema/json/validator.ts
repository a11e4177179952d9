/** Checks values against a bundled schema with ajv, with exact decimals and with a limit on the work. */
import { Ajv2020, type ErrorObject, type FuncKeywordDefinition, type ValidateFunction } from "ajv/dist/2020.js"
import { fullFormats } from "ajv-formats/dist/formats.js"
import { InvalidSchemaError, SchemaValueError } from "../format.js"
import { Decimal } from "../typed/decimal.js"
import type { Bundle, BundledObject } from "./bundle.js"
import { isMultiple } from "./decimal.js"
import { shortened } from "./documents.js"
import { pointerSegment } from "./exact-json.js"
import { compilePattern, isPattern, type Pattern, patternSize } from "./patterns.js"

/** References that one check may follow, and one more per character. Nested unions can make it exponential. */
export const followedReferencesMax = 1_000_000
/** The sizes of all patterns of a schema. */
const patternSizesMax = 500_000
/** Subschemas in the generated code if each `$ref` is replaced by its target, which is faster. */
const inlinedSchemasMax = 20_000

/** The formats that Confluent's serializers check. Others are ignored. */
const formatNames = [
  ...(["date-time", "date", "time", "email", "hostname", "ipv4", "ipv6", "uri", "uri-reference"] as const),
  ...(["uri-template", "json-pointer", "relative-json-pointer"] as const),
]
const formats = {
  ...Object.fromEntries(formatNames.map((name) => [name, fullFormats[name]])),
  regex: isPattern,
}

function linearEngine(): { (source: string): Pattern; code: string } {
  const patterns = new Map<string, Pattern & { toString(): string }>()
  let sizes = 0
  const compile = (source: string): Pattern => {
    if (!patterns.has(source)) {
      // ajv tells patterns apart by their text.
      patterns.set(source, { ...compilePattern(source), toString: () => source })
      sizes += patternSize(source)
      if (sizes > patternSizesMax)
        throw new InvalidSchemaError(`with their repetitions, the patterns have over ${patternSizesMax} characters`)
    }
    return patterns.get(source)!
  }
  return Object.assign(compile, { code: "compilePattern" })
}

const hasInheritedName = (schema: BundledObject): boolean =>
  [schema.properties, schema.dependencies, schema.dependentRequired, schema.dependentSchemas]
    .flatMap((members) => Object.entries(members ?? {}).flat(2))
    .concat(schema.required ?? [])
    .some((name) => typeof name === "string" && name in Object.prototype)

/** ajv skips this name in `properties`. */
function addProtoPattern(schema: BundledObject): void {
  const found = Object.entries(schema.properties ?? {}).find(([name]) => name === "__proto__")
  if (found !== undefined) schema.patternProperties = { ...schema.patternProperties, "^(?:__proto__)$": found[1] }
}

function rounded(value: unknown): unknown {
  if (typeof value === "bigint") return Number(value)
  if (value instanceof Decimal) return value.toNumber()
  if (typeof value !== "object" || value === null) return value
  if (Array.isArray(value)) return value.map(rounded)
  return Object.fromEntries(Object.entries(value).map(([name, each]) => [name, rounded(each)]))
}

/** The same text for equal values. */
function keyOf(value: unknown): string {
  if (typeof value === "string") return JSON.stringify(value)
  if (value instanceof Decimal) return String(value.trimmed())
  if (typeof value !== "object" || value === null) return String(value)
  if (Array.isArray(value)) return `[${value.map(keyOf).join()}]`
  const members = Object.entries(value).map(([name, each]) => `${JSON.stringify(name)}:${keyOf(each)}`)
  return `{${members.sort().join()}}`
}

function pathOf({ instancePath, params }: ErrorObject): string {
  const name: unknown = params.missingProperty ?? params.additionalProperty ?? params.unevaluatedProperty
  return typeof name === "string" ? instancePath + pointerSegment(name) : instancePath
}

/** A union has errors for all of its members. The member that got deepest into the value is probably the meant one. */
function valueError(errors: readonly ErrorObject[]): SchemaValueError {
  const depthOf = (error: ErrorObject): number => pathOf(error).split("/").length
  const error = errors.reduce((best, each) => (depthOf(each) >= depthOf(best) ? each : best))
  const allowed: unknown = error.params.allowedValues ?? error.params.allowedValue
  const values = allowed === undefined ? "" : `: ${shortened(JSON.stringify(allowed))}`
  return new SchemaValueError(pathOf(error), `${shortened(error.message ?? "")}${values} (rule "${error.keyword}")`)
}

export class Validator {
  private readonly validate: ValidateFunction
  private referencesLeft = 0
  /** During `checkExact`: the value with its bigints. ajv knows only numbers. */
  private exact: unknown

  /** Changes the schemas of the bundle. Errors: InvalidSchemaError. */
  constructor({ definitions, objects }: Bundle, checksFormats = true) {
    const references = objects.filter((each) => each.$ref !== undefined).length
    const ajv = new Ajv2020({
      strict: false,
      meta: false,
      validateSchema: false,
      logger: false,
      formats,
      validateFormats: checksFormats,
      ownProperties: objects.some(hasInheritedName),
      inlineRefs: references * objects.length <= inlinedSchemasMax,
      code: { regExp: linearEngine(), optimize: false },
    })
    // Both slow down every check.
    ajv.opts.dynamicRef = false
    ajv.opts.unevaluated = objects.some((each) => "unevaluatedProperties" in each || "unevaluatedItems" in each)
    for (const keyword of this.keywords()) ajv.removeKeyword(String(keyword.keyword)).addKeyword(keyword)
    for (const schema of objects) {
      addProtoPattern(schema)
      if (schema.$ref !== undefined) schema.countReference = true
    }
    const $defs = { ...definitions.map(({ schema }) => schema) }
    const root = definitions[0]!.schema
    try {
      this.validate = ajv.compile(typeof root === "boolean" ? root : { ...root, $defs })
    } catch (error) {
      if (error instanceof InvalidSchemaError) throw error
      const cause = error instanceof RangeError ? "it is too large or too deep" : shortened(String(error))
      throw new InvalidSchemaError(`the schema cannot be compiled: ${cause}`)
    }
  }

  /** For a value of `JSON.parse`. `chars` is the length of its text. Errors: SchemaValueError. */
  check(value: unknown, chars: number): void {
    this.referencesLeft = followedReferencesMax + chars
    let isValid: boolean
    try {
      isValid = this.validate(value)
    } catch (error) {
      if (error instanceof SchemaValueError) throw error
      const cause = error instanceof RangeError ? "the schema is too large or refers to itself" : String(error)
      throw new SchemaValueError("", `the value cannot be checked: ${cause}`)
    }
    if (!isValid) throw valueError(this.validate.errors ?? [])
  }

  /** For a value that may have bigints and Decimals. Limits, `enum` and `const` see the nearest number. */
  checkExact(value: unknown, chars: number): void {
    this.exact = value
    try {
      this.check(rounded(value), chars)
    } finally {
      this.exact = undefined
    }
  }

  private exactAt<T>(value: T, path = ""): T {
    if (this.exact === undefined) return value
    let found: unknown = this.exact
    for (const segment of path.split("/").slice(1))
      found = (found as Record<string, unknown>)[segment.replaceAll("~1", "/").replaceAll("~0", "~")]
    return found as T
  }

  /** ajv's own `multipleOf` divides floating-point numbers, and its `uniqueItems` needs quadratic time. */
  private keywords(): FuncKeywordDefinition[] {
    return [
      {
        keyword: "multipleOf",
        type: "number",
        errors: false,
        error: { message: ({ schema }) => `must be a multiple of ${schema}` },
        compile: (text: string) => {
          const divisor = /^\d{1,15}$/.test(text) ? Number(text) : 0
          return (value: number, context) =>
            divisor > 0 && Number.isSafeInteger(value)
              ? value % divisor === 0
              : isMultiple(String(this.exactAt(value, context?.instancePath)), text)
        },
      },
      {
        keyword: "uniqueItems",
        type: "array",
        errors: false,
        error: { message: "must not have equal items" },
        compile: (isUnique: boolean) => (items: unknown[], context) =>
          !isUnique || new Set(this.exactAt(items, context?.instancePath).map(keyOf)).size === items.length,
      },
      {
        keyword: "countReference",
        before: "$ref",
        errors: false,
        compile: () => () => {
          if (--this.referencesLeft >= 0) return true
          throw new SchemaValueError("", `the check follows more than ${followedReferencesMax} references`)
        },
      },
    ]
  }
}
