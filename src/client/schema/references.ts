/** Fetches the texts that a schema refers to, directly or indirectly. */
import { InvalidSchemaError, type SchemaReference, type SchemaSource } from "../../core/schema/format.js"
import { contextOf, type NewSchema, type RegistryClient } from "./registry-client.js"

/** Different names that one schema refers to. */
export const referencesMax = 10_000

/** Without a version: the latest one. */
export interface ReferenceChoice extends Omit<SchemaReference, "version"> {
  readonly version?: number | undefined
}

/** A reference without a context is in that of its referrer. */
export const inContextOf = (referrer: string, subject: string): string =>
  subject.startsWith(":.") ? subject : contextOf(referrer) + subject

/**
 * `subject` is that of the schema. Errors: SchemaRegistryError,
 * InvalidSchemaError.
 */
export async function sourceOf(
  registry: RegistryClient,
  {
    schema,
    references = [],
  }: Pick<NewSchema, "schema"> & { readonly references?: readonly ReferenceChoice[] | undefined },
  subject = "",
): Promise<SchemaSource> {
  const referenced = new Map<string, string>()
  const versions = new Map<string, number>()
  const visit = async (list: readonly ReferenceChoice[], referrer: string): Promise<void> => {
    for (const { name, subject: given, version } of list) {
      if (versions.has(name)) continue
      if (versions.size === referencesMax) throw new InvalidSchemaError(`it has more than ${referencesMax} references`)
      const target = inContextOf(referrer, given)
      // Records of a deleted schema remain readable.
      const found = await registry.version(target, version, { deleted: version !== undefined && version > 0 })
      versions.set(name, found.version)
      await visit(found.references, target)
      referenced.set(name, found.schema)
    }
  }
  await visit(references, subject)
  const fixed = references.map(({ name, subject, version = -1 }) => ({
    name,
    subject,
    version: version > 0 ? version : versions.get(name)!,
  }))
  return { text: schema, references: fixed, referenced }
}
