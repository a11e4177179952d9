/** Reads schemas from files. */
import { extname } from "node:path"
import { ownValue } from "../../../core/base/own-value.js"
import { decodeText } from "../../../core/base/text-encoding.js"
import { inContextOf, type ReferenceChoice } from "../../../client/schema/references.js"
import type { RegistryClient, SchemaText } from "../../../client/schema/registry-client.js"
import type { SchemaReference, SchemaType } from "../../../core/schema/format.js"
import { CommandError, UsageError } from "../../command/errors.js"
import type { Io } from "../../command/io.js"
import { readText } from "../../command/connection/client-properties.js"
import { readLimitedStream } from "../../command/limited-input.js"

export interface FileFlags {
  readonly type?: SchemaType
  readonly reference?: readonly string[]
  readonly normalize: boolean
}

const typesByExtension: Readonly<Record<string, SchemaType>> = {
  ".avsc": "AVRO",
  ".json": "JSON",
  ".proto": "PROTOBUF",
}

function referenceOf(text: string): ReferenceChoice {
  const [, name, subject, version] = /^([^=]+)=(.+?)(?:@(\d{1,9}|latest))?$/.exec(text) ?? []
  if (name === undefined || Number(version) === 0)
    throw new UsageError(`--reference ${text}: write it as name=subject or name=subject@version`)
  return { name, subject: subject!, version: Number(version) || undefined }
}

export async function standardInput(io: Io): Promise<string> {
  try {
    return decodeText(await readLimitedStream(io.stdin))
  } catch (error) {
    throw new CommandError(`standard input cannot be read: ${(error as Error).message}`)
  }
}

/** Any JSON object is a valid JSON Schema, so the registry would accept an Avro schema that is in a `.json` file. */
const looksLikeAvro = (text: string): boolean => /"type"\s*:\s*"record"/.test(text) && /"fields"\s*:\s*\[/.test(text)

/** `subject` is the one that the file is meant for. Errors: CommandError, SchemaRegistryError. */
export async function schemaFile(
  io: Io,
  registry: RegistryClient,
  subject: string,
  path: string,
  { type, reference = [], normalize }: FileFlags,
  imports: "register" | "look up" = "look up",
): Promise<SchemaText> {
  const schemaType = type ?? ownValue(typesByExtension, extname(path).toLowerCase())
  if (schemaType === undefined) throw new UsageError(`${path}: add --type avro, --type json or --type protobuf`)
  const choices = reference.map(referenceOf)
  const schema = (path === "-" ? await standardInput(io) : readText(path)).replaceAll("\r\n", "\n")
  // A registry would register the latest version again.
  if (schema.trim() === "") throw new CommandError(`${path} is empty`)
  if (type === undefined && schemaType === "JSON" && looksLikeAvro(schema))
    throw new UsageError(`${path} looks like an Avro schema: add --type avro or --type json`)
  const references: SchemaReference[] = []
  for (const { version, ...rest } of choices)
    references.push({
      ...rest,
      version: version ?? (await registry.version(inContextOf(subject, rest.subject))).version,
    })
  if (schemaType !== "PROTOBUF") return { schemaType, schema, references }
  const { ProtoImports } = await import("./proto-imports.js")
  const options = { subject, given: references, normalize, registers: imports === "register" }
  return new ProtoImports(io, registry, options).schemaOf(schema, path, references)
}
