/**
 * Calls the routes of a schema registry: Ottla's, Confluent's, Karapace or Redpanda.
 *
 * All methods reject with SchemaRegistryError, or with ConfigError for an impossible subject.
 */
import type { WebMethod } from "../../core/env/env.js"
import type { CompatibilityLevel } from "../../core/schema/compatibility.js"
import { type SchemaReference, type SchemaType, schemaTypes } from "../../core/schema/format.js"
import { SchemaOptionError, SchemaRegistryError } from "../schema-errors.js"
import { LoadingCache } from "./loading-cache.js"
import type { RegistryTransport } from "./transport.js"
import { refuseUnknownOptions } from "../options/unknown-options.js"

export interface SchemaText {
  readonly schemaType: SchemaType
  readonly schema: string
  readonly references: readonly SchemaReference[]
}

export interface SchemaVersion extends SchemaText {
  readonly subject: string
  readonly version: number
  readonly id: number
  /** Older registries have none. */
  readonly guid?: string
}

export interface NewSchema extends Omit<SchemaText, "references"> {
  readonly references?: readonly SchemaReference[] | undefined
}

export interface CompatibilityResult {
  readonly isCompatible: boolean
  /** The reasons, in the words of the registry. */
  readonly messages: readonly string[]
}

export interface RegistryConfig {
  readonly compatibilityLevel?: CompatibilityLevel
  readonly normalize?: boolean
  readonly [name: string]: unknown
}

export type RegistryMode = "READWRITE" | "READONLY" | "READONLY_OVERRIDE" | "IMPORT"

export type VersionChoice = number | "latest"

type SubjectVersion = Pick<SchemaVersion, "subject" | "version">
type Query = Readonly<Record<string, string | boolean | undefined>>
type Flag<Name extends string> = { readonly [K in Name]?: boolean | undefined }
type Fields = Readonly<Record<string, unknown>>

/** Schemas in each cache of a registry client or a serde. */
export const cachedSchemasMax = 1000
/** Characters of a response that an error repeats. */
const quotedLengthMax = { registry: 20_000, other: 200 }

function segment(name: string): string {
  // In a URL these names would select the route above.
  if (/^\.{0,2}$/.test(name)) throw new SchemaOptionError(`subject: ${JSON.stringify(name)} cannot be used as a name`)
  return encodeURIComponent(name)
}

const subjectPath = (subject: string): string => `/subjects/${segment(subject)}`
const versionPath = (subject: string, version: VersionChoice): string =>
  `${subjectPath(subject)}/versions/${segment(String(version))}`
const scopePath = (route: string, subject: string | undefined): string =>
  subject === undefined ? route : `${route}/${segment(subject)}`

function withQuery(path: string, query: Query): string {
  const given = Object.entries(query).filter(([, value]) => value)
  return path + given.map(([name, value], at) => `${at ? "&" : "?"}${name}=${encodeURIComponent(value!)}`).join("")
}

/** Registries that know only Avro refuse the other fields. */
const requestOf = ({ schemaType, schema, references }: NewSchema): object => ({
  schema,
  ...(schemaType !== "AVRO" && { schemaType }),
  ...(references?.length && { references }),
})

const isObject = (json: unknown): json is Fields => typeof json === "object" && json !== null && !Array.isArray(json)

/** These functions return undefined for a response of another form. */
const objectOf = (json: unknown): Fields | undefined => (isObject(json) ? json : undefined)
const numberOf = (json: unknown): number | undefined => (Number.isInteger(json) ? (json as number) : undefined)
const stringOf = (json: unknown): string | undefined => (typeof json === "string" ? json : undefined)
const listOf =
  <T>(itemOf: (json: unknown) => T | undefined) =>
  (json: unknown): T[] | undefined => {
    const items = Array.isArray(json) ? json.map(itemOf) : undefined
    return items?.includes(undefined) ? undefined : (items as T[] | undefined)
  }

function referenceOf(json: unknown): SchemaReference | undefined {
  const { name, subject, version } = objectOf(json) ?? {}
  const isValid = typeof name === "string" && typeof subject === "string" && typeof version === "number"
  return isValid ? { name, subject, version } : undefined
}

function subjectVersionOf(json: unknown): SubjectVersion | undefined {
  const { subject, version } = objectOf(json) ?? {}
  return typeof subject === "string" && typeof version === "number" ? { subject, version } : undefined
}

function textOf(json: unknown): SchemaText | undefined {
  if (!isObject(json) || typeof json.schema !== "string") return undefined
  const schemaType = schemaTypes.find((type) => type === (json.schemaType ?? "AVRO"))
  const references = listOf(referenceOf)(json.references ?? [])
  return schemaType && references && { ...json, schemaType, references, schema: json.schema }
}

