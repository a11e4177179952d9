/** Defines the syntax tree of a `.proto` file. It keeps the order, the options and the literals of the text. */
import { InvalidSchemaError } from "../format.js"

export const fieldNumberMax = 2 ** 29 - 1
export const enumNumberMax = 2 ** 31 - 1

/** A value without quotes: a number, `true`, `false` or the name of an enum value. */
export class Literal {
  constructor(
    readonly text: string,
    /** The offset in the text. */
    readonly at = 0,
  ) {}
}

export type OptionValue = string | Literal | OptionValue[] | Map<string, OptionValue>

export interface OptionName {
  readonly name: string
  /** It is written in parentheses. */
  readonly isCustom: boolean
}

export interface Option extends OptionName {
  /** The `b` and `c` of `(a).b.c = 1`. */
  readonly path: readonly OptionName[]
  readonly value: OptionValue
}

export interface Named {
  readonly name: string
  /** The offset in the text. */
  readonly at: number
}

export interface Field extends Named {
  readonly label: "optional" | "required" | "repeated" | undefined
  /** As it was written. For a map: the type of the values. */
  readonly type: string
  readonly keyType?: string | undefined
  readonly number: number
  readonly options: readonly Option[]
  readonly defaultValue?: string | undefined
  readonly jsonName?: string | undefined
  /** The body of a group. It has only fields. */
  readonly group?: Message
}

/** Both ends are included. Without `to`, it is one number. */
export interface Range {
  readonly from: number
  readonly to: number | undefined
}

/** The numbers and names of one `reserved` statement. */
export type Reserved = readonly (Range | string)[]

export interface ExtensionRanges {
  readonly ranges: readonly Range[]
  readonly options: readonly Option[]
}

/** Also an `extend` block, whose name is that of the extended message. */
export interface Oneof extends Named {
  readonly options: Option[]
  readonly fields: Field[]
}
export type Extend = Oneof

export interface EnumValue extends Named {
  readonly number: number
  readonly options: readonly Option[]
}

export interface Enum extends Named {
  readonly reserved: Reserved[]
  readonly options: Option[]
  readonly values: EnumValue[]
}

/** What both a file and a message contain. */
export interface Container {
  readonly options: Option[]
  readonly messages: Message[]
  readonly enums: Enum[]
  readonly extends: Extend[]
}

export interface Message extends Named, Container {
  readonly reserved: Reserved[]
  /** Those outside of oneofs. */
  readonly fields: Field[]
  readonly oneofs: Oneof[]
  readonly extensionRanges: ExtensionRanges[]
}

export interface MethodSide {
  readonly type: string
  readonly isStream: boolean
}

export interface Method extends Named {
  readonly request: MethodSide
  readonly response: MethodSide
  readonly options: Option[]
}

export interface Service extends Named {
  readonly options: Option[]
  readonly methods: Method[]
}

export interface Origin {
  /** The import path. Undefined: the schema itself. */
  readonly path: string | undefined
  readonly text: string
}

export interface ProtoFile extends Container {
  readonly origin: Origin
  syntax: "proto2" | "proto3" | undefined
  /** Empty: none. */
  package: string
  readonly imports: string[]
  readonly publicImports: string[]
  readonly services: Service[]
}

const scalars = [
  ...["double", "float", "bool", "string", "bytes", "int32", "int64", "uint32", "uint64", "sint32", "sint64"],
  ...["fixed32", "fixed64", "sfixed32", "sfixed64"],
] as const
export type Scalar = (typeof scalars)[number]
const scalarNames: ReadonlySet<string> = new Set(scalars)
export const isScalar = (type: string): type is Scalar => scalarNames.has(type)

/** The smallest and the largest value. Undefined: the type is no integer. */
export function integerRangeOf(type: string): readonly [bigint, bigint] | undefined {
  const [, kind, bits] = /^(s?int|uint|s?fixed)(32|64)$/.exec(type) ?? []
  if (bits === undefined) return undefined
  const count = 1n << BigInt(bits)
  return kind === "uint" || kind === "fixed" ? [0n, count - 1n] : [-count / 2n, count / 2n - 1n]
}

/** The value of a decimal, octal or hexadecimal literal. */
export function integerOf(text: string): bigint | undefined {
  const [, sign, digits] = /^(-?)(0[xX][\da-fA-F]+|0[0-7]*|[1-9]\d*)$/.exec(text) ?? []
  if (digits === undefined) return undefined
  return BigInt(digits.replace(/^0(?=\d)/, "0o")) * (sign ? -1n : 1n)
}

export const emptyMessage = (name: string, at: number): Message => ({
  name,
  at,
  options: [],
  messages: [],
  enums: [],
  extends: [],
  reserved: [],
  fields: [],
  oneofs: [],
  extensionRanges: [],
})

export const emptyFile = (origin: Origin): ProtoFile => ({
  origin,
  syntax: undefined,
  package: "",
  imports: [],
  publicImports: [],
  options: [],
  messages: [],
  enums: [],
  extends: [],
  services: [],
})

export const plainOption = (name: string, value: OptionValue): Option => ({ name, isCustom: false, path: [], value })

/** The text of a string or a literal. */
export const textOf = (value: OptionValue | undefined): string | undefined =>
  value instanceof Literal ? value.text : typeof value === "string" ? value : undefined

export const optionText = (options: readonly Option[], name: string): string | undefined =>
  textOf(options.findLast((option) => option.name === name && !option.isCustom)?.value)

/** Includes the members of oneofs. */
export const allFields = (message: Message): Field[] => [
  ...message.fields,
  ...message.oneofs.flatMap((oneof) => oneof.fields),
]

export function failAt({ path, text }: Origin, at: number, what: string): never {
  let line = 1
  let lineStart = 0
  for (let end = text.indexOf("\n"); end >= 0 && end < at; end = text.indexOf("\n", lineStart)) {
    line++
    lineStart = end + 1
  }
  const file = path === undefined ? "" : ` in ${path}`
  throw new InvalidSchemaError(`invalid Protobuf${file} at line ${line}, column ${at - lineStart + 1}: ${what}`)
}
