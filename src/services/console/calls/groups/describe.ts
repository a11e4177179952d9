/** Describes one group, with the events and the states of members that Ottla's coordinators report. */
import { diagnose } from "../../../../client/admin/diagnosis/diagnose.js"
import { allows, answerMsMax, quickAdmin, withoutResult } from "../../../../client/admin/diagnosis/inquirer.js"
import type { OperationName } from "../../../../core/security/acl.js"
import { describeGroups, hasTasks, taskList } from "../../../../streams/inspect/applications.js"
import type { UserClients } from "../../handler.js"
import type { Group, MemberTasks } from "../../shared/groups.js"
import { groupListing, hasNone } from "../listings.js"
import { askOttla, hasCode, refused } from "../requests.js"
import { totalLag } from "../../../../client/admin/diagnosis/facts.js"
import type { KnownGroup } from "../../../../client/admin/diagnosis/gather.js"

/** Each refresh of the page reads this number of dead letters at most. */
const deadMax = 1000

/** Errors: Problem 404; ClientError. */
export async function findGroup(clients: UserClients, groupId: string): Promise<KnownGroup> {
  const absent = refused(404, `there is no group ${groupId}`)
  if (await hasNone(clients, groupListing)) throw absent
  const admin = quickAdmin(clients)
  const described = (await admin.describeGroupDetails([groupId], { withOperations: true }))[0]!
  if (described.error === undefined) return { ...described, protocolType: described.details.protocolType, described }
  if (!hasCode(described.error, "GROUP_ID_NOT_FOUND")) throw described.error
  const listed = (await groupListing(clients)).rows.find((each) => each.groupId === groupId)
  if (listed === undefined) throw absent
  return { ...listed, described: undefined }
}

async function tasksOf(clients: UserClients, groupId: string): Promise<MemberTasks[] | undefined> {
  const [application] = await describeGroups(quickAdmin(clients), [groupId])
  return application?.members.map(({ memberId, endpoint, activeTasks, standbyTasks }) => ({
    memberId,
    endpoint,
    active: taskList(activeTasks),
    standby: taskList(standbyTasks),
  }))
}

export async function describeGroup(clients: UserClients, groupId: string): Promise<Group> {
  const known = await findGroup(clients, groupId)
  const { coordinator, described } = known
  const explaining =
    described && askOttla(clients, () => quickAdmin(clients).explainGroup(groupId)).catch(withoutResult)
  const counting =
    known.type === "share"
      ? clients.admin.describeJobs(groupId, { deadMax, timeout: answerMsMax }).catch(withoutResult)
      : undefined
  const [{ facts, findings }, tasks] = await Promise.all([
    diagnose(clients, known, explaining, counting),
    described && hasTasks(described) ? tasksOf(clients, groupId).catch(withoutResult) : undefined,
  ])
  const may = (operation: OperationName) => !described || allows(described.details.authorizedOperations, operation)
  return {
    id: groupId,
    type: facts.type,
    state: facts.state,
    coordinator,
    assignor: described?.assignor ?? "",
    members: facts.members,
    topics: [...new Set(facts.partitions.map(({ topic }) => topic))],
    lag: totalLag(facts.partitions),
    partitions: facts.partitions.map(({ topic, partition, committed, end, lag, next, lagMs, memberId }) => {
      return { topic, partition, committed, end, lag, next, lagMs, memberId }
    }),
    findings,
    events: facts.events ?? null,
    jobs: (await counting) ?? null,
    tasks: tasks ?? null,
    mayMoveOffsets:
      may("read") && facts.redriveOwner === undefined && ["classic", "consumer", "streams"].includes(facts.type),
    mayDelete: may("delete"),
  }
}
