/**
 * Computes the next step of a member from its current partitions to its target assignment.
 *
 * A pure function: the caller writes the result. A partition is added only if no other member has it. It is removed
 * only after the member has confirmed that it gave it up, so it never has two owners.
 * Source: KIP-848; KIP-1251 for the epochs of partitions.
 */
import type { Uuid } from "../../../../core/base/ids.js"
import type { Assignment } from "../../../../core/assignment/assignor.js"
import { type MemberPosition, memberStates } from "./consumer-member.js"
import { nothingOwned, type OwnedPartitions, ownsAnyOf, type ReportedPartitions } from "./owned-partitions.js"

export interface ReconcileInput {
  readonly position: MemberPosition
  /** The group epoch of the target. */
  readonly targetEpoch: number
  readonly target: Assignment
  /** The partitions that the member reports. Null: the request does not contain them. */
  readonly reported: ReportedPartitions | null
  readonly isSubscribedTo: (topicId: Uuid) => boolean
  /** The subscription has changed: partitions of removed topics are taken away even if there is no new target yet. */
  readonly hasSubscriptionChanged: boolean
  /** Whether another member has the partition. */
  readonly isTaken: (topicId: Uuid, partition: number) => boolean
}

/** Returns the same object if nothing changes. */
export function reconcile(input: ReconcileInput): MemberPosition {
  const { position, targetEpoch, reported } = input
  switch (position.state) {
    case memberStates.stable:
      if (position.memberEpoch !== targetEpoch) return towardsTarget(input)
      return input.hasSubscriptionChanged ? withoutUnsubscribed(input) : position
    case memberStates.unrevokedPartitions:
      if (reported === null || ownsAnyOf(reported, position.pendingRevocation))
        return input.hasSubscriptionChanged ? withoutUnsubscribed(input) : position
      return towardsTarget(input)
    case memberStates.unreleasedPartitions:
      return towardsTarget(input)
    case memberStates.unknown:
      // A later version wrote this state. Only a member that reports no partitions gets here, so it has none.
      return towardsTarget(input)
  }
}

function towardsTarget(input: ReconcileInput): MemberPosition {
  const { position, target, targetEpoch, reported } = input
  const kept = new Map<Uuid, Map<number, number>>()
  const revoked = new Map<Uuid, Map<number, number>>()
  for (const [topicId, epochs] of position.assigned) {
    const wanted = new Set(input.isSubscribedTo(topicId) ? target.get(topicId) : undefined)
    for (const [partition, epoch] of epochs) put(wanted.has(partition) ? kept : revoked, topicId, partition, epoch)
  }
  if (revoked.size > 0 && (reported === null || ownsAnyOf(reported, revoked)))
    return moved(position, memberStates.unrevokedPartitions, position.memberEpoch, kept, revoked)
  let isWaiting = false
  for (const [topicId, partitions] of target) {
    if (!input.isSubscribedTo(topicId)) continue
    for (const partition of partitions) {
      if (kept.get(topicId)?.has(partition)) continue
      if (input.isTaken(topicId, partition)) isWaiting = true
      else put(kept, topicId, partition, targetEpoch)
    }
  }
  const state = isWaiting ? memberStates.unreleasedPartitions : memberStates.stable
  return moved(position, state, targetEpoch, kept, nothingOwned)
}

/** Takes away partitions of topics that are no longer subscribed to. Other changes wait for the next target. */
function withoutUnsubscribed({ position, reported, isSubscribedTo }: ReconcileInput): MemberPosition {
  const kept = new Map<Uuid, ReadonlyMap<number, number>>()
  const revoked = new Map<Uuid, ReadonlyMap<number, number>>(position.pendingRevocation)
  for (const [topicId, epochs] of position.assigned) {
    if (isSubscribedTo(topicId)) kept.set(topicId, epochs)
    else revoked.set(topicId, new Map([...(revoked.get(topicId) ?? []), ...epochs]))
  }
  if (kept.size === position.assigned.size) return position
  if (reported === null || ownsAnyOf(reported, revoked))
    return moved(position, memberStates.unrevokedPartitions, position.memberEpoch, kept, revoked)
  return moved(position, position.state, position.memberEpoch, kept, position.pendingRevocation)
}

function moved(
  position: MemberPosition,
  state: MemberPosition["state"],
  memberEpoch: number,
  assigned: OwnedPartitions,
  pendingRevocation: OwnedPartitions,
): MemberPosition {
  const sameAssigned = isSame(assigned, position.assigned)
  const samePending = isSame(pendingRevocation, position.pendingRevocation)
  if (sameAssigned && samePending && state === position.state && memberEpoch === position.memberEpoch) return position
  return {
    memberEpoch,
    // A member that missed several responses of one epoch still has the epoch before it.
    previousMemberEpoch: memberEpoch === position.memberEpoch ? position.previousMemberEpoch : position.memberEpoch,
    state,
    assigned: sameAssigned ? position.assigned : assigned,
    pendingRevocation: samePending ? position.pendingRevocation : pendingRevocation,
  }
}

function put(partitions: Map<Uuid, Map<number, number>>, topicId: Uuid, partition: number, epoch: number): void {
  const epochs = partitions.get(topicId)
  if (epochs === undefined) partitions.set(topicId, new Map([[partition, epoch]]))
  else epochs.set(partition, epoch)
}

function isSame(a: OwnedPartitions, b: OwnedPartitions): boolean {
  if (a === b) return true
  if (a.size !== b.size) return false
  for (const [topicId, epochs] of a) {
    const others = b.get(topicId)
    if (others === undefined || others.size !== epochs.size) return false
    for (const [partition, epoch] of epochs) if (others.get(partition) !== epoch) return false
  }
  return true
}
