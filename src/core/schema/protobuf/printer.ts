/** Prints a syntax tree in the layout of Confluent's registry. The hash of a schema depends on every space. */
import { InvalidSchemaError } from "../format.js"
import {
  type Container,
  type Enum,
  type Extend,
  type Field,
  fieldNumberMax,
  Literal,
  type Message,
  type Method,
  type MethodSide,
  type Oneof,
  type Option,
  type OptionName,
  type OptionValue,
  type ProtoFile,
  plainOption,
  type Reserved,
} from "./proto-file.js"
import { escapes } from "./scanner.js"

/** Indentation and full names can make a text several hundred times as long. */
export const printedLengthMax = 16 * 1024 * 1024

const escapeLetters = new Map([...escapes].map(([letter, character]) => [character, letter]))
const escaped = new RegExp(`[${[...escapeLetters.keys()].join("")}\\\\'"]`, "g")
const quoted = (text: string): string => `"${text.replace(escaped, (each) => `\\${escapeLetters.get(each) ?? each}`)}"`

const nameText = ({ name, isCustom }: OptionName): string => (isCustom ? `(${name})` : name)
const sideText = ({ type, isStream }: MethodSide): string => `(${isStream ? "stream " : ""}${type})`
const rangesText = (items: Reserved): string =>
  items
    .map((item) => {
      if (typeof item === "string") return quoted(item)
      return item.to === undefined ? item.from : `${item.from} to ${item.to < fieldNumberMax ? item.to : "max"}`
    })
    .join(", ")

/**
 * The options of a field with `default` and `json_name`. Confluent writes a default of bytes without quotes; it gets
 * them here if it could not be parsed otherwise.
 */
export function fieldOptions({ options, type, defaultValue, jsonName }: Field): Option[] {
  const all = [...options]
  if (defaultValue !== undefined) {
    const isLiteral = type !== "string" && /^[\w.-]{1,1000}(?:(?<=\d[eE])\+\d{1,9})?$/.test(defaultValue)
    all.push(plainOption("default", isLiteral ? new Literal(defaultValue) : defaultValue))
  }
  if (jsonName !== undefined) all.push(plainOption("json_name", jsonName))
  return all
}

/** `omitsExtensions` also omits custom options, except those of Confluent. Errors: InvalidSchemaError. */
export function printProto(file: ProtoFile, omitsExtensions = false): string {
  return new Printer(omitsExtensions).file(file)
}

/** Each item writes one statement, without the line break before it. */
type Section = readonly (() => void)[]
const section = <T>(items: readonly T[], print: (item: T) => void): Section => items.map((item) => () => print(item))

class Printer {
  private text = ""
  private indent = ""

  constructor(private readonly omitsExtensions: boolean) {}

  file(file: ProtoFile): string {
    if (file.syntax !== undefined) this.put(`syntax = "${file.syntax}";\n`)
    if (file.package !== "") this.put(`package ${file.package};\n`)
    const imports = [
      ...section(file.imports, (path) => this.put(`import ${quoted(path)};`)),
      ...section(file.publicImports, (path) => this.put(`import public ${quoted(path)};`)),
    ]
    const services = section(file.services, ({ name, options, methods }) =>
      this.block(`service ${name}`, [this.options(options), section(methods, (method) => this.method(method))]),
    )
    for (const statements of [imports, this.options(file.options), this.types(file), this.extends(file), services]) {
      this.lines(statements)
      if (statements.length > 0) this.put("\n")
    }
    return this.text
  }

  private put(text: string): void {
    this.text += text
    if (this.text.length > printedLengthMax)
      throw new InvalidSchemaError(`invalid Protobuf: the printed text has more than ${printedLengthMax} characters`)
  }

  private lines(statements: Section, separator = ""): void {
    statements.forEach((print, index) => {
      this.put(`${index > 0 ? separator : ""}\n${this.indent}`)
      print()
    })
  }

  /** Ends on a new line with the outer indentation, which Confluent also writes on blank lines. */
  private indented(statements: Section, separator = ""): void {
    const outer = this.indent
    this.indent += "  "
    this.lines(statements, separator)
    this.indent = outer
    this.put(`\n${outer}`)
  }

