/** Writes a schema as a FileDescriptorProto with full type names, as `protoc` does. */
import { InvalidSchemaError } from "../format.js"
import { builtInTexts } from "./built-in.js"
import type {
  Described,
  EnumDescriptor,
  FieldDescriptor,
  FileDescriptor,
  MessageDescriptor,
  Reserving,
} from "./descriptor.js"
import { descriptorMessages, descriptorType, writeOptions } from "./descriptor-options.js"
import { valueError } from "./mismatch.js"
import { printedLengthMax } from "./printer.js"
import {
  allFields,
  type Container,
  type Enum,
  emptyMessage,
  enumNumberMax,
  type Field,
  fieldNumberMax,
  integerOf,
  isScalar,
  Literal,
  type Message,
  plainOption,
  type Range,
  type Reserved,
} from "./proto-file.js"
import { wordLengthMax } from "./scanner.js"
import { isMessage, type LinkedSchema, type NamedType, requireType, type Scope } from "./scopes.js"
import { camelCase, fieldName } from "./slots.js"

/** Clients replace it with the name of the reference. */
const fileName = "default"

const messageRange = ({ from, to = from }: Range): { start: number; end: number } => ({
  start: from,
  end: Math.min(to, fieldNumberMax) + 1,
})
const enumRange = ({ from, to }: Range): { start: number; end: number } => ({
  start: from,
  end: to === fieldNumberMax ? enumNumberMax : (to ?? from),
})

const reserving = (statements: readonly Reserved[], range: typeof enumRange): Reserving => ({
  reserved_range: statements.flat().flatMap((item) => (typeof item === "string" ? [] : range(item))),
  reserved_name: statements.flat().filter((item) => typeof item === "string"),
})

