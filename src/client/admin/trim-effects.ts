/** Finds what speaks against deleting the first records of a topic: its policy, and work that is not finished. */
import { countText, plural } from "../../core/base/format.js"
import { type RecordCount, recordsText, sumOfCounts } from "../../core/base/record-count.js"
import { redriveOwnerOf } from "../../core/config/letter-topics.js"
import { ClientError } from "../errors.js"
import type { Admin } from "./admin.js"
import { allows, describableTopics, type Inquirer, quickAdmin, withoutResult } from "./diagnosis/inquirer.js"
import { type LetterReader, openLettersOf } from "./diagnosis/open-letters.js"
import type { DetailedGroup } from "./group-details.js"
import type { LocatedPartition } from "./positions.js"
import { RecordCounter } from "./record-counts.js"

const sentencesMax = 10
const countedLettersMax = 100

type Group = DetailedGroup & { readonly groupId: string }
type Commits = Awaited<ReturnType<Admin["listOffsetsOfShareGroups" | "listOffsetsOfGroups"]>>[number]

/** Why the brokers would refuse it. Undefined also if the user may not read the settings. Errors: ClientError. */
export async function trimObstacleOf(clients: Inquirer, topic: string): Promise<string | undefined> {
  const [known] = await describableTopics(clients, [topic])
  if (known === undefined || !allows(known.topicAuthorizedOperations, "describeConfigs")) return undefined
  const resource = { type: "topic", name: topic, keys: ["cleanup.policy"] } as const
  const [described] = (await quickAdmin(clients).describeConfigs([resource]).catch(withoutResult)) ?? []
  const policy = described?.error === undefined ? described?.configs[0]?.value : undefined
  return policy?.includes("compact") && !policy.includes("delete")
    ? "Records of a compacted topic cannot be deleted. Add delete to its cleanup.policy."
    : undefined
}

/**
 * Returns a sentence for each group that still needs records before the `offset` of these partitions. It knows only the
 * groups that the user may describe.
 */
export async function unfinishedWorkOf(
  clients: LetterReader,
  topic: string,
  located: readonly LocatedPartition[],
): Promise<string[]> {
  const cuts = located.filter(({ start, offset }) => offset > start)
  if (cuts.length === 0) return []
  try {
    const admin = quickAdmin(clients)
    const ids = (await admin.listGroups()).map(({ groupId }) => groupId).sort()
    const described = await admin.describeGroupDetails(ids, { withOperations: true })
    const groups = described.flatMap((each) => (each.error === undefined ? each : []))
    const letters = (await openLettersOf(clients, groups, countedLettersMax, topic)).map(
      ({ group, count, hasMore }) => {
        const amount = hasMore ? `${countText(count)} or more open dead letters` : plural(count, "open dead letter")
        return `The group ${group} has ${amount} in this topic. A deleted letter cannot be sent back.`
      },
    )
    const all = [...letters, ...(await unreadIn(clients, topic, groups, cuts))]
    if (groups.length < ids.length) all.push(`${plural(ids.length - groups.length, "group")} could not be checked.`)
    if (all.length <= sentencesMax) return all
    return [...all.slice(0, sentencesMax), "Further groups are not named."]
  } catch (error) {
    if (!(error instanceof ClientError)) throw error
    return [`It is not known whether groups still need these records (${error.message.replace(/\.$/, "")}).`]
  }
}

async function unreadIn(clients: Inquirer, topic: string, all: readonly Group[], cuts: readonly LocatedPartition[]) {
  const admin = quickAdmin(clients)
  const groups = all.filter(({ groupId, members }) => members.length > 0 || redriveOwnerOf(groupId) === undefined)
  const idsOf = (isQueue: boolean) =>
    groups.flatMap(({ groupId, type }) => ((type === "share") === isQueue ? groupId : []))
  const found = await Promise.all([
    admin.listOffsetsOfGroups(idsOf(false)),
    admin.listOffsetsOfShareGroups(idsOf(true)),
  ])
  const commitsOf = new Map<string, Commits>(found.flat().map((each) => [each.groupId, each]))
  const counter = await RecordCounter.of(clients, cuts)
  const sentences: string[] = []
  for (const { groupId, type, members, details } of groups) {
    const commits = commitsOf.get(groupId)!
    if (commits.error !== undefined) {
      if (commits.error.code !== "GROUP_ID_NOT_FOUND") sentences.push(`The group ${groupId} could not be checked.`)
      continue
    }
    const own = new Map(
      commits.offsets.flatMap((each) => (each.topic === topic ? [[each.partition, each.offset]] : [])),
    )
    const isAssigned = members.some(({ assignment }) => assignment.some((each) => each.topic === topic))
    if (own.size === 0 && !isAssigned && !details.subscribedTopics?.includes(topic)) continue
    const counts: RecordCount[] = []
    for (const cut of cuts) {
      const from = Math.max(Number(cut.start), Number(own.get(cut.partition) ?? 0))
      if (from < cut.offset) counts.push(await counter.count(cut, from, Number(cut.offset)))
    }
    const count = sumOfCounts(counts)
    if (count.records === 0) continue
    // Jobs behind the first unfinished one may be finished.
    if (type === "share")
      sentences.push(`The queue ${groupId} has not finished up to ${plural(count.records, "job")} of these.`)
    else sentences.push(`The group ${groupId} has not read ${recordsText(count)} of these.`)
  }
  return sentences
}
