/**
 * The assignor `simple` of share groups (KIP-932). Several members can have the same partition.
 *
 * All partitions have the same number of members: the smallest one that gives every member a partition. The members'
 * numbers of partitions differ by at most one. Within these rules members keep their partitions. If the subscriptions
 * differ, the rules apply to each topic separately.
 */
import type { Uuid } from "../base/ids.js"
import { type Assignment, type AssignorMember, compareText, type GroupAssignment, isHomogeneous } from "./assignor.js"

interface Slot {
  readonly topicId: Uuid
  readonly partition: number
  /** How many more members the partition needs. */
  free: number
}

interface Taker {
  readonly member: AssignorMember
  /** Of all topics so far. */
  readonly slots: Slot[]
}

/** `partitions`: those that may be assigned. */
export function assignSimple(members: readonly AssignorMember[], partitions: Assignment): GroupAssignment {
  const takers = [...members]
    .sort((a, b) => compareText(a.memberId, b.memberId))
    .map((member): Taker => ({ member, slots: [] }))
  const subscribers = new Map<Uuid, Taker[]>()
  const isSame = isHomogeneous(members)
  for (const taker of isSame ? takers.slice(0, 1) : takers)
    for (const topicId of taker.member.topicIds) {
      if (!subscribers.has(topicId)) subscribers.set(topicId, [])
      subscribers.get(topicId)!.push(taker)
    }
  const topics = [...partitions].filter(([topicId]) => subscribers.has(topicId)).sort(([a], [b]) => compareText(a, b))
  if (isSame) distribute(new Map(topics), takers)
  else
    for (const topic of topics)
      distribute(
        new Map([topic]),
        subscribers.get(topic[0])!.sort((a, b) => a.slots.length - b.slots.length),
      )
  return new Map(takers.map(({ member, slots }) => [member.memberId, assignmentOf(slots)]))
}

/** The first takers receive the partitions that remain after an equal division. */
function distribute(partitions: Assignment, takers: readonly Taker[]): void {
  const byTopic = new Map<Uuid, Map<number, Slot>>()
  for (const [topicId, indexes] of partitions)
    byTopic.set(topicId, new Map(indexes.map((partition) => [partition, { topicId, partition, free: 0 }])))
  const slots = [...byTopic.values()].flatMap((ofTopic) => [...ofTopic.values()])
  if (slots.length === 0) return
  const sharing = Math.ceil(takers.length / slots.length)
  for (const slot of slots) slot.free = sharing
  const least = Math.floor((sharing * slots.length) / takers.length)
  let extras = (sharing * slots.length) % takers.length

  const shares = takers.map(({ member }) => ({ before: slotsOf(member.target, byTopic), taken: new Set<Slot>() }))
  const take = (taken: Set<Slot>, slot: Slot): boolean => {
    if (slot.free === 0 || taken.has(slot)) return false
    slot.free--
    taken.add(slot)
    return true
  }
  for (const { before, taken } of shares) for (const slot of before) if (taken.size < least) take(taken, slot)
  for (const { before, taken } of shares)
    if (extras > 0 && taken.size === least && before.some((slot) => take(taken, slot))) extras--
  // If partitions are shared, `least` is 1. So a member that needs a partition can take any free one.
  let next = 0
  for (const { taken } of shares) while (taken.size < least) if (!take(taken, slots[next]!)) next++
  for (const slot of slots) {
    if (slot.free > 0) for (const { taken } of shares) if (taken.size === least) take(taken, slot)
  }
  shares.forEach(({ taken }, index) => {
    for (const slot of taken) takers[index]!.slots.push(slot)
  })
}

function slotsOf(target: Assignment, byTopic: ReadonlyMap<Uuid, ReadonlyMap<number, Slot>>): Slot[] {
  const topicIds = [...(target.size < byTopic.size ? target : byTopic).keys()].sort(compareText)
  return topicIds.flatMap((topicId) =>
    (target.get(topicId) ?? []).flatMap((partition) => byTopic.get(topicId)?.get(partition) ?? []),
  )
}

function assignmentOf(slots: readonly Slot[]): Assignment {
  const assignment = new Map<Uuid, number[]>()
  for (const { topicId, partition } of [...slots].sort((a, b) => a.partition - b.partition)) {
    if (!assignment.has(topicId)) assignment.set(topicId, [])
    assignment.get(topicId)!.push(partition)
  }
  return assignment
}
