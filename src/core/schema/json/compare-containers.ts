/**
 * Compares two object schemas or two array schemas. For a member that it does not list, a schema is open (any value),
 * closed (no value) or partially open (values of some schema).
 */
import type { ArrayNode, Container, ObjectNode, SchemaNode } from "./model.js"
import { type Pair, type Steps, stepsPerLookup } from "./pair.js"

type Unlisted = "open" | "closed" | SchemaNode

function unlisted({ additional, unevaluated }: Container): Unlisted {
  if (additional !== true) return additional || "closed"
  if (unevaluated === undefined || unevaluated.kind === "any") return "open"
  return unevaluated.kind === "never" ? "closed" : unevaluated
}

function unlistedProperty(pair: Pair, node: ObjectNode, name: string): Unlisted {
  for (const [source, schema] of node.patternProperties) if (pair.work.matches(source, name)) return schema
  const rest = unlisted(node)
  // For Confluent, an object with patterns is not open.
  return rest === "open" && node.patternProperties.size > 0 ? "closed" : rest
}

export function* compareObjects(pair: Pair, writer: ObjectNode, reader: ObjectNode): Steps {
  const names = writer.properties.size + reader.properties.size
  pair.work.spend((names + reader.dependentRequired.size + reader.dependentSchemas.size) * stepsPerLookup)
  for (const [name, written] of writer.properties) {
    const path = `/properties/${name}`
    const read = reader.properties.get(name)
    if (read === undefined) {
      yield* compareRemoved(pair, "PROPERTY", path, written, unlistedProperty(pair, reader, name))
      continue
    }
    if (reader.required.has(name) && !writer.required.has(name) && !read.hasDefault)
      pair.refuse("REQUIRED_ATTRIBUTE_ADDED", `/required/${name}`)
    pair.include(path, yield [written, read])
  }
  for (const [name, read] of reader.properties)
    if (!writer.properties.has(name))
      yield* compareAddedProperty(pair, name, unlistedProperty(pair, writer, name), read, reader.required.has(name))

  for (const [name, read] of reader.dependentRequired) {
    const path = `/dependencies/${name}`
    const written = writer.dependentRequired.get(name)
    if (written === undefined) pair.refuse("DEPENDENCY_ARRAY_ADDED", path)
    else if (!pair.contains(written, read))
      pair.refuse(pair.contains(read, written) ? "DEPENDENCY_ARRAY_EXTENDED" : "DEPENDENCY_ARRAY_CHANGED", path)
  }
  for (const [name, read] of reader.dependentSchemas) {
    const path = `/dependencies/${name}`
    const written = writer.dependentSchemas.get(name)
    if (written === undefined) pair.refuse("DEPENDENCY_SCHEMA_ADDED", path)
    else pair.include(path, yield [written, read])
  }
  yield* compareUnlisted(pair, "PROPERTIES", writer, reader)
}

function* compareAddedProperty(
  pair: Pair,
  name: string,
  written: Unlisted,
  read: SchemaNode,
  isRequired: boolean,
): Steps {
  const path = `/properties/${name}`
  if (written === "open") {
    const requiredKind = read.hasDefault ? "REQUIRED_PROPERTY_WITH_DEFAULT" : "REQUIRED_PROPERTY"
    const kind = isRequired ? requiredKind : "OPTIONAL_PROPERTY"
    if (read.kind !== "any") pair.refuse(`${kind}_ADDED_TO_OPEN_CONTENT_MODEL`, path)
    return
  }
  if (written !== "closed" && pair.include(path, yield [written, read]))
    pair.refuse("PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL", path)
  if (isRequired && !read.hasDefault) pair.refuse("REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL", path)
}

export function* compareArrays(pair: Pair, writer: ArrayNode, reader: ArrayNode): Steps {
  if (reader.items !== undefined) {
    if (writer.items === undefined) pair.refuse("SCHEMA_ADDED", "/items")
    else pair.include("/items", yield [writer.items, reader.items])
  }
  pair.work.spend((writer.tuple.length + reader.tuple.length) * stepsPerLookup)
  for (const [index, written] of writer.tuple.entries()) {
    const read = reader.tuple[index]
    if (read === undefined) yield* compareRemoved(pair, "ITEM", `/items/${index}`, written, unlisted(reader))
    else pair.include(`/items/${index}`, yield [written, read])
  }
  const written = unlisted(writer)
  for (let index = writer.tuple.length; index < reader.tuple.length && written !== "closed"; index++) {
    const path = `/items/${index}`
    const read = reader.tuple[index]!
    if (written === "open") {
      if (read.kind !== "any") pair.refuse("ITEM_ADDED_TO_OPEN_CONTENT_MODEL", path)
    } else if (pair.include(path, yield [written, read]))
      pair.refuse("ITEM_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL", path)
  }
  yield* compareUnlisted(pair, "ITEMS", writer, reader)
  if (reader.isUnique && !writer.isUnique) pair.refuse("UNIQUE_ITEMS_ADDED", "/uniqueItems")
}

function* compareRemoved(
  pair: Pair,
  member: "PROPERTY" | "ITEM",
  path: string,
  written: SchemaNode,
  read: Unlisted,
): Steps {
  if (read === "closed") {
    if (written.kind !== "never") pair.refuse(`${member}_REMOVED_FROM_CLOSED_CONTENT_MODEL`, path)
  } else if (read !== "open" && pair.include(path, yield [written, read]))
    pair.refuse(`${member}_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL`, path)
}

function* compareUnlisted(pair: Pair, members: "PROPERTIES" | "ITEMS", writer: Container, reader: Container): Steps {
  const suffix = members === "ITEMS" ? "Items" : "Properties"
  if (writer.additional !== false && reader.additional !== true) {
    const path = `/additional${suffix}`
    if (reader.additional === false) pair.refuse(`ADDITIONAL_${members}_REMOVED`, path)
    else if (writer.additional === true) pair.refuse(`ADDITIONAL_${members}_NARROWED`, path)
    else pair.include(path, yield [writer.additional, reader.additional])
  }
  const written = writer.unevaluated
  const read = reader.unevaluated
  if (read === undefined || written?.kind === "never") return
  const path = `/unevaluated${suffix}`
  if (read.kind === "never") pair.refuse(`UNEVALUATED_${members}_REMOVED`, path)
  else if (written === undefined || (written.kind === "any" && read.kind !== "any"))
    pair.refuse(`UNEVALUATED_${members}_NARROWED`, path)
  else pair.include(path, yield [written, read])
}
