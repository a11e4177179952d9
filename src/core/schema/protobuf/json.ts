/** Converts messages to and from Protobuf's JSON mapping, which has special forms for the well-known types. */
import { JsonNumber, type JsonObject, type JsonValue } from "../json-value.js"
import { type MessageValue, setEntry } from "./decoder.js"
import { expectedJson, integerFromJson, scalarFromJson, scalarToJson } from "./json-scalars.js"
import { stringForms } from "./json-strings.js"
import { decimalName, decimalOfMessage, messageOfDecimal, messageOfTimestamp } from "./logical-types.js"
import type { Messages } from "./messages.js"
import { checkDepth, inside, refuse } from "./mismatch.js"
import { isMessage, type MessageType } from "./scopes.js"
import { cached, is64Bits, type Slot, type SlotType } from "./slots.js"

/** Each level of Any copies the bytes of all levels in it. */
const anyDepthCost = 10

/** The name in the package `google.protobuf`. Empty for other types. */
export const wellKnownName = (type: SlotType): string =>
  typeof type !== "string" && type.file.package === "google.protobuf"
    ? type.scope.fullName.slice("google.protobuf.".length)
    : ""

/** The JSON of these types is that of their only field. */
export const isWrapper = (name: string): boolean =>
  /^(?:Struct|(?:List|Double|Float|U?Int(?:32|64)|Bool|String|Bytes)Value)$/.test(name)
export const hasSpecialForm = (name: string): boolean =>
  isWrapper(name) || stringForms.has(name) || name === "Value" || name === "Any"
export const hasNull = (type: SlotType): boolean => ["Value", "NullValue"].includes(wellKnownName(type))

/** The member of `google.protobuf.Value` for each kind of JSON. */
function valueMemberOf(json: JsonValue): string {
  if (json === null) return "null_value"
  if (json instanceof JsonNumber) return "number_value"
  if (typeof json !== "object") return typeof json === "string" ? "string_value" : "bool_value"
  return Array.isArray(json) ? "list_value" : "struct_value"
}

const objectOf = (json: JsonValue): JsonObject => (json instanceof Map ? json : expectedJson("an object", json))

/** All methods throw Mismatch. */
export class JsonMapping {
  private readonly slotsByName = cached((type: MessageType): ReadonlyMap<string, Slot> => {
    const slots = this.messages.slotsOf(type)
    const keys = this.logicalTypes ? (["jsonName", "name"] as const) : (["name", "jsonName"] as const)
    return new Map(keys.flatMap((key) => slots.map((slot) => [slot[key], slot] as const)))
  })

  /** With `logicalTypes`, fields have the names of the schema, and all integers and decimals are numbers. */
  constructor(
    private readonly messages: Messages,
    private readonly logicalTypes: boolean,
  ) {}

  /** The result has the form of a value, but its ranges, enum names and oneofs are not checked. */
  read(type: SlotType, json: JsonValue, depth: number): unknown {
    if (typeof type === "string") return scalarFromJson(type, json)
    if (!isMessage(type)) {
      if (json === null && hasNull(type)) return 0
      return typeof json === "string" ? json : integerFromJson(json)
    }
    checkDepth(depth)
    const name = wellKnownName(type)
    if (this.logicalTypes && type.scope.fullName === decimalName && !(json instanceof Map))
      return messageOfDecimal(json)
    if (this.logicalTypes && name === "Timestamp" && typeof json === "string") return messageOfTimestamp(json)
    if (name === "Any") return this.readAny(objectOf(json), depth + anyDepthCost)
    const form = stringForms.get(name)
    if (form)
      return (typeof json === "string" && form.parse(json)) || expectedJson(`a string such as ${form.example}`, json)
    const slots = this.slotsByName(type)
    const only = name === "Value" ? slots.get(valueMemberOf(json)) : isWrapper(name) && this.messages.slotsOf(type)[0]
    if (only) return { [only.name]: this.readSlot(only, json, depth) }
    const value: MessageValue = {}
    for (const [key, each] of objectOf(json)) {
      const slot = slots.get(key) ?? refuse(`the message ${type.scope.fullName} has no such field`, key)
      if (Object.hasOwn(value, slot.name)) refuse("the field is given under both its names", key)
      if (each !== null || (slot.shape !== "list" && slot.shape !== "map" && hasNull(slot.type)))
        value[slot.name] = inside(key, () => this.readSlot(slot, each, depth))
    }
    return value
  }

