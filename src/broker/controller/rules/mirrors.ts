/** Decides on the creation, the changes and the deletion of mirrors. `mirrors-topics.ts` decides about their topics. */
import { isValidTopicName } from "../../../core/base/ids.js"
import { mirrorSettingsProblem, redirectionProblem } from "../../../core/config/mirror-configs.js"
import type { MetadataImage } from "../../metadata/image.js"
import {
  activeMirrorOf,
  type Mirror,
  mirrorByName,
  mirroredTopics,
  mirrorSettingRecord,
  mirrorValueRecord,
  topicMirrorRecord,
} from "../../metadata/mirrors.js"
import type { MetadataRecord } from "../../metadata/records.js"
import { Errors } from "../../../core/protocol/errors.js"
import { type Failure, failure, type Outcome } from "./outcome.js"
import { mirroringProducerIds } from "./producer-ids.js"

export const mirrorsMax = 100
export const mirrorValuesMax = 100_000
/** The longest string of the protocol. */
const textBytesMax = 32_767
/** All entries of a request are one batch of the metadata log. */
const changeBytesMax = 4 << 20

export type Entries = readonly { readonly name: string; readonly value: string | null }[]

export const unknownMirror = (name: string): { failure: Failure } =>
  failure(Errors.RESOURCE_NOT_FOUND, `The mirror ${name.slice(0, 249)} does not exist.`)

/** Creating a mirror again with the same settings has no effect, because a request may be repeated. */
export function createMirror(
  image: MetadataImage,
  name: string,
  settings: Entries,
  clusterId: string,
): Outcome<MetadataRecord[]> {
  if (!isValidTopicName(name))
    return failure(Errors.INVALID_REQUEST, "The name of a mirror has 1 to 249 letters, digits, '.', '_' and '-'.")
  const existing = mirrorByName(image, name)
  if (existing !== undefined) {
    const isSame =
      existing.settings.size === settings.length &&
      settings.every((each) => existing.settings.get(each.name) === each.value)
    return isSame ? { ok: [] } : failure(Errors.DUPLICATE_RESOURCE, `The mirror ${name} exists with other settings.`)
  }
  if (image.mirrors.definitions.size >= mirrorsMax)
    return failure(Errors.POLICY_VIOLATION, `A cluster can have at most ${mirrorsMax} mirrors. Delete one first.`)
  const created = settingRecords({ name, settings: new Map() }, settings)
  return "failure" in created ? created : { ok: [...created.ok, ...mirroringProducerIds(image, clusterId)] }
}

export function alterMirrorDefinition(
  image: MetadataImage,
  name: string,
  settings: Entries,
  values: Entries,
): Outcome<MetadataRecord[]> {
  const mirror = mirrorByName(image, name)
  if (mirror === undefined) return unknownMirror(name)
  const changed = settings.length === 0 ? { ok: [] } : settingRecords(mirror, settings)
  if ("failure" in changed) return changed
  const refused = sizeFailure(values)
  if (refused !== undefined) return refused
  const wanted = [...new Map(values.map((each) => [each.name, each.value]))].filter(
    ([key, value]) => (mirror.values.get(key) ?? null) !== value,
  )
  const added = wanted.reduce((sum, [key, value]) => sum + Number(value !== null) - Number(mirror.values.has(key)), 0)
  if (mirror.values.size + added > mirrorValuesMax)
    return failure(Errors.POLICY_VIOLATION, `A mirror can store at most ${mirrorValuesMax} values.`)
  return { ok: [...changed.ok, ...wanted.map(([key, value]) => mirrorValueRecord(name, key, value))] }
}

function settingRecords(mirror: Pick<Mirror, "name" | "settings">, changes: Entries): Outcome<MetadataRecord[]> {
  const refused = sizeFailure(changes)
  if (refused !== undefined) return refused
  const after = new Map(mirror.settings)
  for (const { name, value } of changes) {
    if (value === null) after.delete(name)
    else after.set(name, value)
  }
  const problem =
    mirrorSettingsProblem(after) ??
    redirectionProblem(mirror.settings, new Map(changes.map(({ name, value }) => [name, value])))
  if (problem !== undefined) return failure(Errors.INVALID_CONFIG, problem.slice(0, 1000))
  const names = [...new Set(changes.map(({ name }) => name))]
  const changed = names.filter((name) => after.get(name) !== mirror.settings.get(name))
  return { ok: changed.map((name) => mirrorSettingRecord(mirror.name, name, after.get(name) ?? null)) }
}

function sizeFailure(entries: Entries): { failure: Failure } | undefined {
  let total = 0
  for (const { name, value } of entries) {
    const bytes = Buffer.byteLength(name) + Buffer.byteLength(value ?? "")
    if (bytes > textBytesMax)
      return failure(Errors.INVALID_CONFIG, `${name.slice(0, 100)} has more than ${textBytesMax} bytes.`)
    // A record also has the name of the mirror.
    total += bytes + 300
  }
  if (total <= changeBytesMax) return undefined
  return failure(Errors.INVALID_REQUEST, "The request has too many changes. Send them in several requests.")
}

/** The topics keep their last mirrored positions for a fail-back. The settings go last, so the records can be split. */
export function deleteMirror(image: MetadataImage, name: string): Outcome<MetadataRecord[]> {
  const mirror = mirrorByName(image, name)
  if (mirror === undefined) return unknownMirror(name)
  const topics = [...mirroredTopics(image, name)]
  const active = topics.find(([{ topicId }]) => activeMirrorOf(image, topicId) !== undefined)
  if (active !== undefined)
    return failure(
      Errors.INVALID_REQUEST,
      `The mirror ${name} still copies ${active[0].name}. Promote or stop it first.`,
    )
  return {
    ok: [
      ...topics.map(([{ topicId }, entry]) => topicMirrorRecord(topicId, { ...entry, mirror: "" })),
      ...[...mirror.values.keys()].map((key) => mirrorValueRecord(name, key, null)),
      ...[...mirror.settings.keys()].map((key) => mirrorSettingRecord(name, key, null)),
    ],
  }
}
