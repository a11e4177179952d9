/** Checks the names, numbers and types of a new schema. */
import {
  allFields,
  type Container,
  type Field,
  failAt,
  fieldNumberMax,
  integerOf,
  integerRangeOf,
  isScalar,
  type Message,
  type Named,
  Literal,
  type Option,
  type OptionValue,
} from "./proto-file.js"
import { isMessage, type LinkedSchema, requireType, type Scope } from "./scopes.js"

export const isIdentifier = (name: string): boolean => /^[A-Za-z_]\w*$/.test(name)
export const isKeyType = (type: string): boolean => isScalar(type) && !["double", "float", "bytes"].includes(type)

/** Errors: InvalidSchemaError. */
export function validate({ file, scope: packageScope }: LinkedSchema): void {
  const fail = ({ at }: Named, what: string): never => failAt(file.origin, at, what)

  function checkNames(declarations: readonly Named[]): void {
    const names = new Set<string>()
    for (const each of declarations) {
      if (!isIdentifier(each.name) || each.name === "__proto__") fail(each, `${each.name} is not allowed as a name`)
      if (names.has(each.name)) fail(each, `the name ${each.name} is used twice`)
      names.add(each.name)
    }
  }

  function checkValue(value: OptionValue): void {
    if (Array.isArray(value) || value instanceof Map) value.forEach(checkValue)
    if (!(value instanceof Literal)) return
    const integer = integerOf(value.text) ?? 0n
    if (integer >= 2n ** 64n || integer < -(2n ** 63n))
      failAt(file.origin, value.at, "the integer has more than 64 bits")
  }

  function checkOptions(owners: readonly { readonly options: readonly Option[] }[]): void {
    for (const { options } of owners) for (const { value } of options) checkValue(value)
  }

  function checkMessageName(name: string, place: Named, scope: Scope): void {
    if (!isMessage(requireType(file, scope, name, place.at))) fail(place, `${name} is not a message`)
  }

  function checkField(field: Field, scope: Scope): void {
    const { number, type, keyType, defaultValue } = field
    if (number < 1 || number > fieldNumberMax) fail(field, `a field number must be from 1 to ${fieldNumberMax}`)
    if (keyType !== undefined && !isKeyType(keyType)) fail(field, `${keyType} cannot be the key of a map`)
    if (!isScalar(type)) requireType(file, scope, type, field.at)
    checkOptions([field])
    if (field.group) checkMessage(field.group, scope)
    const range = defaultValue === undefined ? undefined : integerRangeOf(type)
    if (range === undefined) return
    const value = integerOf(defaultValue!.slice(0, integerLengthMax))
    if (value === undefined || value < range[0] || value > range[1]) fail(field, `the default is no ${type}`)
  }

  function checkMessage(message: Message, outer: Scope): void {
    const scope = outer.enter(message.name)
    const fields = allFields(message)
    checkNames(fields)
    checkNames(message.oneofs)
    checkOptions([...message.oneofs, ...message.extensionRanges])
    const numbers = new Set<number>()
    for (const field of fields) {
      checkField(field, scope)
      if (numbers.has(field.number)) fail(field, `the number ${field.number} is used twice`)
      numbers.add(field.number)
    }
    checkMembers(message, scope)
  }

  function checkMembers(container: Container, scope: Scope): void {
    checkNames([...container.messages, ...container.enums])
    checkNames(container.extends.flatMap((extend) => extend.fields))
    checkOptions([container, ...container.enums, ...container.enums.flatMap(({ values }) => values)])
    for (const message of container.messages) checkMessage(message, scope)
    for (const { values } of container.enums) checkNames(values)
    for (const extend of container.extends) {
      checkMessageName(extend.name, extend, scope)
      for (const field of extend.fields) checkField(field, scope)
    }
  }

  checkMembers(file, packageScope)
  checkNames(file.services)
  const methods = file.services.flatMap((service) => service.methods)
  checkOptions([...file.services, ...methods])
  for (const method of methods)
    for (const { type } of [method.request, method.response]) checkMessageName(type, method, packageScope)
}

/** More digits than a number of 64 bits has in any base. */
const integerLengthMax = 64
