/** `ottla schema register` and `check`. */
import { breaksOf, comparedIn } from "../../../client/schema/breaks.js"
import { SchemaRegistryError } from "../../../client/schema-errors.js"
import { CommandError, exitCodes } from "../../command/errors.js"
import type { Io } from "../../command/io.js"
import { jsonText, printChanges, printLines } from "../output.js"
import { say } from "../../command/session.js"
import { visible } from "../../command/text.js"
import { withRegistry } from "../../command/connection/registry.js"
import { type FileFlags, schemaFile } from "./schema-text.js"
import type { PrintingFlags } from "./subjects.js"

function refusalLines(subject: string, file: string, messages: readonly string[]): string[] {
  const { version, level } = comparedIn(messages)
  const old = `${version === undefined ? "" : `version ${version} of `}subject ${subject}`
  return [
    `${file} is not compatible with ${old}${level === undefined ? "" : ` (${level})`}`,
    ...breaksOf(messages).map(({ description }) => `  ${description}`),
  ].map(visible)
}

export const register = (io: Io, flags: PrintingFlags & FileFlags, subject: string, file: string): Promise<number> =>
  withRegistry(io, flags, async (registry) => {
    const options = { normalize: flags.normalize }
    const schema = await schemaFile(io, registry, subject, file, flags, "register")
    const id = await registry.register(subject, schema, options).catch(async (error) => {
      if (!(error instanceof SchemaRegistryError) || error.code !== "INCOMPATIBLE_SCHEMA") throw error
      const { messages } = await registry.compatibility(subject, schema, options).catch(() => ({ messages: [] }))
      throw messages.length === 0 ? error : new CommandError(refusalLines(subject, file, messages).join("\n"))
    })
    // The schema is registered, even if the user may not read the subject.
    const { version } = await registry.lookUp(subject, schema, options).catch(() => ({ version: null }))
    const done = visible(
      `subject ${subject} has the schema${version === null ? "" : ` as version ${version}`} with id ${id}`,
    )
    return printChanges(io, [{ name: subject, done, data: { version, id } }], flags.output)
  })

export const check = (
  io: Io,
  flags: PrintingFlags & FileFlags & { readonly version?: number },
  subject: string,
  file: string,
): Promise<number> =>
  withRegistry(io, flags, async (registry) => {
    const { output, normalize, version } = flags
    const schema = await schemaFile(io, registry, subject, file, flags)
    const { isCompatible, messages } = await registry.compatibility(subject, schema, { normalize, version })
    const breaks = isCompatible ? [] : breaksOf(messages)
    if (output === "name")
      printLines(
        io,
        breaks.flatMap(({ path }) => path ?? []),
      )
    else if (output !== "table")
      printLines(io, [jsonText({ subject, isCompatible, breaks }, output === "json" ? 2 : undefined)])
    else if (isCompatible) printLines(io, [visible(`${file} is compatible with subject ${subject}`)])
    else printLines(io, refusalLines(subject, file, messages))
    // A misspelt subject accepts every schema.
    const isNew = (error: unknown): boolean => error instanceof SchemaRegistryError && error.status === 404
    if (isCompatible && (await registry.versions(subject).then(() => false, isNew)))
      say(io, `note: subject ${subject} does not exist yet`)
    return isCompatible ? exitCodes.ok : exitCodes.failed
  })
