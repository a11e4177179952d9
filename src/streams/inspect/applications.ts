/** Finds the stream applications among the groups of a cluster, and the topics that belong to one. */
import type { DetailedGroup } from "../../client/admin/group-details.js"
import { inputsOf, type StreamsGroupDescription } from "../../client/admin/streams-groups.js"
import type { Admin } from "../../client/admin/admin.js"
import { addressOf } from "../queries/router.js"
import { classicProtocolType } from "../runtime/classic-protocol.js"
import { taskName } from "../runtime/group-protocol.js"
import { javaMember, type MemberTasks, ottlaMember } from "./classic-members.js"

export interface Member extends MemberTasks {
  readonly memberId: string
  readonly clientId: string
  readonly clientHost: string
}

export interface Group {
  readonly applicationId: string
  readonly protocol: DetailedGroup["type"]
  readonly state: string
  readonly members: readonly Member[]
  /** False: nothing shows that this is more than a group of consumers. */
  readonly isApplication: boolean
  /** Topics that it reads or has offsets for, with repartition topics. */
  readonly inputs: readonly string[]
  /** Only a streams group knows it. */
  readonly topology: StreamsGroupDescription["subtopologies"] | undefined
}

/** The name of Java's assignor. */
const javaAssignor = "stream"
/** The version 1 or 2 and a time, in Base64. Both libraries commit it with each offset. */
const commitMetadata = /^A[Qg-v][\w+/]{10}/

export const hasTasks = ({ type, assignor, details }: DetailedGroup): boolean =>
  type === "streams" || details.protocolType === classicProtocolType || assignor === javaAssignor

export const taskList = (tasks: readonly string[]): string =>
  tasks.toSorted((a, b) => a.localeCompare(b, "en", { numeric: true })).join(",") || "-"

function orThrow<T extends { readonly error?: Error | undefined }>(result: T): T & { readonly error?: undefined } {
  if (result.error !== undefined) throw result.error
  return result as T & { readonly error?: undefined }
}

/** Groups that do not exist are left out. Errors: those of the client. */
export async function describeGroups(admin: Admin, groupIds: readonly string[]): Promise<Group[]> {
  const exists = ({ error }: { readonly error?: { readonly code: string } | undefined }) =>
    error?.code !== "GROUP_ID_NOT_FOUND"
  const groups = (await admin.describeGroupDetails(groupIds)).filter(exists).map(orThrow)
  const idsOf = (some: typeof groups) => some.map(({ groupId }) => groupId)
  const [offsets, described] = await Promise.all([
    admin.listOffsetsOfGroups(idsOf(groups)),
    admin.describeStreamsGroups(idsOf(groups.filter(({ type }) => type === "streams"))),
  ])
  const streamsGroups = new Map(described.filter(exists).map((each) => [each.groupId, orThrow(each)]))
  return groups.map(({ groupId, type, state, members, details }, index) => {
    const streams = streamsGroups.get(groupId)
    const committed = orThrow(offsets[index]!).offsets
    const isOttla = details.protocolType === classicProtocolType
    const tasksOf = (memberId: string): MemberTasks => {
      const bytes = details.memberBytes?.get(memberId)
      if (bytes !== undefined) return isOttla ? ottlaMember(bytes) : javaMember(bytes)
      const { endpoint, tasks } = streams?.members.find((each) => each.memberId === memberId) ?? {}
      return {
        endpoint: endpoint ? addressOf(endpoint) : null,
        activeTasks: tasks?.active.map(taskName) ?? [],
        standbyTasks: tasks?.standby.map(taskName) ?? [],
      }
    }
    const inputs = [
      ...committed.map(({ topic }) => topic),
      ...(details.subscribedTopics ?? []),
      ...(streams === undefined ? [] : [...inputsOf(streams).values()].flat()),
    ]
    return {
      ...{ applicationId: groupId, protocol: type, state, topology: streams?.subtopologies },
      members: members.map(({ memberId, clientId, clientHost }) => ({
        memberId,
        clientId,
        clientHost,
        ...tasksOf(memberId),
      })),
      isApplication: hasTasks(groups[index]!) || committed.some(({ metadata }) => commitMetadata.test(metadata)),
      inputs: [...new Set(inputs)].sort(),
    }
  })
}

