/** `ottla schema list`, `get` and `delete`. */
import { ClientError, ConfigError } from "../../../client/errors.js"
import { SchemaRegistryError } from "../../../client/schema-errors.js"
import type { RegistryClient } from "../../../client/schema/registry-client.js"
import { requestEach } from "../../../client/schema/request-each.js"
import { schemaLines } from "../../../core/schema/schema-lines.js"
import { confirm } from "../confirm.js"
import { UsageError } from "../../command/errors.js"
import type { OutputForm } from "../forms.js"
import type { Io } from "../../command/io.js"
import { jsonKeys } from "../json-schema.js"
import { type Change, jsonText, printChanges, printLines, printListing } from "../output.js"
import { visible } from "../../command/text.js"
import { type RegistryFlags, withRegistry } from "../../command/connection/registry.js"

export interface PrintingFlags extends RegistryFlags {
  readonly output: OutputForm
}

interface Row {
  readonly subject: string
  readonly version: number | null
  readonly id: number | null
  readonly schemaType: string | null
}

const rowOf = (subject: string, version: number | null = null): Row => ({
  subject,
  version,
  id: null,
  schemaType: null,
})

const hasStatus = (error: unknown, ...statuses: number[]): error is SchemaRegistryError =>
  error instanceof SchemaRegistryError && statuses.includes(error.status ?? 0)

export const list = (
  io: Io,
  flags: PrintingFlags & { readonly deleted: boolean },
  ...subjects: string[]
): Promise<number> =>
  withRegistry(io, flags, async (registry) => {
    const { deleted, output } = flags
    const ofSubject = async (subject: string): Promise<Row[]> =>
      (await registry.versions(subject, { deleted })).map((version) => rowOf(subject, version))
    const names: Row[] =
      subjects.length > 0
        ? (await requestEach(subjects, ofSubject)).flat()
        : (await registry.subjects({ deleted })).map((subject) => rowOf(subject))
    const completed = async (row: Row): Promise<Row> => {
      try {
        const { version, id, schemaType } = await registry.version(row.subject, row.version ?? "latest", { deleted })
        return { ...row, version, id, schemaType }
      } catch (error) {
        // The user may only list it, or it was deleted in the meantime.
        if (hasStatus(error, 403, 404) || error instanceof ConfigError) return row
        throw error
      }
    }
    printListing(
      io,
      {
        rows: output === "name" ? names : await requestEach(names, completed),
        columns: [
          { head: "SUBJECT", of: ({ subject }) => subject },
          { head: "VERSION", of: ({ version }) => String(version ?? "-") },
          { head: "ID", of: ({ id }) => String(id ?? "-") },
          { head: "TYPE", of: ({ schemaType }) => schemaType ?? "-" },
        ],
        nameOf: ({ subject, version }) => String(version ?? subject),
        none: "there are no subjects",
      },
      output,
    )
    return undefined
  })

export const get = (
  io: Io,
  flags: PrintingFlags & { readonly version?: number; readonly id?: number },
  subject?: string,
): Promise<number> =>
  withRegistry(io, flags, async (registry) => {
    const { id, version, output } = flags
    if (id === undefined ? subject === undefined : (subject ?? version) !== undefined)
      throw new UsageError("give either a subject or --id; --version needs a subject")
    const found = id === undefined ? await registry.version(subject!, version) : { id, ...(await registry.byId(id)) }
    const fields = new Map(Object.entries(found))
    const data = Object.fromEntries(jsonKeys["schema get"].map((key) => [key, fields.get(key) ?? null]))
    if (output === "table") printLines(io, schemaLines(found))
    else printLines(io, [output === "name" ? String(found.id) : jsonText(data, output === "json" ? 2 : undefined)])
    return undefined
  })

export interface DeleteFlags extends PrintingFlags {
  readonly version?: number
  readonly permanent: boolean
  readonly dryRun: boolean
  readonly yes: boolean
}

/** Returns the versions. */
async function deleteOne(registry: RegistryClient, subject: string, flags: DeleteFlags): Promise<number[]> {
  const { version, permanent, dryRun } = flags
  if (dryRun) {
    const options = { deleted: permanent }
    if (version === undefined) return registry.versions(subject, options)
    return [(await registry.version(subject, version, options)).version]
  }
  const remove = async (permanent: boolean): Promise<number[]> =>
    version === undefined
      ? registry.deleteSubject(subject, { permanent })
      : [await registry.deleteVersion(subject, version, { permanent })]
  if (!permanent) return remove(false)
  // A registry removes only what was deleted before.
  await remove(false).catch((error) => (hasStatus(error, 404) ? undefined : Promise.reject(error)))
  return remove(true)
}

export const remove = (io: Io, flags: DeleteFlags, ...subjects: string[]): Promise<number> =>
  withRegistry(io, flags, async (registry) => {
    const { version, permanent, dryRun } = flags
    const nameOf = (subject: string): string =>
      visible(`${version === undefined ? "" : `version ${version} of `}subject ${subject}`)
    const consequence = permanent ? " Records with these schemas can then no longer be decoded." : ""
    if (!dryRun) await confirm(io, `Delete ${subjects.map(nameOf).join(", ")}?${consequence}`, flags.yes)
    const changes: Change[] = []
    for (const name of new Set(subjects)) {
      const done = `${dryRun ? "would delete" : "deleted"} ${nameOf(name)}${permanent ? " permanently" : ""}`
      try {
        changes.push({ name, done, data: { versions: await deleteOne(registry, name, flags), permanent, dryRun } })
      } catch (error) {
        if (!(error instanceof ClientError)) throw error
        changes.push({ name, done, data: { versions: [], permanent, dryRun }, error })
      }
    }
    return printChanges(io, changes, flags.output)
  })