/** A descriptor has integers in decimal, and bytes with the escapes of C. */
function defaultOf({ type, defaultValue }: Field): string | undefined {
  if (defaultValue === undefined || type === "string") return defaultValue
  if (type !== "bytes") return String(integerOf(defaultValue.slice(0, wordLengthMax)) ?? defaultValue)
  const bytes = Buffer.from(defaultValue, /[\u0100-\uffff]/.test(defaultValue) ? "utf8" : "latin1").toString("latin1")
  return bytes.replace(/[^ -~]|["'\\]/g, (byte) => `\\${byte.charCodeAt(0).toString(8).padStart(3, "0")}`)
}

const entryName = ({ name }: Field): string => `${camelCase(`_${name}`)}Entry`

function entryOf(field: Field): Message {
  const part = { at: field.at, label: undefined, options: [] }
  return {
    ...emptyMessage(entryName(field), field.at),
    options: [plainOption("map_entry", new Literal("true"))],
    fields: [
      { ...part, name: "key", number: 1, type: field.keyType! },
      { ...part, name: "value", number: 2, type: field.type },
    ],
  }
}

/** Errors: InvalidSchemaError. */
export function descriptorOf(schema: LinkedSchema): Buffer {
  const descriptor = new DescriptorWriter(schema).file()
  try {
    return descriptorMessages().encode(descriptorType("FileDescriptorProto"), descriptor)
  } catch (error) {
    throw new InvalidSchemaError(`invalid Protobuf: no descriptor can be written: ${valueError(error).message}`)
  }
}

class DescriptorWriter {
  private readonly isProto3: boolean
  /** The import paths of the types that are used. */
  private readonly usedPaths = new Set<string>()
  private namesLength = 0

  constructor(private readonly schema: LinkedSchema) {
    this.isProto3 = schema.file.syntax === "proto3"
  }

  file(): FileDescriptor {
    const { file, scope, referenced } = this.schema
    const content = {
      message_type: file.messages.map((message) => this.message(message, scope.enter(message.name))),
      ...this.members(file, scope),
      service: file.services.map(({ name, options, methods }) => ({
        name,
        options: writeOptions("ServiceOptions", options, scope),
        method: methods.map(({ name, at, request, response, options }) => ({
          name,
          input_type: this.typeName(requireType(file, scope, request.type, at)),
          output_type: this.typeName(requireType(file, scope, response.type, at)),
          client_streaming: request.isStream || undefined,
          server_streaming: response.isStream || undefined,
          options: writeOptions("MethodOptions", options, scope),
        })),
      })),
    }
    // Clients refuse an import that they cannot load, and a type without an import. The registry accepts both.
    const written = [...file.imports, ...file.publicImports].filter(
      (path) => referenced.has(path) || builtInTexts.has(path),
    )
    const visible = new Set(written)
    for (const path of visible) for (const each of referenced.get(path)?.publicImports ?? []) visible.add(each)
    const dependency = [...new Set(written), ...[...this.usedPaths].filter((path) => !visible.has(path))]
    const publics = new Set(file.publicImports)
    return {
      ...content,
      name: fileName,
      package: file.package || undefined,
      syntax: file.syntax,
      dependency,
      public_dependency: dependency.flatMap((path, index) => (publics.has(path) ? index : [])),
      weak_dependency: [],
      options: writeOptions("FileOptions", file.options, scope),
    }
  }

  private typeName({ file, scope }: NamedType): string {
    if (file.origin.path !== undefined) this.usedPaths.add(file.origin.path)
    return this.counted(`.${scope.fullName}`)
  }

  private counted(name: string): string {
    this.namesLength += name.length
    if (this.namesLength <= printedLengthMax) return name
    throw new InvalidSchemaError(`invalid Protobuf: the descriptor has more than ${printedLengthMax} bytes`)
  }

  private members(container: Container, scope: Scope): Pick<FileDescriptor, "enum_type" | "extension"> {
    return {
      enum_type: container.enums.map((each) => this.enum(each, scope)),
      extension: container.extends.flatMap(({ name, at, fields }) => {
        const extended = requireType(this.schema.file, scope, name, at)
        return fields.map((field) => ({ ...this.field(field, scope), extendee: this.typeName(extended) }))
      }),
    }
  }

  private enum({ name, reserved, options, values }: Enum, scope: Scope): EnumDescriptor {
    return {
      name,
      ...reserving(reserved, enumRange),
      options: writeOptions("EnumOptions", options, scope),
      value: values.map(({ name, number, options }) => ({
        name,
        number,
        options: writeOptions("EnumValueOptions", options, scope),
      })),
    }
  }

  /** The messages of groups and maps come last, so that the others have the same indexes as in the text. */
  private message(message: Message, scope: Scope): MessageDescriptor {
    const fields = allFields(message).sort((a, b) => a.at - b.at)
    const oneofs = message.oneofs.filter((oneof) => oneof.fields.length > 0)
    const oneofIndexes = new Map(oneofs.flatMap((oneof, index) => oneof.fields.map((field) => [field, index] as const)))
    const oneof_decl = oneofs.map(
      ({ name, options }): Described => ({ name, options: writeOptions("OneofOptions", options, scope) }),
    )
    const names = new Set([...fields, ...oneofs].map(({ name }) => name))
    for (const field of fields) {
      if (!this.isProto3 || field.label !== "optional") continue
      let name = field.name.startsWith("_") ? field.name : `_${field.name}`
      while (names.has(name)) name = `X${name}`
      names.add(name)
      oneofIndexes.set(field, oneof_decl.push({ name }) - 1)
    }
    const nested = [...message.messages, ...fields.flatMap((field) => field.group ?? [])]
    const entries = fields.filter((field) => field.keyType !== undefined).map(entryOf)
    return {
      name: message.name,
      field: fields.map((field) => ({ ...this.field(field, scope), oneof_index: oneofIndexes.get(field) })),
      oneof_decl,
      nested_type: [
        ...nested.map((each) => this.message(each, scope.enter(each.name))),
        ...entries.map((each) => this.message(each, scope)),
      ],
      ...this.members(message, scope),
      ...reserving(message.reserved, messageRange),
      extension_range: message.extensionRanges.flatMap((statement) => {
        const options = writeOptions("ExtensionRangeOptions", statement.options, scope)
        return statement.ranges.map((range, index) => ({
          ...messageRange(range),
          options: index === 0 ? options : undefined,
        }))
      }),
      options: writeOptions("MessageOptions", message.options, scope),
    }
  }

  private field(field: Field, scope: Scope): FieldDescriptor {
    const label = field.keyType === undefined ? (field.label ?? "optional") : "repeated"
    return {
      name: fieldName(field),
      number: field.number,
      label: `LABEL_${label.toUpperCase()}`,
      ...this.fieldType(field, scope),
      default_value: this.isProto3 ? undefined : defaultOf(field),
      json_name: field.jsonName,
      proto3_optional: (this.isProto3 && field.label === "optional") || undefined,
      options: writeOptions("FieldOptions", field.options, scope),
    }
  }

  private fieldType(field: Field, scope: Scope): Pick<FieldDescriptor, "type" | "type_name"> {
    if (field.keyType !== undefined)
      return { type: "TYPE_MESSAGE", type_name: this.counted(`.${scope.fullName}.${entryName(field)}`) }
    if (isScalar(field.type)) return { type: `TYPE_${field.type.toUpperCase()}` }
    const type = requireType(this.schema.file, scope, field.type, field.at)
    return {
      type: field.group ? "TYPE_GROUP" : isMessage(type) ? "TYPE_MESSAGE" : "TYPE_ENUM",
      type_name: this.typeName(type),
    }
  }
}
