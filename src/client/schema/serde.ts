/** Creates writers and readers of records from the schemas of a registry, and keeps their compiled codecs. */
import { InvalidSchemaError, type SchemaSource, type SchemaType, type ValueCodec } from "../../schema/format.js"
import { languageOf } from "./languages.js"
import { LoadingCache } from "./loading-cache.js"
import { type ReadPlace, SchemaReader } from "./reader.js"
import { sourceOf } from "./references.js"
import {
  cachedSchemasMax,
  contextOf,
  type RegistryClient,
  type SchemaText,
  type VersionChoice,
} from "./registry-client.js"
import { SchemaWriter } from "./writer.js"

export type WriterChoice = {
  /** Protobuf: the message that is written. Default: the first one. */
  readonly messageName?: string | undefined
} & (
  | { readonly subject: string; readonly version?: VersionChoice | undefined; readonly id?: undefined }
  | { readonly id: number; readonly subject?: string | undefined }
)

/** The schema that a program was written for. */
export interface ExpectedSchema {
  readonly type: SchemaType
  source(): SchemaSource | Promise<SchemaSource>
}

export class Serde {
  readonly #codecs = new LoadingCache<string, ValueCodec>(cachedSchemasMax)

  /** With `expected`, readers refuse other languages, and resolve Avro records to that schema. */
  constructor(
    readonly registry: RegistryClient,
    private readonly expected?: ExpectedSchema,
  ) {}

  /**
   * For a subject, each call asks the registry; the default is the latest version. Errors: SchemaRegistryError,
   * InvalidSchemaError.
   */
  async writer(choice: WriterChoice): Promise<SchemaWriter> {
    const { subject, messageName } = choice
    const { id, ...text } =
      choice.id === undefined
        ? await this.registry.version(choice.subject, choice.version)
        : { ...(await this.registry.byId(choice.id, subject)), id: choice.id }
    const codec = await this.#codecs.get(`write ${contextOf(subject ?? "")}${id} ${messageName ?? ""}`, async () => {
      const source = await sourceOf(this.registry, text, subject)
      return (await languageOf(text.schemaType)).values.codec(source, { messageName })
    })
    return new SchemaWriter(codec, id, subject)
  }

  reader(place: ReadPlace = {}): SchemaReader {
    const { subject = "" } = place
    const context = contextOf(subject)
    const textOf = (schema: number | string): Promise<SchemaText> =>
      typeof schema === "number" ? this.registry.byId(schema, subject) : this.registry.byGuid(schema)
    return new SchemaReader(
      (schema) =>
        this.#codecs.get(`read ${context}${schema}`, async () => this.#reading(await textOf(schema), subject)),
      place,
    )
  }

  async #reading(text: SchemaText, subject: string): Promise<ValueCodec> {
    const { expected } = this
    const { schemaType } = text
    if (expected !== undefined && expected.type !== schemaType)
      throw new InvalidSchemaError(`its type is ${schemaType}, and the program expects ${expected.type}`)
    const reader = schemaType === "AVRO" ? await expected?.source() : undefined
    const source = await sourceOf(this.registry, text, subject)
    return (await languageOf(schemaType)).values.codec(source, { reader })
  }
}
