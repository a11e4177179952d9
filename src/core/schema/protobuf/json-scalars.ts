/** Converts scalars to and from Protobuf's JSON mapping. The encoder checks their ranges. */
import { JsonNumber, type JsonValue } from "../json-value.js"
import { expected, refuse } from "./mismatch.js"
import type { Scalar } from "./proto-file.js"
import { is64Bits } from "./slots.js"

const integerDigitsMax = 20
const numberLengthMax = 1000
const numberPattern = /^(-?)(\d+)(?:\.(\d+))?(?:[eE]([+-]?\d+))?$/

export function expectedJson(what: string, json: JsonValue): never {
  return expected(what, json instanceof JsonNumber ? Number(json.text) : json instanceof Map ? {} : json)
}

function numberParts(json: JsonValue, what: string): RegExpExecArray {
  const text = json instanceof JsonNumber ? json.text : json
  return (
    (typeof text === "string" && text.length <= numberLengthMax && numberPattern.exec(text)) || expectedJson(what, json)
  )
}

/** `1e3` and `1.0` are integers too. No digit is lost. */
export function integerFromJson(json: JsonValue): number | bigint {
  const [text, sign, whole, fraction = "", exponent = "0"] = numberParts(json, "an integer")
  const all = whole + fraction
  const digits = all.replace(/0+$/, "")
  if (digits === "") return 0
  const zeros = Number(exponent) - fraction.length + all.length - digits.length
  if (zeros < 0 || zeros > integerDigitsMax) refuse(`expected an integer of at most 64 bits, found ${text}`)
  const value = BigInt(sign + digits + "0".repeat(zeros))
  return Number.isSafeInteger(Number(value)) ? Number(value) : value
}

export function scalarFromJson(type: Scalar, json: JsonValue): unknown {
  if (type === "bool") return typeof json === "boolean" ? json : expectedJson("true or false", json)
  if (type === "string") return typeof json === "string" ? json : expectedJson("a string", json)
  if (type === "bytes") {
    const isBase64 =
      typeof json === "string" && /^[\w+/-]*={0,2}$/.test(json) && json.replaceAll("=", "").length % 4 !== 1
    return isBase64 ? Buffer.from(json, "base64") : expectedJson("a string in base64", json)
  }
  if (type !== "double" && type !== "float") return integerFromJson(json)
  if (json === "NaN" || json === "Infinity" || json === "-Infinity") return Number(json)
  const value = Number(numberParts(json, "a number")[0])
  return Number.isFinite(value) ? value : refuse(`the number is too large for a ${type}`)
}

export function scalarToJson(type: Scalar, value: unknown): JsonValue {
  if (type === "bytes") return Buffer.from(value as Uint8Array).toString("base64")
  if (type === "bool") return value as boolean
  if (typeof value !== "number" || is64Bits(type) || !Number.isFinite(value)) return String(value)
  if (Object.is(value, -0)) return new JsonNumber("-0")
  if (type !== "float") return new JsonNumber(String(value))
  const candidates = [6, 7, 8, 9].map((digits) => Number(value.toPrecision(digits)))
  return new JsonNumber(String(candidates.find((each) => Math.fround(each) === Math.fround(value)) ?? value))
}
