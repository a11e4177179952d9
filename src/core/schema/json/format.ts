/** Implements JSON Schema for the registry: canonical and normalised texts, validity and compatibility. */
import {
  type Comparison,
  type Difference,
  InvalidSchemaError,
  type ParsedSchema,
  type SchemaFormat,
  type SchemaSource,
} from "../format.js"
import { type JsonValue, parseJsonValue, printJsonValue } from "../json-value.js"
import { compareModels } from "./compare.js"
import { javaNumberText } from "./decimal.js"
import { Documents } from "./documents.js"
import { loadModel } from "./load.js"
import type { SchemaNode } from "./model.js"

const print = (json: JsonValue): string => printJsonValue(json, (number) => javaNumberText(number.text))

function sorted(json: JsonValue): JsonValue {
  if (Array.isArray(json)) return json.map(sorted)
  if (!(json instanceof Map)) return json
  return new Map([...json.keys()].sort().map((key) => [key, sorted(json.get(key)!)]))
}

class JsonSchema implements ParsedSchema {
  readonly canonical: string
  readonly fullName: string | undefined
  private readonly referenced: SchemaSource["referenced"]
  /** A stored text is loaded for its first comparison. */
  private loaded: SchemaNode | undefined

  constructor({ text, referenced }: SchemaSource, isNew: boolean) {
    const json = parseJsonValue(text)
    const title = json instanceof Map ? json.get("title") : undefined
    this.fullName = typeof title === "string" ? title : undefined
    this.referenced = referenced
    if (isNew) this.model(json)
    this.canonical = print(json)
  }

  normalized(): string {
    return print(sorted(parseJsonValue(this.canonical)))
  }

  formatted(): undefined {
    return undefined
  }

  isEquivalent(other: ParsedSchema): boolean {
    return other instanceof JsonSchema && other.canonical === this.canonical
  }

  differencesFrom(writer: ParsedSchema, comparison: Comparison): Difference[] {
    if (!(writer instanceof JsonSchema)) throw new TypeError("the writer is not a JSON schema")
    const old = comparison.isReaderNew ? writer : this
    try {
      old.model()
    } catch (error) {
      if (!(error instanceof InvalidSchemaError)) throw error
      // Another registry may have accepted it, for example by fetching an address. The new schema is not at fault.
      return [{ type: undefined, path: undefined, description: `The old schema cannot be compared: ${error.message}` }]
    }
    return compareModels(writer.model(), this.model(), comparison)
  }

  private model(json?: JsonValue): SchemaNode {
    this.loaded ??= loadModel(new Documents(json ?? parseJsonValue(this.canonical), this.referenced))
    return this.loaded
  }
}

export const jsonFormat: SchemaFormat = {
  parse: (source, isNew) => new JsonSchema(source, isNew),
}
