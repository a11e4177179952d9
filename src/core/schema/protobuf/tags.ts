/** Finds the messages and fields of a Protobuf text for their tags. A path has no package: `Order.Line.price`. */
import type { Entity, EntityType, TaggedText } from "../format.js"
import { nestedValue } from "./normalize-options.js"
import { parseProto } from "./parser.js"
import { printProto } from "./printer.js"
import { type Container, type Field, type Option, type OptionValue, textOf } from "./proto-file.js"

const metaOptions = { sr_record: "confluent.message_meta", sr_field: "confluent.field_meta" } as const

/** Several options can each set a part of one message. This lists the values of each member. */
function membersOf(options: readonly Option[]): Map<string, OptionValue[]> {
  const members = new Map<string, OptionValue[]>()
  for (const value of options.map(nestedValue))
    for (const [name, each] of value instanceof Map ? value : [])
      if (!members.get(name)?.push(each)) members.set(name, [each])
  return members
}

function entityOf(type: EntityType, owner: Pick<Field, "options">, path: string, ...aliases: string[]): Entity {
  const name = metaOptions[type]
  const isMeta = (option: Option): boolean => option.name === name || option.name === `.${name}`
  const members = () => membersOf(owner.options.filter(isMeta))
  const tags = () => (members().get("tags") ?? []).flat().flatMap((tag) => textOf(tag) ?? [])
  function setTags(tags: string[]): void {
    const value = new Map([...members()].map(([key, all]) => [key, all.length === 1 ? all[0]! : all.flat()]))
    if (tags.length > 0) value.set("tags", tags)
    else value.delete("tags")
    const meta = value.size > 0 ? [{ name, isCustom: true, path: [], value }] : []
    Object.assign(owner, { options: [...owner.options.filter((option) => !isMeta(option)), ...meta] })
  }
  return { type, path, aliases, tags, setTags }
}

export function protobufTags(text: string): TaggedText {
  const file = parseProto(text)
  const entities: Entity[] = []

  function visit({ messages }: Container, scope: string): void {
    for (const message of messages) {
      const path = scope + message.name
      entities.push(entityOf("sr_record", message, path))
      for (const { name, fields } of message.oneofs)
        for (const field of fields)
          entities.push(entityOf("sr_field", field, `${path}.${field.name}`, `${path}.${name}.${field.name}`))
      for (const field of message.fields) entities.push(entityOf("sr_field", field, `${path}.${field.name}`))
      visit(message, `${path}.`)
    }
  }

  function missing(type: EntityType, path: string): string {
    const names = path.split(".")
    let container: Container | undefined = file
    // The name before that of a field can be a oneof.
    for (const name of type === "sr_field" ? names.slice(0, -2) : names) {
      container = container.messages.find((message) => message.name === name)
      if (container === undefined) return `No matching Message with name '${name}' found in the schema`
    }
    return `No matching Field with name '${names.at(-1)}' found in the schema`
  }

  visit(file, "")
  const topLevelFields = file.messages.flatMap(({ fields }) => fields.map(({ name }) => name))
  return { entities, topLevelFields, missing, print: () => printProto(file) }
}
