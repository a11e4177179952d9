/** `ottla schema types`: writes one TypeScript declaration file for the latest versions of subjects. */
import { writeFileSync } from "node:fs"
import { languageOf } from "../../../client/schema/languages.js"
import { sourceOf } from "../../../client/schema/references.js"
import type { RegistryClient, SchemaVersion } from "../../../client/schema/registry-client.js"
import { requestEach } from "../../../client/schema/request-each.js"
import { InvalidSchemaError } from "../../../core/schema/format.js"
import { CommandError, exitCodes, NotFoundError } from "../../command/errors.js"
import type { Io } from "../../command/io.js"
import { printLines } from "../output.js"
import { say } from "../../command/session.js"
import { type RegistryFlags, withRegistry } from "../../command/connection/registry.js"

/** Global types that declarations use. A type of the same name would hide them. */
const globalNames = ["Array", "Buffer", "Date", "Map", "Partial", "Readonly", "ReadonlyArray", "Record", "Uint8Array"]

/** `orders-value` becomes `OrdersValue`. */
function typeNameOf(subject: string): string {
  const words = subject.match(/[A-Za-z0-9]+/g) ?? []
  const name = words.map((word) => word[0]!.toUpperCase() + word.slice(1)).join("")
  return /^[A-Z]/.test(name) ? name : `Subject${name}`
}

const declaredNames = (text: string): string[] =>
  [...text.matchAll(/^(?:export )?(?:type|interface) ([^\s<={]+)/gm)].map((match) => match[1]!)

/** A line comment must not end early. */
const inComment = (text: string): string => text.replace(/[\p{Cc}\u2028\u2029]/gu, " ")

async function chosenSubjects(registry: RegistryClient, patterns: readonly string[]): Promise<string[]> {
  const all = patterns.some((pattern) => pattern.endsWith("*")) ? await registry.subjects() : []
  const chosen = patterns.flatMap((pattern) => {
    const found = pattern.endsWith("*") ? all.filter((name) => name.startsWith(pattern.slice(0, -1))) : [pattern]
    if (found.length === 0) throw new NotFoundError(`no subject matches ${pattern}; see ottla schema list`)
    return found
  })
  return [...new Set(chosen)].sort()
}

/** Adds the declared names to `taken`. Errors: InvalidSchemaError, SchemaRegistryError. */
async function declarationsOf(
  registry: RegistryClient,
  found: SchemaVersion,
  taken: Set<string>,
  logicalTypes: boolean,
): Promise<string> {
  const { subject, version, schemaType } = found
  const { values } = await languageOf(schemaType)
  const source = await sourceOf(registry, found, subject)
  let text = values.declarations(source, typeNameOf(subject), logicalTypes)
  for (let number = 2; declaredNames(text).some((name) => taken.has(name)); number++)
    text = values.declarations(source, `${typeNameOf(subject)}_${number}`, logicalTypes)
  for (const name of declaredNames(text)) taken.add(name)
  return `// ${inComment(subject)}, version ${version}\n${text.trim()}`
}

export const types = (
  io: Io,
  flags: RegistryFlags & { readonly file?: string; readonly logicalTypes: boolean },
  ...patterns: string[]
): Promise<number> =>
  withRegistry(io, flags, async (registry) => {
    const subjects = await chosenSubjects(registry, patterns.length > 0 ? patterns : ["*"])
    const taken = new Set(globalNames)
    const parts: string[] = []
    for (const found of await requestEach(subjects, (subject) => registry.version(subject))) {
      try {
        parts.push(await declarationsOf(registry, found, taken, flags.logicalTypes))
      } catch (error) {
        if (!(error instanceof InvalidSchemaError)) throw error
        say(io, `subject ${found.subject} gets no type: ${error.message}`)
      }
    }
    if (parts.length === 0) return exitCodes.failed
    const whole = ["// Written by `ottla schema types`. Do not edit.", ...parts].join("\n\n")
    if (flags.file === undefined) printLines(io, [whole])
    else {
      write(flags.file, `${whole}\n`)
      say(io, `${flags.file} has the types of ${parts.length} ${parts.length === 1 ? "subject" : "subjects"}`)
    }
    return parts.length < subjects.length ? exitCodes.partial : exitCodes.ok
  })

function write(path: string, text: string): void {
  try {
    writeFileSync(path, text)
  } catch (error) {
    throw new CommandError(`--file ${path} cannot be written: ${(error as Error).message}`)
  }
}