  private block(head: string, sections: readonly Section[]): void {
    this.put(`${head} {`)
    for (const statements of sections) if (statements.length > 0) this.indented(statements)
    this.put("}")
  }

  private types({ messages, enums }: Container): Section {
    return [...section(messages, (each) => this.message(each)), ...section(enums, (each) => this.enum(each))]
  }

  private extends(container: Container): Section {
    const print = ({ name, fields }: Extend): void => this.block(`extend ${name}`, [this.fields(fields)])
    return this.omitsExtensions ? [] : section(container.extends, print)
  }

  private reserved(statements: readonly Reserved[]): Section {
    return section(statements, (items) => this.put(`reserved ${rangesText(items)};`))
  }

  private message(message: Message): void {
    const oneof = ({ name, options, fields }: Oneof): void =>
      this.block(`oneof ${name}`, [this.options(options), this.fields(fields), this.groups(fields)])
    this.block(`message ${message.name}`, [
      this.reserved(message.reserved),
      this.options(message.options),
      this.fields(message.fields),
      section(message.oneofs, oneof),
      this.groups(message.fields),
      section(this.omitsExtensions ? [] : message.extensionRanges, ({ ranges, options }) =>
        this.statement(`extensions ${rangesText(ranges)}`, options),
      ),
      this.extends(message),
      this.types(message),
    ])
  }

  private enum({ name, reserved, options, values }: Enum): void {
    const constants = section(values, (value) => this.statement(`${value.name} = ${value.number}`, value.options))
    this.block(`enum ${name}`, [[...this.reserved(reserved), ...this.options(options), ...constants]])
  }

  private method({ name, request, response, options }: Method): void {
    const head = `rpc ${name} ${sideText(request)} returns ${sideText(response)}`
    if (this.kept(options).length > 0) this.block(head, [this.options(options)])
    else this.put(head)
    this.put(";")
  }

  private fields(fields: readonly Field[]): Section {
    const print = (field: Field): void => {
      const type = field.keyType === undefined ? field.type : `map<${field.keyType}, ${field.type}>`
      this.statement(fieldHead(field, type), fieldOptions(field))
    }
    return section(
      fields.filter((field) => !field.group),
      print,
    )
  }

  private groups(fields: readonly Field[]): Section {
    const print = (field: Field): void => this.block(fieldHead(field, "group"), [this.fields(field.group!.fields)])
    return section(
      fields.filter((field) => field.group),
      print,
    )
  }

  private kept(options: readonly Option[]): readonly Option[] {
    return this.omitsExtensions
      ? options.filter((each) => !each.isCustom || each.name.startsWith("confluent."))
      : options
  }

  private options(options: readonly Option[]): Section {
    return section(this.kept(options), (option) => {
      this.put("option ")
      this.option(option)
      this.put(";")
    })
  }

  private statement(head: string, options: readonly Option[]): void {
    const items = section(this.kept(options), (option) => this.option(option))
    this.put(items.length > 0 ? `${head} ` : head)
    if (items.length > 0) this.brackets(items, true)
    this.put(";")
  }

  private brackets(items: Section, keepsOneOnLine: boolean): void {
    this.put("[")
    if (keepsOneOnLine && items.length === 1) items[0]!()
    else this.indented(items, ",")
    this.put("]")
  }

  private option(option: Option): void {
    this.put(`${[option, ...option.path].map(nameText).join(".")} = `)
    this.value(option.value, true)
  }

  private value(value: OptionValue, isOutermost = false): void {
    if (typeof value === "string") this.put(quoted(value))
    else if (value instanceof Literal) this.put(value.text)
    else if (Array.isArray(value))
      this.brackets(
        section(value, (each) => this.value(each)),
        isOutermost,
      )
    else {
      const members = section([...value], ([name, each]) => {
        this.put(`${name}: `)
        this.value(each)
      })
      this.put("{")
      this.indented(members, ",")
      this.put("}")
    }
  }
}

const fieldHead = ({ label, name, number }: Field, type: string): string =>
  `${label === undefined ? "" : `${label} `}${type} ${name} = ${number}`
