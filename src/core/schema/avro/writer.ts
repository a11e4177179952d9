/** Builds the function that checks a value against an Avro type and writes it. */
import { isFloat, isUnicode } from "../typed/inputs.js"
import { defaultOf } from "./from-json.js"
import { baseOf, logicalTypeOf } from "./logical-types.js"
import { lostFieldsCheck } from "./lost-fields.js"
import { Mismatch, tooDeep, unexpected, within } from "./mismatch.js"
import { type AvroType, branchName, type RecordType, typeDepthMax, type UnionType } from "./model.js"
import { type Entries, fieldOf, generate, isObject, isPlainObject, literalOf } from "./objects.js"
import { layoutOf } from "./unions.js"
import { isLong, type Tap, writeLong } from "./wire.js"

/** Throws a Mismatch. */
export type Write = (tap: Tap, value: unknown, depth: number) => void

const asBuffer = (bytes: Uint8Array): Buffer =>
  Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)

function refuse(type: AvroType, value: unknown, form?: string): never {
  throw unexpected(type, value, form)
}

function writeText(tap: Tap, text: string): void {
  if (!isUnicode(text)) throw new Mismatch("expected a string of valid Unicode, found half of a surrogate pair")
  tap.writeString(text)
}

export function writerOf(type: AvroType, records = new Map<RecordType, Write>()): Write {
  switch (type.kind) {
    case "null":
      return (_, value) => (value === null ? undefined : refuse(type, value))
    case "boolean":
      return (tap, value) => (typeof value === "boolean" ? tap.writeBoolean(value) : refuse(type, value))
    case "int":
      return (tap, value) =>
        typeof value === "number" && value === (value | 0) ? tap.writeLong(value) : refuse(type, value)
    case "long":
      return (tap, value) =>
        isLong(value) ? writeLong(tap, value) : refuse(type, value, "a safe integer, or a bigint of 64 bits")
    case "float":
      return (tap, value) => (isFloat(value) ? tap.writeFloat(value) : refuse(type, value))
    case "double":
      return (tap, value) => (typeof value === "number" ? tap.writeDouble(value) : refuse(type, value))
    case "string": {
      // Readers in other languages fail at a text that is no UUID.
      const uuid = logicalTypeOf(type)
      if (uuid !== undefined) return (tap, value) => tap.writeString(baseOf(uuid, value) as string)
      return (tap, value) => (typeof value === "string" ? writeText(tap, value) : refuse(type, value))
    }
    case "bytes":
      return (tap, value) => (value instanceof Uint8Array ? tap.writeBytes(asBuffer(value)) : refuse(type, value))
    case "fixed":
      return (tap, value) =>
        value instanceof Uint8Array && value.length === type.size
          ? tap.writeFixed(asBuffer(value), type.size)
          : refuse(type, value)
    case "enum": {
      let indexes: Map<unknown, number> | undefined
      return (tap, value) => {
        indexes ??= new Map([...type.symbols].map((symbol, index) => [symbol, index]))
        tap.writeLong(indexes.get(value) ?? refuse(type, value))
      }
    }
    case "array":
      return arrayWriter(type, writerOf(type.element, records))
    case "map":
      return mapWriter(type, writerOf(type.element, records))
    case "union":
      return unionWriter(type, records)
    case "record": {
      // Code is generated at the first use. This ends cycles, and a long chain of types needs no deep stack.
      let write: Write | undefined
      if (!records.has(type))
        records.set(type, (tap, value, depth) => (write ??= recordWriter(type, records))(tap, value, depth))
      return records.get(type)!
    }
  }
}

function arrayWriter(type: AvroType, write: Write): Write {
  return (tap, value, depth) => {
    if (!Array.isArray(value)) refuse(type, value)
    if (value.length > 0) tap.writeLong(value.length)
    let index = 0
    try {
      for (; index < value.length; index++) write(tap, value[index], depth + 1)
    } catch (error) {
      throw within(error, index)
    }
    tap.writeLong(0)
  }
}

function mapWriter(type: AvroType, write: Write): Write {
  return (tap, value, depth) => {
    if (!isPlainObject(value)) refuse(type, value, "as a plain object")
    const keys = Object.keys(value)
    if (keys.length > 0) tap.writeLong(keys.length)
    for (const key of keys)
      try {
        writeText(tap, key)
        write(tap, value[key], depth + 1)
      } catch (error) {
        throw within(error, key)
      }
    tap.writeLong(0)
  }
}

function unionWriter(type: UnionType, records: Map<RecordType, Write>): Write {
  const layout = layoutOf(type)
  const writers = type.branches.map((branch) => writerOf(branch, records))
  return (tap, value, depth) => {
    const named = layout.isWrapped && value !== null ? layout.indexOf(value) : layout.namedIndexOf(value)
    const index = named ?? layout.indexOf(value)
    tap.writeLong(index)
    if (named === undefined) return writers[index]!(tap, value, depth)
    const key = branchName(type.branches[index]!)
    try {
      writers[index]!(tap, (value as Entries)[key], depth + 1)
    } catch (error) {
      throw within(error, key)
    }
  }
}

function recordWriter(type: RecordType, records: Map<RecordType, Write>): Write {
  const steps = type.fields.map((field, index) => {
    const literal = literalOf(field.name)
    const given = literal === undefined ? `fieldOf(value, names[${index}])` : `value[${literal}]`
    const orDefault = `(given = ${given}) === undefined ? defaults[${index}]() : given`
    return `at = ${index}; part${index}(tap, ${field.default === undefined ? given : orDefault}, depth + 1);`
  })
  const code = `(tap, value, depth) => {
    if (!isObject(value)) refuse(type, value);
    if (depth > ${typeDepthMax}) throw tooDeep();
    let at = 0, given;
    try { ${steps.join("\n")} } catch (error) { throw within(error, names[at]) }
    checkLostFields(value);
  }`
  const names = type.fields.map(({ name }) => name)
  const scope = { type, names, defaults: type.fields.map(defaultOf), fieldOf, isObject, refuse, tooDeep, within }
  const parts = type.fields.map((field) => writerOf(field.type, records))
  return generate<Write>(code, { ...scope, checkLostFields: lostFieldsCheck(type) }, parts)
}
