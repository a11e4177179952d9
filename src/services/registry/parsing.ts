/** Resolves the references of schemas and parses their texts. Keeps the results for stored versions. */
import type { TypedSchema } from "../../core/schema/compatibility.js"
import { InvalidSchemaError, type SchemaReference, type SchemaSource } from "../../core/schema/format.js"
import { formats } from "../../core/schema/formats.js"
import type { Content } from "./content.js"
import { errors } from "./errors.js"
import type { RegistryState, Version } from "./state.js"
import { besideSubject } from "./subjects.js"

/** Characters of a text and of all texts that it references, directly or not. */
export const sourceLengthMax = 8 << 20
/** Characters of the sources whose parsed schemas are kept. A parsed schema needs about 20 bytes for each. */
const cachedLengthMax = 4 << 20

/** A short text costs as much time as this number of further characters. */
const textOverheadLength = 200

export const lengthOf = ({ text, referenced }: SchemaSource): number =>
  [text, ...referenced.values()].reduce((sum, each) => sum + each.length + textOverheadLength, 0)

export interface SizedSchema extends TypedSchema {
  /** See `lengthOf`. */
  readonly length: number
}

/**
 * Replaces the version `latest` in the references. `isNew`: they must not name soft-deleted versions. Errors:
 * InvalidSchemaError.
 */
export function sourceOf(state: RegistryState, subject: string, content: Content, isNew: boolean): SchemaSource {
  const find = (parent: string, { subject, version }: SchemaReference, withDeleted: boolean): Version => {
    const target = besideSubject(parent, subject)
    const found = state.version(target, version, withDeleted)
    if (found !== undefined) return found
    throw new InvalidSchemaError(`No schema reference found for subject "${target}" and version ${version}`)
  }
  const references = content.references.map((each) => ({ ...each, version: find(subject, each, !isNew).version }))
  const referenced = new Map<string, string>()
  const seen = new Set<string>()
  // Depth first without recursion, because a chain of references has no limit.
  const path = [{ name: "", subject, text: content.schema, left: references.toReversed() }]
  for (let top = path.at(-1); top !== undefined; top = path.at(-1)) {
    const next = top.left.pop()
    if (next === undefined) {
      path.pop()
      if (path.length > 0) referenced.set(top.name, top.text)
    } else if (!seen.has(next.name)) {
      seen.add(next.name)
      const found = find(top.subject, next, true)
      path.push({ name: next.name, subject: found.subject, text: found.schema, left: found.references.toReversed() })
    }
  }
  const source = { text: content.schema, references, referenced }
  if (lengthOf(source) <= sourceLengthMax) return source
  throw new InvalidSchemaError(`the schema and its references have more than ${sourceLengthMax} characters`)
}

/** Turns an InvalidSchemaError of `work` into the error of the registry. */
export function asSchemaOf<T>({ schemaType }: Pick<Content, "schemaType">, work: () => T): T {
  try {
    return work()
  } catch (error) {
    if (!(error instanceof InvalidSchemaError)) throw error
    throw errors.invalidSchema(`Invalid schema of type ${schemaType}, details: ${error.message}`)
  }
}

interface Cache {
  readonly removals: number
  readonly schemas: Map<Version, SizedSchema>
  length: number
}

const caches = new WeakMap<RegistryState, Cache>()

/** Errors: RegistryError if another registry has stored a text that is not a schema. */
export function parsedVersion(state: RegistryState, version: Version): SizedSchema {
  let cache = caches.get(state)
  if (cache?.removals !== state.removals)
    caches.set(state, (cache = { removals: state.removals, schemas: new Map(), length: 0 }))
  const known = cache.schemas.get(version)
  if (known !== undefined) return known
  const type = version.schemaType
  const source = asSchemaOf(version, () => sourceOf(state, version.subject, version, false))
  const length = lengthOf(source)
  const schema = { type, length, parsed: asSchemaOf(version, () => formats[type].parse(source, false)) }
  for (const [oldest, each] of cache.schemas) {
    if (cache.length + length <= cachedLengthMax) break
    cache.schemas.delete(oldest)
    cache.length -= each.length
  }
  cache.schemas.set(version, schema)
  cache.length += length
  return schema
}
