/** Turns a `.proto` file into a schema with a reference for each import. The subject of an import is its path. */
import { existsSync } from "node:fs"
import { dirname, join, resolve } from "node:path"
import { SchemaRegistryError } from "../../../client/schema-errors.js"
import { inContextOf, referencesMax } from "../../../client/schema/references.js"
import type { RegistryClient, SchemaText } from "../../../client/schema/registry-client.js"
import { InvalidSchemaError, type SchemaReference } from "../../../core/schema/format.js"
import { builtInTexts } from "../../../core/schema/protobuf/built-in.js"
import { parseProtoOrEdition } from "../../../core/schema/protobuf/parser.js"
import { printProto } from "../../../core/schema/protobuf/printer.js"
import { CommandError } from "../../command/errors.js"
import type { Io } from "../../command/io.js"
import { readText } from "../../command/connection/client-properties.js"
import { say } from "../../command/session.js"
import { visible } from "../../command/text.js"

export interface ImportOptions {
  /** That of the first file. */
  readonly subject: string
  /** These imports are not looked for. */
  readonly given: readonly SchemaReference[]
  readonly normalize: boolean
  /** False: the registry must have the imported files already. */
  readonly registers: boolean
}

/** Looks in the folder of the importing file, in the folders above it, and in the current one. */
function fileOf(name: string, importer: string): string | undefined {
  // protoc refuses such paths too.
  if (!name.endsWith(".proto") || name.split(/[\\/]/).some((part) => part === ".." || part === "")) return undefined
  const folders = [dirname(resolve(importer))]
  for (const folder of folders) if (dirname(folder) !== folder) folders.push(dirname(folder))
  return [...folders, "."].map((folder) => join(folder, name)).find(existsSync)
}

/** The registry decides about a text that cannot be parsed here, such as a descriptor in base64. */
function parsed(text: string, path: string): { readonly schema: string; readonly imports: readonly string[] } {
  try {
    const { file, isEdition } = parseProtoOrEdition(text)
    return { schema: isEdition ? printProto(file) : text, imports: [...file.imports, ...file.publicImports] }
  } catch (error) {
    if (!(error instanceof InvalidSchemaError)) throw error
    if (/^edition\s*=/m.test(text)) throw new CommandError(visible(`${path}: ${error.message}`))
    return { schema: text, imports: [] }
  }
}

function unlessMissing(error: unknown): undefined {
  if (error instanceof SchemaRegistryError && error.isNotFound) return undefined
  throw error
}

export class ProtoImports {
  readonly #known: Map<string, SchemaReference | undefined>
  /** The imports that lead to the file in work. */
  readonly #open = new Set<string>()

  constructor(
    private readonly io: Io,
    private readonly registry: RegistryClient,
    private readonly options: ImportOptions,
  ) {
    this.#known = new Map(options.given.map((each) => [each.name, each]))
  }

  /** The references begin with `first`. Errors: CommandError, SchemaRegistryError. */
  async schemaOf(text: string, path: string, first: readonly SchemaReference[] = []): Promise<SchemaText> {
    const { schema, imports } = parsed(text, path)
    const references = new Set(first)
    for (const name of imports) {
      if (!this.#known.has(name) && !builtInTexts.has(name)) this.#known.set(name, await this.#follow(name, path))
      const reference = this.#known.get(name)
      if (reference !== undefined) references.add(reference)
    }
    return { schemaType: "PROTOBUF", schema, references: [...references] }
  }

  async #follow(name: string, importer: string): Promise<SchemaReference | undefined> {
    const { registry } = this
    const { normalize, registers } = this.options
    if (this.#open.has(name))
      throw new CommandError(visible(`the imports form a cycle: ${[...this.#open, name].join(", ")}`))
    if (this.#known.size + this.#open.size >= referencesMax)
      throw new CommandError(`there are more than ${referencesMax} imports`)
    const path = fileOf(name, importer)
    if (path === undefined) {
      say(this.io, visible(`note: the import ${name} was not found. Name its subject with --reference ${name}=SUBJECT`))
      return undefined
    }
    this.#open.add(name)
    const schema = await this.schemaOf(readText(path).replaceAll("\r\n", "\n"), path)
    this.#open.delete(name)
    const subject = inContextOf(this.options.subject, name)
    let found = await registry.lookUp(subject, schema, { normalize }).catch(unlessMissing)
    if (found === undefined) {
      if (!registers)
        throw new CommandError(
          visible(`the import ${path} is new or has changed. Register it as subject ${subject}, or use --reference`),
        )
      say(this.io, visible(`registering the import ${path} as subject ${subject}`))
      await registry.register(subject, schema, { normalize })
      found = await registry.lookUp(subject, schema, { normalize })
    }
    return { name, subject: name, version: found.version }
  }
}
