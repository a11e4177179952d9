/** Lists the changes between two schemas that Confluent's registry refuses, with its types and paths. */
import { comparisonStepsMax, type Difference, InvalidSchemaError, type SchemaReference } from "../format.js"
import type { Container, Field, Message } from "./proto-file.js"
import { isMessage, type LinkedSchema, type MessageType, type Scope, typesOf } from "./scopes.js"

export interface ComparedSchema extends LinkedSchema {
  /** The direct references by import path. */
  readonly references: ReadonlyMap<string, SchemaReference>
}

/** READER and WRITER become "new" or "old". */
const descriptions = {
  PACKAGE_CHANGED: "The package at PATH differs between the READER and the WRITER schema",
  MESSAGE_REMOVED: "The READER schema lacks the message at PATH of the WRITER schema",
  FIELD_KIND_CHANGED: "The field at PATH is not a scalar, a message or a map in both the READER and the WRITER schema",
  FIELD_SCALAR_KIND_CHANGED: "The field at PATH has another encoding in the READER than in the WRITER schema",
  FIELD_NAMED_TYPE_CHANGED: "The field at PATH has another message type in the READER than in the WRITER schema",
  FIELD_NUMERIC_LABEL_CHANGED: "The numeric field at PATH has another label in the READER than in the WRITER schema",
  REQUIRED_FIELD_ADDED: "The WRITER schema lacks the field at PATH that the READER schema requires",
  REQUIRED_FIELD_REMOVED: "The READER schema lacks the field at PATH that the WRITER schema requires",
  ONEOF_FIELD_REMOVED: "The READER schema lacks the member of a oneof at PATH of the WRITER schema",
  MULTIPLE_FIELDS_MOVED_TO_ONEOF:
    "The oneof at PATH of the READER schema has several plain fields of the WRITER schema",
  FIELD_MOVED_TO_EXISTING_ONEOF:
    "The oneof at PATH of the READER schema joins fields that the WRITER schema keeps apart",
} as const
type Change = keyof typeof descriptions

/** Scalars with the same encoding can replace each other. */
const encodings: ReadonlyMap<string, string> = new Map(
  [
    ["varint", "int32", "int64", "uint32", "uint64", "bool"],
    ["zigzag", "sint32", "sint64"],
    ["length", "string", "bytes"],
    ["fixed32", "fixed32", "sfixed32"],
    ["fixed64", "fixed64", "sfixed64"],
    ["float", "float"],
    ["double", "double"],
  ].flatMap(([encoding, ...types]) => types.map((type) => [type, encoding!] as const)),
)

/** Two versions of a message. */
interface Pair {
  readonly writer: MessageType
  readonly reader: MessageType
  /** The pairs that fail if this one fails, with the path of the field. No path: this one is nested in it. */
  readonly users: { readonly pair: Pair; readonly path: string | undefined }[]
}

interface Member {
  readonly field: Field
  readonly oneof: string | undefined
}

/** Confluent ignores groups. */
function membersOf({ fields, oneofs }: Message): Map<number, Member> {
  const members = new Map<number, Member>()
  for (const { name, fields: each } of [{ name: undefined, fields }, ...oneofs])
    for (const field of each) if (!field.group) members.set(field.number, { field, oneof: name })
  return members
}

const localName = ({ file, scope }: MessageType): string =>
  scope.fullName.slice(file.package === "" ? 0 : file.package.length + 1)
const pathOf = (type: MessageType): string => `#/${localName(type).replaceAll(".", "/")}`

/** Errors: InvalidSchemaError. */
export function compare(writer: ComparedSchema, reader: ComparedSchema, isReaderNew: boolean): Difference[] {
  const [readerName, writerName] = isReaderNew ? ["new", "old"] : ["old", "new"]
  return new Comparer(writer, reader).run().map(([type, path]) => {
    const sentence = descriptions[type].replace("READER", readerName).replace("WRITER", writerName)
    return { type, path, description: sentence.replace("PATH", () => `'${path}'`) }
  })
}

/** Compares each pair once and without recursion, because chains of messages can be long and can form cycles. */
class Comparer {
  private readonly changes: [Change, string][] = []
  private readonly pairs = new Map<MessageType, Map<MessageType, Pair>>()
  private readonly queue: Pair[] = []
  private readonly failed = new Set<Pair>()
  private steps = 0

  constructor(
    private readonly writer: ComparedSchema,
    private readonly reader: ComparedSchema,
  ) {}

  run(): [Change, string][] {
    const { writer, reader } = this
    if (writer.file.package !== reader.file.package) this.report(undefined, "PACKAGE_CHANGED", "#/")
    this.compareNested(undefined, [writer.file, writer.scope], [reader.file, reader.scope])
    for (const pair of this.queue) {
      this.compareFields(pair)
      this.compareNested(pair, [pair.writer.message, pair.writer.scope], [pair.reader.message, pair.reader.scope])
    }
    for (const { users } of this.failed)
      for (const { pair, path } of users)
        if (path === undefined) this.failed.add(pair)
        else this.report(pair, "FIELD_NAMED_TYPE_CHANGED", path)
    return this.changes
  }

  private report(pair: Pair | undefined, change: Change, path: string): void {
    this.changes.push([change, path])
    if (pair) this.failed.add(pair)
  }

