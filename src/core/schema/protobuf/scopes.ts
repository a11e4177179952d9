/** Finds what a name means in a schema, its references and the built-in files. */
import { InvalidSchemaError } from "../format.js"
import { builtInTexts } from "./built-in.js"
import { parseProto } from "./parser.js"
import {
  allFields,
  type Container,
  type Enum,
  type Field,
  failAt,
  isScalar,
  type Message,
  type Named,
  optionText,
  type ProtoFile,
} from "./proto-file.js"

export const fullNameLengthMax = 2048
/** Scopes that all look-ups of one schema may visit. A name can be searched in each enclosing scope. */
export const lookupStepsMax = 10_000_000

interface Declared {
  readonly file: ProtoFile
  /** The scope that it opens. Its name is the full name. */
  readonly scope: Scope
}
export interface MessageType extends Declared {
  readonly message: Message
  /** The two fields, if the message is the entry of a map. Descriptors have maps only in this form. */
  readonly mapEntry: { readonly key: Field; readonly value: Field } | undefined
}
export interface EnumType extends Declared {
  readonly enum: Enum
}
export type NamedType = MessageType | EnumType
export interface Extension extends Declared {
  readonly field: Field
  readonly extendee: string
}

export const isMessage = (type: NamedType | undefined): type is MessageType => type !== undefined && "message" in type

/** A package or a declaration. As in Confluent's registry, it sees all files of the schema, imported or not. */
export class Scope {
  type: NamedType | undefined
  extension: Extension | undefined
  private children: Map<string, Scope> | undefined
  private found: Map<string, Scope | undefined> | undefined

  constructor(
    readonly fullName: string,
    private readonly parent: Scope | undefined,
    /** The scope with the same name in the built-in files. */
    private readonly builtIn: Scope | undefined,
    private readonly lookups: { steps: number },
  ) {}

  /** Creates the scope if it is new. */
  enter(name: string): Scope {
    this.children ??= new Map()
    let child = this.children.get(name)
    if (child === undefined) {
      const fullName = this.parent === undefined ? name : `${this.fullName}.${name}`
      child = new Scope(fullName, this, this.builtIn?.children?.get(name), this.lookups)
      this.children.set(name, child)
    }
    return child
  }

  /** Undefined also for a scalar. */
  findType(name: string): NamedType | undefined {
    return isScalar(name) ? undefined : this.find(name, "type")?.type
  }

  /** For names from records: the result is not kept, and the steps are not counted. */
  findFullType(fullName: string): NamedType | undefined {
    if (this.parent !== undefined) return this.parent.findFullType(fullName)
    const parts = fullName.split(".")
    const typeIn = (root: Scope | undefined): NamedType | undefined =>
      parts.reduce((scope, part) => scope?.children?.get(part), root)?.type
    return typeIn(this) ?? typeIn(this.builtIn)
  }

  findExtension(name: string): Extension | undefined {
    return this.find(name, "extension")?.extension
  }

  private find(name: string, kind: "type" | "extension"): Scope | undefined {
    const key = kind === "type" ? name : `(${name})`
    this.found ??= new Map()
    if (!this.found.has(key)) this.found.set(key, this.search(name, kind))
    return this.found.get(key)
  }

  private search(name: string, kind: "type" | "extension"): Scope | undefined {
    const isFull = name.startsWith(".")
    const parts = name.slice(isFull ? 1 : 0).split(".")
    for (let outer: Scope | undefined = this; outer !== undefined; outer = outer.parent) {
      if (++this.lookups.steps > lookupStepsMax)
        throw new InvalidSchemaError(`invalid Protobuf: finding the types takes more than ${lookupStepsMax} steps`)
      if (isFull && outer.parent !== undefined) continue
      const own = this.descend(outer, parts)
      if (own?.[kind]) return own
      const builtIn = this.descend(outer.builtIn, parts)
      if (builtIn?.[kind]) return builtIn
    }
    return undefined
  }

  private descend(scope: Scope | undefined, parts: readonly string[]): Scope | undefined {
    for (let index = 0; index < parts.length && scope !== undefined; index++, this.lookups.steps++)
      scope = scope.children?.get(parts[index]!)
    return scope
  }
}

