/** Lists why one Avro schema cannot read the data of another, with the types and paths that Java reports. */
import { type Comparison, comparisonStepsMax, type Difference, InvalidSchemaError } from "../format.js"
import { candidateBranches, isPromotion, namesMatch, writerFieldsOf } from "./matching.js"
import {
  type AvroType,
  type EnumType,
  excerpt,
  isNamed,
  type NamedType,
  type RecordType,
  typeDepthMax,
  type UnionType,
} from "./model.js"

export const differencesMax = 100

type Found = readonly Difference[]
const none: Found = []
const merged = (one: Found, other: Found): Found =>
  other.length === 0 || one.length >= differencesMax ? one : [...one, ...other].slice(0, differencesMax)

const difference = (type: string, path: string, says: string, additionalInfo: string): Found => [
  { type, path: path || "/", description: `At path '${path || "/"}', ${says}`, additionalInfo },
]

const mismatchInfo = (reader: AvroType, writer: AvroType): string =>
  `reader type: ${reader.kind.toUpperCase()} not compatible with writer type: ${writer.kind.toUpperCase()}`

/** Errors: InvalidSchemaError. */
export function avroDifferences(reader: AvroType, writer: AvroType, { isReaderNew }: Comparison): Difference[] {
  const walk = isReaderNew ? new Walk("the new schema", "the old schema") : new Walk("the old schema", "the new schema")
  const found = walk.compare(reader, writer, "", 0)
  if (walk.ambiguity !== undefined) return [{ type: undefined, path: undefined, description: walk.ambiguity }]
  return [...new Set(found)]
}

class Walk {
  /** A field matches two fields of the writer. Java then reports nothing else. */
  ambiguity: string | undefined
  private readonly results = new Map<NamedType, Map<NamedType, Found>>()
  private steps = 0

  constructor(
    private readonly readerName: string,
    private readonly writerName: string,
  ) {}

  compare(reader: AvroType, writer: AvroType, path: string, depth: number): Found {
    this.spend(1)
    if (depth > typeDepthMax) throw new InvalidSchemaError(`the types to compare have more than ${typeDepthMax} levels`)
    if (writer.kind === "union") {
      let found = none
      for (const [index, branch] of writer.branches.entries())
        found = merged(found, this.compare(reader, branch, `${path}/${index}`, depth + 1))
      return found
    }
    if (reader.kind === "union") return this.branch(reader, writer, path, depth)
    if (reader.kind !== writer.kind) return isPromotion(reader, writer) ? none : this.mismatch(reader, writer, path)
    if (isNamed(reader) && isNamed(writer)) return this.named(reader, writer, path, depth)
    if (!("element" in reader && "element" in writer)) return none
    return this.compare(
      reader.element,
      writer.element,
      path + (reader.kind === "map" ? "/values" : "/items"),
      depth + 1,
    )
  }

  private spend(steps: number): void {
    this.steps += steps
    if (this.steps > comparisonStepsMax)
      throw new InvalidSchemaError(`the comparison needs more than ${comparisonStepsMax} steps`)
  }

  private mismatch(reader: AvroType, writer: AvroType, path: string): Found {
    const says = `the type ${reader.kind} of ${this.readerName} cannot read ${writer.kind} of ${this.writerName}`
    return difference("TYPE_MISMATCH", path, says, mismatchInfo(reader, writer))
  }

  private branch(reader: UnionType, writer: AvroType, path: string, depth: number): Found {
    const candidates = candidateBranches(reader, writer)
    this.spend(candidates.length)
    let cause: Difference | undefined
    for (const branch of candidates) {
      const [first] = this.compare(branch, writer, path, depth + 1)
      if (first === undefined) return none
      cause ??= first
    }
    const name = isNamed(writer) ? writer.fullName : writer.kind
    const because = cause === undefined ? "" : ` (${cause.type} at '${cause.path}')`
    const says = `the union of ${this.readerName} has no branch that can read ${name} of ${this.writerName}${because}`
    return difference(
      "MISSING_UNION_BRANCH",
      path,
      says,
      `reader union lacking writer type: ${writer.kind.toUpperCase()}`,
    )
  }

  /** A pair is compared once and keeps the paths of its first place. A pair that is met within itself is compatible. */
  private named(reader: NamedType, writer: NamedType, path: string, depth: number): Found {
    let results = this.results.get(reader)
    if (results === undefined) this.results.set(reader, (results = new Map()))
    let found = results.get(writer)
    if (found !== undefined) return found
    results.set(writer, (found = none))
    this.spend(reader.aliases.length)
    if (!namesMatch(reader, writer)) {
      const says = `${this.readerName} has the name ${reader.fullName} and no alias ${writer.fullName}`
      found = difference("NAME_MISMATCH", `${path}/name`, says, `expected: ${writer.fullName}`)
    }
    if (reader.kind === "record" && writer.kind === "record")
      found = merged(found, this.fields(reader, writer, path, depth))
    if (reader.kind === "enum" && writer.kind === "enum") found = merged(found, this.symbols(reader, writer, path))
    if (reader.kind === "fixed" && writer.kind === "fixed" && reader.size !== writer.size) {
      const says = `the size is ${reader.size} in ${this.readerName} and ${writer.size} in ${this.writerName}`
      const info = `expected: ${writer.size}, found: ${reader.size}`
      found = merged(found, difference("FIXED_SIZE_MISMATCH", `${path}/size`, says, info))
    }
    results.set(writer, found)
    return found
  }

  private symbols(reader: EnumType, writer: EnumType, path: string): Found {
    if (reader.default !== undefined) return none
    this.spend(writer.symbols.size)
    const missing = [...writer.symbols].filter((symbol) => !reader.symbols.has(symbol))
    if (missing.length === 0) return none
    const list = `[${missing.sort().join(", ")}]`
    const says = `the enum of ${this.readerName} has no default and lacks the symbols ${list} of ${this.writerName}`
    return difference("MISSING_ENUM_SYMBOLS", `${path}/symbols`, says, list)
  }

  private fields(reader: RecordType, writer: RecordType, path: string, depth: number): Found {
    let found = none
    for (const [index, field] of reader.fields.entries()) {
      this.spend(1 + field.aliases.length)
      const at = `${path}/fields/${index}`
      const [match, second] = writerFieldsOf(field, writer)
      if (second !== undefined)
        this.ambiguity ??=
          `At path '${at}', the name and the aliases of the field ${excerpt(field.name)} of ${this.readerName} ` +
          `match several fields of ${this.writerName}`
      else if (match !== undefined) found = merged(found, this.compare(field.type, match.type, `${at}/type`, depth + 1))
      else if (field.default === undefined) {
        const says = `the field '${field.name}' of ${this.readerName} has no default, and ${this.writerName} lacks it`
        // Java compares an enum that has a default with the writer's record, which always fails.
        const missing =
          field.type.kind === "enum" && field.type.default !== undefined
            ? difference("TYPE_MISMATCH", `${at}/type`, says, mismatchInfo(field.type, writer))
            : difference("READER_FIELD_MISSING_DEFAULT_VALUE", at, says, field.name)
        found = merged(found, missing)
      }
    }
    return found
  }
}
