/**
 * Decides which voters count while the metadata log of a node names none. This happens once, when the log is opened.
 *
 * - The settings of a controller name no other controller: it is the only voter. If its log is empty and Apache Kafka's
 *   `kafka-storage format` did not make the directory, it begins a new quorum.
 * - The log is empty: the voters in the settings count if `kafka-storage format` made the directory. Otherwise there
 *   are no voters yet.
 * - The log has records: a controller that was the only voter before stays the only one. Otherwise the voters in the
 *   settings count, as in Apache Kafka (kraft.version 0). But if the node had no voters when it last saved its vote,
 *   there are still none.
 *
 * A node without voters waits for a leader, because only a disk that has the metadata may decide who votes.
 */
import type { BrokerId } from "../../core/base/ids.js"

export interface DiskBeforeStart {
  readonly nodeId: BrokerId
  readonly isController: boolean
  /** Ids in `controller.quorum.voters`. */
  readonly configured: readonly BrokerId[]
  /** The settings name controllers other than this node. */
  readonly knowsOthers: boolean
  /** The metadata log has neither records nor a snapshot. */
  readonly isLogEmpty: boolean
  /** Apache Kafka's `kafka-storage format` made the directory. */
  readonly isFormatted: boolean
  /** `currentVoters` in `quorum-state`. Undefined: the file does not have it. */
  readonly savedVoters: readonly BrokerId[] | undefined
}

export type OwnVoters =
  /** This node is a new quorum. Its disk is the only voter, and the log names it by its id (kraft.version 1). */
  | "found"
  /** This node is the only voter, and the log does not have its disk's id yet. */
  | "itself"
  /** The voters in `controller.quorum.voters`. */
  | "configured"
  /**
   * There are none. Those in `controller.quorum.voters` count when this node has all committed records and the log
   * still names no voters.
   */
  | "none yet"

export function ownVoters(disk: DiskBeforeStart): OwnVoters {
  const { nodeId, isController, configured, knowsOthers, isLogEmpty, isFormatted, savedVoters } = disk
  if (isController && !knowsOthers) return isLogEmpty && !isFormatted ? "found" : "itself"
  if (isLogEmpty) return isFormatted ? "configured" : "none yet"
  // The node was alone until now. The others must join it: they have no records of its log, and could elect each other.
  if (isController && savedVoters?.length === 1 && savedVoters[0] === nodeId) return "itself"
  return savedVoters?.length === 0 && configured.length > 0 ? "none yet" : "configured"
}
