/** Converts Protobuf records: the indexes that name the type of the message, and then the message. */
import protobuf, { type Reader } from "protobufjs/minimal.js"
import {
  type CodecOptions,
  InvalidSchemaError,
  type SchemaSource,
  type ValueCodec,
  type ValueFormat,
} from "../format.js"
import { parseJsonValue, printJsonValue } from "../json-value.js"
import { scalarTypeText } from "../typed/declarations.js"
import type { ValueType } from "../typed/types.js"
import { declarationsOf } from "./declarations.js"
import type { Decoder, MessageValue } from "./decoder.js"
import type { Encoder } from "./encoder.js"
import { JsonMapping } from "./json.js"
import { Messages } from "./messages.js"
import { refuse, valueError } from "./mismatch.js"
import type { Message, ProtoFile } from "./proto-file.js"
import { fullNameIn, link, type MessageType, recordFileOf } from "./scopes.js"
import { cached, reachableTypes } from "./slots.js"
import { parseSource } from "./source.js"
import { type TypedForm, typedFormsOf } from "./typed.js"

/** A smaller byte would be a tag with the field number 0, so no message begins with it. */
const firstTag = 8

/** The positions of a message and of those around it. Undefined: the file has no such message. */
function indexesOf(file: ProtoFile, localName: string): number[] | undefined {
  const indexes: number[] = []
  let { messages } = file
  for (const name of localName.split(".")) {
    const index = messages.findIndex((message) => message.name === name)
    if (index < 0) return undefined
    indexes.push(index)
    messages = messages[index]!.messages
  }
  return indexes
}

/** `name` can have the package before it. */
function chosenIndexes(file: ProtoFile, name: string | undefined): number[] {
  if (name === undefined && file.messages.length > 0) return [0]
  const [plain, prefix] = [name?.replace(/^\./, "") ?? "", fullNameIn(file, "")]
  const indexes = (plain.startsWith(prefix) && indexesOf(file, plain.slice(prefix.length))) || indexesOf(file, plain)
  if (indexes === undefined) throw new InvalidSchemaError(`the schema has no message${name ? ` ${name}` : ""}`)
  return indexes
}

/** The messages of one version of a schema, and their conversions. */
interface Version {
  readonly file: ProtoFile
  readonly messages: Messages
  readonly json: JsonMapping
  readonly formOf: (type: MessageType) => TypedForm
}

function versionOf(source: SchemaSource, logicalTypes: boolean, isOtherVersion: boolean): Version {
  const { file, referenced } = parseSource(source, false)
  const messages = new Messages(link(file, referenced), isOtherVersion)
  const json = new JsonMapping(messages, logicalTypes)
  return { file: recordFileOf(file, referenced), messages, json, formOf: typedFormsOf(messages.slotsOf, json) }
}

/** The message as which a record is read. */
interface Target {
  readonly version: Version
  readonly type: MessageType
  readonly decoder: Decoder
}

interface Decoded {
  readonly target: Target
  readonly message: MessageValue
}

const readAs = (target: Target, reader: Reader): Decoded => ({ target, message: target.decoder.run(reader, 0) })

class ProtobufCodec implements ValueCodec {
  readonly writer: Version
  readonly type: MessageType
  private readonly reader: Version
  private readonly logicalTypes: boolean
  /** What is written before the message, as zigzag varints. */
  private readonly head: readonly number[]
  private readonly encoder: Encoder
  private readonly firstTarget: Target
  /** For the typed values from `decode` that are another message than `type`. */
  private readonly otherTargets = new WeakMap<object, Target>()
  /** A message that the program does not have keeps the fields of its writer. */
  private readonly targetOf = cached((written: MessageType): Target => {
    const own = this.reader.messages.find(written.scope.fullName)
    const version = own === undefined ? this.writer : this.reader
    const type = own ?? written
    return { version, type, decoder: version.messages.decoderOf(type) }
  })
  private readonly typeNamed = cached(
    (localName: string): MessageType =>
      this.writer.messages.find(fullNameIn(this.writer.file, localName)) ?? refuse(`${localName} is no message`),
  )

