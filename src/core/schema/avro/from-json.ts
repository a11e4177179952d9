/** Converts JSON to the value of an Avro type: a text that a user wrote, or the default of a field. */
import { InvalidSchemaError } from "../format.js"
import { JsonNumber, type JsonObject, type JsonValue, parseJsonValue } from "../json-value.js"
import { Decimal } from "../typed/decimal.js"
import { isFloat } from "../typed/inputs.js"
import { defaultStepsMax } from "./defaults.js"
import { baseOf, isAmbiguousDecimal, logicalTypeOf } from "./logical-types.js"
import { Ambiguity, logicalTypesOption, Mismatch, tooDeep, unexpected, unknownField, within } from "./mismatch.js"
import {
  type AvroType,
  branchName,
  excerpt,
  type Field,
  type RecordType,
  typeDepthMax,
  type UnionType,
} from "./model.js"
import { integerOf } from "./numbers.js"
import { type Entries, setEntry } from "./objects.js"
import { layoutOf } from "./unions.js"
import { narrowed } from "./wire.js"

/** Branches of unions are tried one after the other, so nested unions can need exponential work. */
const stepsPerCharacterMax = 8
const specialNumbers = ["NaN", "Infinity", "-Infinity"]

/** The result has the base types. `logicalTypes` says how the text writes them, as in `CodecOptions`. */
export function valueOfJson(type: AvroType, text: string, logicalTypes: boolean | undefined): unknown {
  const escaped = new Set<string>()
  let json: JsonValue
  try {
    json = parseJsonValue(text, { depthMax: typeDepthMax, escaped })
  } catch (error) {
    throw error instanceof InvalidSchemaError ? new Mismatch(error.message) : error
  }
  const stepsMax = defaultStepsMax + stepsPerCharacterMax * text.length
  return new Conversion(stepsMax, logicalTypes, escaped).value(type, json, 0, false)
}

/** Returns a function that gives the default of the field, as a new object each time. It throws a Mismatch. */
export function defaultOf(field: Field): () => unknown {
  let primitive: unknown
  return () => {
    if (primitive !== undefined) return primitive
    const value = new Conversion(defaultStepsMax).absent(field, 0)
    if (typeof value !== "object" || value === null) primitive = value
    return value
  }
}

const isPlainMismatch = (error: unknown): error is Mismatch =>
  error instanceof Mismatch && !error.isLimit && !(error instanceof Ambiguity)

/** The methods that recur have no `for…of`: with its larger frames, the deepest value overflows the stack. */
class Conversion {
  constructor(
    private stepsLeft: number,
    private readonly logicalTypes?: boolean,
    private readonly escaped?: ReadonlySet<string>,
  ) {}

  /** `isDefault`: as in Avro's defaults, unions are never wrapped and unknown fields are ignored. */
  value(type: AvroType, json: JsonValue, depth: number, isDefault: boolean): unknown {
    if (--this.stepsLeft < 0) throw new Mismatch("the value has too many defaults or possible union branches", true)
    if (depth > typeDepthMax) throw tooDeep()
    if (type.kind === "union") return this.union(type, json, depth, isDefault)
    if (type.kind === "record" && json instanceof Map) return this.record(type, json, depth, isDefault)
    if (type.kind === "array" && Array.isArray(json)) return this.items(type.element, json, depth, isDefault)
    if (type.kind === "map" && json instanceof Map) return this.entries(type.element, json, depth, isDefault)
    return isDefault ? scalar(type, json) : this.given(type, json)
  }

  absent(field: Field, depth: number): unknown {
    if (field.default === undefined) throw unexpected(field.type, undefined)
    try {
      return this.value(field.type, field.default, depth, true)
    } catch (error) {
      throw isPlainMismatch(error) ? new Mismatch(`the default in the schema is invalid: ${error.reason}`) : error
    }
  }

  private given(type: AvroType, json: JsonValue): unknown {
    const logical = logicalTypeOf(type)
    if (logical === undefined) return scalar(type, json)
    if (this.logicalTypes || type.kind === "string") return baseOf(logical, json)
    const isUndecided = this.logicalTypes === undefined && typeof json === "string" && !this.escaped?.has(json)
    if (isUndecided && isAmbiguousDecimal(type, json))
      throw new Ambiguity(
        `${excerpt(json)} can be a number or the bytes of a decimal. For the number, use ${logicalTypesOption}. ` +
          "For the bytes, use logical_types=false or --no-logical-types",
      )
    return scalar(type, json)
  }

  private inner(key: string | number, type: AvroType, json: JsonValue, depth: number, isDefault: boolean): unknown {
    try {
      return this.value(type, json, depth + 1, isDefault)
    } catch (error) {
      throw within(error, key)
    }
  }

  private items(type: AvroType, json: readonly JsonValue[], depth: number, isDefault: boolean): unknown[] {
    const items: unknown[] = []
    for (let at = 0; at < json.length; at++) items[at] = this.inner(at, type, json[at]!, depth, isDefault)
    return items
  }

