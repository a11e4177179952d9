/** Copies the settings and the ACLs of the mirrored topics. */
import type { Acl } from "../../../client/admin/acls.js"
import type { ConfigChange } from "../../../client/admin/configs.js"
import { aclKey, isFenceAcl, settingChanges, tieringChanges } from "../../../client/admin/mirror-rules.js"
import { ClientError } from "../../../client/errors.js"
import { type Alteration, alterAccepted, alterAll, describeAll, type Refusal, refusedName } from "../setting-changes.js"
import { sourceSettings } from "../source-settings.js"
import { activeCopies, type Link } from "./link.js"
import { applyFinalSettings, changesForCopying, storeFinalSettings } from "./record-settings.js"
import { isActive } from "./registry.js"
import { all } from "./side.js"

/** The name in the destination by the name in the source. */
const topicsOf = (link: Link): Map<string, string> =>
  new Map(
    activeCopies(link)
      .filter(({ topicProblem, progress }) => topicProblem === null && progress.failure?.resumeAt === undefined)
      .map(({ source, destination }) => [source.topic, destination.topic]),
  )

/** Errors: the first one, after the other topics have been changed. */
export async function copySettings(link: Link): Promise<void> {
  const { destination, registry, definition, copies } = link
  const running = [...copies.values()].filter(({ progress }) => progress.state !== "STOPPED")
  const names = new Set(running.map(({ source }) => source.topic))
  // The command does this too, but it can be interrupted or lack the permission.
  const unfinished = await applyFinalSettings(destination, registry, definition, (topic) => !names.has(topic))
  const { refusals, errors } = await copySettingsOf(link, topicsOf(link))
  link.skipped.setting = [...unfinished, ...refusals].map((each) => ({
    kind: "setting",
    name: refusedName(each),
    reason: each.error.message,
  }))
  if (errors.length > 0) throw errors[0]
}

/** `topics`: as from `topicsOf`. The refusals are about settings without which the copy still keeps all its records. */
export async function copySettingsOf(
  link: Link,
  topics: ReadonlyMap<string, string>,
): Promise<{ readonly refusals: Refusal[]; readonly errors: ClientError[] }> {
  const { source, destination, registry, definition } = link
  const { ownedSettings, letterSettings, recordSettings, tieringSettings } = link.settings
  const [from, to] = await Promise.all([
    sourceSettings(
      source.admin,
      [...topics.keys()],
      [...ownedSettings, ...letterSettings, ...recordSettings, ...tieringSettings],
    ),
    describeAll(destination.admin, "topic", [...topics.values()]),
  ])
  // A topic that was stopped meanwhile has its final settings.
  await registry.read()
  const pairs = to.flatMap((copy, index) => {
    const original = from[index]!
    if (copy.error !== undefined || original.error !== undefined) return []
    if (!isActive(registry.wanted(definition.id, original.name))) return []
    const own = copy.configs.filter(({ source: origin }) => origin === "topic")
    const current = new Map(own.map(({ name, value }) => [name, value ?? ""]))
    return [{ topic: copy.name, sourceTopic: original.name, values: original.values, present: copy.configs, current }]
  })
  const alterations = (changesOf: (pair: (typeof pairs)[number]) => ConfigChange[]): Alteration[] =>
    pairs.map((pair) => ({ type: "topic", name: pair.topic, changes: changesOf(pair) }))
  const owned = alterations(({ values, current }) => settingChanges(values, current, ownedSettings))
  const forCopying = alterations(({ values, current, present }) => [
    ...changesForCopying(link, present),
    ...settingChanges(values, current, letterSettings),
  ])
  const tiering = alterations(({ values, current }) => tieringChanges(values, current))
  await storeFinalSettings(link, pairs)
  const { admin } = destination
  const failed = await alterAll(admin, owned)
  const refusals = [...(await alterAccepted(admin, forCopying)), ...(await alterAll(admin, tiering))]
  const passing = refusals.filter(({ error }) => error.retriable)
  return { refusals, errors: [...failed, ...passing, ...from, ...to].flatMap(({ error }) => error ?? []) }
}

/** MirrorMaker 2's rules: only literal rules of topics, and no user gets the right to write. */
export function copiedAcls(acls: readonly Acl[], topics: ReadonlyMap<string, string>): Acl[] {
  return acls.flatMap((acl): Acl[] => {
    const resourceName = topics.get(acl.resourceName)
    const isAllowed = acl.permission === "allow"
    if (resourceName === undefined || acl.resourceType !== "topic" || acl.patternType !== "literal") return []
    if ((isAllowed && acl.operation === "write") || isFenceAcl(acl)) return []
    return [{ ...acl, resourceName, operation: isAllowed && acl.operation === "all" ? "read" : acl.operation }]
  })
}

/** ACLs are never removed. */
export async function copyAcls(link: Link): Promise<void> {
  const filter = { resourceType: "topic", patternType: "literal" } as const
  const acls = await link.source.admin.describeAcls(filter).catch((error: unknown) => {
    if (error instanceof ClientError && error.code === "SECURITY_DISABLED") return []
    throw error
  })
  const wanted = copiedAcls(
    acls.filter((acl) => link.settings.includesAcl?.(acl)),
    topicsOf(link),
  )
  if (wanted.length === 0) return
  const present = new Set((await link.destination.admin.describeAcls(filter)).map(aclKey))
  all(await link.destination.admin.createAcls(wanted.filter((acl) => !present.has(aclKey(acl)))))
}
