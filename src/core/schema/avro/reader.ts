/**
 * Builds the function that reads the data of a writer's Avro type as a value of a reader's type.
 *
 * Types that do not match fail when such data occurs, as in Java: a reader may lack a branch that is never written.
 */
import { defaultOf } from "./from-json.js"
import { rescalingOf } from "./logical-types.js"
import { candidateBranches, isPromotion, namesMatch, writerFieldsOf } from "./matching.js"
import { Mismatch, tooDeep, typeText, within } from "./mismatch.js"
import {
  type AvroType,
  type EnumType,
  type Field,
  isNamed,
  type NamedType,
  type PrimitiveKind,
  type RecordType,
  typeDepthMax,
  type UnionType,
} from "./model.js"
import { type Entries, generate, literalOf, setEntry } from "./objects.js"
import { layoutOf } from "./unions.js"
import { complete, readBytes, readInt, readLong, Tap } from "./wire.js"

/** Values that need no bytes, such as nulls in an array. A payload may have this many more values than bytes. */
export const emptyValuesMax = 100_000
/** An array gets its size in advance only up to this count, which the data may not keep to. */
const preallocatedItemsMax = 1024

export class Input extends Tap {
  // With an initializer of a class field, a small record takes longer to read.
  declare valuesLeft: number

  constructor(bytes: Buffer, at: number) {
    super(bytes, at)
    this.valuesLeft = bytes.length + emptyValuesMax
  }
}

/** Throws a Mismatch. */
export type Read = (input: Input, depth: number) => unknown
type Readers = Map<NamedType, Map<NamedType, Read>>

function spend(input: Input, values: number): void {
  input.valuesLeft -= values
  if (input.valuesLeft < 0) throw new Mismatch("the data announces more values than it can hold")
}

const failing =
  (reason: () => string): Read =>
  () => {
    throw new Mismatch(reason())
  }

const unreadable = (reader: AvroType, writer: AvroType): Read =>
  failing(() => `expected ${typeText(reader)}, but the data was written as ${typeText(writer)}`)

const primitiveReaders: Record<PrimitiveKind, Read> = {
  null: () => null,
  boolean: (input) => {
    const byte = complete(input, input.buf[input.pos++]!)
    if (byte > 1) throw new Mismatch(`the data has ${byte} as a boolean`)
    return byte === 1
  },
  int: readInt,
  long: readLong,
  float: (input) => complete(input, input.readFloat()),
  double: (input) => complete(input, input.readDouble()),
  bytes: readBytes,
  string: (input) => complete(input, input.readString()),
}

export function readerOf(reader: AvroType, writer: AvroType, readers: Readers = new Map()): Read {
  if (writer.kind === "union") {
    const branches = writer.branches.map((branch) => readerOf(reader, branch, readers))
    return (input, depth) => chosen(branches, readInt(input), "union branch")(input, depth)
  }
  if (reader.kind === "union") return branchReader(reader, writer, readers)
  const read = baseReader(reader, writer, readers)
  const rescale = rescalingOf(reader, writer)
  return rescale === undefined ? read : (input, depth) => rescale(read(input, depth))
}

function baseReader(reader: AvroType, writer: AvroType, readers: Readers): Read {
  if (reader.kind !== writer.kind && !isPromotion(reader, writer)) return unreadable(reader, writer)
  if (isNamed(reader) && isNamed(writer)) {
    const known = readers.get(reader) ?? readers.set(reader, new Map()).get(reader)!
    if (!known.has(writer)) known.set(writer, namedReader(reader, writer, readers))
    return known.get(writer)!
  }
  if ("element" in reader && "element" in writer)
    return (reader.kind === "array" ? arrayReader : mapReader)(readerOf(reader.element, writer.element, readers))
  if (reader.kind === "string" || reader.kind === "bytes") return primitiveReaders[reader.kind]
  const read = primitiveReaders[writer.kind as PrimitiveKind]
  return writer.kind === "long" && reader.kind !== "long" ? (input, depth) => Number(read(input, depth)) : read
}

function chosen<T>(choices: readonly T[], index: number, what: string): T {
  if (index < 0 || index >= choices.length) throw new Mismatch(`the data has the unknown ${what} ${index}`)
  return choices[index]!
}

function branchReader(reader: UnionType, writer: AvroType, readers: Readers): Read {
  const [branch] = candidateBranches(reader, writer)
  if (branch === undefined) return unreadable(reader, writer)
  const read = readerOf(branch, writer, readers)
  const key = layoutOf(reader).keyOf(branch)
  if (key === undefined) return read
  return (input, depth) => {
    try {
      return setEntry({}, key, read(input, depth + 1))
    } catch (error) {
      throw within(error, key)
    }
  }
}

