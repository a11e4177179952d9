/** Describes one group, with the events and the states of members that Ottla's coordinators report. */
import { eventText, generationWord } from "../../../client/admin/group-events.js"
import type { GroupExplanation } from "../../../client/admin/groups.js"
import { nameOf } from "../../../client/admin/routing.js"
import { notAwaited } from "../../../protocol/messages/explain-group.js"
import type { OperationName } from "../../../security/acl.js"
import type { UserClients } from "../../handler.js"
import { durationText } from "../../shared/format.js"
import type { Group, Place } from "../../shared/groups.js"
import { groupListing, hasNone, transactionListing } from "../listings.js"
import { askOttla, hasCode, quickAdmin, refused } from "../requests.js"
import { allows, readable, withoutResult } from "../brokers.js"
import { type GroupFacts, totalLag } from "./facts.js"
import { findingsOf } from "./findings.js"
import { gather, type KnownGroup } from "./gather.js"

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

export async function describeGroup(clients: UserClients, groupId: string): Promise<Group> {
  const known = await findGroup(clients, groupId)
  const { coordinator, described } = known
  const [[gathered], explanation, deliveries] = await Promise.all([
    gather(clients, [known], { fetchedLagMax: Number.POSITIVE_INFINITY }),
    described && askOttla(clients, () => quickAdmin(clients).explainGroup(groupId)).catch(withoutResult),
    known.type === "share"
      ? askOttla(clients, () => quickAdmin(clients).describeDeliveries(groupId)).catch(withoutResult)
      : undefined,
  ])
  const facts = explanation === undefined ? gathered! : explained(gathered!, explanation)
  const blocked = facts.partitions.filter(({ isBlocked }) => isBlocked)
  const transactionalIds = await transactionsIn(clients, blocked).catch(withoutResult)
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
    findings: findingsOf({ ...facts, transactionalIds }),
    events: facts.events ?? null,
    deliveries: deliveries ?? null,
    mayMoveOffsets: may("read") && ["classic", "consumer", "streams"].includes(facts.type),
    mayDelete: may("delete"),
  }
}

/** The time of the last commit shows a member that is stuck without a second observation. */
function explained(facts: GroupFacts, { groupType, members, events, topics }: GroupExplanation): GroupFacts {
  const stateOf = new Map(members.map((each) => [each.memberId, each]))
  const commitOf = new Map(
    topics.flatMap(({ name: topic, partitions }) =>
      partitions.map((each) => [nameOf({ topic, partition: each.partitionIndex }), each] as const),
    ),
  )
  // A member may have had its partitions only since the last event.
  const quietMs = facts.nowMs - (events.at(-1)?.timestampMs ?? facts.nowMs)
  return {
    ...facts,
    members:
      facts.members?.map((member) => {
        const own = stateOf.get(member.id)
        if (own === undefined) return member
        const isAwaited = own.lateByMs !== notAwaited && !own.state.startsWith("waits")
        return { ...member, state: own.state, isAwaited, sinceHeartbeatMs: own.sinceLastHeartbeatMs }
      }) ?? null,
    partitions: facts.partitions.map((each) => {
      const commit = commitOf.get(nameOf(each))
      if (commit?.committedOffset !== each.committed) return each
      const lagMs = each.lagMs ?? (commit.lag > 0 && commit.lagMs >= 0 ? commit.lagMs : null)
      const waitingMs = Math.min(facts.nowMs - commit.commitTimestampMs, lagMs ?? 0, quietMs)
      return { ...each, lagMs, stalledMs: Math.max(each.stalledMs, each.memberId === null ? 0 : waitingMs) }
    }),
    events: events.toReversed().map((event) => ({
      atMs: event.timestampMs,
      type: event.type,
      reason: event.reason,
      text: eventText(event, generationWord(groupType), durationText),
    })),
  }
}

/** The ids of the oldest open transaction of each partition. */
async function transactionsIn(clients: UserClients, places: readonly Place[]): Promise<string[]> {
  if (places.length === 0) return []
  const [described, open] = await Promise.all([
    quickAdmin(clients).describeProducers(await readable(clients, places)),
    transactionListing(clients, ["Ongoing"]),
  ])
  const oldest = new Set(
    described.map(
      (each) =>
        (each.error === undefined ? each.producers : [])
          .filter(({ transactionStartOffset }) => transactionStartOffset !== undefined)
          .sort((a, b) => Number(a.transactionStartOffset! - b.transactionStartOffset!))[0]?.producerId,
    ),
  )
  return open.rows.filter(({ producerId }) => oldest.has(BigInt(producerId))).map(({ id }) => id)
}
