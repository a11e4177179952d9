/** Converts Protobuf records: the indexes that name the type of the message, and then the message. */
import protobuf, { type Reader } from "protobufjs/minimal.js"
import { InvalidSchemaError, type SchemaSource, type ValueCodec, type ValueFormat } from "../format.js"
import { parseJsonValue, printJsonValue } from "../json-value.js"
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

class ProtobufCodec implements ValueCodec {
  readonly messages: Messages
  readonly type: MessageType
  private readonly file: ProtoFile
  /** What is written before the message, as zigzag varints. */
  private readonly head: readonly number[]
  private readonly encoder: Encoder
  private readonly firstDecoder: Decoder
  private readonly json: JsonMapping
  /** The values from `decode` that have another type than `type`. `toJson` needs it. */
  private readonly otherTypes = new WeakMap<object, MessageType>()
  private readonly typeNamed = cached(
    (localName: string): MessageType =>
      this.messages.find(fullNameIn(this.file, localName)) ?? refuse(`${localName} is no message`),
  )

  constructor(source: SchemaSource, messageName: string | undefined) {
    const { file, referenced } = parseSource(source, false)
    this.messages = new Messages(link(file, referenced))
    this.file = recordFileOf(file, referenced)
    const indexes = chosenIndexes(this.file, messageName)
    try {
      this.type = this.typeAt(indexes)!
      this.firstDecoder = this.messages.decoderOf(this.typeAt([0])!)
    } catch (error) {
      throw new InvalidSchemaError(`invalid Protobuf: ${valueError(error).message}`)
    }
    // This reports the errors of the schema now, and not with a record.
    reachableTypes(this.type, this.messages.slotsOf)
    this.head = indexes.length === 1 && indexes[0] === 0 ? [0] : [indexes.length, ...indexes]
    this.encoder = this.messages.encoderOf(this.type)
    this.json = new JsonMapping(this.messages)
  }

  encode(value: unknown, prefixBytes: number): Buffer {
    const writer = protobuf.Writer.create()
    for (let count = 0; count < prefixBytes; count++) writer.bool(false)
    for (const number of this.head) writer.sint32(number)
    try {
      this.encoder.run(writer, value, 0)
    } catch (error) {
      throw valueError(error)
    }
    return writer.finish(true) as Buffer
  }

  decode(bytes: Buffer, at: number): unknown {
    const reader = protobuf.Reader.create(bytes)
    const first = bytes[at]
    try {
      if (first === 0 && this.head.length === 1) {
        reader.pos = at + 1
        return this.firstDecoder.run(reader, 0)
      }
      reader.pos = at
      if (first !== undefined && first < firstTag)
        return this.readIndexed(reader) ?? refuse("the indexes name no message")
      return this.readAmbiguous(bytes, at) ?? this.messages.decoderOf(this.type).run(reader, 0)
    } catch (error) {
      throw valueError(error, "the payload is not a message of the schema: ")
    }
  }

  /** The first byte is the count of four or more indexes, or a tag from a client that writes no indexes. */
  private readAmbiguous(bytes: Buffer, at: number): MessageValue | undefined {
    try {
      return bytes.length > at ? this.readIndexed(protobuf.Reader.create(bytes.subarray(at))) : undefined
    } catch {
      return undefined
    }
  }

  /** Undefined: the indexes name no message. */
  private readIndexed(reader: Reader): MessageValue | undefined {
    const count = reader.sint32()
    const type =
      count === 0 ? this.typeAt([0]) : this.typeAlong(count, () => (reader.pos < reader.len ? reader.sint32() : -1))
    if (type === undefined) return undefined
    const value = this.messages.decoderOf(type).run(reader, 0)
    if (type !== this.type) this.otherTypes.set(value, type)
    return value
  }

  private typeAt(indexes: readonly number[]): MessageType | undefined {
    return this.typeAlong(indexes.length, (level) => indexes[level]!)
  }

  private typeAlong(count: number, indexAt: (level: number) => number): MessageType | undefined {
    let container: { readonly messages: readonly Message[] } = this.file
    let name = ""
    for (let level = 0; level < count; level++) {
      const message = container.messages[indexAt(level)]
      if (message === undefined) return undefined
      name = level === 0 ? message.name : `${name}.${message.name}`
      container = message
    }
    return count > 0 ? this.typeNamed(name) : undefined
  }

  fromJson(text: string): unknown {
    try {
      return this.checked(this.type, this.json.read(this.type, parseJsonValue(text), 0))
    } catch (error) {
      throw valueError(error)
    }
  }

  toJson(value: unknown): string {
    const type = this.otherTypes.get(value as object) ?? this.type
    try {
      return printJsonValue(this.json.write(type, this.checked(type, value), 0))
    } catch (error) {
      throw valueError(error)
    }
  }

  /** The value as `decode` would return it. */
  private checked(type: MessageType, value: unknown): MessageValue {
    return this.messages.decode(type, this.messages.encode(type, value))
  }
}

export const protobufValues: ValueFormat = {
  codec: (source, options) => new ProtobufCodec(source, options?.messageName),
  declarations(source, name) {
    const { type, messages } = new ProtobufCodec(source, undefined)
    return declarationsOf(type, messages.slotsOf, name)
  },
}
