/**
 * Declares the JSON of records, and converts it for the producer. `record-text.ts` writes it.
 *
 * `key` and the `value` of a header are text, and the `value` of a record is base64. Other forms have their type in the
 * name: `valueText`, `valueJson`, `keyBase64`, `keyJson`, and `valueBase64` of a header. Returned bytes that are not
 * UTF-8 have a base64 form, so that nothing is lost.
 */
import { Buffer } from "node:buffer"
import * as v from "valibot"
import { isValidTopicName, topicNamePattern } from "../../../core/base/ids.js"
import { problemOfTimeUnit } from "../../../client/options/time-unit.js"
import { base64Value } from "../../../client/producer/base64-value.js"
import { problemOfJobFields } from "../../../client/producer/job-fields.js"
import type { ProducerRecord } from "../../../client/producer-record.js"
import type { Header } from "../../../client/record.js"
import { isBase64 } from "../../../core/http/base64.js"
import { decodeText } from "../../../core/base/text-encoding.js"
import { parseJson } from "../../../core/http/json.js"
import { compactJson, JsonText, partsOf } from "../../../core/http/json-text.js"
import { namedValues, strictObject } from "../../../core/http/objects.js"
import { badField, Problem } from "../../../core/http/problem.js"
import { tenantBytesMax } from "../../../core/protocol/job-headers.js"
import { parseNotBefore } from "../../../core/protocol/not-before.js"

const base64 = (what: string) =>
  v.pipe(
    v.string(`${what}: not text; write bytes as base64`),
    v.check(
      isBase64,
      `${what}: not base64 (RFC 4648, with padding); plain text goes into the form with Text in its name`,
    ),
    v.metadata({ contentEncoding: "base64" }),
  )
/** Any JSON value, as `readRecord` returns it. */
const anyJson = v.unknown() as v.GenericSchema<unknown, JsonText>

export const headersMax = 1000
const partitionMax = 0x7fffffff
const timestampMax = 8.64e15
const idLengthMax = 200

const headerSchema = v.pipe(
  strictObject({
    name: v.string("the name of a header must be text"),
    value: v.optional(v.nullable(v.string("the value of a header must be text; use valueBase64 for bytes"))),
    valueBase64: v.optional(base64("valueBase64")),
    valueJson: v.optional(anyJson),
  }),
  v.description(
    "A header. `value` is text or null, `valueBase64` contains bytes, and `valueJson` any JSON, which is stored as text. Write one of them at most.",
  ),
)

export const topicNameSchema = v.pipe(
  v.string("topic: not text"),
  v.check(
    isValidTopicName,
    "topic: a name has 1 to 249 of the characters a-z, A-Z, 0-9, '.', '_' and '-', and is not . or ..",
  ),
  v.metadata({ pattern: topicNamePattern.source }),
)

const idOrVersion = v.pipe(v.number(), v.integer(), v.minValue(1), v.maxValue(partitionMax))
const schemaChoice = (json: string, subject: string) =>
  v.pipe(
    v.optional(
      v.pipe(
        v.union(
          [
            v.boolean(),
            v.pipe(
              strictObject({
                subject: v.optional(v.string()),
                version: v.optional(idOrVersion),
                id: v.optional(idOrVersion),
                messageName: v.optional(v.string()),
              }),
              v.title("SchemaVersion"),
            ),
          ],
          "write true, or an object with subject, version, id or messageName",
        ),
        v.title("SchemaChoice"),
      ),
    ),
    v.description(
      `Checks ${json} and encodes it with a schema of the registry. Default: the latest version of the subject ${subject}, and its first Protobuf message.`,
    ),
  )

const delayForm = 'delay: write milliseconds as a number, or a text such as "10m"'
export const delaySchema = v.pipe(
  v.optional(
    v.pipe(
      v.union([v.number(), v.pipe(v.string(), v.maxLength(100))], delayForm),
      v.title("Delay"),
      v.check((delay) => problemOfJobFields({ topic: "", value: null, delay }) === undefined, delayForm),
    ),
  ),
  v.description('Queues get the record after this time: milliseconds, or a text such as "10m" or "1h 30m"'),
)
const notBeforeForm = "notBefore: write milliseconds since 1970, or an ISO 8601 time with a zone"
const notBeforeSchema = v.pipe(
  v.optional(
    v.pipe(
      v.union([v.number(), v.string()], notBeforeForm),
      v.title("NotBefore"),
      v.check((time) => (parseNotBefore(String(time)) ?? -1) >= 0, notBeforeForm),
    ),
  ),
  v.description("Queues get the record at this time: milliseconds since 1970, or an ISO 8601 time with a zone"),
)
const priorityForm = "priority: write a whole number; lower numbers go first"
const prioritySchema = v.pipe(
  v.optional(
    v.pipe(
      v.number(priorityForm),
      v.integer(priorityForm),
      v.minValue(Number.MIN_SAFE_INTEGER, priorityForm),
      v.maxValue(Number.MAX_SAFE_INTEGER, priorityForm),
    ),
  ),
  v.description("In a queue with priorities, lower numbers go first. Default: 0."),
)
const tenantForm = `tenant: write a text of at most ${tenantBytesMax} bytes`
const tenantSchema = v.pipe(
  v.optional(
    v.pipe(
      v.string(tenantForm),
      v.check((tenant) => problemOfJobFields({ topic: "", value: null, tenant }) === undefined, tenantForm),
    ),
  ),
  v.description(
    `In a queue with priorities, the tenants of one priority share workers. At most ${tenantBytesMax} bytes.`,
  ),
)

