/** Finds the reasons for the lag of one group, for `ottla group explain` and the console. */
import { durationText } from "../../../core/base/format.js"
import { notAwaited } from "../../../core/protocol/messages/explain-group.js"
import { eventText, generationWord } from "../group-events.js"
import type { GroupExplanation } from "../groups.js"
import { nameOf } from "../../cluster/routing.js"
import type { GroupFacts } from "./facts.js"
import { findingsOf, heldByOffsets } from "./findings.js"
import { gather, type KnownGroup } from "./gather.js"
import { type Inquirer, quickAdmin, readable, withoutResult } from "./inquirer.js"
import { type LetterReader, openLettersOf } from "./open-letters.js"
import { transactionsWithOffsets } from "./pending-offsets.js"
import type { Finding, Place } from "./types.js"

const countedLettersMax = 1_000

/** Only Ottla's coordinators give an explanation. Errors: ClientError. */
export async function diagnose(
  clients: LetterReader,
  group: KnownGroup,
  explaining: GroupExplanation | Promise<GroupExplanation | undefined> | undefined,
  counting?: Promise<GroupFacts["jobs"]>,
): Promise<{ facts: GroupFacts; findings: Finding[] }> {
  const [[gathered], explanation, letters] = await Promise.all([
    gather(clients, [group], { fetchedLagMax: Number.POSITIVE_INFINITY, counting }),
    explaining,
    lettersOf(clients, group, counting).catch(withoutResult),
  ])
  const known = explanation === undefined ? gathered! : explained(gathered!, explanation)
  const facts = (await withPendingOffsets(clients, group.groupId, known).catch(withoutResult)) ?? known
  const blocked = facts.partitions.filter(({ isBlocked }) => isBlocked)
  const transactionalIds = await transactionsIn(clients, blocked).catch(withoutResult)
  return { facts, findings: findingsOf({ ...facts, groupId: group.groupId, transactionalIds, letters }) }
}

async function withPendingOffsets(clients: Inquirer, groupId: string, facts: GroupFacts): Promise<GroupFacts> {
  if (facts.type === "share" || facts.partitions.every(({ next }) => next === null)) return facts
  const pending = new Set((await quickAdmin(clients).listPendingOffsets(groupId, facts.partitions)).map(nameOf))
  const partitions = facts.partitions.map((each) => ({ ...each, hasPendingOffset: pending.has(nameOf(each)) }))
  // A running application with transactions has pending offsets most of the time.
  if (heldByOffsets({ partitions }).length === 0) return { ...facts, partitions }
  const offsetTransactionIds = await transactionsWithOffsets(clients, groupId).catch(withoutResult)
  return { ...facts, partitions, offsetTransactionIds }
}

/** The counts of a queue's jobs include its dead letters. */
async function lettersOf(
  clients: LetterReader,
  { groupId, described }: KnownGroup,
  counting: Promise<GroupFacts["jobs"]> | undefined,
): Promise<GroupFacts["letters"]> {
  if (described === undefined || ((await counting)?.length ?? 0) > 0) return undefined
  return openLettersOf(clients, [{ ...described, groupId }], countedLettersMax)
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
      if (commit?.committedOffset !== (each.committed ?? -1)) return each
      const lagMs = each.lagMs ?? (commit.lag > 0 && commit.lagMs >= 0 ? commit.lagMs : null)
      const unmovedMs = Math.min(facts.nowMs - commit.commitTimestampMs, lagMs ?? 0)
      const stalledMs = Math.max(each.stalledMs, each.memberId === null ? 0 : Math.min(unmovedMs, quietMs))
      return { ...each, lagMs, stalledMs, unmovedMs: Math.max(each.unmovedMs ?? 0, unmovedMs) }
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
async function transactionsIn(clients: Inquirer, places: readonly Place[]): Promise<string[]> {
  if (places.length === 0) return []
  const [described, open] = await Promise.all([
    quickAdmin(clients).describeProducers(await readable(clients, places)),
    quickAdmin(clients).listTransactions({ states: ["Ongoing"] }),
  ])
  const oldest = new Set(
    described.map(
      (each) =>
        (each.error === undefined ? each.producers : [])
          .filter(({ transactionStartOffset }) => transactionStartOffset !== undefined)
          .sort((a, b) => Number(a.transactionStartOffset! - b.transactionStartOffset!))[0]?.producerId,
    ),
  )
  return open.filter(({ producerId }) => oldest.has(producerId)).map(({ transactionalId }) => transactionalId)
}
