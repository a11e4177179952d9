/** Compares the ACLs of the compared topics, of groups and of transactional ids. */
import type { Acl } from "../../../client/admin/acls.js"
import type { Admin } from "../../../client/admin/admin.js"
import { aclKey, aclRules, isFenceAcl } from "../../../client/admin/mirror-rules.js"
import { mirrorText } from "../../../core/config/mirror-configs.js"
import { requestError } from "./findings.js"
import type { Comparing, TopicPair } from "./subject.js"

/** Undefined: the cluster has no authorizer. */
const readAcls = (admin: Admin): Promise<Acl[] | undefined> =>
  admin.describeAcls().catch((error: unknown) => {
    if (requestError(error).code !== "SECURITY_DISABLED") throw error
    return undefined
  })

const textOf = ({ principal, permission, operation, resourceType, resourceName, patternType, host }: Acl): string =>
  `${permission} ${principal} ${operation} on ${resourceType} ${resourceName}${patternType === "prefixed" ? "*" : ""}${host === "*" ? "" : ` from ${host}`}`

function about(acls: readonly Acl[], topics: readonly string[], isIncluded: (acl: Acl) => boolean): Acl[] {
  const names = new Set([...topics, "*"])
  const prefixes = new Set(acls.filter((acl) => acl.patternType === "prefixed").map((acl) => acl.resourceName))
  const used = new Set(
    topics.flatMap((topic) => [...topic].map((_, at) => topic.slice(0, at + 1)).filter((each) => prefixes.has(each))),
  )
  return acls.filter((acl) =>
    acl.resourceType === "topic"
      ? !isFenceAcl(acl) && (acl.patternType === "prefixed" ? used : names).has(acl.resourceName)
      : acl.resourceType === "group" || acl.resourceType === "transactionalId" || isIncluded(acl),
  )
}

export async function compareAcls(
  { subject, found, isFailBack }: Comparing,
  topics: readonly TopicPair[],
): Promise<void> {
  const isIncluded = aclRules(mirrorText(subject.settings, "mirror.acl.include"))
  const [source, here] = [await readAcls(subject.source), await readAcls(subject.destination)]
  if (source === undefined) {
    if (here !== undefined) found.note("acl", "all", "only this cluster checks ACLs, so clients need rights here")
    found.compared.push("ACLs: the source has none")
    return
  }
  const isOfOneTopic = (acl: Acl): boolean =>
    acl.resourceType === "topic" && acl.patternType === "literal" && acl.resourceName !== "*"
  const own = new Map(
    about(
      here ?? [],
      topics.map((topic) => topic.here.name),
      isIncluded,
    ).map((acl) => [aclKey(acl), acl]),
  )
  const wanted = about(
    source,
    topics.map((topic) => topic.source.name),
    isIncluded,
  )
  found.compared.push(`ACLs: ${wanted.length} of the source and ${own.size} here`)
  for (const original of wanted) {
    const acl = isOfOneTopic(original)
      ? { ...original, resourceName: subject.nameHere(original.resourceName) }
      : original
    const isHere = own.delete(aclKey(acl))
    if (isHere) continue
    const isCopied = isIncluded(original) && subject.copiesAcl(original)
    const reason =
      here === undefined ? ". This cluster checks no ACLs" : isCopied ? "" : ". The mirror does not copy it"
    found.add("acl", textOf(acl), `only the source has it${reason}`, isCopied && !isFailBack)
  }
  for (const acl of own.values()) {
    const isRemoved = isFailBack && isIncluded(acl) && isOfOneTopic(acl)
    found.add(
      "acl",
      textOf(acl),
      `the source lacks it. ${isRemoved ? "It is saved and removed" : "It stays here"}`,
      isRemoved,
    )
  }
}
