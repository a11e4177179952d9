/** Checks the names of top-level fields for the config `validateFields`. */
import type { TypedSchema } from "../../core/schema/compatibility.js"
import { InvalidSchemaError } from "../../core/schema/format.js"
import { hasRestrictedName } from "../../core/schema/json/tags.js"
import type { Content } from "./content.js"
import { asSchemaOf } from "./parsing.js"
import { taggedTextOf } from "./tags.js"

function reservedIn(content: Content | undefined): Set<string> {
  const names = content?.metadata?.properties?.["confluent:reserved"]?.split(",") ?? []
  return new Set(names.map((name) => name.trim()).filter(Boolean))
}

/** Why the schema must not follow `previous`. Errors: RegistryError. */
export function reservedFieldMessages(schema: Content & TypedSchema, previous: Content | undefined): string[] {
  const reserved = reservedIn(schema)
  const fields = new Set(reserved.size > 0 ? taggedTextOf(schema, true).topLevelFields : [])
  const removed = [...reservedIn(previous)].filter((name) => !reserved.has(name))
  const used = [...reserved].filter((name) => fields.has(name))
  return [
    ...removed.map(
      (name) =>
        `The new schema has reserved field ${name} removed from its metadata ` +
        "which is present in the old schema's metadata.",
    ),
    ...used.map((name) => `The new schema has field that conflicts with the reserved field ${name}.`),
  ]
}

/** Errors: RegistryError. */
export function checkFieldNames(content: Content): void {
  asSchemaOf(content, () => {
    if (content.schemaType === "JSON" && hasRestrictedName(content.schema))
      throw new InvalidSchemaError("#: Field names cannot start with $$ prefix")
  })
}
