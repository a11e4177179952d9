/** Parses a `.proto` text in proto2 or proto3 syntax. `validate.ts` checks names, numbers and types. */
import { checkDepth, parseOption, parseOptionList } from "./option-parser.js"
import {
  type Container,
  type Enum,
  emptyFile,
  emptyMessage,
  type Field,
  fieldNumberMax,
  type Message,
  type Method,
  type MethodSide,
  type Oneof,
  type Option,
  optionText,
  type ProtoFile,
  type Range,
  type Reserved,
  type Service,
} from "./proto-file.js"
import { Scanner } from "./scanner.js"

const fileFor = (text: string, path?: string): ProtoFile => emptyFile({ path, text: text.replaceAll("\r\n", "\n") })

/** `path` names an imported file in errors. Errors: InvalidSchemaError. */
export function parseProto(text: string, path?: string): ProtoFile {
  const file = fileFor(text, path)
  new Parser(file).parseFile()
  return file
}

/**
 * Registries take an edition only as a descriptor, and store it as proto2 with its features as options. This returns
 * that form for a text. Errors: InvalidSchemaError.
 */
export function parseProtoOrEdition(text: string): { readonly file: ProtoFile; readonly isEdition: boolean } {
  const file = fileFor(text)
  const parser = new Parser(file)
  parser.parseEdition()
  parser.parseFile()
  return { file, isEdition: parser.isEdition }
}

class Parser extends Scanner {
  isEdition = false

  constructor(private readonly file: ProtoFile) {
    super(file.origin)
  }

  parseEdition(): void {
    this.isEdition = this.skipWord("edition")
    if (!this.isEdition) return
    this.expect("=")
    const at = this.position()
    if (this.ended(this.string()) !== "2023") this.fail("only the edition 2023 is supported", at)
    const delimited = this.file.origin.text.search(/message_encoding\s*[=:]\s*DELIMITED/)
    if (delimited >= 0) this.fail("the encoding DELIMITED is not supported", delimited)
  }

  parseFile(): void {
    const { file } = this
    if (this.skipWord("syntax")) {
      this.expect("=")
      const at = this.position()
      const syntax = this.string()
      file.syntax = syntax === "proto2" || syntax === "proto3" ? syntax : this.fail("expected proto2 or proto3", at)
      this.expect(";")
    }
    while (this.peek() !== undefined) {
      if (this.skip(";")) continue
      const at = this.position()
      const word = this.word("a declaration")
      if (word === "package") file.package = this.ended(this.word())
      else if (word === "import") this.import()
      else if (word === "service") file.services.push(this.service(at))
      else if (word === "syntax") this.fail("syntax must be the first statement", at)
      else if (word === "edition") this.fail("editions are not supported; use proto2 or proto3", at)
      else if (!this.member(file, word, at, 0)) this.fail("expected a declaration", at)
    }
  }

  private ended<T>(statement: T): T {
    this.expect(";")
    return statement
  }

  /** Reads statements in braces. `statement` is called after the first word of each one. */
  private block(statement: (word: string, at: number) => void): void {
    this.expect("{")
    while (!this.skip("}")) {
      const at = this.position()
      if (!this.skip(";")) statement(this.word("a declaration or }"), at)
    }
  }

  private option(): Option {
    return this.ended(parseOption(this))
  }

  /** Confluent's registry drops weak imports. */
  private import(): void {
    if (this.skipWord("weak")) this.string()
    else if (this.skipWord("public")) this.file.publicImports.push(this.string())
    else this.file.imports.push(this.string())
    this.expect(";")
  }

  /** False: `word` begins none of the statements that files and messages share. */
  private member(container: Container, word: string, at: number, depth: number): boolean {
    if (word === "option") container.options.push(this.option())
    else if (word === "message") container.messages.push(this.message(at, depth + 1))
    else if (word === "enum") container.enums.push(this.enum(at))
    else if (word === "extend") container.extends.push(this.extend(at))
    else return false
    return true
  }

  private message(start: number, depth: number): Message {
    checkDepth(this, depth)
    const message = emptyMessage(this.word(), start)
    this.block((word, at) => {
      if (word === "reserved") message.reserved.push(this.reserved())
      else if (word === "oneof") message.oneofs.push(this.oneof(at))
      else if (word === "extensions") {
        const ranges = this.separated(() => this.range())
        message.extensionRanges.push(this.ended({ ranges, options: parseOptionList(this) }))
      } else if (!this.member(message, word, at, depth)) message.fields.push(this.labelledField(word, at, true))
    })
    return message
  }

