/** Converts between Protobuf's messages and typed values, and describes the typed ones. */
import { toValue } from "../json/exact-json.js"
import { checkNoLoss } from "../json/losses.js"
import { parseJsonValue } from "../json-value.js"
import { exactNumber, printJson } from "../typed/json.js"
import { anyType, recordType, type ValueType } from "../typed/types.js"
import type { MessageValue } from "./decoder.js"
import { hasNull, hasSpecialForm, isWrapper, type JsonMapping, wellKnownName } from "./json.js"
import { stringForms } from "./json-strings.js"
import {
  decimalName,
  decimalOfMessage,
  messageOfDecimal,
  messageOfTimestamp,
  timestampOfMessage,
} from "./logical-types.js"
import { checkDepth, inside, isObject } from "./mismatch.js"
import type { Scalar } from "./proto-file.js"
import type { MessageType } from "./scopes.js"
import { cached, isMessageType, type Slot, type SlotsOf, type SlotType } from "./slots.js"

/** Both functions throw Mismatch. `toMessage` leaves a value of the wrong kind for the encoder to report. */
export interface TypedForm {
  readonly type: ValueType
  toTyped(message: MessageValue, depth: number): unknown
  toMessage(value: unknown, depth: number): unknown
}

const decimal: TypedForm = { type: { kind: "decimal" }, toTyped: decimalOfMessage, toMessage: messageOfDecimal }
const timestamp: TypedForm = {
  type: { kind: "timestamp", digits: 9, isLocal: false },
  toTyped: timestampOfMessage,
  toMessage: messageOfTimestamp,
}

function scalarType(type: Scalar): ValueType {
  if (type === "string" || type === "bytes" || type === "float" || type === "double") return { kind: type }
  if (type === "bool") return { kind: "boolean" }
  if (type === "uint64" || type === "fixed64") return { kind: "long", isUint64: true }
  return { kind: ["int32", "sint32", "sfixed32"].includes(type) ? "int" : "long" }
}

function withItems({ shape }: Slot, value: unknown, convert: (item: unknown) => unknown): unknown {
  const item = (each: unknown, key: string | number): unknown => inside(key, () => convert(each))
  if (shape === "list") return Array.isArray(value) ? value.map(item) : value
  if (shape !== "map") return convert(value)
  return isObject(value)
    ? Object.fromEntries(Object.entries(value).map(([key, each]) => [key, item(each, key)]))
    : value
}

/** A wrapper is its value. The other well-known types, such as Struct and Duration, are the value of their JSON. */
export function typedFormsOf(slotsOf: SlotsOf, json: JsonMapping): (type: MessageType) => TypedForm {
  const formOf = cached((type: MessageType): TypedForm => {
    const name = wellKnownName(type)
    if (type.scope.fullName === decimalName) return decimal
    if (name === "Timestamp") return timestamp
    if (!hasSpecialForm(name)) return recordForm(slotsOf(type))
    const wrapped = slotsOf(type)[0]?.type
    if (isWrapper(name) && typeof wrapped === "string")
      return { type: scalarType(wrapped), toTyped: ({ value }) => value, toMessage: (value) => ({ value }) }
    return {
      type: stringForms.has(name) ? { kind: "string", example: name === "Duration" ? "1s" : "text" } : anyType,
      toTyped: (message, depth) => toValue(json.write(type, message, depth), name === "Any" ? exactNumber : Number),
      toMessage(value, depth) {
        checkNoLoss(value, true)
        return json.read(type, parseJsonValue(printJson(value)), depth)
      },
    }
  })

  const itemType = (type: SlotType): ValueType =>
    typeof type === "string"
      ? scalarType(type)
      : isMessageType(type)
        ? formOf(type).type
        : { kind: "string", example: type.enum.values[0]?.name }

  const slotType = ({ shape, type }: Slot): ValueType =>
    shape === "list" || shape === "map"
      ? { kind: shape === "list" ? "array" : "map", element: itemType(type) }
      : itemType(type)

  function recordForm(slots: readonly Slot[]): TypedForm {
    const converter =
      (direction: "toTyped" | "toMessage") =>
      (value: unknown, depth: number): unknown => {
        if (!isObject(value)) return value
        checkDepth(depth)
        const result = { ...value }
        for (const slot of slots) {
          const { name, type } = slot
          // A getter of a class counts as a field, as in the encoder.
          const given = name in Object.prototype && !Object.hasOwn(value, name) ? undefined : value[name]
          if (given === undefined || (given === null && !hasNull(type))) continue
          result[name] = isMessageType(type)
            ? inside(name, () =>
                withItems(slot, given, (item) => formOf(type)[direction](item as MessageValue, depth + 1)),
              )
            : given
        }
        return result
      }
    return {
      type: recordType(() =>
        slots.map((slot) => ({
          name: slot.name,
          jsonName: slot.jsonName,
          type: slotType(slot),
          ...(slot.oneof !== undefined && { oneof: slot.oneof }),
        })),
      ),
      toTyped: converter("toTyped"),
      toMessage: converter("toMessage"),
    }
  }

  return formOf
}
