/** `ottla schema diff`: compares the canonical texts of two schemas, so layout and comments do not count. */
import { diffLines } from "../../../core/base/line-diff.js"
import { sourceOf } from "../../../client/schema/references.js"
import type { RegistryClient, SchemaText } from "../../../client/schema/registry-client.js"
import { formats } from "../../../core/schema/formats.js"
import { schemaLines } from "../../../core/schema/schema-lines.js"
import { NotFoundError } from "../../command/errors.js"
import type { Io } from "../../command/io.js"
import { printLines } from "../output.js"
import { say } from "../../command/session.js"
import { parsing, type RegistryFlags, withRegistry } from "../../command/connection/registry.js"
import { type FileFlags, schemaFile } from "./schema-text.js"

const isVersion = (side: string): boolean => /^(\d+|latest)$/.test(side)

async function sidesOf(registry: RegistryClient, subject: string, first?: string, second?: string): Promise<string[]> {
  if (first !== undefined && second !== undefined) return [first, second]
  if (first !== undefined) return isVersion(first) ? [first, "latest"] : ["latest", first]
  const versions = await registry.versions(subject)
  if (versions.length < 2)
    throw new NotFoundError(`subject ${subject} has only one version; give a file to compare it with`)
  return versions.slice(-2).map(String)
}

export const diff = (
  io: Io,
  flags: RegistryFlags & FileFlags,
  subject: string,
  first?: string,
  second?: string,
): Promise<number> =>
  withRegistry(io, flags, async (registry) => {
    const read = async (side: string): Promise<SchemaText & { readonly name: string }> => {
      if (!isVersion(side)) return { ...(await schemaFile(io, registry, subject, side, flags)), name: side }
      const found = await registry.version(subject, side === "latest" ? side : Number(side))
      return { ...found, name: `${subject} version ${found.version}` }
    }
    const laidOut = async (side: string): Promise<{ readonly name: string; readonly lines: string[] }> => {
      const { name, ...text } = await read(side)
      const schema = await parsing(name, async () => {
        const parsed = formats[text.schemaType].parse(await sourceOf(registry, text, subject), false)
        return flags.normalize ? parsed.normalized() : parsed.canonical
      })
      const references = text.references.map((each) => `reference ${each.name}=${each.subject}@${each.version}`)
      return { name, lines: [...references, ...schemaLines({ ...text, schema })] }
    }
    const [from, to] = await sidesOf(registry, subject, first, second)
    const [old, next] = [await laidOut(from!), await laidOut(to!)]
    const lines = diffLines(old.lines, next.lines)
    if (lines.length === 0) say(io, `${old.name} and ${next.name} do not differ`)
    else printLines(io, [`--- ${old.name}`, `+++ ${next.name}`].concat(lines))
    return undefined
  })