  private oneof(start: number): Oneof {
    const oneof: Oneof = { name: this.word(), at: start, options: [], fields: [] }
    this.block((word, at) => {
      if (word === "option") oneof.options.push(this.option())
      else oneof.fields.push(this.field(undefined, word, at, true))
    })
    return oneof
  }

  private extend(at: number): Oneof {
    return { name: this.word(), at, options: [], fields: this.plainFields() }
  }

  private plainFields(): Field[] {
    const fields: Field[] = []
    this.block((word, at) => fields.push(this.labelledField(word, at, false)))
    return fields
  }

  private labelledField(word: string, at: number, allowsGroup: boolean): Field {
    const isProto3 = this.file.syntax === "proto3"
    if (word === "required" && isProto3) this.fail("proto3 has no required fields", at)
    if (word === "optional" || word === "required" || word === "repeated")
      return this.field(word, this.word("a type"), at, allowsGroup)
    if (this.isEdition && word !== "map") return this.field("optional", word, at, false)
    if (!isProto3 && word !== "map") this.fail("a field in proto2 needs optional, required or repeated", at)
    return this.field(undefined, word, at, allowsGroup)
  }

  private field(label: Field["label"], type: string, at: number, allowsGroup: boolean): Field {
    let keyType: string | undefined
    if (type === "map") {
      if (label !== undefined) this.fail("a map cannot have a label", at)
      this.expect("<")
      keyType = this.word("a type")
      this.expect(",")
      type = this.word("a type")
      this.expect(">")
    }
    const name = this.word()
    this.expect("=")
    const number = this.integer()
    if (type === "group" && keyType === undefined) {
      if (!allowsGroup) this.fail("a group is not supported here", at)
      const group = { ...emptyMessage(name, at), fields: this.plainFields() }
      return { name, at, label, type: name, number, options: [], group }
    }
    const all = this.ended(parseOptionList(this))
    const options = all.filter((each) => each.isCustom || (each.name !== "default" && each.name !== "json_name"))
    const [defaultValue, jsonName] = [optionText(all, "default"), optionText(all, "json_name")]
    return { name, at, label, type, keyType, number, options, defaultValue, jsonName }
  }

  private separated<T>(item: () => T): T[] {
    const items = [item()]
    while (this.skip(",")) items.push(item())
    return items
  }

  private range(): Range {
    const from = this.integer()
    if (!this.skipWord("to")) return { from, to: undefined }
    return { from, to: this.skipWord("max") ? fieldNumberMax : this.integer() }
  }

  private reserved(): Reserved {
    if (this.isEdition && /[a-z_]/i.test(this.peek() ?? "")) return this.ended(this.separated(() => this.word()))
    return this.ended(this.separated(() => (this.isAtString() ? this.string() : this.range())))
  }

  private enum(start: number): Enum {
    const parsed: Enum = { name: this.word(), at: start, reserved: [], options: [], values: [] }
    this.block((name, at) => {
      if (this.skip("="))
        parsed.values.push(this.ended({ name, at, number: this.integer(), options: parseOptionList(this) }))
      else if (name === "option") parsed.options.push(this.option())
      else if (name === "reserved") parsed.reserved.push(this.reserved())
      else this.expect("=")
    })
    return parsed
  }

  private service(start: number): Service {
    const service: Service = { name: this.word(), at: start, options: [], methods: [] }
    this.block((word, at) => {
      if (word === "option") service.options.push(this.option())
      else if (word === "rpc") service.methods.push(this.method(at))
      else this.fail("expected rpc or option", at)
    })
    return service
  }

  private method(start: number): Method {
    const name = this.word()
    const request = this.methodSide()
    if (!this.skipWord("returns")) this.fail("expected returns")
    const method: Method = { name, at: start, request, response: this.methodSide(), options: [] }
    if (this.peek() !== "{") return this.ended(method)
    this.block((word, at) => method.options.push(word === "option" ? this.option() : this.fail("expected option", at)))
    return method
  }

  private methodSide(): MethodSide {
    this.expect("(")
    const side = { isStream: this.skipWord("stream"), type: this.word("a type") }
    this.expect(")")
    return side
  }
}
