/** Implements Avro as a schema language of the registry. */
import {
  type Comparison,
  type Difference,
  type ParsedSchema,
  type SchemaFormat,
  type SchemaSource,
  schemaDepthMax,
} from "../format.js"
import { avroDifferences } from "./differences.js"
import { areEquivalent } from "./equivalence.js"
import { typeDepthMax } from "./model.js"
import { type AvroSchema, parseAvro } from "./parser.js"
import { printAvro } from "./printer.js"

class ParsedAvro implements ParsedSchema {
  readonly canonical: string
  readonly fullName: string | undefined

  constructor(private readonly schema: AvroSchema) {
    this.canonical = this.stored(false)
    this.fullName = schema.root.kind === "record" ? schema.root.fullName : undefined
  }

  normalized(): string {
    return this.stored(true)
  }

  /** Errors: InvalidSchemaError, for a very long chain of references. */
  formatted(format: string): string | undefined {
    if (format.toLowerCase() !== "resolved") return undefined
    return printAvro(this.schema.root, { known: new Set(), isNormalized: false, depthMax: typeDepthMax })
  }

  isEquivalent(other: ParsedSchema): boolean {
    return other instanceof ParsedAvro && areEquivalent(this.schema.root, other.schema.root)
  }

  differencesFrom(writer: ParsedSchema, comparison: Comparison): Difference[] {
    return avroDifferences(this.schema.root, (writer as ParsedAvro).schema.root, comparison)
  }

  /** A stored text is parsed again, so it has the parser's limit of levels. */
  private stored(isNormalized: boolean): string {
    return printAvro(this.schema.root, { known: this.schema.referencedNames, isNormalized, depthMax: schemaDepthMax })
  }
}

export const avroFormat: SchemaFormat = {
  parse: (source: SchemaSource, isNew: boolean): ParsedSchema => new ParsedAvro(parseAvro(source, isNew)),
}