  private visit(writer: MessageType, reader: MessageType, user: Pair | undefined, path?: string): void {
    if (!this.pairs.has(writer)) this.pairs.set(writer, new Map())
    let pair = this.pairs.get(writer)!.get(reader)
    if (pair === undefined) {
      pair = { writer, reader, users: [] }
      this.pairs.get(writer)!.set(reader, pair)
      this.queue.push(pair)
    }
    if (user !== undefined && user !== pair) pair.users.push({ pair: user, path })
  }

  private count(steps: number): void {
    this.steps += steps
    if (this.steps > comparisonStepsMax)
      throw new InvalidSchemaError(`the comparison of the schemas takes more than ${comparisonStepsMax} steps`)
  }

  private compareNested(pair: Pair | undefined, written: [Container, Scope], read: [Container, Scope]): void {
    this.count(1 + written[0].messages.length + read[0].messages.length)
    const kept = new Set(read[0].messages.map((message) => message.name))
    for (const { name } of written[0].messages) {
      const writer = written[1].enter(name).type
      const reader = kept.has(name) ? read[1].enter(name).type : undefined
      if (!isMessage(writer)) continue
      if (isMessage(reader)) this.visit(writer, reader, pair)
      else if (!writer.mapEntry) this.report(pair, "MESSAGE_REMOVED", pathOf(writer))
    }
  }

  private compareFields(pair: Pair): void {
    const [written, read] = [membersOf(pair.writer.message), membersOf(pair.reader.message)]
    this.count(written.size + read.size)
    const base = pathOf(pair.writer)
    const pathTo = ({ field, oneof }: Member): string => `${base}/${oneof ? `${oneof}/` : ""}${field.number}`

    for (const { name, fields } of pair.reader.message.oneofs) {
      const earlier = fields.flatMap((field) => written.get(field.number) ?? [])
      if (new Set(earlier.map(({ field, oneof }) => oneof ?? field.number)).size < 2) continue
      const plainCount = earlier.filter(({ oneof }) => oneof === undefined).length
      this.report(
        pair,
        plainCount > 1 ? "MULTIPLE_FIELDS_MOVED_TO_ONEOF" : "FIELD_MOVED_TO_EXISTING_ONEOF",
        `${base}/${name}`,
      )
    }

    // A oneof may be removed together with all its members.
    const keptOneofs = new Set(pair.reader.message.oneofs.map(({ name }) => name))
    for (const [number, { oneof }] of written) if (oneof !== undefined && read.has(number)) keptOneofs.add(oneof)

    for (const [number, old] of written) {
      const next = read.get(number)
      if (next !== undefined) this.compareField(pair, old.field, next.field, pathTo(next))
      else if (old.field.label === "required") this.report(pair, "REQUIRED_FIELD_REMOVED", pathTo(old))
      else if (old.oneof !== undefined && keptOneofs.has(old.oneof))
        this.report(pair, "ONEOF_FIELD_REMOVED", pathTo(old))
    }
    for (const [number, next] of read)
      if (next.field.label === "required" && !written.has(number))
        this.report(pair, "REQUIRED_FIELD_ADDED", pathTo(next))
  }

  private compareField(pair: Pair, writtenField: Field, readField: Field, path: string): void {
    const report = (change: Change): void => this.report(pair, change, path)
    const [written, read] = [typesOf(writtenField, pair.writer.scope), typesOf(readField, pair.reader.scope)]
    const isMap = written.keyType !== undefined
    if (isMap !== (read.keyType !== undefined)) {
      report("FIELD_KIND_CHANGED")
      return
    }
    if (isMap && encodings.get(written.keyType!) !== encodings.get(read.keyType!)) report("FIELD_SCALAR_KIND_CHANGED")

    const [writer, reader] = [written.scope.findType(written.type), read.scope.findType(read.type)]
    const writtenEncoding = writer && !isMessage(writer) ? "varint" : encodings.get(written.type)
    const readEncoding = reader && !isMessage(reader) ? "varint" : encodings.get(read.type)
    if ((writtenEncoding === undefined) !== (readEncoding === undefined)) report("FIELD_KIND_CHANGED")
    else if (writtenEncoding !== readEncoding) report("FIELD_SCALAR_KIND_CHANGED")
    else if (readEncoding !== undefined) {
      const isRelabelled = writtenField.label && readField.label && writtenField.label !== readField.label
      if (isRelabelled && !isMap && readEncoding !== "length") report("FIELD_NUMERIC_LABEL_CHANGED")
    } else if (!isMessage(writer) || !isMessage(reader)) {
      if (written.type !== read.type) report("FIELD_NAMED_TYPE_CHANGED")
    } else if (localName(writer) !== localName(reader)) report("FIELD_NAMED_TYPE_CHANGED")
    else if (!this.haveSameSource(writer, reader)) this.visit(writer, reader, pair, path)
  }

  /** Both are built in, or both are in the schemas themselves, or both are in the same version of a subject. */
  private haveSameSource(writer: MessageType, reader: MessageType): boolean {
    const [writtenPath, readPath] = [writer.file.origin.path, reader.file.origin.path]
    if (writer === reader) return true
    if (writtenPath === undefined || readPath === undefined) return writtenPath === readPath
    const [written, read] = [this.writer.references.get(writtenPath), this.reader.references.get(readPath)]
    // The version -1 stands for different versions at different times.
    return (
      written !== undefined &&
      written.version > 0 &&
      written.subject === read?.subject &&
      written.version === read.version
    )
  }
}