  constructor(source: SchemaSource, { messageName, reader, logicalTypes = false }: CodecOptions = {}) {
    this.logicalTypes = logicalTypes
    this.writer = versionOf(source, logicalTypes, false)
    this.reader = reader === undefined ? this.writer : versionOf(reader, logicalTypes, true)
    const indexes = chosenIndexes(this.writer.file, messageName)
    try {
      this.type = this.typeAt(indexes)!
      this.firstTarget = this.targetOf(this.typeAt([0])!)
    } catch (error) {
      throw new InvalidSchemaError(`invalid Protobuf: ${valueError(error).message}`)
    }
    // This reports the errors of the schema now, and not with a record.
    reachableTypes(this.type, this.writer.messages.slotsOf)
    this.head = indexes.length === 1 && indexes[0] === 0 ? [0] : [indexes.length, ...indexes]
    this.encoder = this.writer.messages.encoderOf(this.type)
  }

  encode(value: unknown, prefixBytes: number): Buffer {
    try {
      return this.write(this.logicalTypes ? this.writer.formOf(this.type).toMessage(value, 0) : value, prefixBytes)
    } catch (error) {
      throw valueError(error)
    }
  }

  encodeJson(text: string, prefixBytes: number): Buffer {
    try {
      return this.write(this.writer.json.read(this.type, parseJsonValue(text), 0), prefixBytes)
    } catch (error) {
      throw valueError(error)
    }
  }

  decode(bytes: Buffer, at: number): unknown {
    const { target, message } = this.read(bytes, at)
    if (!this.logicalTypes) return message
    try {
      const value = target.version.formOf(target.type).toTyped(message, 0)
      if (target !== this.targetOf(this.type) && value instanceof Object) this.otherTargets.set(value, target)
      return value
    } catch (error) {
      throw valueError(error)
    }
  }

  decodeJson(bytes: Buffer, at: number): string {
    const { target, message } = this.read(bytes, at)
    try {
      return printJsonValue(target.version.json.write(target.type, message, 0))
    } catch (error) {
      throw valueError(error)
    }
  }

  typeOf(decoded?: unknown): ValueType {
    const { version, type } = this.otherTargets.get(decoded as object) ?? this.targetOf(this.type)
    return version.formOf(type).type
  }

  private write(message: unknown, prefixBytes: number): Buffer {
    const writer = protobuf.Writer.create()
    for (let count = 0; count < prefixBytes; count++) writer.bool(false)
    for (const number of this.head) writer.sint32(number)
    this.encoder.run(writer, message, 0)
    return writer.finish(true) as Buffer
  }

  private read(bytes: Buffer, at: number): Decoded {
    const reader = protobuf.Reader.create(bytes)
    const first = bytes[at]
    try {
      if (first === 0 && this.head.length === 1) {
        reader.pos = at + 1
        return readAs(this.firstTarget, reader)
      }
      reader.pos = at
      if (first !== undefined && first < firstTag)
        return this.readIndexed(reader) ?? refuse("the indexes name no message")
      return this.readAmbiguous(bytes, at) ?? readAs(this.targetOf(this.type), reader)
    } catch (error) {
      throw valueError(error, "the payload is not a message of the schema: ")
    }
  }

  /** The first byte is the count of four or more indexes, or a tag from a client that writes no indexes. */
  private readAmbiguous(bytes: Buffer, at: number): Decoded | undefined {
    try {
      return bytes.length > at ? this.readIndexed(protobuf.Reader.create(bytes.subarray(at))) : undefined
    } catch {
      return undefined
    }
  }

  /** Undefined: the indexes name no message. */
  private readIndexed(reader: Reader): Decoded | undefined {
    const count = reader.sint32()
    const type =
      count === 0 ? this.typeAt([0]) : this.typeAlong(count, () => (reader.pos < reader.len ? reader.sint32() : -1))
    return type && readAs(this.targetOf(type), reader)
  }

  private typeAt(indexes: readonly number[]): MessageType | undefined {
    return this.typeAlong(indexes.length, (level) => indexes[level]!)
  }

  private typeAlong(count: number, indexAt: (level: number) => number): MessageType | undefined {
    let container: { readonly messages: readonly Message[] } = this.writer.file
    let name = ""
    for (let level = 0; level < count; level++) {
      const message = container.messages[indexAt(level)]
      if (message === undefined) return undefined
      name = level === 0 ? message.name : `${name}.${message.name}`
      container = message
    }
    return count > 0 ? this.typeNamed(name) : undefined
  }
}

export const protobufValues: ValueFormat = {
  codec: (source, options) => new ProtobufCodec(source, options),
  declarations(source, name, logicalTypes) {
    const { type, writer } = new ProtobufCodec(source)
    return declarationsOf(type, writer.messages.slotsOf, name, (each) =>
      logicalTypes ? scalarTypeText(writer.formOf(each).type) : undefined,
    )
  },
}
