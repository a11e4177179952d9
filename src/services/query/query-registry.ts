/** Finds the schemas of the sources of `ottla query`, registers those of its results, and converts their records. */
import type { ConsumerRecord } from "../../client/record.js"
import { isForeignResponse, SchemaMismatchError, SchemaRegistryError } from "../../client/schema-errors.js"
import { LoadingCache } from "../../client/schema/loading-cache.js"
import type { SchemaReader } from "../../client/schema/reader.js"
import { sourceOf } from "../../client/schema/references.js"
import { cachedSchemasMax, type SchemaText } from "../../client/schema/registry-client.js"
import type { Serde } from "../../client/schema/serde.js"
import { lastHeader, type RecordHeaders, schemaHeaderNames, unframe } from "../../client/schema/wire-format.js"
import type { SchemaWriter } from "../../client/schema/writer.js"
import { complete } from "../../core/schema/avro/completion.js"
import type { AvroType } from "../../core/schema/avro/model.js"
import { parseAvro } from "../../core/schema/avro/parser.js"
import { InvalidSchemaError } from "../../core/schema/format.js"
import type { Part, TopicSchemas } from "../../streams/sql/definitions.js"
import type { ResultSchema } from "../../streams/sql/result-schemas.js"
import { type Registry, typeOfSchema } from "../../streams/sql/schema-sources.js"
import { columnsIn } from "../../streams/sql/types.js"
import type { Value } from "../../streams/sql/values.js"
import type { QuerySession } from "./contract.js"
import { mergedRecords } from "./merged-reader.js"

type Found = TopicSchemas[Part]

const formats = { AVRO: "AVRO", PROTOBUF: "PROTOBUF", JSON: "JSON_SR" } as const
/** Of each partition. The last ones can be without a value. */
const sampledRecords = 4n
const samplesMax = 100

/** A schema that is missing, forbidden or unusable leaves the columns without types. Its records report the cause. */
function asUnknown(error: unknown): undefined {
  if (error instanceof SchemaMismatchError || error instanceof InvalidSchemaError) return undefined
  if (isForeignResponse(error)) throw error
  if (error instanceof SchemaRegistryError && (error.isNotFound || error.status === 403)) return undefined
  throw error
}

export class QueryRegistry implements Registry {
  readonly #readers: Readonly<Record<Part | "json", SchemaReader>>
  /** By subject. */
  readonly #writers = new Map<string, SchemaWriter>()
  /** By id or guid. A schema of another language has no root. */
  readonly #avro = new LoadingCache<number | string, { readonly root?: AvroType }>(cachedSchemasMax)

  constructor(
    private readonly session: Pick<QuerySession, "env" | "client" | "admin">,
    private readonly serde: Serde,
  ) {
    const reader = (part: Part): SchemaReader => serde.reader({ part, logicalTypes: true })
    this.#readers = { key: reader("key"), value: reader("value"), json: serde.reader() }
  }

  readonly decodeJson = async (bytes: Buffer): Promise<string> => this.#readers.json.decodeJson(bytes)

  decode(part: Part, bytes: Buffer, headers: RecordHeaders | undefined, schemas: TopicSchemas | undefined): unknown {
    const decoded = this.#readers[part].decode(bytes, headers)
    const wanted = schemas?.[part]?.id
    const written = unframe(bytes, lastHeader(headers ?? [], schemaHeaderNames[part]))!.schema
    return wanted === undefined || wanted === written ? decoded : this.#completed(decoded, wanted, written)
  }

  async #completed(decoded: unknown, wanted: number | string, written: number | string): Promise<unknown> {
    const value = await decoded
    const [reader, writer] = [await this.#avroOf(wanted), await this.#avroOf(written)]
    if (reader && writer) complete(reader, writer, value)
    return value
  }

  async #avroOf(id: number | string): Promise<AvroType | undefined> {
    const { root } = await this.#avro.get(id, async () => {
      const text = await this.#textOf(id)
      return text.schemaType === "AVRO" ? parseAvro(await sourceOf(this.serde.registry, text, undefined), false) : {}
    })
    return root
  }

  #textOf(id: number | string): Promise<SchemaText> {
    const { registry } = this.serde
    return typeof id === "number" ? registry.byId(id) : registry.byGuid(id)
  }

  encode(topic: string, part: Part, value: Value): Buffer {
    return this.#writers.get(`${topic}-${part}`)!.encode(value)
  }

  async encodeAsLatest(topic: string, part: Part, value: Value): Promise<Buffer> {
    return (await this.serde.writer({ subject: `${topic}-${part}`, logicalTypes: true })).encode(value)
  }

  async register(topic: string, { part, schemaType, schema }: ResultSchema): Promise<void> {
    const subject = `${topic}-${part}`
    const id = await this.serde.registry.register(subject, { schemaType, schema })
    this.#writers.set(subject, await this.serde.writer({ id, subject, logicalTypes: true }))
  }

  async schemasOf(topics: readonly string[], signal: AbortSignal): Promise<Map<string, TopicSchemas>> {
    const schemas = new Map<string, TopicSchemas>()
    for (const topic of topics) {
      const samples: ConsumerRecord[] = []
      const from = new Map([[topic, { kind: "before-end", count: sampledRecords } as const]])
      for await (const { records } of mergedRecords(this.session, from, "sample", signal)) {
        samples.push(...records.slice(0, samplesMax))
        if (samples.length >= samplesMax) break
      }
      schemas.set(topic, {
        key: await this.#find(topic, "key", samples),
        value: await this.#find(topic, "value", samples),
      })
    }
    return schemas
  }

  /** Only a record shows the schema of a subject with another name, and which message of Protobuf a topic has. */
  async #find(topic: string, part: Part, samples: readonly ConsumerRecord[]): Promise<Found> {
    const latest = await this.#ofSubject(`${topic}-${part}`).catch(asUnknown)
    const records = samples.filter((record) => record[part] !== null)
    const idOf = (record: ConsumerRecord): number | string | undefined =>
      unframe(record[part]!, lastHeader(record.headers, schemaHeaderNames[part]))?.schema
    const sample = records.findLast(idOf)
    if (sample === undefined) return records.length === 0 ? latest : undefined
    const written = await this.#ofRecord(sample, part, idOf(sample)!).catch(asUnknown)
    if (latest === undefined || written?.format !== "PROTOBUF") return latest ?? written
    const names = new Set(columnsIn(latest.type).map(({ name }) => name))
    return columnsIn(written.type).every(({ name }) => names.has(name)) ? latest : written
  }

  async #ofSubject(subject: string): Promise<Found> {
    const { id, schemaType } = await this.serde.registry.version(subject)
    const { type } = await this.serde.writer({ id, subject, logicalTypes: true })
    return { format: formats[schemaType], type: typeOfSchema(type), id: schemaType === "AVRO" ? id : undefined }
  }

  async #ofRecord(record: ConsumerRecord, part: Part, id: number | string): Promise<Found> {
    const { type } = await this.#readers[part].decodeTyped(record[part]!, record.headers)
    const { schemaType } = await this.#textOf(id)
    return { format: formats[schemaType], type: typeOfSchema(type), id: schemaType === "AVRO" ? id : undefined }
  }
}
