/** Gives the objects and unions of an OpenAPI document names, which generators of clients use for their types. */
import { isDeepStrictEqual } from "node:util"
import { alsoAccepted, type JsonSchema } from "./json-schema.js"

const prefix = "#/components/schemas/"

/** `kafka_error` becomes `KafkaError`. */
export const typeName = (name: string): string =>
  name.replace(/(?:^|[^A-Za-z0-9]+)(.)/g, (_, first: string) => first.toUpperCase())

export class NamedSchemas {
  readonly all: Record<string, JsonSchema> = {}

  /**
   * Returns the schema with references in place of its objects and unions. Each has its `title` as its name, or else a
   * name for its place, which starts with `place`.
   *
   * Errors: TypeError if different schemas have the same name.
   */
  refer({ title, ...schema }: JsonSchema, place: string): JsonSchema {
    const name = (title as string | undefined) ?? place
    const found: Record<string, unknown> = schema
    const { properties, anyOf } = schema as { properties?: Record<string, JsonSchema>; anyOf?: JsonSchema[] }
    for (const key of ["items", "additionalProperties"])
      if (typeof found[key] === "object") found[key] = this.refer(found[key] as JsonSchema, name.replace(/s$/, ""))
    if (anyOf !== undefined) found.anyOf = anyOf.map((each, index) => this.refer(each, `${name}Form${index + 1}`))
    else if (properties === undefined) return found
    else
      found.properties = Object.fromEntries(
        Object.entries(properties).map(([key, each]) => [key, this.refer(each, name + typeName(key))]),
      )
    // The description belongs to the place, because a schema can have several meanings.
    const { description, ...shared } = found
    if (!isDeepStrictEqual((this.all[name] ??= shared), shared)) throw new TypeError(`two schemas are named ${name}`)
    return { $ref: prefix + name, ...(description !== undefined && { description }) }
  }
}

/** The document without references, and with all accepted forms as unions. */
export function expanded(document: JsonSchema): JsonSchema {
  const { schemas } = document.components as { schemas: Record<string, JsonSchema> }
  const expand = (value: unknown): unknown => {
    if (typeof value !== "object" || value === null) return value
    if (Array.isArray(value)) return value.map(expand)
    const { $ref, [alsoAccepted]: others, ...rest } = value as JsonSchema
    if (typeof $ref === "string") return expand({ ...schemas[$ref.slice(prefix.length)], ...rest })
    if (Array.isArray(others)) return expand({ anyOf: [rest, ...others] })
    return Object.fromEntries(Object.entries(rest).map(([key, each]) => [key, expand(each)]))
  }
  return expand(document) as JsonSchema
}
