/**
 * The uniform assignor: members get equal numbers of partitions and keep their previous ones if possible.
 *
 * There is one algorithm for members that all subscribe to the same topics, and one for the general case. Priorities:
 * one owner per partition, then balance, then few moves. Invariant: with equal subscriptions the numbers of partitions
 * differ by at most one, with the smallest possible number of moves. In the general case, no single move would make the
 * assignment more balanced.
 */
import type { Uuid } from "../base/ids.js"
import {
  type Assignment,
  type AssignorInput,
  type AssignorMember,
  compareText,
  type GroupAssignment,
  isHomogeneous,
} from "./assignor.js"

/**
 * Largest number of passes over all topics in which the general case moves partitions to members with fewer ones. Two
 * or three are enough.
 */
const balanceRoundsMax = 32

/** A topic during the assignment. Members are represented by their index in the order of their ids. */
interface TopicDeal {
  readonly topicId: Uuid
  /** Owner of each partition. -1: none. */
  readonly owners: Int32Array
  readonly subscribers: number[]
}

interface Deal {
  readonly members: readonly AssignorMember[]
  readonly topics: readonly TopicDeal[]
  readonly loads: Int32Array
}

export function assignUniform(input: AssignorInput): GroupAssignment {
  const deal = dealOf(input)
  keepTargets(deal)
  if (isHomogeneous(deal.members)) dealEvenly(deal)
  else {
    dealToLeastLoaded(deal)
    balance(deal)
  }
  return assignmentOf(deal)
}

function dealOf({ members, partitionCounts }: AssignorInput): Deal {
  const ordered = [...members].sort((a, b) => compareText(a.memberId, b.memberId))
  const topics = new Map<Uuid, TopicDeal>()
  ordered.forEach(({ topicIds }, member) => {
    for (const topicId of topicIds) {
      const topic = topics.get(topicId)
      if (topic !== undefined) topic.subscribers.push(member)
      else {
        const count = partitionCounts.get(topicId)
        if (count !== undefined)
          topics.set(topicId, { topicId, owners: new Int32Array(count).fill(-1), subscribers: [member] })
      }
    }
  })
  return {
    members: ordered,
    topics: [...topics.values()].sort((a, b) => compareText(a.topicId, b.topicId)),
    loads: new Int32Array(ordered.length),
  }
}

/**
 * Members keep the partitions of their previous target, unless a partition no longer exists, is not subscribed to, or
 * already has an owner.
 */
function keepTargets({ members, topics, loads }: Deal): void {
  const byId = new Map(topics.map((topic) => [topic.topicId, topic]))
  const subscribersOf = new Map<TopicDeal, Set<number> | undefined>()
  members.forEach(({ target }, member) => {
    for (const [topicId, partitions] of target) {
      const topic = byId.get(topicId)
      if (topic === undefined) continue
      if (!subscribersOf.has(topic))
        subscribersOf.set(topic, topic.subscribers.length === members.length ? undefined : new Set(topic.subscribers))
      if (subscribersOf.get(topic)?.has(member) === false) continue
      for (const partition of partitions) {
        if (topic.owners[partition] !== -1) continue
        topic.owners[partition] = member
        loads[member]!++
      }
    }
  })
}

function dealEvenly({ members, topics, loads }: Deal): void {
  const total = topics.reduce((sum, { owners }) => sum + owners.length, 0)
  const least = Math.floor(total / members.length)
  let extras = total % members.length
  // Some members may have one partition more. Those that already have more than their share keep it, because this
  // avoids a move.
  const quotas = new Int32Array(members.length).fill(least)
  for (let member = 0; member < members.length && extras > 0; member++) {
    if (loads[member]! > least) {
      quotas[member]!++
      extras--
    }
  }
  for (let member = 0; member < members.length && extras > 0; member++) {
    if (quotas[member] === least) {
      quotas[member]!++
      extras--
    }
  }
  for (const { owners } of topics) {
    for (let partition = owners.length - 1; partition >= 0; partition--) {
      const owner = owners[partition]!
      if (owner === -1 || loads[owner]! <= quotas[owner]!) continue
      owners[partition] = -1
      loads[owner]!--
    }
  }
  // Assigned in turn, so that each member gets partitions of each topic.
  const unfilled: number[] = []
  for (let member = 0; member < members.length; member++) if (loads[member]! < quotas[member]!) unfilled.push(member)
  let turn = 0
  for (const { owners } of topics) {
    for (let partition = 0; partition < owners.length; partition++) {
      if (owners[partition] !== -1) continue
      if (turn >= unfilled.length) turn = 0
      const member = unfilled[turn]!
      owners[partition] = member
      loads[member]!++
      if (loads[member] === quotas[member]) unfilled.splice(turn, 1)
      else turn++
    }
  }
}

/** Topics with the fewest subscribers come first, because the others leave more choice. */
function dealToLeastLoaded({ topics, loads }: Deal): void {
  for (const { owners, subscribers } of [...topics].sort((a, b) => a.subscribers.length - b.subscribers.length)) {
    for (let partition = 0; partition < owners.length; partition++) {
      if (owners[partition] !== -1) continue
      const member = leastLoaded(subscribers, loads)
      owners[partition] = member
      loads[member]!++
    }
  }
}

function leastLoaded(subscribers: readonly number[], loads: Int32Array): number {
  let least = subscribers[0]!
  for (const member of subscribers) if (loads[member]! < loads[least]!) least = member
  return least
}

/**
 * Moves partitions from members with more to members with fewer partitions. Each move requires a difference of at least
 * two, so the loop ends.
 */
function balance({ members, topics, loads }: Deal): void {
  for (let round = 0, isMoved = true; isMoved && round < balanceRoundsMax; round++) {
    isMoved = false
    for (const { owners, subscribers } of topics) {
      const partitionsOf = new Map<number, number[]>()
      owners.forEach((owner, partition) => {
        const own = partitionsOf.get(owner)
        if (own === undefined) partitionsOf.set(owner, [partition])
        else own.push(partition)
      })
      for (;;) {
        let most = -1
        for (const [owner, own] of partitionsOf)
          if (own.length > 0 && (most === -1 || loads[owner]! > loads[most]!)) most = owner
        const least = leastLoaded(subscribers, loads)
        if (most === -1 || loads[most]! - loads[least]! < 2) break
        const partition = partitionsOf.get(most)!.pop()!
        owners[partition] = least
        loads[most]!--
        loads[least]!++
        const own = partitionsOf.get(least)
        if (own === undefined) partitionsOf.set(least, [partition])
        else own.push(partition)
        isMoved = true
      }
    }
    if (members.length < 2) return
  }
}

function assignmentOf({ members, topics }: Deal): GroupAssignment {
  const assignments = members.map(() => new Map<Uuid, number[]>())
  for (const { topicId, owners } of topics) {
    owners.forEach((owner, partition) => {
      const assignment = assignments[owner]!
      const partitions = assignment.get(topicId)
      if (partitions === undefined) assignment.set(topicId, [partition])
      else partitions.push(partition)
    })
  }
  return new Map<string, Assignment>(members.map(({ memberId }, index) => [memberId, assignments[index]!]))
}