export const internalSuffix = /.-(?:changelog|repartition|subscription-(?:registration|response)-(?:\d+-)?topic)$/i

/** The part of a name that Kafka Streams generates, up to its end. */
const generatedName = /(?:(?:COGROUP)?KSTREAM|KTABLE)-.*$|-STATE-STORE-\d{10}$/

/** Another id that the name of this internal topic can begin with. Undefined: there is none. */
function longerIdIn(name: string, applicationId: string): string | undefined {
  const own = name.slice(applicationId.length + 1, name.search(internalSuffix) + 1).replace(generatedName, "_")
  return own.includes("-") ? `${applicationId}-${own.slice(0, own.indexOf("-"))}` : undefined
}

export interface ApplicationTopics {
  readonly sources: readonly string[]
  readonly internal: readonly { readonly name: string; readonly partitions: number }[]
  /** Their names could be those of internal topics, but they may belong to this other application. */
  readonly foreign: readonly { readonly name: string; readonly owner: string }[]
  /** For internal topics whose name also fits another application: the id of one, which need not exist. */
  readonly rivals: ReadonlyMap<string, string>
}

/**
 * The name of an internal topic does not show where the id ends: `shop-eu-sums-changelog` can belong to `shop` or to
 * `shop-eu`. The topology of a streams group decides, and otherwise the longer id.
 */
export async function topicsOf(
  admin: Admin,
  applicationId: string,
  group: Group | undefined,
): Promise<ApplicationTopics> {
  const [topics, listed] = await Promise.all([admin.listTopics(), admin.listGroups()])
  const hasPrefix = (name: string, id: string) => name.startsWith(`${id}-`)
  const related = listed
    .map(({ groupId }) => groupId)
    .filter((id) => hasPrefix(id, applicationId) || hasPrefix(applicationId, id))
  const shorter = await describeGroups(
    admin,
    related.filter((id) => id.length < applicationId.length),
  )
  const declares = (each: Group | undefined, name: string): boolean =>
    each?.topology?.some(({ changelogTopics, repartitionSourceTopics }) =>
      [...changelogTopics, ...repartitionSourceTopics].some((topic) => topic.name === name),
    ) === true
  const isSource = (name: string): boolean =>
    group?.topology?.some(({ sourceTopics }) => sourceTopics.includes(name)) ??
    // No application commits offsets of its own changelogs.
    (name.endsWith("-changelog") && group?.inputs.includes(name) === true)
  const candidates = topics.flatMap(({ name, partitions }) => {
    const hasName = hasPrefix(name, applicationId) && internalSuffix.test(name.slice(applicationId.length + 1))
    if (!hasName || isSource(name)) return []
    const owner = declares(group, name)
      ? undefined
      : (shorter.find((each) => declares(each, name) || (each.topology === undefined && each.inputs.includes(name)))
          ?.applicationId ?? related.find((id) => id.length > applicationId.length && hasPrefix(name, id)))
    return { name, partitions, owner }
  })
  const internal = candidates.flatMap(({ owner, ...topic }) => (owner === undefined ? topic : []))
  const existing = new Set(topics.map(({ name }) => name))
  const undeclared = shorter.find(({ isApplication, topology }) => isApplication && topology === undefined)
  const rivals = internal.flatMap(({ name }) => {
    const rival = longerIdIn(name, applicationId) ?? undeclared?.applicationId
    return rival === undefined ? [] : [[name, rival] as const]
  })
  return {
    rivals: new Map(rivals),
    sources: group?.inputs.filter((topic) => existing.has(topic) && !internal.some(({ name }) => name === topic)) ?? [],
    internal,
    foreign: candidates.flatMap(({ name, owner }) => (owner === undefined ? [] : { name, owner })),
  }
}
