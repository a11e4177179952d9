/**
 * Copies ACLs. The link stores each ACL before it creates it, and removes only those that it has stored.
 *
 * A fail-back also stores the ACLs that its topics have already.
 */
import { createHash } from "node:crypto"
import type { Acl } from "../../../client/admin/acls.js"
import { aclKey, aclRules, type NameFilter } from "../../../client/admin/mirror-rules.js"
import { mirrorText } from "../../../core/config/mirror-configs.js"
import { chunks } from "../chunks.js"
import { activeTopics, checkSourceCluster, isPaused, type LinkRun, remember, remembered } from "./link-run.js"
import { noteNames, saveValues } from "./saved-values.js"

const prefix = "acl:"
const deletionsPerRequestMax = 1000

const keyOf = (acl: Acl): string => prefix + createHash("sha256").update(aclKey(acl)).digest("base64url").slice(0, 22)
const isDisabled = (error: unknown): boolean => (error as { code?: string }).code === "SECURITY_DISABLED"

/** Whether a name is the beginning of one of the topics. */
function prefixesOf(topics: readonly string[]): NameFilter {
  const sorted = topics.toSorted()
  return (name) => {
    let [low, high] = [0, sorted.length]
    while (low < high) {
      const middle = (low + high) >> 1
      if (sorted[middle]! < name) low = middle + 1
      else high = middle
    }
    return sorted[low]?.startsWith(name) === true
  }
}

const textOf = (acl: Acl): string =>
  `${acl.permission} ${acl.principal} to ${acl.operation} ${acl.resourceType} ${acl.resourceName}${acl.patternType === "prefixed" ? "*" : ""}`

/** Stores the ACLs that name a topic of the mirror, as if the link had created them. `added`: its next topics. */
export async function adoptAcls(run: LinkRun, added: readonly string[]): Promise<void> {
  const found = await run.destination.admin.describeAcls().catch((error: unknown) => {
    if (!isDisabled(error)) throw error
    return []
  })
  const topics = new Set([...added, ...activeTopics(run.image(), run.name).map(({ name }) => name)])
  const isOwn = ({ resourceType, resourceName, patternType }: Acl): boolean =>
    resourceType === "topic" && patternType === "literal" && topics.has(resourceName)
  const isSelected = aclRules(mirrorText(run.settings, "mirror.acl.include"))
  const adopted = found.filter((acl) => isSelected(acl) && isOwn(acl))
  await remember(
    run,
    adopted.map((acl) => [keyOf(acl), JSON.stringify(acl)]),
  )
}

export async function copyAcls(run: LinkRun): Promise<void> {
  const list = mirrorText(run.settings, "mirror.acl.include")
  const running = () => activeTopics(run.image(), run.name).filter((topic) => !isPaused(topic))
  if (running().length === 0 || list === "") return
  const isSelected = aclRules(list)
  checkSourceCluster(running(), (await run.source.admin.describeCluster()).clusterId)
  const source = await run.source.admin.describeAcls().catch((error: unknown) => {
    if (!isDisabled(error)) throw error
  })
  const own = new Map([...remembered(run)].filter(([key]) => key.startsWith(prefix)))
  const isFailBack = running().some(({ entry }) => entry.isFailBack)
  if (source === undefined || (own.size === 0 && !isFailBack && !source.some(isSelected))) return
  const { admin } = run.destination
  const found = await admin.describeAcls().catch((error: unknown) => {
    if (!isDisabled(error)) throw error
    if (!source.some(isSelected)) return []
    throw new Error(
      "the source has ACLs, but this cluster has no security. Secure it, or set mirror.acl.include to nothing",
    )
  })
  const here = new Set(found.map(keyOf))
  // ACLs of other topics belong to this cluster, also those of topics that were stopped during this run.
  const topics = new Set(running().map(({ name }) => name))
  if (topics.size === 0) return
  const isPrefix = prefixesOf([...topics])
  const isMirrored = ({ resourceType, resourceName, patternType }: Acl): boolean =>
    resourceType !== "topic" ||
    (patternType === "prefixed" ? isPrefix(resourceName) : resourceName === "*" || topics.has(resourceName))
  const wanted = new Map(source.map((acl) => [keyOf(acl), acl]))
  const missing = [...wanted].filter(([key, acl]) => !here.has(key) && isSelected(acl) && isMirrored(acl))
  const removed = [...own]
    .map(([key, text]) => [key, JSON.parse(text) as Acl] as const)
    .filter(([key, acl]) => !wanted.has(key) && isMirrored(acl))
  if (isFailBack) {
    const surplus = found.filter((acl) => !wanted.has(keyOf(acl)) && isMirrored(acl))
    await saveValues(
      run,
      "acls",
      surplus.filter((acl) => own.has(keyOf(acl))),
      textOf,
    )
    const kept = surplus.filter((acl) => !own.has(keyOf(acl)) && isSelected(acl)).map(textOf)
    await noteNames(run, "acls", "The source lacks these ACLs. They stay, because other topics may need them", kept)
  }

  await remember(
    run,
    missing.filter(([key]) => !own.has(key)).map(([key, acl]) => [key, JSON.stringify(acl)]),
  )
  // Those that deny come first, so that no user ever has more rights than in the source.
  const ordered = missing
    .map(([, acl]) => acl)
    .sort((a, b) => Number(b.permission === "deny") - Number(a.permission === "deny"))
  const errors = (await admin.createAcls(ordered)).flatMap(({ error }) => error ?? [])
  for (const part of chunks(removed, deletionsPerRequestMax)) {
    const results = await admin.deleteAcls(part.map(([, acl]) => acl))
    errors.push(...results.flatMap(({ error }) => error ?? []))
    await remember(
      run,
      part.filter((_, index) => results[index]!.error === undefined).map(([key]) => [key, null]),
    )
  }
  if (errors.length > 0) throw errors[0]
}
