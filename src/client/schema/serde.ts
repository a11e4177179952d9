/** Creates writers and readers of records from the schemas of a registry, and keeps their compiled codecs. */
import {
  type CodecOptions,
  InvalidSchemaError,
  type SchemaSource,
  type SchemaType,
  type ValueCodec,
} from "../../core/schema/format.js"
import { compiledCodecs } from "./compiled-codecs.js"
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

export type WriterChoice = Pick<CodecOptions, "messageName" | "logicalTypes"> &
  (
    | { readonly subject: string; readonly version?: VersionChoice | undefined; readonly id?: undefined }
    | { readonly id: number; readonly subject?: string | undefined }
  )

/** The schema that a program was written for. */
export interface ExpectedSchema {
  readonly type: SchemaType
  source(): SchemaSource | Promise<SchemaSource>
}

const codecOf = async (type: SchemaType, source: SchemaSource, options: CodecOptions): Promise<ValueCodec> =>
  compiledCodecs.get(type, (await languageOf(type)).values, source, options)

export class Serde {
  readonly #codecs = new LoadingCache<string, ValueCodec>(cachedSchemasMax)

  /** With `expected`, readers refuse other languages, and resolve Avro and Protobuf records to that schema. */
  constructor(
    readonly registry: RegistryClient,
    private readonly expected?: ExpectedSchema,
  ) {}

  /**
   * For a subject, each call asks the registry; the default is the latest version. Errors: SchemaRegistryError,
   * InvalidSchemaError.
   */
  async writer(choice: WriterChoice): Promise<SchemaWriter> {
    const { subject, messageName, logicalTypes } = choice
    const { id, ...text } =
      choice.id === undefined
        ? await this.registry.version(choice.subject, choice.version)
        : { ...(await this.registry.byId(choice.id, subject)), id: choice.id }
    const key = `write ${logicalTypes} ${contextOf(subject ?? "")}${id} ${messageName ?? ""}`
    const codec = await this.#codecs.get(key, async () => {
      const source = await sourceOf(this.registry, text, subject)
      return codecOf(text.schemaType, source, { messageName, logicalTypes })
    })
    return new SchemaWriter(codec, id, subject)
  }

  /** By default, JSON is not checked against its schema. */
  reader(place: ReadPlace & Pick<CodecOptions, "logicalTypes" | "readCheck"> = {}): SchemaReader {
    const { subject = "", logicalTypes = false, readCheck = "none" } = place
    const prefix = `read ${logicalTypes} ${readCheck} ${contextOf(subject)}`
    const textOf = (schema: number | string): Promise<SchemaText> =>
      typeof schema === "number" ? this.registry.byId(schema, subject) : this.registry.byGuid(schema)
    return new SchemaReader(
      (schema) =>
        this.#codecs.get(prefix + schema, async () =>
          this.#reading(await textOf(schema), subject, { logicalTypes, readCheck }),
        ),
      place,
    )
  }

  async #reading(text: SchemaText, subject: string, options: CodecOptions): Promise<ValueCodec> {
    const { expected } = this
    const { schemaType } = text
    if (expected !== undefined && expected.type !== schemaType)
      throw new InvalidSchemaError(`its type is ${schemaType}, and the program expects ${expected.type}`)
    const reader = await expected?.source()
    const source = await sourceOf(this.registry, text, subject)
    return codecOf(schemaType, source, { ...options, reader })
  }
}
