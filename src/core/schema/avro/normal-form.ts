/** Gives the parts of an Avro schema the order and the form that Confluent's `normalize` gives them. */
import { JsonNumber, type JsonObject, type JsonValue } from "../json-value.js"
import type { AvroType, Field, Name, NamedType, UnionType } from "./model.js"
import { asDouble, asFloat, integerOf, isIntegral } from "./numbers.js"

type AnnotatedType = Exclude<AvroType, UnionType>

const byKey = ([one]: readonly [string, unknown], [other]: readonly [string, unknown]): number => (one < other ? -1 : 1)

function sorted(value: JsonValue): JsonValue {
  if (Array.isArray(value)) return value.map(sorted)
  return value instanceof Map ? sortedObject(value) : value
}

export const sortedObject = (object: JsonObject): JsonObject =>
  new Map([...object].sort(byKey).map(([key, value]) => [key, sorted(value)]))

export function normalAliases({ aliases, namespace }: NamedType): Name[] {
  const key = (alias: Name): string => (alias.namespace === "" && namespace !== "" ? "." : "") + alias.fullName
  return aliases.toSorted((one, other) => (key(one) < key(other) ? -1 : 1))
}

/** The properties of a valid logical type come first. */
export function normalProperties(type: AnnotatedType): JsonObject {
  const properties = sortedObject(type.properties)
  return new Map([...logicalKeys(type).map((key) => [key, properties.get(key)!] as const), ...properties])
}

const timeKinds = new Map([
  ["date", "int"],
  ["time-millis", "int"],
  ["time-micros", "long"],
  ...["millis", "micros", "nanos"].flatMap((unit): [string, string][] => [
    [`timestamp-${unit}`, "long"],
    [`local-timestamp-${unit}`, "long"],
  ]),
])
/** Java ignores a logical type beside one of these. */
const javaClassKeys = ["avro.java.string", "java-class", "java-key-class", "java-element-class"]

function logicalKeys(type: AnnotatedType): string[] {
  const name = type.properties.get("logicalType")
  if (typeof name !== "string" || javaClassKeys.some((key) => typeof type.properties.get(key) === "string")) return []
  if (name === "decimal") return decimalKeys(type)
  const size = type.kind === "fixed" ? type.size : undefined
  const isValid =
    timeKinds.get(name) === type.kind ||
    (name === "uuid" && (type.kind === "string" || size === 16)) ||
    (name === "duration" && size === 12) ||
    (name === "big-decimal" && type.kind === "bytes")
  return isValid ? ["logicalType"] : []
}

function decimalKeys(type: AnnotatedType): string[] {
  if (type.kind !== "bytes" && type.kind !== "fixed") return []
  const precision = integerOf(type.properties.get("precision"), 32) ?? 0n
  const scale = type.properties.has("scale") ? (integerOf(type.properties.get("scale"), 32) ?? -1n) : 0n
  if (precision <= 0 || scale < 0 || scale > precision) return []
  if (type.kind === "fixed" && precision > Math.log10(2) * (8 * type.size - 1)) return []
  return ["logicalType", "precision", ...(scale === 0n ? [] : ["scale"])]
}

/** Undefined: Confluent drops a string or a number that does not fit the type, or the first branch of a union. */
export function normalDefault({ type, default: value }: Field): JsonValue | undefined {
  return value === undefined ? undefined : converted(value, type)
}

function converted(value: JsonValue, type: AvroType | undefined): JsonValue | undefined {
  if (type?.kind === "union") type = type.branches[0]
  if (type === undefined) return sorted(value)
  if (value instanceof JsonNumber) {
    if (isIntegral(value) && integerOf(value, 64) === undefined) return undefined
    const number = value.text === "-0" ? 0 : Number(value.text)
    if (type.kind === "double") return asDouble(number)
    if (type.kind === "float") return asFloat(number)
    return (type.kind === "int" || type.kind === "long") && isIntegral(value) ? value : undefined
  }
  if (typeof value === "string") {
    if (type.kind === "bytes" || type.kind === "fixed") return value.replace(/[\u0100-\u{10ffff}]/gu, "?")
    return type.kind === "string" || type.kind === "enum" ? value : undefined
  }
  // Confluent fails on an inner value that does not fit. Here it stays as it is.
  const inner = (each: JsonValue, key: string): JsonValue => {
    const innerType = "element" in type ? type.element : type.kind === "record" && type.fieldsByName.get(key)?.type
    return converted(each, innerType || undefined) ?? each
  }
  if (Array.isArray(value)) return value.map((each) => inner(each, ""))
  return value instanceof Map ? new Map([...value].sort(byKey).map(([key, each]) => [key, inner(each, key)])) : value
}