  private readSlot({ type, shape }: Slot, json: JsonValue, depth: number): unknown {
    const item = (each: JsonValue, key: string | number): unknown => inside(key, () => this.read(type, each, depth + 1))
    if (shape === "list") return Array.isArray(json) ? json.map(item) : expectedJson("an array", json)
    if (shape !== "map") return this.read(type, json, depth + 1)
    const map: MessageValue = {}
    for (const [key, each] of objectOf(json)) setEntry(map, key, item(each, key))
    return map
  }

  /** Whether an Any has the fields of this type beside `@type`. */
  private isInline(type: MessageType): boolean {
    return !hasSpecialForm(wellKnownName(type)) && !(this.logicalTypes && type.scope.fullName === decimalName)
  }

  private packedType(url: string): MessageType | undefined {
    return this.messages.find(url.slice(url.lastIndexOf("/") + 1))
  }

  /** If the schema does not have the type, `value` holds the bytes in base64. */
  private readAny(json: JsonObject, depth: number): MessageValue {
    if (json.size === 0) return {}
    const url = json.get("@type")
    if (typeof url !== "string") return refuse("expected the URL of a type", "@type")
    const type = this.packedType(url)
    const rest = new Map([...json].filter(([key]) => key !== "@type"))
    if (type !== undefined && this.isInline(type))
      return { type_url: url, value: this.messages.encode(type, this.read(type, rest, depth)) }
    if (rest.size !== 1 || !rest.has("value"))
      refuse(type ? "this type needs the member value and no other" : "the schema has no such type", "@type")
    const value = inside("value", () => this.read(type ?? "bytes", rest.get("value")!, depth))
    return { type_url: url, value: type ? this.messages.encode(type, value) : value }
  }

  /** `value` is as the decoder returns it. */
  write(type: SlotType, value: unknown, depth: number): JsonValue {
    if (this.logicalTypes && is64Bits(type)) return new JsonNumber(String(value))
    if (typeof type === "string") return scalarToJson(type, value)
    if (!isMessage(type)) return hasNull(type) ? null : scalarToJson("int32", value)
    checkDepth(depth)
    const message = value as MessageValue
    const name = wellKnownName(type)
    if (this.logicalTypes && type.scope.fullName === decimalName)
      return new JsonNumber(String(decimalOfMessage(message)))
    if (name === "Any") return this.writeAny(message, depth + anyDepthCost)
    const form = stringForms.get(name)
    if (form) return form.print(message) ?? refuse(`JSON cannot express this ${name}`)
    const present = this.messages.slotsOf(type).filter((slot) => Object.hasOwn(message, slot.name))
    const member = (slot: Slot): JsonValue => inside(slot.name, () => this.writeSlot(slot, message[slot.name], depth))
    if (name === "Value" || isWrapper(name)) return present.length > 0 ? member(present[0]!) : null
    const keyOf = (slot: Slot): string =>
      !this.logicalTypes && this.slotsByName(type).get(slot.jsonName) === slot ? slot.jsonName : slot.name
    return new Map(present.map((slot) => [keyOf(slot), member(slot)]))
  }

  private writeSlot({ type, shape }: Slot, value: unknown, depth: number): JsonValue {
    const item = (each: unknown, key: string | number): JsonValue =>
      inside(key, () => this.write(type, each, depth + 1))
    if (shape === "list") return (value as unknown[]).map(item)
    if (shape !== "map") return this.write(type, value, depth + 1)
    return new Map(Object.entries(value as MessageValue).map(([key, each]) => [key, item(each, key)]))
  }

  private writeAny(message: MessageValue, depth: number): JsonObject {
    const [url, bytes] = [message.type_url as string, message.value as Buffer]
    if (url === "" && bytes.length === 0) return new Map()
    const type = this.packedType(url)
    const content = this.write(type ?? "bytes", type ? this.messages.decode(type, bytes) : bytes, depth)
    const isInline = type !== undefined && this.isInline(type)
    return new Map<string, JsonValue>([
      ["@type", url],
      ...(isInline ? (content as JsonObject) : [["value", content] as const]),
    ])
  }
}
