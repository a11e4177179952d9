/** One request to the registry, as its routes see it: parameters, body, and the form of schemas in the response. */
import * as v from "valibot"
import { guidOf, numberMax } from "./content.js"
import { withoutEmpty } from "./contracts.js"
import { errors, RegistryError } from "./errors.js"
import { parsedVersion } from "./parsing.js"
import type { Registration } from "./records.js"
import type { Rights } from "./rights.js"
import { latest, type RegistryState, type Version } from "./state.js"
import type { RegistryStore } from "./store.js"
import { besideSubject, inContext } from "./subjects.js"
import { tagsOf } from "./tags.js"
import type { CallerAudit } from "../../core/security/audit.js"

export interface RegistryServices {
  readonly store: RegistryStore
  readonly rights: Rights
  readonly audit: CallerAudit | undefined
  readonly version: string
}

/** The response is this text, not its JSON. */
export class RawText {
  constructor(readonly text: string) {}
}

export interface RegistryRoute {
  /** Such as `GET /subjects/{subject}/versions`. */
  readonly name: string
  /** Returns the body of the response. Undefined: there is none. */
  handle(call: Call, services: RegistryServices): unknown
}

export const on = (name: string, handle: RegistryRoute["handle"]): RegistryRoute => ({ name, handle })

export class Call {
  constructor(
    readonly params: Readonly<Record<string, string>>,
    readonly query: URLSearchParams,
    /** From a path that begins with `/contexts/{context}`. */
    readonly context: string,
    /** Old Java clients fail on the fields that Confluent has added in version 8. */
    readonly acceptsNewFields: boolean,
    private readonly json: unknown,
  ) {}

  flag(name: string): boolean {
    return this.query.get(name)?.toLowerCase() === "true"
  }

  inContext(subject: string): string {
    return besideSubject(inContext(this.context), subject)
  }

  /** The subject of the path, or the context if there is none. An alias is not followed. */
  get scope(): string {
    return this.inContext(this.params.subject ?? "")
  }

  get version(): number {
    const text = this.params.version!.trim()
    const number = /^[+-]?\d+$/.test(text) ? Number(text) : 0
    if (text.toLowerCase() === "latest" || number === latest) return latest
    if (number < 1 || number > numberMax) throw errors.invalidVersion(text)
    return number
  }

  /** The part of a list that `offset` and `limit` select. */
  page<T>(items: readonly T[], limitMax = Number.POSITIVE_INFINITY): T[] {
    const offset = Math.max(0, Number(this.query.get("offset")) || 0)
    const limit = Number(this.query.get("limit"))
    return items.slice(offset, offset + (limit > 0 && limit <= limitMax ? limit : limitMax))
  }

  /** Errors: RegistryError. */
  body<T>(schema: v.GenericSchema<unknown, T>): T {
    if (this.json === undefined || this.json === null) throw new RegistryError(422, "The request has no body")
    if (typeof this.json !== "object" || Array.isArray(this.json))
      throw new RegistryError(400, "The body is not a JSON object")
    const { success, output, issues } = v.safeParse(schema, this.json, { abortEarly: true })
    if (success) return output
    const field = v.getDotPath(issues[0]) ?? "the body"
    const message = `${field} is invalid: expected ${issues[0].expected}, and got ${issues[0].received.slice(0, 100)}`
    throw field.startsWith("references.")
      ? errors.invalidSchema(`Invalid reference: ${message}`)
      : new RegistryError(400, message)
  }

  /** The text in the format of the query. */
  textOf(state: RegistryState, version: Version): string {
    const format = this.query.get("format")
    return (format && parsedVersion(state, version).parsed.formatted(format)) || version.schema
  }

  /** The field for the query parameter `findTags`. */
  foundTags(state: RegistryState, version: Version): object {
    const wanted = new Set(this.query.getAll("findTags"))
    const all = wanted.size > 0 ? tagsOf(parsedVersion(state, version), true) : []
    return withoutEmpty({
      schemaTags: all.filter(({ tags }) => wanted.has("*") || tags.some((tag) => wanted.has(tag))),
    })
  }

  /** The fields of a schema without its subject, version and id. */
  contentOf(version: Registration & { readonly ts?: number; readonly guid?: string }, schema: string): object {
    const { subject, schemaType, metadata, ruleSet, ts, deleted } = version
    const references =
      this.query.get("referenceFormat") === "qualified"
        ? version.references.map((each) => ({ ...each, subject: besideSubject(subject, each.subject) }))
        : version.references
    const common = { ...withoutEmpty({ references }), metadata, ruleSet, schema }
    if (!this.acceptsNewFields) return schemaType === "AVRO" ? common : { schemaType, ...common }
    return { guid: version.guid ?? guidOf(version), schemaType, ...common, ts, deleted }
  }

  schemaOf(state: RegistryState, found: Version): object {
    const { subject, version, id } = found
    return { subject, version, id, ...this.contentOf(found, this.textOf(state, found)) }
  }
}
