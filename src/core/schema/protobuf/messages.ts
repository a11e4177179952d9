/** Writes and reads the messages of one schema, without anything before them. */
import protobuf from "protobufjs/minimal.js"
import { decodersOf, type MessageValue } from "./decoder.js"
import { encodersOf } from "./encoder.js"
import { isMessage, type LinkedSchema, type MessageType } from "./scopes.js"
import { type SlotsOf, slotsIn } from "./slots.js"

export class Messages {
  readonly slotsOf: SlotsOf
  readonly encoderOf: ReturnType<typeof encodersOf>
  readonly decoderOf: ReturnType<typeof decodersOf>

  constructor(
    readonly schema: LinkedSchema,
    isOtherVersion = false,
  ) {
    this.slotsOf = slotsIn(schema)
    this.encoderOf = encodersOf(this.slotsOf)
    this.decoderOf = decodersOf(this.slotsOf, isOtherVersion)
  }

  find(fullName: string): MessageType | undefined {
    const type = this.schema.scope.findFullType(fullName)
    return isMessage(type) ? type : undefined
  }

  /** Errors: Mismatch. */
  encode(type: MessageType, value: unknown): Buffer {
    const writer = protobuf.Writer.create()
    this.encoderOf(type).run(writer, value, 0)
    return writer.finish() as Buffer
  }

  /** Errors: Mismatch. */
  decode(type: MessageType, bytes: Uint8Array): MessageValue {
    return this.decoderOf(type).run(protobuf.Reader.create(bytes), 0)
  }
}