function versionOf(json: unknown): SchemaVersion | undefined {
  const text = textOf(json) as SchemaVersion | undefined
  const isValid = typeof text?.subject === "string" && Number.isInteger(text.id) && Number.isInteger(text.version)
  return isValid ? text : undefined
}

function compatibilityOf(json: unknown): CompatibilityResult | undefined {
  const { is_compatible: isCompatible, messages } = objectOf(json) ?? {}
  return typeof isCompatible === "boolean" ? { isCompatible, messages: listOf(stringOf)(messages) ?? [] } : undefined
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}

export class RegistryClient {
  readonly #transport: RegistryTransport
  readonly #texts = new LoadingCache<string, SchemaText>(cachedSchemasMax)

  constructor(transport: RegistryTransport) {
    this.#transport = transport
  }

  /** Lists the subjects. With `deleted`, also those that are soft-deleted. */
  async subjects(options: Flag<"deleted"> = {}): Promise<string[]> {
    refuseUnknownOptions("subjects", options, { deleted: true })
    const { deleted } = options
    return this.#call("GET", withQuery("/subjects", { deleted }), listOf(stringOf))
  }

  /** Lists the version numbers of a subject. With `deleted`, also those that are soft-deleted. */
  async versions(subject: string, options: Flag<"deleted"> = {}): Promise<number[]> {
    refuseUnknownOptions("versions", options, { deleted: true })
    const { deleted } = options
    return this.#call("GET", withQuery(`${subjectPath(subject)}/versions`, { deleted }), listOf(numberOf))
  }

  /** Returns one version of a subject, with its schema and id. */
  async version(
    subject: string,
    version: VersionChoice = "latest",
    options: Flag<"deleted"> = {},
  ): Promise<SchemaVersion> {
    refuseUnknownOptions("version", options, { deleted: true })
    const { deleted } = options
    return this.#call("GET", withQuery(versionPath(subject, version), { deleted }), versionOf)
  }

  /**
   * Returns the schema with this id. The result is cached. `subject` selects the context, as in `:.test:orders`; each
   * context has its own ids.
   */
  async byId(id: number, subject = ""): Promise<SchemaText> {
    const query = { subject: contextOf(subject) && subject }
    return this.#cached(withQuery(`/schemas/ids/${segment(String(id))}`, query))
  }

  /** The versions that have this id. `subject` selects the context, as in `byId`. */
  async versionsWithId(id: number, subject = ""): Promise<SubjectVersion[]> {
    const path = withQuery(`/schemas/ids/${segment(String(id))}/versions`, { subject: contextOf(subject) })
    return this.#call("GET", path, listOf(subjectVersionOf))
  }

  /** The ids of the schemas that refer to this version. */
  async referencedBy(subject: string, version: VersionChoice): Promise<number[]> {
    return this.#call("GET", `${versionPath(subject, version)}/referencedby`, listOf(numberOf))
  }

  /** Returns the schema with this GUID. The result is cached. */
  async byGuid(guid: string): Promise<SchemaText> {
    return this.#cached(`/schemas/guids/${segment(guid)}`)
  }

  /** Adds a schema to a subject, and returns its id. If the subject already has the schema, nothing changes. */
  async register(subject: string, schema: NewSchema, options: Flag<"normalize"> = {}): Promise<number> {
    refuseUnknownOptions("register", options, { normalize: true })
    const { normalize } = options
    const path = withQuery(`${subjectPath(subject)}/versions`, { normalize })
    return this.#call("POST", path, (json) => numberOf(objectOf(json)?.id), requestOf(schema))
  }

  /** Finds the version of the subject that has this schema. */
  async lookUp(subject: string, schema: NewSchema, options: Flag<"normalize"> = {}): Promise<SchemaVersion> {
    refuseUnknownOptions("lookUp", options, { normalize: true })
    const { normalize } = options
    return this.#call("POST", withQuery(subjectPath(subject), { normalize }), versionOf, requestOf(schema))
  }