  private entries(type: AvroType, json: JsonObject, depth: number, isDefault: boolean): Entries {
    const entries: Entries = {}
    const keys = Array.from(json.keys())
    for (let at = 0; at < keys.length; at++) {
      const key = keys[at]!
      const value = this.inner(key, type, json.get(key)!, depth, isDefault)
      setEntry(entries, key, value)
    }
    return entries
  }

  private refuseUnknownFields(type: RecordType, json: JsonObject): void {
    for (const key of json.keys()) {
      this.stepsLeft--
      if (!type.fieldsByName.has(key)) throw unknownField(type, key)
    }
  }

  private record(type: RecordType, json: JsonObject, depth: number, isDefault: boolean): Entries {
    if (!isDefault) this.refuseUnknownFields(type, json)
    const record: Entries = {}
    for (let at = 0; at < type.fields.length; at++) {
      const field = type.fields[at]!
      try {
        const given = json.get(field.name)
        const value =
          given === undefined ? this.absent(field, depth + 1) : this.value(field.type, given, depth + 1, isDefault)
        setEntry(record, field.name, value)
      } catch (error) {
        throw within(error, field.name)
      }
    }
    return record
  }

  /** Tries Avro's wrapped form, then each branch in order. Of several errors, the deepest one is reported. */
  private union(type: UnionType, json: JsonValue, depth: number, isDefault: boolean): unknown {
    const layout = layoutOf(type)
    const key = !isDefault && json instanceof Map && json.size === 1 ? [...json.keys()][0] : undefined
    const isExactLong = !isDefault && layout.indexByName.has("long") && integerOf(json, 64) !== undefined
    const named = key === undefined ? undefined : type.branches[layout.indexByName.get(key) ?? -1]
    const branches = !isDefault && json instanceof JsonNumber ? byExactness(type, json) : type.branches
    let deepest: Mismatch | undefined
    for (let index = named === undefined ? 0 : -1; index < branches.length; index++) {
      const branch = index < 0 ? named! : branches[index]!
      if (json === null && branch.kind !== "null") continue
      if (json !== null && branch.kind === "null" && index >= 0) continue
      if (isExactLong && (branch.kind === "float" || branch.kind === "double")) continue
      try {
        const value =
          index < 0
            ? this.inner(branchName(branch), branch, (json as JsonObject).get(key!)!, depth, false)
            : this.value(branch, json, depth, isDefault)
        const wrapper = layout.keyOf(branch)
        return wrapper === undefined ? value : setEntry({}, wrapper, value)
      } catch (error) {
        if (!isPlainMismatch(error)) throw error
        if (levelsOf(error) > levelsOf(deepest)) deepest = error
        else if (logicalTypeOf(branch) !== undefined) deepest ??= error
      }
    }
    throw deepest ?? unexpected(type, json)
  }
}

/** The branches that would round the number come last, and of those the double first. */
function byExactness(union: UnionType, { text }: JsonNumber): readonly AvroType[] {
  const { indexByName } = layoutOf(union)
  const hasChoice = union.branches.length > (indexByName.has("null") ? 2 : 1)
  const number = Number(text)
  if (!hasChoice || !Number.isFinite(number) || !(indexByName.has("float") || indexByName.has("double")))
    return union.branches
  const isDouble = Decimal.parse(text)?.compare(number) === 0
  const losses: Partial<Record<AvroType["kind"], number>> = {
    double: isDouble ? 0 : 1,
    float: isDouble && Math.fround(number) === number ? 0 : 2,
  }
  return union.branches.toSorted((a, b) => (losses[a.kind] ?? 0) - (losses[b.kind] ?? 0))
}

const levelsOf = (error: Mismatch | undefined): number => (error?.path ?? "").split("/").length

function scalar(type: AvroType, json: JsonValue): unknown {
  switch (type.kind) {
    case "null":
      if (json === null) return null
      break
    case "boolean":
    case "string":
      if (typeof json === type.kind) return json
      break
    case "enum":
      if (typeof json === "string" && type.symbols.has(json)) return json
      break
    case "int":
    case "long": {
      const whole = json instanceof JsonNumber ? new JsonNumber(json.text.replace(/\.0+$/, "")) : json
      const integer = integerOf(whole, type.kind === "int" ? 32 : 64)
      if (integer !== undefined) return narrowed(integer)
      break
    }
    case "float":
    case "double":
      if (json instanceof JsonNumber) {
        const number = Number(json.text)
        if (Number.isFinite(number) && (type.kind === "double" || isFloat(number))) return number
      }
      if (typeof json === "string" && specialNumbers.includes(json)) return Number(json)
      break
    case "bytes":
    case "fixed":
      if (typeof json === "string" && !/[\u0100-\uffff]/.test(json) && json.length === sizeOf(type, json))
        return Buffer.from(json, "latin1")
      throw unexpected(type, json, "as a string with one character from U+0000 to U+00FF for each byte")
  }
  throw unexpected(type, json)
}

const sizeOf = (type: AvroType, text: string): number => (type.kind === "fixed" ? type.size : text.length)
