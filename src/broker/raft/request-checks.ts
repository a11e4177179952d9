/**
 * Checks whether a request of another node of the quorum is valid, before the election rules apply.
 *
 * Refused are old epochs, unknown nodes, requests for another node, and contradictions. Source: KIP-595, KIP-853.
 */
import type { BrokerId } from "../../core/base/ids.js"
import { type ErrorCode, Errors } from "../../core/protocol/errors.js"
import type { VoteRequest } from "./requests.js"
import { type ReplicaKey, sameReplica, type VoterSet } from "./voter-set.js"

/** What the checks need to know about this node. */
export interface Asked {
  readonly self: ReplicaKey
  readonly epoch: number
  readonly leaderId: BrokerId
  readonly leads: boolean
  readonly voters: VoterSet
  /** False: the voters come from the settings and cannot change. */
  readonly isDynamic: boolean
  /** The node has left the quorum. */
  readonly isHalted: boolean
}

export function voteProblem(asked: Asked, request: VoteRequest, voterKey: ReplicaKey | undefined): ErrorCode {
  const { candidate, epoch, preVote, lastEpoch, lastOffset } = request
  if (asked.isHalted) return Errors.BROKER_NOT_AVAILABLE
  if (epoch < asked.epoch) return Errors.FENCED_LEADER_EPOCH
  if (candidate.id < 0 || candidate.id === asked.self.id || lastOffset < 0 || lastEpoch < 0)
    return Errors.INVALID_REQUEST
  if (preVote ? lastEpoch > epoch : lastEpoch >= epoch) return Errors.INVALID_REQUEST
  if (voterKey !== undefined && !sameReplica(voterKey, asked.self)) return Errors.INVALID_VOTER_KEY
  return strangerProblem(asked, candidate.id)
}

/** Checks a request of a node that leads or has led. */
export function leaderProblem(
  asked: Asked,
  { leaderId, epoch }: { readonly leaderId: BrokerId; readonly epoch: number },
  voterKey: ReplicaKey | undefined,
): ErrorCode {
  if (asked.isHalted) return Errors.BROKER_NOT_AVAILABLE
  if (epoch < asked.epoch) return Errors.FENCED_LEADER_EPOCH
  if (leaderId < 0 || leaderId === asked.self.id) return Errors.INVALID_REQUEST
  if (voterKey !== undefined && !sameReplica(voterKey, asked.self)) return Errors.INVALID_VOTER_KEY
  // There are two leaders in one epoch, because nodes have different voters in their settings.
  if (epoch === asked.epoch && (asked.leads || (asked.leaderId !== -1 && asked.leaderId !== leaderId)))
    return Errors.INCONSISTENT_VOTER_SET
  return strangerProblem(asked, leaderId)
}

/**
 * With voters from the settings, an unknown node must have other voters in its own. Two such sets could elect two
 * leaders.
 */
const strangerProblem = ({ isDynamic, voters }: Asked, id: BrokerId): ErrorCode =>
  !isDynamic && voters.size > 0 && voters.get(id) === undefined ? Errors.INCONSISTENT_VOTER_SET : Errors.NONE