const recordEntries = {
  key: v.optional(v.nullable(v.string("key: not text; use keyBase64 for bytes and keyJson for other JSON"))),
  keyBase64: v.optional(base64("keyBase64")),
  keyJson: v.optional(anyJson),
  value: v.optional(v.nullable(base64("value"))),
  valueText: v.optional(v.string("valueText: not text")),
  valueJson: v.optional(anyJson),
  schema: schemaChoice("valueJson", "TOPIC-value"),
  keySchema: schemaChoice("keyJson", "TOPIC-key"),
  headers: v.optional(
    v.union(
      [
        v.pipe(v.array(headerSchema), v.maxLength(headersMax)),
        v.pipe(
          namedValues(v.nullable(v.string()), "headers: values must be text"),
          v.transform((values): Record<string, string | null> => Object.fromEntries(values)),
        ),
      ],
      "headers: write an array of {name, value} or an object with text values",
    ),
  ),
  partition: v.optional(
    v.pipe(v.number("partition: not a number"), v.integer(), v.minValue(0), v.maxValue(partitionMax)),
  ),
  timestamp: v.optional(
    v.pipe(v.number("timestamp: not a number"), v.integer(), v.minValue(0), v.maxValue(timestampMax)),
  ),
  delay: delaySchema,
  notBefore: notBeforeSchema,
  priority: prioritySchema,
  tenant: tenantSchema,
}

/** A record to store. */
export const recordSchema = v.pipe(
  strictObject(recordEntries),
  v.title("Message"),
  v.description(
    'A record. `key` is text (or keyBase64, keyJson), and `value` is base64 (or valueText, valueJson). Write one form of the value, and at most one of the key. `"value": null` is a tombstone. `timestamp` is in milliseconds since 1970.',
  ),
)
export const recordWithIdSchema = v.pipe(
  strictObject({ ...recordEntries, id: v.optional(v.pipe(v.string(), v.maxLength(idLengthMax))) }),
  v.description("A record as in POST /topics/{topic}/messages. `id` is returned with its result."),
)

/** A record of a batch. */
export const recordInBatchSchema = v.pipe(
  strictObject({
    ...recordEntries,
    id: v.optional(v.pipe(v.string(), v.maxLength(idLengthMax))),
    topic: v.optional(topicNameSchema),
  }),
  v.title("BatchMessage"),
  v.description(
    "A record as in POST /topics/{topic}/messages. `id` is returned with its result. With `atomic`, `topic` can name another topic than the path.",
  ),
)

const recordFields: ReadonlySet<string> = new Set(Object.keys(recordEntries))

const isWhole = (value: unknown, max: number): boolean =>
  typeof value === "number" && Number.isInteger(value) && value >= 0 && value <= max

/** A quick check for common records. True: `recordSchema` accepts the record unchanged. False: use the schema. */
export function isSurelyRecord(value: unknown): value is v.InferOutput<typeof recordSchema> {
  return isSurely(value, false)
}

export function isSurelyRecordInBatch(value: unknown): value is RecordInput {
  return isSurely(value, true)
}

function isSurely(value: unknown, isInBatch: boolean): boolean {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return false
  for (const name in value) {
    const field = (value as Record<string, unknown>)[name]
    if (field === undefined && (name === "id" || name === "topic" ? isInBatch : recordFields.has(name))) continue
    switch (name) {
      case "key":
      case "valueText":
        if (typeof field !== "string") return false
        break
      case "value":
        if (field !== null && (typeof field !== "string" || !isBase64(field))) return false
        break
      case "headers":
        if (!isObject(field)) return false
        for (const key in field) if (typeof field[key] !== "string") return false
        break
      case "partition":
        if (!isWhole(field, partitionMax)) return false
        break
      case "timestamp":
        if (!isWhole(field, timestampMax)) return false
        break
      case "id":
        if (!isInBatch || typeof field !== "string" || field.length > idLengthMax) return false
        break
      default:
        return false
    }
  }
  return true
}

