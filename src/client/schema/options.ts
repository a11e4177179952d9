/** Declares and checks the options of `schema()`. */
import { type ReadCheck, readChecks, type SchemaType } from "../../core/schema/format.js"
import type { CodecContext } from "../typed/codecs.js"
import { ConfigError } from "../errors.js"
import { SchemaOptionError } from "../schema-errors.js"
import type { ReferenceChoice } from "./references.js"
import type { RegistryClient, VersionChoice } from "./registry-client.js"
import type { RegistryOptions } from "./transport.js"
import { type OptionNames, refuseUnknownOptions } from "../options/unknown-options.js"

export interface SubjectContext extends CodecContext {
  /** Avro's full name, the `title` of a JSON Schema, or the full name of the Protobuf message. */
  readonly recordName: string | undefined
}

const strategies = ["topic", "record", "topicRecord"] as const

export interface SchemaOptions {
  /** One or several addresses, options with credentials, or a `SchemaRegistry`. */
  readonly registry: RegistryOptions["url"] | RegistryOptions | RegistryClient
  /** A schema, or its JSON text. */
  readonly avro?: object | string | undefined
  readonly json?: object | boolean | string | undefined
  /** The text of a `.proto` file. */
  readonly protobuf?: string | undefined
  /** Protobuf: the message that is written. Default: the first one. */
  readonly messageName?: string | undefined
  /** Decimals, dates, times and UUIDs are typed values, and not those of their base types. Default: false. */
  readonly logicalTypes?: boolean | undefined
  /** JSON Schema: what reading checks. Default: "structure", which is everything except `format`. */
  readonly readCheck?: ReadCheck | undefined
  /** Registered schemas that this one uses. */
  readonly references?: readonly ReferenceChoice[] | undefined
  /** "topic" (default): `orders-value`. "record": `shop.Order`. "topicRecord": `orders-shop.Order`. */
  readonly subjectStrategy?: (typeof strategies)[number] | ((context: SubjectContext) => string) | undefined
  /** The name of the subject, in place of a strategy. */
  readonly subject?: string | undefined
  /** False: the subject must already have the schema. Default: true. */
  readonly autoRegister?: boolean | undefined
  /** Ignores differences such as the order of properties when the schema is registered or looked up. */
  readonly normalize?: boolean | undefined
  /** Writes with this version of the subject, and registers nothing. */
  readonly version?: VersionChoice | undefined
  /** Writes with the schema that has this id, and registers nothing. */
  readonly id?: number | undefined
}

const schemaOptionNames: OptionNames<SchemaOptions> = {
  registry: true,
  logicalTypes: true,
  readCheck: true,
  avro: true,
  json: true,
  protobuf: true,
  messageName: true,
  references: true,
  subjectStrategy: true,
  subject: true,
  autoRegister: true,
  normalize: true,
  version: true,
  id: true,
}

export interface Literal {
  readonly schemaType: SchemaType
  readonly schema: string
}

const numberMax = 2 ** 31 - 1
const isNumber = (value: unknown): boolean =>
  Number.isInteger(value) && Number(value) >= 1 && Number(value) <= numberMax

/** Returns the schema that the options contain. Errors: ConfigError. */
export function checkedLiteral(options: SchemaOptions): Literal | undefined {
  refuseUnknownOptions("a schema", options, schemaOptionNames)
  const { avro, json, protobuf, subject, subjectStrategy = "topic", version, id } = options
  if ([avro, json, protobuf].filter((each) => each !== undefined).length > 1)
    throw new ConfigError("schema: give only one of avro, json and protobuf")
  if (typeof subjectStrategy !== "function" && !strategies.includes(subjectStrategy))
    throw new ConfigError(`subjectStrategy: use ${strategies.join(", ")} or a function`)
  if (subject !== undefined && options.subjectStrategy !== undefined)
    throw new ConfigError("schema: give either subject or subjectStrategy")
  if (version !== undefined && id !== undefined) throw new ConfigError("schema: give either version or id")
  if (version !== undefined && version !== "latest" && !isNumber(version))
    throw new ConfigError(`version: give "latest" or a whole number from 1 to ${numberMax}`)
  if (id !== undefined && !isNumber(id)) throw new ConfigError(`id: give a whole number from 1 to ${numberMax}`)
  if (typeof (options.logicalTypes ?? false) !== "boolean") throw new ConfigError("logicalTypes: give true or false")
  if (!readChecks.includes(options.readCheck ?? "all")) throw new ConfigError(`readCheck: use ${readChecks.join(", ")}`)
  if (options.messageName !== undefined && (avro ?? json) !== undefined)
    throw new ConfigError("messageName: only Protobuf has messages")
  if (protobuf !== undefined) {
    if (typeof protobuf !== "string") throw new ConfigError("protobuf: give the text of a .proto file")
    return { schemaType: "PROTOBUF", schema: unindented(protobuf) }
  }
  if (json !== undefined) return { schemaType: "JSON", schema: jsonText(json) }
  // A name such as `string` is a schema too.
  const isName = typeof avro === "string" && /^[\w.]+$/.test(avro)
  if (avro !== undefined) return { schemaType: "AVRO", schema: isName ? `"${avro}"` : jsonText(avro) }
  if (options.references !== undefined) throw new ConfigError("references: they need avro, json or protobuf")
  return undefined
}

/**
 * Removes the white space at the start of the first line. That includes a byte-order mark, which other registries may
 * refuse. Line breaks stay, so that errors have the right line numbers.
 */
const unindented = (text: string): string => text.replace(/^[^\S\r\n]+/, "")
const jsonText = (given: unknown): string => (typeof given === "string" ? unindented(given) : JSON.stringify(given))

/** Whether the subject depends on the schema. */
export const needsRecordName = ({ subjectStrategy = "topic" }: SchemaOptions): boolean => subjectStrategy !== "topic"

/** `context` is undefined outside of a topic. Errors: ConfigError. */
export function subjectOf(
  { subject, subjectStrategy = "topic" }: SchemaOptions,
  context: CodecContext | undefined,
  recordName: string | undefined,
): string {
  if (subject !== undefined) return subject
  if (recordName === undefined && (subjectStrategy === "record" || subjectStrategy === "topicRecord"))
    throw new SchemaOptionError(
      `subjectStrategy: "${subjectStrategy}" needs a schema with a name, or a title in JSON Schema`,
    )
  if (subjectStrategy === "record") return recordName!
  if (context === undefined)
    throw new SchemaOptionError("subject: a schema that is not used in topic() needs this option")
  if (typeof subjectStrategy === "function") return subjectStrategy({ ...context, recordName })
  return `${context.topic}-${subjectStrategy === "topic" ? context.part : recordName}`
}
