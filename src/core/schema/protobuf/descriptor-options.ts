/**
 * Converts options between a syntax tree and a descriptor. Like Confluent's registry, it keeps the usual options of
 * Protobuf and those of `confluent/meta.proto`, and drops other custom options.
 */
import type { MessageValue } from "./decoder.js"
import { Messages } from "./messages.js"
import { nestedValue } from "./normalize-options.js"
import { parseProto } from "./parser.js"
import { Literal, type Option, type OptionValue, textOf } from "./proto-file.js"
import { link, type MessageType, type Scope } from "./scopes.js"
import { cached, isMessageType, type Slot } from "./slots.js"

/** `confluent/meta.proto` with a list in place of the map, because the order of the entries is part of the text. */
const metaText = `syntax = "proto3"; package confluent;
  message Meta { string doc = 1; repeated Param params = 2; repeated string tags = 3; repeated Rule rules = 4; }
  message Param { optional string key = 1; optional string value = 2; }
  extend google.protobuf.FileOptions { Meta file_meta = 1088; }
  extend google.protobuf.MessageOptions { Meta message_meta = 1088; }
  extend google.protobuf.FieldOptions { Meta field_meta = 1088; }
  extend google.protobuf.EnumOptions { Meta enum_meta = 1088; }
  extend google.protobuf.EnumValueOptions { Meta enum_value_meta = 1088; }`

/** The fields that are kept, in the order in which Confluent prints them. */
const keptFields = {
  FileOptions: `java_package java_outer_classname java_multiple_files java_generate_equals_and_hash
    java_string_check_utf8 optimize_for go_package cc_generic_services java_generic_services py_generic_services
    deprecated cc_enable_arenas objc_class_prefix csharp_namespace swift_prefix php_class_prefix php_namespace
    php_metadata_namespace ruby_package features [confluent.file_meta]`,
  MessageOptions: "no_standard_descriptor_accessor deprecated map_entry features [confluent.message_meta]",
  FieldOptions: `ctype packed jstype deprecated debug_redact retention targets edition_defaults features
    feature_support [confluent.field_meta]`,
  OneofOptions: "features",
  ExtensionRangeOptions: "declaration features verification",
  EnumOptions: "allow_alias deprecated features [confluent.enum_meta]",
  EnumValueOptions: "deprecated debug_redact features feature_support [confluent.enum_value_meta]",
  ServiceOptions: "deprecated features",
  MethodOptions: "deprecated idempotency_level features",
  FeatureSet: "field_presence enum_type repeated_field_encoding utf8_validation message_encoding json_format",
  FeatureSupport: "edition_introduced edition_deprecated deprecation_warning edition_removed",
  EditionDefault: "edition value",
  Declaration: "number full_name type reserved repeated",
  Meta: "doc params tags rules",
  Param: "key value",
  Rule: "name doc expr sql",
}
type Kept = keyof typeof keptFields
export type OptionsKind = Extract<Kept, `${string}Options`>

let messages: Messages | undefined

/** The messages of `google/protobuf/descriptor.proto`, with Confluent's options as extensions. */
export const descriptorMessages = (): Messages => (messages ??= new Messages(link(parseProto(metaText), new Map())))
export const descriptorType = cached(
  (name: string): MessageType => descriptorMessages().find(`google.protobuf.${name}`)!,
)

const keptSlots = cached((type: MessageType): ReadonlyMap<string, Slot> => {
  const slots = descriptorMessages().slotsOf(type)
  const names = keptFields[type.message.name as Kept].split(/\s+/)
  return new Map(names.map((name) => [name, slots.find((slot) => slot.name === name)!]))
})

function readMembers(type: MessageType, value: MessageValue): Map<string, OptionValue> {
  if (type.message.name === "Param") {
    const members = ["key", "value"].map((name) => [name, (value[name] as string | undefined) ?? ""] as const)
    // Confluent prints the value first for these two keys.
    return new Map(value.key === "precision" || value.key === "scale" ? members.reverse() : members)
  }
  const members = new Map<string, OptionValue>()
  for (const [name, slot] of keptSlots(type)) {
    const items = [value[name] ?? []].flat().flatMap((item) => readItem(slot, item) ?? [])
    if (items.length > 0) members.set(name, slot.shape === "list" ? items : items[0]!)
  }
  return members
}

/** Undefined: an unknown value of an enum, or something empty in Confluent's options. */
function readItem({ type, shape }: Slot, item: unknown): OptionValue | undefined {
  if (isMessageType(type)) {
    const members = readMembers(type, item as MessageValue)
    return members.size === 0 && type.file.package === "confluent" ? undefined : members
  }
  if (type === "string") return item === "" && shape === "implicit" ? undefined : (item as string)
  return typeof type !== "string" && typeof item === "number" ? undefined : new Literal(String(item))
}

export function readOptions(kind: OptionsKind, value: MessageValue | undefined): Option[] {
  if (value === undefined) return []
  return [...readMembers(descriptorType(kind), value)].flatMap(([key, all]) => {
    const isCustom = key.startsWith("[")
    return [all].flat().map((each) => ({ name: isCustom ? key.slice(1, -1) : key, isCustom, path: [], value: each }))
  })
}

/** Undefined: the value has another type than the option. */
function writeItem({ type }: Slot, value: OptionValue, earlier: unknown): unknown {
  if (isMessageType(type)) {
    if (!(value instanceof Map)) return undefined
    const message = (earlier ?? {}) as MessageValue
    for (const [name, each] of value) writeMember(type, message, name, each)
    return message
  }
  const text = textOf(value)
  if (text === undefined || type === "string") return text
  if (type === "bool") return text === "true"
  if (typeof type === "string") return (Number(text) | 0) === Number(text) ? Number(text) : undefined
  return type.enum.values.some(({ name }) => name === text) ? text : undefined
}

function writeMember(type: MessageType, message: MessageValue, name: string, value: OptionValue): void {
  const slot = keptSlots(type).get(name)
  if (slot === undefined) return
  for (const each of [value].flat()) {
    const item = writeItem(slot, each, slot.shape === "list" ? undefined : message[name])
    if (item === undefined) continue
    if (slot.shape === "list") ((message[name] ??= []) as unknown[]).push(item)
    else message[name] = item
  }
}

export function writeOptions(kind: OptionsKind, options: readonly Option[], scope: Scope): MessageValue | undefined {
  const message: MessageValue = {}
  for (const option of options) {
    const key = option.isCustom ? `[${scope.findExtension(option.name)?.scope.fullName}]` : option.name
    writeMember(descriptorType(kind), message, key, nestedValue(option))
  }
  return Object.keys(message).length > 0 ? message : undefined
}
