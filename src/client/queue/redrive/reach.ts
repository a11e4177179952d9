/** Finds out which other groups get the records that a redrive appends to their own topic. */
import { redriveOwnerOf } from "../../../core/config/letter-topics.js"
import { describeCluster } from "../../../core/protocol/messages/describe-cluster.js"
import { allows, askAny, inquirerOf } from "../../admin/diagnosis/inquirer.js"
import { isNotFound } from "../../cluster/routing.js"
import { hasReaderNote } from "../../positions/commit-notes.js"
import { isOwnMemberId } from "../member-ids.js"
import { isForbidden, type LetterTopic, resultOf } from "./letters.js"

export interface Reach {
  readonly topic: string
  /** The copies name their group. In a compacted topic they must not, because they replace their originals there. */
  readonly isMarked: boolean
  /** Other groups that read the topic, and of which nothing shows that they skip the copies. */
  readonly groups: readonly string[]
  /** False: the caller may not see all groups. */
  readonly isComplete: boolean
}

const namedGroupsMax = 10

/** The command line puts its flag in the place of this text. */
export const includeOtherGroupsText = "includeOtherGroups: true"

/** Errors: those of the admin client. */
export async function isCompacted({ admin }: LetterTopic, topic: string): Promise<boolean> {
  const [described] = await admin.describeConfigs([{ type: "topic", name: topic, keys: ["cleanup.policy"] }])
  return !isNotFound(described!.error) && resultOf(described).configs[0]?.value?.includes("compact") === true
}

/** Errors: those of the admin client. */
export async function reachOf(letters: LetterTopic, topic: string): Promise<Reach> {
  const compacted = await isCompacted(letters, topic).catch((error: unknown) =>
    isForbidden(error) ? undefined : Promise.reject(error),
  )
  const { readers, isComplete } = await otherReadersOf(letters, topic)
  // In a compacted topic, a copy only repeats the present value of its key.
  const groups = readers.filter(({ skips }) => !skips || compacted === undefined).map(({ groupId }) => groupId)
  return { topic, isMarked: compacted === false, groups, isComplete }
}

/** A group shows that it skips the copies in its commits, and a queue in the ids of its present members. */
async function otherReadersOf({ admin, group }: LetterTopic, topic: string) {
  const request = { includeClusterAuthorizedOperations: true, includeFencedBrokers: false }
  const cluster = await askAny(inquirerOf(admin), describeCluster, request)
  const ids = (await admin.listGroups()).map(({ groupId }) => groupId).filter((id) => id !== group)
  const described = await admin.describeGroupDetails(ids)
  const groups = described.flatMap((each) => (each.error === undefined ? each : []))
  const idsOf = (isQueue: boolean): string[] =>
    groups.flatMap(({ groupId, type }) => ((type === "share") === isQueue ? groupId : []))
  const stored = [
    ...(await admin.listNotedOffsets(idsOf(false))),
    ...(await admin.listOffsetsOfShareGroups(idsOf(true))),
  ]
  const offsetsOf = new Map(stored.map((each) => [each.groupId, each.error === undefined ? each.offsets : []]))
  const readers = groups.flatMap(({ groupId, type, members, details }) => {
    if (members.length === 0 && redriveOwnerOf(groupId) !== undefined) return []
    const commits = offsetsOf.get(groupId)!.filter((each) => each.topic === topic)
    const isAssigned = members.some(({ assignment }) => assignment.some((each) => each.topic === topic))
    if (commits.length === 0 && !isAssigned && !details.subscribedTopics?.includes(topic)) return []
    const signs =
      type === "share"
        ? members.map(({ memberId }) => isOwnMemberId(memberId))
        : commits.map((each) => "metadata" in each && hasReaderNote(each.metadata))
    return { groupId, skips: signs.length > 0 && signs.every(Boolean) }
  })
  const isComplete =
    allows(cluster.clusterAuthorizedOperations, "describe") &&
    [...described, ...stored].every(({ error }) => error === undefined || isNotFound(error))
  return { readers, isComplete }
}

export const needsConfirmation = ({ groups, isComplete }: Reach): boolean => groups.length > 0 || !isComplete

/** Says who gets the copies beside the group. */
export function othersText({ topic, groups, isComplete }: Reach): string {
  const rest = groups.length > namedGroupsMax ? ` and ${groups.length - namedGroupsMax} more` : ""
  const named = `${groups.length === 1 ? "the group" : "the groups"} ${groups.slice(0, namedGroupsMax).join(", ")}${rest}`
  const hidden = "groups that cannot be listed without the right to describe the cluster"
  const who = [...(groups.length > 0 ? [named] : []), ...(isComplete ? [] : [hidden])].join(", and ")
  return `${who} may get the records of ${topic} again`
}

export const reachText = (reach: Reach): string =>
  needsConfirmation(reach)
    ? `so ${othersText(reach)}`
    : reach.isMarked
      ? "after newer records with their keys"
      : "where all groups get them again"