export interface LinkedSchema {
  readonly file: ProtoFile
  /** The package of `file`. */
  readonly scope: Scope
  /** By import path, without the built-in files. */
  readonly referenced: ReadonlyMap<string, ProtoFile>
  readonly extensions: readonly Extension[]
}

function declare(file: ProtoFile, root: Scope, extensions: Extension[]): Scope {
  const enter = (outer: Scope, { name, at }: Named): Scope => {
    if (outer.fullName.length + name.length >= fullNameLengthMax)
      failAt(file.origin, at, `the full name has more than ${fullNameLengthMax} characters`)
    return outer.enter(name)
  }
  const declareMessage = (message: Message, outer: Scope): void => {
    const scope = enter(outer, message)
    scope.type = { file, scope, message, mapEntry: mapEntryOf(message) }
    for (const { group } of allFields(message)) if (group) declareMessage(group, scope)
    declareMembers(message, scope)
  }
  const declareMembers = (container: Container, outer: Scope): void => {
    for (const message of container.messages) declareMessage(message, outer)
    for (const each of container.enums) {
      const scope = enter(outer, each)
      scope.type = { file, scope, enum: each }
    }
    for (const { name, fields } of container.extends)
      for (const field of fields) {
        const scope = enter(outer, field)
        extensions.push((scope.extension = { file, scope, field, extendee: name }))
      }
  }
  const scope = file.package === "" ? root : file.package.split(".").reduce((outer, part) => outer.enter(part), root)
  declareMembers(file, scope)
  return scope
}

function mapEntryOf({ options, fields }: Message): MessageType["mapEntry"] {
  if (optionText(options, "map_entry") !== "true") return undefined
  const [key, value] = ["key", "value"].map((name) => fields.find((field) => field.name === name))
  return key && value && { key, value }
}

let builtIns: { readonly root: Scope; readonly files: ReadonlyMap<string, ProtoFile> } | undefined

function loadBuiltIns(): NonNullable<typeof builtIns> {
  if (builtIns !== undefined) return builtIns
  const root = new Scope("", undefined, undefined, { steps: 0 })
  const files = new Map([...builtInTexts].map(([path, text]) => [path, parseProto(text, path)]))
  for (const file of files.values()) declare(file, root, [])
  return (builtIns = { root, files })
}

/** Of two declarations with the same full name, the later one counts. Errors: InvalidSchemaError. */
export function link(file: ProtoFile, referenced: ReadonlyMap<string, ProtoFile>): LinkedSchema {
  const root = new Scope("", undefined, loadBuiltIns().root, { steps: 0 })
  const extensions: Extension[] = []
  for (const each of referenced.values()) declare(each, root, extensions)
  return { file, scope: declare(file, root, extensions), referenced, extensions }
}

/** The file with the messages of records. A schema that is only one public import stands for the imported file. */
export function recordFileOf(file: ProtoFile, referenced: ReadonlyMap<string, ProtoFile>): ProtoFile {
  const content = [file.messages, file.enums, file.imports, file.services, file.extends]
  if (file.publicImports.length !== 1 || content.some((each) => each.length > 0)) return file
  const path = file.publicImports[0]!
  return referenced.get(path) ?? loadBuiltIns().files.get(path) ?? file
}

export const fullNameIn = (file: ProtoFile, name: string): string => (file.package ? `${file.package}.${name}` : name)

/** The type that `name` means in the statement at `at`. Errors: InvalidSchemaError. */
export function requireType(file: ProtoFile, scope: Scope, name: string, at: number): NamedType {
  return scope.findType(name) ?? failAt(file.origin, at, `the type ${name} is not declared, and no reference has it`)
}

/** The types of a field as they were written, and the scope to find them in. Both forms of a map give the same. */
export function typesOf(field: Field, scope: Scope): { keyType: string | undefined; type: string; scope: Scope } {
  const named = field.keyType === undefined ? scope.findType(field.type) : undefined
  if (!isMessage(named) || !named.mapEntry) return { keyType: field.keyType, type: field.type, scope }
  return { keyType: named.mapEntry.key.type, type: named.mapEntry.value.type, scope: named.scope }
}
