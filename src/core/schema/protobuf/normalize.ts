/** Sorts a syntax tree and gives it full type names, so that texts with the same meaning become equal. */
import { normalizeOptions, textOrder } from "./normalize-options.js"
import { fieldOptions } from "./printer.js"
import {
  type Container,
  type Enum,
  type Extend,
  type Field,
  isScalar,
  type Message,
  type Method,
  type ProtoFile,
  type Range,
  type Reserved,
} from "./proto-file.js"
import { isMessage, type LinkedSchema, requireType, type Scope, typesOf } from "./scopes.js"

const sortedOnce = (paths: readonly string[]): string[] => [...new Set(paths)].sort()
const shortest = ({ from, to }: Range): Range => ({ from, to: to === from ? undefined : to })

/** One statement for each item. Numbers come before names. */
function normalizeReserved(statements: readonly Reserved[]): Reserved[] {
  const items = statements.flat()
  const ranges = items.filter((item) => typeof item !== "string").sort((a, b) => a.from - b.from)
  return [...ranges.map(shortest), ...items.filter((item) => typeof item === "string").sort()].map((item) => [item])
}

function normalizeEnum(each: Enum, scope: Scope): Enum {
  const values = each.values
    .map((value) => ({ ...value, options: normalizeOptions(value.options, scope) }))
    .sort((a, b) => a.number - b.number || textOrder(a.name, b.name))
  return { ...each, reserved: normalizeReserved(each.reserved), options: normalizeOptions(each.options, scope), values }
}

/** Messages keep their order, because records name them by their position. Errors: InvalidSchemaError. */
export function normalize({ file, scope: packageScope }: LinkedSchema): ProtoFile {
  const fullName = (name: string, scope: Scope, at: number): string =>
    isScalar(name) ? name : `.${requireType(file, scope, name, at).scope.fullName}`

  function normalizeField(field: Field, outer: Scope): Field {
    if (field.group) return { ...field, group: { ...field.group, fields: normalizeFields(field.group.fields, outer) } }
    const { keyType, type, scope } = typesOf(field, outer)
    const { name, at, number } = field
    const label = keyType === undefined ? field.label : undefined
    const options = normalizeOptions(fieldOptions(field), outer)
    return { name, at, number, label, keyType, type: fullName(type, scope, at), options }
  }

  const normalizeFields = (fields: readonly Field[], scope: Scope): Field[] =>
    fields.map((field) => normalizeField(field, scope)).sort((a, b) => a.number - b.number)

  function normalizeMessage(message: Message, scope: Scope): Message {
    const firstNumber = (fields: readonly Field[]): number => fields.find((field) => !field.group)!.number
    return {
      ...message,
      ...normalizeMembers(message, scope),
      reserved: normalizeReserved(message.reserved),
      fields: normalizeFields(message.fields, scope),
      oneofs: message.oneofs
        .filter((oneof) => oneof.fields.some((field) => !field.group))
        .map((each) => ({
          ...each,
          options: normalizeOptions(each.options, scope),
          fields: normalizeFields(each.fields, scope),
        }))
        .sort((a, b) => firstNumber(a.fields) - firstNumber(b.fields)),
      extensionRanges: message.extensionRanges
        .flatMap((statement) => {
          const options = normalizeOptions(statement.options, scope)
          return statement.ranges.map((range) => ({ ranges: [shortest(range)], options }))
        })
        .sort((a, b) => a.ranges[0]!.from - b.ranges[0]!.from),
    }
  }

  function normalizeMembers(container: Container, scope: Scope): Container {
    const extended = new Map<string, Extend>()
    for (const extend of container.extends)
      for (const field of extend.fields) {
        const name = fullName(extend.name, scope, extend.at)
        if (!extended.has(name)) extended.set(name, { ...extend, name, fields: [] })
        extended.get(name)!.fields.push(field)
      }
    const isMapEntry = ({ name }: Message): boolean => {
      const { type } = scope.enter(name)
      return isMessage(type) && type.mapEntry !== undefined
    }
    return {
      options: normalizeOptions(container.options, scope),
      messages: container.messages
        .filter((message) => !isMapEntry(message))
        .map((message) => normalizeMessage(message, scope.enter(message.name))),
      enums: container.enums.map((each) => normalizeEnum(each, scope.enter(each.name))),
      extends: [...extended.values()].map((extend) => ({ ...extend, fields: normalizeFields(extend.fields, scope) })),
    }
  }

  const normalizeMethod = (method: Method): Method => ({
    ...method,
    request: { ...method.request, type: fullName(method.request.type, packageScope, method.at) },
    response: { ...method.response, type: fullName(method.response.type, packageScope, method.at) },
    options: normalizeOptions(method.options, packageScope),
  })

  return {
    ...file,
    ...normalizeMembers(file, packageScope),
    syntax: file.syntax === "proto3" ? "proto3" : undefined,
    imports: sortedOnce(file.imports),
    publicImports: sortedOnce(file.publicImports),
    services: file.services.map((service) => ({
      ...service,
      options: normalizeOptions(service.options, packageScope),
      methods: service.methods.map(normalizeMethod),
    })),
  }
}
