/** Encodes the JSON of records with schemas of the registry, and decodes stored records to JSON, for one caller. */
import type { ConsumerRecord } from "../../../client/record.js"
import { ClientError } from "../../../client/errors.js"
import type { ProducerRecord } from "../../../client/producer-record.js"
import { SchemaMismatchError, SchemaRegistryError } from "../../../client/schema-errors.js"
import { LoadingCache } from "../../../client/schema/loading-cache.js"
import { cachedSchemasMax } from "../../../client/schema/registry-client.js"
import { renewed, serdeMsMax } from "../../../client/schema/renewed.js"
import { Serde } from "../../../client/schema/serde.js"
import type { SchemaWriter } from "../../../client/schema/writer.js"
import type { Clock } from "../../../core/env/env.js"
import { badField, Problem } from "../../../core/http/problem.js"
import { clientOf } from "../../registry/in-process.js"
import type { RegistryMount } from "../../registry/mount.js"
import { InvalidSchemaError } from "../../../core/schema/format.js"
import { type Decoded, type OutputForms, type RecordInput, toProducerRecord } from "./payload.js"
import type { RecordText } from "./record-text.js"

const parts = [
  { part: "key", choice: "keySchema", json: "keyJson" },
  { part: "value", choice: "schema", json: "valueJson" },
] as const
type Part = (typeof parts)[number]

export const hasSchema = ({ schema, keySchema }: RecordInput): boolean => Boolean(schema || keySchema)

export class SchemaRecords {
  readonly #loaded: () => { serdes: WeakMap<object, Serde>; writers: LoadingCache<string, SchemaWriter> }

  constructor(
    clock: Clock,
    private readonly registry: RegistryMount,
  ) {
    this.#loaded = renewed(clock, serdeMsMax, () => ({
      serdes: new WeakMap(),
      writers: new LoadingCache(cachedSchemasMax),
    }))
  }

  async #serde(): Promise<Serde> {
    const history = (await this.registry.history()) ?? this
    const { serdes } = this.#loaded()
    if (!serdes.has(history)) serdes.set(history, new Serde(clientOf(this.registry)))
    return serdes.get(history)!
  }

  /** Like `toProducerRecord`, for a record with a schema. Errors: Problem. */
  async encode(topic: string, input: RecordInput, at = ""): Promise<ProducerRecord> {
    let record = toProducerRecord(topic, input, at)
    for (const each of parts) {
      // A tombstone and a missing key have no schema.
      if (!input[each.choice] || (record[each.part] ?? null) === null) continue
      record = { ...record, [each.part]: await this.#encoded(topic, input, each, at) }
    }
    return record
  }

  async #encoded(topic: string, input: RecordInput, { part, choice, json }: Part, at: string): Promise<Buffer> {
    const text = input[json]?.text
    if (text === undefined) throw badField(at + choice, `${choice} needs ${json}`, `write the ${part} as ${json}`)
    const given = input[choice]
    const { subject = `${topic}-${part}`, version, id, messageName } = typeof given === "object" ? given : {}
    if (version !== undefined && id !== undefined)
      throw badField(at + choice, "version and id are both given", "write one of them")
    const common = { subject, messageName, logicalTypes: input.logicalTypes }
    const wanted = id === undefined ? { ...common, version } : { ...common, id }
    try {
      const writer = await this.#loaded().writers.get(JSON.stringify(wanted), async () =>
        (await this.#serde()).writer(wanted),
      )
      return writer.encodeJson(text)
    } catch (error) {
      throw problemFor(error, at + choice, at + json)
    }
  }

  /** Prepares records for `writeRecord`. One that cannot be decoded keeps its bytes and gets the reason. */
  outputTexts(records: readonly ConsumerRecord[], forms: OutputForms): RecordText[] | Promise<RecordText[]> {
    if (forms.value !== "schema" && forms.key !== "schema")
      return records.map((record) => ({ record, form: forms.value }))
    const textOf = async (serde: Serde, record: ConsumerRecord): Promise<RecordText> => {
      const [key, value] = await Promise.all(
        parts.map(({ part }) => (forms[part] === "schema" ? this.#decoded(serde, record, part, forms) : undefined)),
      )
      return { record, form: forms.value, key, value }
    }
    if (records.length === 0) return []
    return this.#serde().then((serde) => Promise.all(records.map((record) => textOf(serde, record))))
  }

  async #decoded(
    serde: Serde,
    record: ConsumerRecord,
    part: Part["part"],
    forms: OutputForms,
  ): Promise<Decoded | undefined> {
    const bytes = record[part]
    if (bytes === null) return undefined
    try {
      const reader = serde.reader({
        part,
        subject: `${record.topic}-${part}`,
        logicalTypes: forms.logical_types === "true",
      })
      return { json: await reader.decodeJson(bytes, record.headers) }
    } catch (error) {
      if (error instanceof SchemaMismatchError || error instanceof ClientError) return { error: error.message }
      throw error
    }
  }
}

function problemFor(error: unknown, choiceField: string, jsonField: string): unknown {
  const { message: detail } = error as Error
  if (error instanceof SchemaMismatchError) {
    const field = jsonField + error.path.replaceAll("/", ".")
    const title = "The record does not match its schema"
    const remedy = "correct the record, or name another version of the schema"
    return new Problem({ status: 400, slug: "schema-mismatch", title, field, detail, remedy, kafka: "INVALID_RECORD" })
  }
  if (error instanceof InvalidSchemaError) return badField(choiceField, detail, "name another schema")
  if (!(error instanceof SchemaRegistryError)) return error
  const common = { field: choiceField, detail, slug: "schema-unavailable", title: "The schema cannot be read" }
  if (error.retriable)
    return new Problem({
      ...common,
      status: 503,
      kafka: "BROKER_NOT_AVAILABLE",
      retriable: true,
      remedy: "try again later",
    })
  if (error.status === 403)
    return new Problem({
      ...common,
      status: 403,
      kafka: "TOPIC_AUTHORIZATION_FAILED",
      remedy: "add an ACL that allows Read on the subject",
    })
  const status = error.isNotFound ? 404 : 400
  return new Problem({
    ...common,
    status,
    remedy: "register it with POST /subjects/{subject}/versions; GET /subjects lists all",
  })
}