function namedReader(reader: NamedType, writer: NamedType, readers: Readers): Read {
  if (!namesMatch(reader, writer)) return unreadable(reader, writer)
  if (reader.kind === "enum" && writer.kind === "enum") return enumReader(reader, writer)
  if (reader.kind === "fixed" && writer.kind === "fixed" && reader.size === writer.size)
    return (input) => complete(input, input.readFixed(reader.size))
  if (reader.kind !== "record" || writer.kind !== "record") return unreadable(reader, writer)
  // Code is generated at the first use. This ends cycles, and a long chain of types needs no deep stack.
  let read: Read | undefined
  return (input, depth) => (read ??= recordReader(reader, writer, readers))(input, depth)
}

function enumReader(reader: EnumType, writer: EnumType): Read {
  const written = [...writer.symbols]
  const symbols = written.map((symbol) => (reader.symbols.has(symbol) ? symbol : reader.default))
  return (input) => {
    const index = readInt(input)
    const symbol = chosen(symbols, index, "enum symbol")
    if (symbol === undefined) throw new Mismatch(`expected ${typeText(reader)}, but the data has ${written[index]}`)
    return symbol
  }
}

/** The number of items in the next block of an array or a map. A negative count is followed by a size in bytes. */
function blockCount(input: Input): number {
  const count = readInt(input)
  if (count < 0) readLong(input)
  spend(input, Math.abs(count))
  return Math.abs(count)
}

function arrayReader(read: Read): Read {
  return (input, depth) => {
    let count = blockCount(input)
    const items = new Array<unknown>(Math.min(count, preallocatedItemsMax))
    for (let index = 0; count > 0; count = blockCount(input))
      try {
        for (; count > 0; count--, index++) items[index] = read(input, depth + 1)
      } catch (error) {
        throw within(error, index)
      }
    return items
  }
}

function mapReader(read: Read): Read {
  return (input, depth) => {
    const map: Entries = {}
    for (let count = blockCount(input); count > 0; count = blockCount(input))
      while (count-- > 0) {
        const key = complete(input, input.readString())
        try {
          setEntry(map, key, read(input, depth + 1))
        } catch (error) {
          throw within(error, key)
        }
      }
    return map
  }
}

function recordReader(reader: RecordType, writer: RecordType, readers: Readers): Read {
  const parts: Read[] = []
  const names: string[] = []
  const steps: string[] = []
  const keys = new Map<Field, string>()
  /** `field` is the reader's, or else the writer's and its value is dropped. */
  const addStep = (field: Field, read: Read, isKept: boolean): void => {
    const at = parts.push(read) - 1
    names.push(field.name)
    const literal = literalOf(field.name)
    if (isKept) keys.set(field, literal ?? `[names[${at}]]`)
    const target = isKept ? `record[${literal ?? `names[${at}]`}] = ` : ""
    steps.push(`at = ${at}; ${target}part${at}(input, depth + 1);`)
  }

  const targets = new Map<Field, Field[]>(writer.fields.map((field) => [field, []]))
  for (const field of reader.fields) {
    const [match] = writerFieldsOf(field, writer)
    if (match !== undefined) targets.get(match)!.push(field)
    else if (field.default !== undefined) addStep(field, defaultOf(field), true)
    else addStep(field, lacking, true)
  }
  for (const [written, fields] of targets) {
    if (fields.length === 0) addStep(written, readerOf(written.type, written.type, readers), false)
    for (const [index, field] of fields.entries()) {
      // An alias can lead a second field to the same data.
      if (fields.length > 1) steps.push(index === 0 ? "mark = input.pos;" : "input.pos = mark;")
      addStep(field, readerOf(field.type, written.type, readers), true)
    }
  }

  const code = `(input, depth) => {
    if (depth > ${typeDepthMax}) throw tooDeep();
    const start = input.pos, record = { ${reader.fields.map((field) => `${keys.get(field)}: null`).join()} };
    let at = 0, mark = 0;
    try { ${steps.join("\n")} } catch (error) { throw within(error, names[at]) }
    if (input.pos === start) spend(input, ${parts.length});
    return record;
  }`
  return generate<Read>(code, { names, spend, tooDeep, within }, parts)
}

const lacking = failing(() => "the data lacks this field, and the reader's schema has no default")
