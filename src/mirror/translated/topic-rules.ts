/** Copies the settings and the ACLs of the mirrored topics. */
import type { Acl } from "../../client/admin/acls.js"
import { aclKey, isFenceAcl, settingChanges } from "../../client/admin/mirror-rules.js"
import { ClientError } from "../../client/errors.js"
import { sourceSettings } from "../source-settings.js"
import { activeCopies, type Link } from "./link.js"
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
  const { source, destination } = link
  const { ownedSettings: keys } = link.settings
  const topics = topicsOf(link)
  const [from, to] = await Promise.all([
    sourceSettings(source.admin, [...topics.keys()], keys),
    destination.admin.describeConfigs([...topics.values()].map((name) => ({ type: "topic", name }))),
  ])
  const alterations = to.flatMap((topic, index) => {
    const original = from[index]!
    if (topic.error !== undefined || original.error !== undefined) return []
    const own = topic.configs.filter(({ source: origin }) => origin === "topic")
    const current = new Map(own.map(({ name, value }) => [name, value ?? ""]))
    const changes = settingChanges(original.values, current, keys)
    return changes.length === 0 ? [] : [{ type: topic.type, name: topic.name, changes }]
  })
  all(await destination.admin.incrementalAlterConfigs(alterations))
  all([...from, ...to])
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