export type RecordInput = v.InferOutput<typeof recordWithIdSchema> & {
  /** From the URL. */
  readonly logicalTypes?: boolean
}

/** Parses a record. JSON values keep their text. Errors: as `parseJson`. */
export function readRecord(bytes: Buffer, field?: string): unknown {
  const value = parseJson(bytes, field)
  unsetNulls(value)
  if (hasJsonForm(value)) keepTexts(value, decodeText(bytes), 0)
  return value
}

/** Parses `{"messages": [...]}` in the same way. */
export function readBatch(bytes: Buffer): unknown {
  const value = parseJson(bytes)
  const messages = (value as { messages?: unknown } | null)?.messages
  if (!Array.isArray(messages)) return value
  for (const message of messages) unsetNulls(message)
  if (!messages.some(hasJsonForm)) return value
  const text = decodeText(bytes)
  for (const { name, start } of partsOf(text)) {
    if (name !== "messages") continue
    let index = 0
    for (const item of partsOf(text, start)) {
      const message: unknown = messages[index++]
      if (hasJsonForm(message)) keepTexts(message, text, item.start)
    }
  }
  return value
}

type JsonForms = Record<string, unknown>

const isObject = (value: unknown): value is JsonForms =>
  typeof value === "object" && value !== null && !Array.isArray(value)

const hasJsonForm = (value: unknown): value is JsonForms =>
  isObject(value) &&
  (value.valueJson !== undefined ||
    value.keyJson !== undefined ||
    (Array.isArray(value.headers) && value.headers.some(hasJsonForm)))

function keepTexts(record: JsonForms, text: string, start: number): void {
  for (const { name, start: from, end } of partsOf(text, start)) {
    if (name === "valueJson" || name === "keyJson") {
      if (record[name] !== undefined) record[name] = new JsonText(compactJson(text.slice(from, end)))
    } else if (name === "headers" && Array.isArray(record.headers)) {
      let index = 0
      for (const item of partsOf(text, from)) {
        const header: unknown = record.headers[index++]
        if (hasJsonForm(header)) keepTexts(header, text, item.start)
      }
    }
  }
}

/**
 * Replaces null by undefined in the fields of a record or header, because many clients write null for each field that
 * is not set. Null stays as a JSON value only if no other form of the key or value is present, not even as null.
 */
function unsetNulls(fields: unknown): void {
  if (!isObject(fields)) return
  for (const name in fields) {
    // A null in these two fields makes a tombstone, unless another form has a value.
    if (fields[name] !== null || name === "value") continue
    if (name === "valueText") fields.value ??= null
    if (name === "keyJson" && !("key" in fields || "keyBase64" in fields)) continue
    if (name === "valueJson" && !("value" in fields || "valueText" in fields || "valueBase64" in fields)) continue
    fields[name] = undefined
  }
  if (Array.isArray(fields.headers)) for (const header of fields.headers) unsetNulls(header)
}

/**
 * Converts a record for the producer.
 *
 * Errors: Problem if the value is missing, a time has another unit, or two forms exclude each other.
 * `at` is the path before the field.
 */
export function toProducerRecord(topic: string, input: RecordInput, at = ""): ProducerRecord {
  const { headers, partition, timestamp, delay, notBefore, priority, tenant } = input
  if (delay !== undefined && notBefore !== undefined)
    throw badField(`${at}delay`, "delay and notBefore are both given", "write one of them")
  if (input.value === undefined && input.valueText === undefined && input.valueJson === undefined)
    throw badField(
      `${at}value`,
      "the record has no value",
      'write value, valueText or valueJson; "value": null is a tombstone',
    )
  const record: { -readonly [Name in keyof ProducerRecord]: ProducerRecord[Name] } = {
    topic,
    key: chooseOne(at, "key", input.key, input.keyBase64, input.keyJson),
    value:
      input.valueText === undefined && input.valueJson === undefined
        ? bytesOf(input.value ?? null)
        : chooseOne(at, "value", input.valueText, input.value ?? undefined, input.valueJson),
  }
  if (headers !== undefined) record.headers = toHeaders(headers, at)
  if (partition !== undefined) record.partition = partition
  if (timestamp !== undefined) record.timestamp = checkedTime(`${at}timestamp`, timestamp)
  if (delay !== undefined) record.delay = delay
  if (notBefore !== undefined) record.notBefore = checkedTime(`${at}notBefore`, parseNotBefore(String(notBefore))!)
  if (priority !== undefined) record.priority = priority
  if (tenant !== undefined) record.tenant = tenant
  return record
}

