/** Finds the records and fields of an Avro text for their inline tags. A path is such as `shop.Order.price`. */
import type { Entity, TaggedText } from "../format.js"
import { type JsonObject, type JsonValue, parseJsonValue, printJsonValue } from "../json-value.js"
import { tagsProperty } from "../tags-property.js"
import { typeDepthMax } from "./model.js"

type JsonRecord = { get(key: "fields"): JsonObject[] } & JsonObject

const isRecord = (type: JsonValue): type is JsonRecord =>
  type instanceof Map && (type.get("type") === "record" || type.get("type") === "error")
const nameOf = (named: JsonObject) => named.get("name") as string

export function avroTags(text: string): TaggedText {
  const root = parseJsonValue(text, { depthMax: typeDepthMax })
  const rootNamespace = isRecord(root) ? root.get("namespace") : undefined
  const entities: Entity[] = []

  function visit(type: JsonValue, outer: JsonValue): void {
    if (Array.isArray(type)) for (const branch of type) visit(branch, outer)
    else if (isRecord(type)) {
      const namespace = type.get("namespace") ?? outer
      const pathsOf = (name: string) => ({
        path: namespace ? `${namespace}.${name}` : name,
        // Confluent searches each record in the namespace of the outermost one.
        aliases: rootNamespace && rootNamespace !== namespace ? [name, `${rootNamespace}.${name}`] : [name],
      })
      entities.push({ type: "sr_record", ...pathsOf(nameOf(type)), ...tagsProperty(type) })
      for (const field of type.get("fields")) {
        entities.push({ type: "sr_field", ...pathsOf(`${nameOf(type)}.${nameOf(field)}`), ...tagsProperty(field) })
        visit(field.get("type")!, namespace)
      }
    } else if (type instanceof Map) visit(type.get("items") ?? type.get("values") ?? null, outer)
  }

  visit(root, "")
  return {
    entities,
    topLevelFields: isRecord(root) ? root.get("fields").map(nameOf) : [],
    print: () => printJsonValue(root),
  }
}
