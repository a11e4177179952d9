/** Turns a FileDescriptorProto into the text that Confluent's registry stores for it. */
import type {
  Described,
  EnumDescriptor,
  FieldDescriptor,
  FileDescriptor,
  MessageDescriptor,
  MethodDescriptor,
  RangeDescriptor,
  Reserving,
} from "./descriptor.js"
import { descriptorMessages, descriptorType, readOptions } from "./descriptor-options.js"
import { expected, refuse } from "./mismatch.js"
import { printProto } from "./printer.js"
import {
  type Enum,
  type Extend,
  emptyFile,
  type Field,
  isScalar,
  type Message,
  type Method,
  type Oneof,
  type Range,
  type Reserved,
} from "./proto-file.js"
import { unescaped } from "./scanner.js"
import { isIdentifier } from "./validate.js"

/** A name with other characters could become further statements in the text. */
const named = ({ name = "" }: Described): { name: string; at: number } => ({
  name: isIdentifier(name) ? name : expected("a name", name),
  at: 0,
})
const dotted = (name = ""): string =>
  name.replace(/^\./, "").split(".").every(isIdentifier) ? name : expected("a name with dots", name)

function rangeOf({ start = 0, end = 0 }: RangeDescriptor, excess: number): Range {
  return { from: start, to: start === end - excess ? undefined : end - excess }
}

const reservedOf = (owner: Reserving, excess: number): Reserved[] => [
  ...owner.reserved_range.map((range) => [rangeOf(range, excess)]),
  ...owner.reserved_name.map((name) => [name]),
]

function typeOf({ type, type_name }: FieldDescriptor): string {
  if (type_name !== undefined) return dotted(type_name)
  const scalar = String(type).replace("TYPE_", "").toLowerCase()
  return isScalar(scalar) ? scalar : expected("the type of a field", type)
}

function labelOf({ label, proto3_optional }: FieldDescriptor, isProto3: boolean): Field["label"] {
  if (proto3_optional) return "optional"
  if (label === "LABEL_REPEATED") return "repeated"
  return isProto3 ? undefined : label === "LABEL_REQUIRED" ? "required" : "optional"
}

function fieldOf(field: FieldDescriptor, isProto3: boolean): Field {
  const type = typeOf(field)
  const defaultValue = isProto3 ? undefined : field.default_value
  return {
    ...named(field),
    label: labelOf(field, isProto3),
    type,
    number: field.number ?? 0,
    options: readOptions("FieldOptions", field.options),
    defaultValue: type === "bytes" && defaultValue ? unescaped(defaultValue) : defaultValue,
    jsonName: field.json_name,
  }
}

function extendsOf(fields: readonly FieldDescriptor[], isProto3: boolean): Extend[] {
  const blocks = new Map<string, Extend>()
  for (const field of fields) {
    const name = dotted(field.extendee)
    if (!blocks.has(name)) blocks.set(name, { name, at: 0, options: [], fields: [] })
    blocks.get(name)!.fields.push(fieldOf(field, isProto3))
  }
  return [...blocks.values()]
}

const enumOf = (descriptor: EnumDescriptor): Enum => ({
  ...named(descriptor),
  reserved: reservedOf(descriptor, 0),
  options: readOptions("EnumOptions", descriptor.options),
  values: descriptor.value.map((value) => ({
    ...named(value),
    number: value.number ?? 0,
    options: readOptions("EnumValueOptions", value.options),
  })),
})

/** A map remains a repeated field with a message for its entries. */
function messageOf(descriptor: MessageDescriptor, isProto3: boolean): Message {
  const fields: Field[] = []
  const oneofs = descriptor.oneof_decl.map(
    (oneof): Oneof => ({ ...named(oneof), options: readOptions("OneofOptions", oneof.options), fields: [] }),
  )
  for (const each of descriptor.field) {
    const field = fieldOf(each, isProto3)
    if (each.oneof_index === undefined || each.proto3_optional) fields.push(field)
    else
      (oneofs[each.oneof_index] ?? refuse(`the oneof of ${field.name} is missing`)).fields.push({
        ...field,
        label: undefined,
      })
  }
  return {
    ...named(descriptor),
    reserved: reservedOf(descriptor, 1),
    options: readOptions("MessageOptions", descriptor.options),
    fields,
    oneofs: oneofs.filter((oneof) => oneof.fields.length > 0),
    extensionRanges: descriptor.extension_range.map((range) => ({
      ranges: [rangeOf(range, 1)],
      options: readOptions("ExtensionRangeOptions", range.options),
    })),
    extends: extendsOf(descriptor.extension, isProto3),
    messages: descriptor.nested_type.map((nested) => messageOf(nested, isProto3)),
    enums: descriptor.enum_type.map(enumOf),
  }
}

const methodOf = (method: MethodDescriptor): Method => ({
  ...named(method),
  request: { type: dotted(method.input_type), isStream: method.client_streaming ?? false },
  response: { type: dotted(method.output_type), isStream: method.server_streaming ?? false },
  options: readOptions("MethodOptions", method.options),
})

/** A file of an edition becomes a text without `syntax`. Errors: Mismatch, InvalidSchemaError. */
export function textOfDescriptor(bytes: Buffer): string {
  const file = descriptorMessages().decode(descriptorType("FileDescriptorProto"), bytes) as unknown as FileDescriptor
  const isProto3 = file.syntax === "proto3"
  const [publics, weaks] = [new Set(file.public_dependency), new Set(file.weak_dependency)]
  const text = printProto({
    ...emptyFile({ path: undefined, text: "" }),
    syntax: file.syntax === "proto2" || file.syntax === "proto3" ? file.syntax : undefined,
    package: file.package ? dotted(file.package) : "",
    imports: file.dependency.filter((_, index) => !publics.has(index) && !weaks.has(index)),
    publicImports: file.dependency.filter((_, index) => publics.has(index)),
    options: readOptions("FileOptions", file.options),
    messages: file.message_type.map((message) => messageOf(message, isProto3)),
    enums: file.enum_type.map(enumOf),
    extends: extendsOf(file.extension, isProto3),
    services: file.service.map((service) => ({
      ...named(service),
      options: readOptions("ServiceOptions", service.options),
      methods: service.method.map(methodOf),
    })),
  })
  return text === "" && file.name === undefined ? refuse("it describes nothing") : text
}
