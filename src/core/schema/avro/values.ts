/** Converts between Avro's binary encoding, JavaScript values and JSON. `infer.ts` has the types of these values. */
import type { CodecOptions, SchemaSource, ValueCodec, ValueFormat } from "../format.js"
import type { ValueType } from "../typed/types.js"
import { avroDeclarations } from "./declarations.js"
import { valueOfJson } from "./from-json.js"
import { rescalingOf } from "./logical-types.js"
import { Mismatch, publicError, unexpected } from "./mismatch.js"
import type { AvroType } from "./model.js"
import { parseAvro } from "./parser.js"
import { Input, type Read, readerOf } from "./reader.js"
import { jsonOfValue } from "./to-json.js"
import { toBase, toTyped, valueTypeOf } from "./typed.js"
import { Tap } from "./wire.js"
import { type Write, writerOf } from "./writer.js"

/** Values are written one after the other into a slab and returned as views of it, as in `Buffer.allocUnsafe`. */
const slabBytes = 32 * 1024
/** Undefined while it is in use, because a getter of the value may encode another value. */
let idleSlab: Tap | undefined

function encoded(write: Write, value: unknown, prefixBytes: number): Buffer {
  const slab = idleSlab ?? new Tap(Buffer.alloc(slabBytes), 0)
  const start = slab.pos
  idleSlab = undefined
  try {
    slab.pos += prefixBytes
    write(slab, value, 0)
    if (slab.pos <= slab.buf.length) {
      idleSlab = slab
      return slab.buf.subarray(start, slab.pos)
    }
    // The first pass has found the size.
    const size = slab.pos - start
    const next = new Tap(Buffer.alloc(Math.max(size, slabBytes)), prefixBytes)
    write(next, value, 0)
    if (size < slabBytes) idleSlab = next
    return next.buf.subarray(0, next.pos)
  } catch (error) {
    slab.pos = start
    idleSlab = slab
    throw publicError(error)
  }
}

function reporting<A extends unknown[], R>(convert: (...args: A) => R, ...args: A): R {
  try {
    return convert(...args)
  } catch (error) {
    throw publicError(error)
  }
}

class AvroCodec implements ValueCodec {
  private readonly write: Write
  private readonly read: Read
  /** Confluent's serializers write a schema of only bytes without the length. */
  private readonly isRaw: boolean
  private type: ValueType | undefined

  constructor(
    private readonly writer: AvroType,
    private readonly reader: AvroType,
    private readonly logicalTypes: boolean | undefined,
  ) {
    this.write = writerOf(writer)
    this.read = readerOf(reader, writer)
    this.isRaw = writer.kind === "bytes"
  }

  encode(value: unknown, prefixBytes: number): Buffer {
    return this.encodeBase(this.logicalTypes ? reporting(toBase, this.writer, value, 0) : value, prefixBytes)
  }

  decode(bytes: Buffer, at: number): unknown {
    const base = this.decodeBase(bytes, at)
    return this.logicalTypes ? reporting(toTyped, this.reader, base, 0) : base
  }

  encodeJson(text: string, prefixBytes: number): Buffer {
    return this.encodeBase(reporting(valueOfJson, this.writer, text, this.logicalTypes), prefixBytes)
  }

  decodeJson(bytes: Buffer, at: number): string {
    return reporting(jsonOfValue, this.reader, this.decodeBase(bytes, at), 0, this.logicalTypes === true)
  }

  typeOf(): ValueType {
    this.type ??= valueTypeOf(this.reader)
    return this.type
  }

  private encodeBase(value: unknown, prefixBytes: number): Buffer {
    if (!this.isRaw) return encoded(this.write, value, prefixBytes)
    if (!(value instanceof Uint8Array)) throw publicError(unexpected(this.writer, value))
    const bytes = Buffer.allocUnsafe(prefixBytes + value.length)
    bytes.set(value, prefixBytes)
    return bytes
  }

  private decodeBase(bytes: Buffer, at: number): unknown {
    if (this.isRaw && this.reader.kind === "bytes" && rescalingOf(this.reader, this.writer) === undefined)
      return Buffer.from(bytes.subarray(at))
    const input = this.isRaw ? new Input(encoded(this.write, bytes.subarray(at), 0), 0) : new Input(bytes, at)
    try {
      const value = this.read(input, 0)
      const rest = input.buf.length - input.pos
      if (rest > 0) throw new Mismatch(`the data has ${rest} ${rest === 1 ? "byte" : "bytes"} after the value`)
      return value
    } catch (error) {
      throw publicError(error)
    }
  }
}

export const avroValues: ValueFormat = {
  codec(source: SchemaSource, { reader, logicalTypes }: CodecOptions = {}): ValueCodec {
    const writer = parseAvro(source, false).root
    return new AvroCodec(writer, reader === undefined ? writer : parseAvro(reader, false).root, logicalTypes)
  },
  declarations: (source: SchemaSource, name: string, logicalTypes = false): string =>
    avroDeclarations(parseAvro(source, false).root, name, logicalTypes),
}
