/**
 * Parses and formats the content of `quorum-state`, the file with this node's epoch and vote, in Kafka's JSON format.
 *
 * The callers read and write the file. Version 0 belongs to static voters (kraft.version 0), and version 1 to dynamic
 * ones. Source: QuorumStateData.json, Kafka's FileQuorumStateStore.
 */
import { zeroUuid } from "../../core/base/ids.js"
import { type ElectionState, noElection } from "./election-state.js"

export interface QuorumState {
  readonly election: ElectionState
  readonly dataVersion: 0 | 1
}

/** The content of the file when a node starts. */
export interface SavedQuorumState extends QuorumState {
  /** Ids of the voters when the file was written. Undefined in version 1, because the log has the voters. */
  readonly currentVoters: readonly number[] | undefined
}

export const quorumStateFile = "quorum-state"

const integer = (value: unknown, otherwise: number): number =>
  Number.isSafeInteger(value) ? (value as number) : otherwise

/** Undefined: the file is damaged. Then the node's vote is unknown, and the caller must not assume one (R6). */
export function parseQuorumState(text: string): SavedQuorumState | undefined {
  let data: unknown
  try {
    data = JSON.parse(text)
  } catch {
    return undefined
  }
  if (typeof data !== "object" || data === null) return undefined
  const fields = data as Record<string, unknown>
  const dataVersion = fields.data_version
  if (dataVersion !== 0 && dataVersion !== 1) return undefined
  if (!Number.isSafeInteger(fields.leaderEpoch)) return undefined
  return {
    election: {
      leaderId: integer(fields.leaderId, noElection.leaderId),
      leaderEpoch: fields.leaderEpoch as number,
      votedId: integer(fields.votedId, noElection.votedId),
      votedDirectoryId: typeof fields.votedDirectoryId === "string" ? fields.votedDirectoryId : zeroUuid,
    },
    dataVersion,
    currentVoters: dataVersion === 0 ? voterIds(fields.currentVoters) : undefined,
  }
}

function voterIds(value: unknown): number[] | undefined {
  if (!Array.isArray(value)) return undefined
  const ids = value.map((voter: unknown) => (voter as { voterId?: unknown } | null)?.voterId)
  return ids.every((id) => Number.isSafeInteger(id)) ? (ids as number[]) : undefined
}

export function formatQuorumState({ election, dataVersion }: QuorumState, voters: readonly number[]): string {
  const { leaderId, leaderEpoch } = election
  // Kafka stores either the leader or the vote of an epoch: a node that knows the leader no longer needs its vote.
  const votedId = leaderId === -1 ? election.votedId : -1
  const votedDirectoryId = leaderId === -1 ? election.votedDirectoryId : zeroUuid
  return JSON.stringify(
    dataVersion === 0
      ? {
          clusterId: "",
          leaderId,
          leaderEpoch,
          votedId,
          appliedOffset: 0,
          currentVoters: voters.map((voterId) => ({ voterId })),
          data_version: 0,
        }
      : { leaderId, leaderEpoch, votedId, votedDirectoryId, data_version: 1 },
  )
}
