/** Sorts options, merges those that set parts of one message, and writes their numbers in one form. */
import { allFields, type Field, integerOf, Literal, type Option, type OptionValue } from "./proto-file.js"
import { isMessage, type MessageType, type Scope } from "./scopes.js"

export const textOrder = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0)

/** The value of `(a).b.c = 1` as that of `(a) = { b: { c: 1 } }`. */
export const nestedValue = ({ path, value }: Option): OptionValue =>
  path.reduceRight<OptionValue>((inner, { name }) => new Map([[name, inner]]), value)

function grouped<T>(entries: readonly (readonly [string, T])[]): Map<string, T[]> {
  const groups = new Map<string, T[]>()
  for (const [key, value] of entries) if (!groups.get(key)?.push(value)) groups.set(key, [value])
  return groups
}

export function normalizeOptions(options: readonly Option[], scope: Scope): Option[] {
  if (options.length === 0) return []
  const qualified = options.map((option): [string, Option] => {
    const name = option.isCustom ? scope.findExtension(option.name)?.scope.fullName : undefined
    return name ? [name, { name, isCustom: true, path: [], value: nestedValue(option) }] : [option.name, option]
  })
  return [...grouped(qualified)]
    .sort(([a], [b]) => textOrder(a, b))
    .flatMap(([name, same]) => {
      const field = same.length > 1 && same[0]!.isCustom ? scope.findExtension(`.${name}`)?.field : undefined
      if (field === undefined || field.label === "repeated") return same
      const values = same.map((option) => option.value)
      return { ...same[0]!, value: values.every(isMembers) ? mergeMembers(field, values, scope) : values.at(-1)! }
    })
    .map((option) => ({ ...option, value: normalizeValue(option.value, scope, true) }))
}

type Members = Map<string, OptionValue>
const isMembers = (value: OptionValue): value is Members => value instanceof Map

const fieldsByName = new WeakMap<MessageType, ReadonlyMap<string, Field>>()

/** Like Confluent, this searches the type of `field` where the option is used, and not where it is declared. */
function mergeMembers(field: Field, values: readonly Members[], scope: Scope): Members {
  const type = scope.findType(field.type)
  if (isMessage(type) && !fieldsByName.has(type))
    fieldsByName.set(type, new Map(allFields(type.message).map((each) => [each.name, each])))
  const merge = (member: Field | undefined, all: OptionValue[]): OptionValue => {
    if (all.length === 1) return all[0]!
    if (member === undefined || member.label === "repeated" || member.keyType !== undefined)
      return [...new Map(all.flat().map((value) => [identityOf(value), value])).values()]
    return all.every(isMembers) && isMessage(scope.findType(member.type))
      ? mergeMembers(member, all, scope)
      : all.at(-1)!
  }
  const fields = isMessage(type) ? fieldsByName.get(type) : undefined
  const members = [...grouped(values.flatMap((value) => [...value]))]
  return new Map(members.map(([name, all]) => [name, merge(fields?.get(name), all)]))
}

const identityOf = (value: OptionValue): string =>
  JSON.stringify(value, (_, each) =>
    each instanceof Map ? { members: [...each] } : each instanceof Literal ? { text: each.text } : each,
  )

function normalizeValue(value: OptionValue, scope: Scope, isOutermost = false): OptionValue {
  if (typeof value === "string") return value
  if (value instanceof Literal) return new Literal(normalizeNumber(value.text))
  if (Array.isArray(value)) {
    const items = value.map((each) => normalizeValue(each, scope))
    return items.length === 1 && !isOutermost ? items[0]! : items
  }
  const members = [...value]
    .filter(([, each]) => !Array.isArray(each) || each.length > 0)
    .map(([name, each]): [string, OptionValue] => {
      const extension = name.startsWith("[") ? scope.findExtension(name.slice(1, -1)) : undefined
      return [extension ? `[${extension.scope.fullName}]` : name, normalizeValue(each, scope)]
    })
  return new Map(members.sort(([a], [b]) => textOrder(a, b)))
}

let decimalFormat: Intl.NumberFormat | undefined

/** As Java's DecimalFormat writes it: no exponent and at most three decimals. A short number is read as a float. */
function normalizeNumber(text: string): string {
  const integer = integerOf(text)
  if (integer !== undefined) return String(integer)
  const value = /^-?\d+[.eEfF]|^-\./.test(text) ? Number(text.replace(/[fF]$/, "")) : Number.NaN
  // Without its exponent, a larger number would be an integer that `validate` refuses.
  if (!(Math.abs(value) < 2 ** 63)) return text
  const float = Math.fround(value)
  const isFloat = [6, 7, 8].some((digits) => Number(float.toPrecision(digits)) === value)
  const settings = { useGrouping: false, maximumFractionDigits: 3, roundingMode: "halfEven" } as const
  decimalFormat ??= new Intl.NumberFormat("en-US", settings)
  return decimalFormat.format(isFloat ? float : value)
}