/**
 * Applies the client's rule for the unit of a time. The producer's own check would come after other records of the
 * batch are sent, and records with an Idempotency-Key do not pass it. Errors: Problem 400.
 */
export function checkedTime(field: string, time: number): number {
  const problem = problemOfTimeUnit(field, time)
  if (problem !== undefined) throw badField(field, problem, "write milliseconds since 1970")
  return time
}

const bytesOf = (text: string | null): Uint8Array | null => (text === null ? null : base64Value(text))

function chooseOne(
  at: string,
  name: string,
  text: string | null | undefined,
  encoded: string | undefined,
  json: JsonText | undefined,
): string | Buffer | null {
  const forms = Number(typeof text === "string") + Number(encoded !== undefined) + Number(json !== undefined)
  if (forms > 1) throw badField(`${at}${name}`, `${at}${name} is given in two forms`, "write one of them")
  if (encoded !== undefined) return Buffer.from(encoded, "base64")
  if (json !== undefined) return json.text
  return text ?? null
}

/** In their order. Names may repeat. */
function toHeaders(headers: NonNullable<RecordInput["headers"]>, at: string): Header[] {
  if (!Array.isArray(headers)) return Object.keys(headers).map((key) => ({ key, value: headers[key] ?? null }))
  return headers.map(({ name, value, valueBase64, valueJson }, index) => ({
    key: name,
    value: chooseOne(`${at}headers.${index}.`, "value", value, valueBase64, valueJson),
  }))
}

/** Requested forms of values. */
export const valueForms = ["base64", "text", "json", "schema"] as const
export type ValueForm = (typeof valueForms)[number]

export const logicalTypesSchema = v.pipe(
  v.optional(v.picklist(["true", "false"], "logical_types: write true or false")),
  v.description(
    "For records with a schema. true: decimals are numbers, dates and times are ISO texts, and fields have the names of the schema. false: logical types are their base types",
  ),
)

export interface TypesQuery {
  readonly logical_types?: "true" | "false" | undefined
}

export interface OutputForms extends TypesQuery {
  readonly value: ValueForm
  readonly key?: "schema" | undefined
}

/** A key or a value that was decoded with its schema, or the reason why it was not. */
export type Decoded =
  { readonly json: string; readonly error?: undefined } | { readonly json?: undefined; readonly error: string }

/** The limit gives it the same type in generated clients as the partition of a request. */
export const outputPartitionSchema = v.pipe(v.number(), v.integer(), v.maxValue(partitionMax))
export const outputHeaderSchema = v.pipe(
  v.strictObject({
    name: v.string(),
    value: v.optional(v.nullable(v.string())),
    valueBase64: v.optional(v.string()),
  }),
  v.title("StoredHeader"),
)
export const outputRecordSchema = v.pipe(
  v.strictObject({
    topic: v.string(),
    partition: outputPartitionSchema,
    offset: v.pipe(v.number(), v.integer()),
    timestamp: v.pipe(v.number(), v.integer()),
    key: v.optional(v.nullable(v.string())),
    keyBase64: v.optional(v.string()),
    keyJson: v.optional(v.unknown()),
    value: v.optional(v.nullable(v.string())),
    valueText: v.optional(v.string()),
    valueJson: v.optional(v.unknown()),
    keyError: v.optional(v.string()),
    valueError: v.optional(v.string()),
    headers: v.array(outputHeaderSchema),
  }),
  v.title("StoredMessage"),
  v.description(
    "A stored record. `key` and the `value` of a header are text if the bytes are UTF-8. Otherwise `keyBase64` and `valueBase64` contain the bytes. Both are null if there is none. `value` is base64, or null for a tombstone. With value=text or value=json it becomes `valueText` or `valueJson` if the bytes are UTF-8 or JSON. With value=schema and key=schema, `valueJson` and `keyJson` are decoded with the schema that the record names; if that fails, `valueError` or `keyError` has the reason.",
  ),
)

/** A request for an offset that does not exist. */
export const offsetOutOfRange = (field: string, offset: number, first: number, end: number): Problem =>
  new Problem({
    status: 400,
    slug: "offset-out-of-range",
    title: "The offset does not exist",
    field,
    detail: `${offset} is not between the first offset and the end`,
    remedy: `write ${first} to ${end}`,
    kafka: "OFFSET_OUT_OF_RANGE",
  })