  /** Compares a schema with one version, or by default with those that a registration would compare. */
  async compatibility(
    subject: string,
    schema: NewSchema,
    options: Flag<"normalize"> & { readonly version?: VersionChoice | undefined } = {},
  ): Promise<CompatibilityResult> {
    refuseUnknownOptions("compatibility", options, { version: true, normalize: true })
    const { version, normalize } = options
    const target = version === undefined ? `${subjectPath(subject)}/versions` : versionPath(subject, version)
    const path = withQuery(`/compatibility${target}`, { verbose: true, normalize })
    try {
      return await this.#call("POST", path, compatibilityOf, requestOf(schema))
    } catch (error) {
      if (!(error instanceof SchemaRegistryError) || typeof version === "number") throw error
      // Other registries refuse a new subject, or have only the route with a version.
      if (error.code === "SUBJECT_NOT_FOUND" || error.code === "VERSION_NOT_FOUND")
        return { isCompatible: true, messages: [] }
      if (version !== undefined || (error.status !== 404 && error.status !== 405)) throw error
      return this.compatibility(subject, schema, { version: "latest", normalize })
    }
  }

  /** The settings that apply to a subject. Here and below, no subject means the whole registry. */
  async config(subject?: string): Promise<RegistryConfig> {
    const path = withQuery(scopePath("/config", subject), { defaultToGlobal: subject !== undefined })
    return this.#call("GET", path, objectOf)
  }

  /** Changes the config. Absent fields keep their values. */
  async setConfig({ compatibilityLevel, ...rest }: RegistryConfig, subject?: string): Promise<void> {
    await this.#call("PUT", scopePath("/config", subject), objectOf, { compatibility: compatibilityLevel, ...rest })
  }

  /** Removes the own config of a subject, or resets that of the registry. */
  async deleteConfig(subject?: string): Promise<void> {
    await this.#call("DELETE", scopePath("/config", subject), () => true)
  }

  /** Returns the mode that applies to a subject, or to the registry. */
  async mode(subject?: string): Promise<RegistryMode> {
    const path = withQuery(scopePath("/mode", subject), { defaultToGlobal: subject !== undefined })
    return this.#call("GET", path, (json) => stringOf(objectOf(json)?.mode) as RegistryMode | undefined)
  }

  /** Changes the mode. `force` allows IMPORT although there are schemas. */
  async setMode(mode: RegistryMode, subject?: string, options: Flag<"force"> = {}): Promise<void> {
    refuseUnknownOptions("setMode", options, { force: true })
    const { force } = options
    await this.#call("PUT", withQuery(scopePath("/mode", subject), { force }), objectOf, { mode })
  }

  /** Removes the own mode of a subject, or resets that of the registry. */
  async deleteMode(subject?: string): Promise<void> {
    await this.#call("DELETE", scopePath("/mode", subject), () => true)
  }

  /**
   * Deletes a subject. Returns the deleted versions. Their ids can still be read. `permanent` removes what was deleted
   * before.
   */
  async deleteSubject(subject: string, options: Flag<"permanent"> = {}): Promise<number[]> {
    refuseUnknownOptions("deleteSubject", options, { permanent: true })
    const { permanent } = options
    return this.#call("DELETE", withQuery(subjectPath(subject), { permanent }), listOf(numberOf))
  }

  /** Deletes one version of a subject, and resolves with its number. */
  async deleteVersion(subject: string, version: VersionChoice, options: Flag<"permanent"> = {}): Promise<number> {
    refuseUnknownOptions("deleteVersion", options, { permanent: true })
    const { permanent } = options
    return this.#call("DELETE", withQuery(versionPath(subject, version), { permanent }), numberOf)
  }

  #cached(path: string): SchemaText | Promise<SchemaText> {
    return this.#texts.get(path, () => this.#call("GET", path, textOf))
  }

  async #call<T>(method: WebMethod, path: string, read: (json: unknown) => T | undefined, sent?: object): Promise<T> {
    const { status, body } = await this.#transport(method, path, sent && JSON.stringify(sent)).catch((error) => {
      if (error instanceof SchemaRegistryError) throw error
      const message = `the schema registry cannot be reached: ${(error as Error).message}`
      throw new SchemaRegistryError(message, undefined, undefined, error)
    })
    const json = parsed(body)
    const result = status >= 200 && status < 300 ? read(json) : undefined
    if (result !== undefined) return result
    const { error_code: errorCode, message } = objectOf(json) ?? {}
    const request = `${method} ${path.replace(/\?.*/, "")}`
    if (typeof errorCode === "number" && typeof message === "string") {
      const reason = message.slice(0, quotedLengthMax.registry)
      throw new SchemaRegistryError(`the schema registry refused ${request}: ${reason}`, status, errorCode)
    }
    const start = JSON.stringify(body.slice(0, quotedLengthMax.other))
    throw new SchemaRegistryError(
      `the response to ${request} is not from a schema registry: ${status} ${start}`,
      status,
    )
  }
}

/** `:.test:` for `:.test:orders`. Empty in the default context. */
export const contextOf = (subject: string): string => /^:\.[^:]+:/.exec(subject)?.[0] ?? ""
