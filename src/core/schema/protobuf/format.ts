/** Implements Protobuf as a schema language of the registry. */
import type { Comparison, Difference, ParsedSchema, SchemaFormat, SchemaReference, SchemaSource } from "../format.js"
import { type ComparedSchema, compare } from "./compare.js"
import { descriptorOf } from "./descriptor-writer.js"
import { normalize } from "./normalize.js"
import { printProto } from "./printer.js"
import { fullNameIn, link, recordFileOf } from "./scopes.js"
import { type ParsedSource, parseSource } from "./source.js"
import { validate } from "./validate.js"

class ProtobufSchema implements ParsedSchema {
  readonly canonical: string
  readonly fullName: string | undefined
  private readonly parsed: ParsedSource
  private readonly references: readonly SchemaReference[]
  private linkedOnce: ComparedSchema | undefined

  constructor(source: SchemaSource, isNew: boolean) {
    this.references = source.references
    this.parsed = parseSource(source, isNew)
    if (isNew) validate(this.linked())
    this.canonical = printProto(this.parsed.file)
    const file = recordFileOf(this.parsed.file, this.parsed.referenced)
    const first = file.messages[0] ?? file.enums[0]
    this.fullName = first && fullNameIn(file, first.name)
  }

  normalized(): string {
    return printProto(normalize(this.linked()))
  }

  formatted(format: string): string | undefined {
    if (format === "ignore_extensions") return printProto(this.parsed.file, true)
    return format === "serialized" ? descriptorOf(this.linked()).toString("base64") : undefined
  }

  isEquivalent(other: ParsedSchema): boolean {
    return other instanceof ProtobufSchema && other.canonical === this.canonical
  }

  differencesFrom(writer: ParsedSchema, { isReaderNew }: Comparison): Difference[] {
    return compare((writer as ProtobufSchema).linked(), this.linked(), isReaderNew)
  }

  private linked(): ComparedSchema {
    this.linkedOnce ??= {
      ...link(this.parsed.file, this.parsed.referenced),
      references: new Map(this.references.map((reference) => [reference.name, reference])),
    }
    return this.linkedOnce
  }
}

export const protobufFormat: SchemaFormat = { parse: (source, isNew) => new ProtobufSchema(source, isNew) }
