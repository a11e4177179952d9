/** Reads and changes the property `confluent:tags`, which Avro and JSON Schema share. */
import type { Entity } from "./format.js"
import { type JsonObject, printJsonValue } from "./json-value.js"

const property = "confluent:tags"

export const tagsProperty = (owner: JsonObject): Pick<Entity, "tags" | "setTags"> => ({
  tags() {
    const tags = owner.get(property)
    return Array.isArray(tags) ? tags.map((tag) => (typeof tag === "string" ? tag : printJsonValue(tag))) : []
  },
  setTags(tags) {
    if (tags.length > 0) owner.set(property, tags)
    else owner.delete(property)
  },
})
