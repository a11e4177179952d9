/** Lists and changes the tags in the text of a schema. */
import * as v from "valibot"
import { avroTags } from "../../core/schema/avro/tags.js"
import { type Entity, entityTypes, InvalidSchemaError, type TaggedText } from "../../core/schema/format.js"
import { jsonTags } from "../../core/schema/json/tags.js"
import { protobufTags } from "../../core/schema/protobuf/tags.js"
import type { TypedSchema } from "../../core/schema/compatibility.js"
import { errors } from "./errors.js"
import { asSchemaOf } from "./parsing.js"

/** Characters of all paths in one schema. Each path repeats the outer names, so the text does not limit them. */
const pathsLengthMax = 8 << 20

const schemaTags = v.object({
  schemaEntity: v.object({ entityPath: v.string(), entityType: v.picklist(entityTypes) }),
  tags: v.array(v.string()),
})
export type SchemaTags = v.InferOutput<typeof schemaTags>
export const schemaTagsList: v.GenericSchema<unknown, SchemaTags[]> = v.nullish(v.array(schemaTags), [])

const readers = { AVRO: avroTags, JSON: jsonTags, PROTOBUF: protobufTags }

/** `isResolved`: an Avro text includes the types of its references. Errors: RegistryError. */
export function taggedTextOf({ type, parsed }: TypedSchema, isResolved: boolean): TaggedText {
  return asSchemaOf({ schemaType: type }, () => {
    const text = readers[type]((isResolved && parsed.formatted("resolved")) || parsed.canonical)
    const paths = text.entities.flatMap(({ path, aliases }) => [path, ...aliases])
    if (paths.reduce((sum, path) => sum + path.length, 0) <= pathsLengthMax) return text
    throw new InvalidSchemaError(`the paths of its records and fields have more than ${pathsLengthMax} characters`)
  })
}

/** The entities that have tags. Errors: RegistryError. */
export const tagsOf = (schema: TypedSchema, isResolved: boolean): SchemaTags[] =>
  taggedTextOf(schema, isResolved)
    .entities.filter(({ isHidden }) => !isHidden)
    .map((each) => ({
      schemaEntity: { entityPath: each.path, entityType: each.type },
      tags: [...new Set(each.tags())],
    }))
    .filter(({ tags }) => tags.length > 0)

/** The changed text. A tag in both lists is removed. Errors: RegistryError. */
export function withTags(schema: TypedSchema, added: readonly SchemaTags[], removed: readonly SchemaTags[]): string {
  const text = taggedTextOf(schema, false)
  const byPath = new Map<string, Entity>()
  for (const each of text.entities.toReversed()) for (const path of each.aliases) byPath.set(each.type + path, each)
  for (const each of text.entities) byPath.set(each.type + each.path, each)

  // Each entity is changed once, however often the request names it.
  const changes = new Map<Entity, { added: string[][]; removed: string[][] }>()
  for (const [kind, list] of [["added", added] as const, ["removed", removed] as const])
    for (const { schemaEntity, tags } of list) {
      const { entityType: type, entityPath } = schemaEntity
      const path = entityPath.replace(/^\./, "")
      const entity = byPath.get(type + path)
      if (entity === undefined)
        throw errors.invalidSchema(text.missing?.(type, path) ?? `No matching path '${entityPath}' found in the schema`)
      if (!changes.has(entity)) changes.set(entity, { added: [], removed: [] })
      changes.get(entity)![kind].push(tags)
    }
  for (const [entity, change] of changes) {
    const tags = new Set([...entity.tags(), ...change.added.flat()])
    for (const tag of change.removed.flat()) tags.delete(tag)
    entity.setTags([...tags])
  }
  return asSchemaOf({ schemaType: schema.type }, text.print)
}
