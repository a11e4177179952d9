/**
 * Compares the schema registries of two clusters by their topics `_schemas`. For a promotion it adds the missing
 * schemas to the destination, as one more writer of its registry.
 *
 * A schema counts as used if its subject is named after a compared topic, or a compared record has its id.
 */
import { isDeepStrictEqual } from "node:util"
import type { Admin } from "../../../client/admin/admin.js"
import { refusedBy, schemasTopic } from "../../../client/admin/mirror-gate.js"
import { matching, patternsOf } from "../../../client/admin/mirror-rules.js"
import { mirrorText } from "../../../core/config/mirror-configs.js"
import { RegistryError } from "../../registry/errors.js"
import { RegistryReader } from "../../registry/reader.js"
import { configInScope } from "../../registry/settings.js"
import type { RegistryState, Version } from "../../registry/state.js"
import { RegistryStore } from "../../registry/store.js"
import { splitSubject } from "../../registry/subjects.js"
import { counted } from "./findings.js"
import type { LogReader } from "./log-reader.js"
import { mergeSchemas, type SchemaMerge, versionsOf } from "./schema-merge.js"
import type { Comparing, TopicPair } from "./subject.js"

async function readRegistry({ lookup }: LogReader): Promise<RegistryState> {
  const reader = new RegistryReader(lookup.env, lookup, schemasTopic)
  await reader.refresh()
  return reader.state
}

const nameOf = ({ subject, version }: Version): string => `${subject} version ${version}`

/** It must be the last part of a comparison, because any refused difference prevents the copying. */
export async function compareSchemas(
  comparing: Comparing,
  topics: readonly TopicPair[],
  ids: ReadonlySet<number>,
): Promise<void> {
  const { subject, found, isFailBack } = comparing
  const isExcluded = matching(patternsOf(mirrorText(subject.settings, "mirror.topics.exclude")))(schemasTopic)
  const mustMove = !isExcluded && !isFailBack
  const source = await found.reading("schemas of the source", readRegistry(comparing.source), mustMove && ids.size > 0)
  if (source === undefined) return
  const all = versionsOf(source)
  const names = new Set(topics.map((topic) => topic.source.name))
  const isUsed = ({ id, subject: name }: Version): boolean =>
    !isExcluded && (ids.has(id) || names.has(splitSubject(name).name.replace(/-[^-]*$/, "")))
  const here = await found.reading("schemas here", readRegistry(comparing.here), mustMove && all.some(isUsed))
  if (here === undefined) return
  found.compared.push(`schemas: ${counted(all.length, "version")} in ${schemasTopic} of the source, with their ids`)
  if (isFailBack && names.has(schemasTopic)) {
    for (const own of versionsOf(here))
      if (source.version(own.subject, own.version, true)?.guid !== own.guid)
        found.harm("schema", nameOf(own), `the source lacks this schema with the id ${own.id}. It is removed`)
    return
  }
  const { missing, conflicts } = mergeSchemas(source, here)
  for (const [version, text] of conflicts) found.add("schema", nameOf(version), text, isUsed(version))
  compareRules(comparing, source, here, all.filter(isUsed))
  const isMirrored = subject.isCopying(schemasTopic)
  if (isMirrored && !names.has(schemasTopic))
    found.note("schema", schemasTopic, "it is still mirrored. Until its promotion, register schemas in the source")
  if (missing.length === 0) return
  const lack = (effect: string, isHarmful = false): void =>
    found.add(
      "schema",
      schemasTopic,
      `this cluster lacks ${counted(missing.length, "schema")}, such as ${nameOf(missing.find(isUsed) ?? missing[0]!)}. ${effect}`,
      isHarmful,
    )
  if (isMirrored) lack("They are still to copy", !names.has(schemasTopic) && missing.some(isUsed))
  else if (isExcluded) lack("mirror.topics.exclude leaves them out")
  else if (!all.some(isUsed) && !(subject.wants(schemasTopic) && matching(comparing.request.topics)(schemasTopic)))
    lack("These topics do not seem to use them, so they are not copied")
  else if (!isFailBack && topics.every(({ state }) => state === "apart"))
    lack("Records may need them", missing.some(isUsed))
  else if (comparing.request.purpose !== "promote" || refusedBy(found.result(), comparing.request.accept).length > 0)
    lack("promote copies them with their ids, stop does not")
  else
    try {
      const added = await copySchemas(source, subject.destination)
      for (const [version, text] of added.conflicts)
        if (!conflicts.has(version)) found.add("schema", nameOf(version), text, isUsed(version))
      found.compared.push(`schemas: ${added.missing.length} copied with their ids`)
    } catch (error) {
      if (!(error instanceof RegistryError)) throw error
      lack(`They cannot be copied: ${error.message}`, missing.some(isUsed))
    }
}

/** Reports what changes the next registration, but not the decoding of records. */
function compareRules(
  { found }: Comparing,
  source: RegistryState,
  here: RegistryState,
  used: readonly Version[],
): void {
  for (const version of used)
    if (here.version(version.subject, version.version, true)?.deleted === !version.deleted)
      found.note("schema", nameOf(version), `it is deleted only ${version.deleted ? "in the source" : "here"}`)
  for (const name of new Set(used.map(({ subject }) => subject))) {
    const [theirs, own] = [configInScope(source, name), configInScope(here, name)]
    if (here.versions(name, true).length > 0 && !isDeepStrictEqual(theirs, own))
      found.note(
        "schema",
        name,
        `its config is ${JSON.stringify(own)} here and ${JSON.stringify(theirs)} in the source`,
      )
  }
}

/** Errors: RegistryError. */
async function copySchemas(source: RegistryState, { cluster: { env, options } }: Admin): Promise<SchemaMerge> {
  const bootstrap = options.bootstrap.map(({ host, port }) => `${host.includes(":") ? `[${host}]` : host}:${port}`)
  const store = new RegistryStore(env, { bootstrap, security: options.security })
  try {
    return await store.change((here) => {
      const result = mergeSchemas(source, here)
      return { records: result.records, result }
    })
  } finally {
    await store.close()
  }
}
