/** What the metadata log needs from its node, and the events that it reports to it. */
import type { BrokerId, Offset, Uuid } from "../../core/base/ids.js"
import type { ConnectPeer, PeerAddress } from "../../core/net/peer.js"
import type { SilentLeader } from "./leading.js"
import type { RaftTiming } from "./node-state.js"
import type { SnapshotId } from "./snapshot-file.js"

export interface MetadataLogTiming extends RaftTiming {
  readonly requestTimeoutMs: number
}

export interface MetadataLogOptions {
  readonly nodeId: BrokerId
  readonly directoryId: Uuid
  readonly clusterId: Uuid
  /** False: this node never votes, even if the log names it as a voter. */
  readonly isController: boolean
  /**
   * The nodes in `controller.quorum.voters`. `own-voters.ts` decides whether they vote. A controller without voters and
   * bootstrap servers in its settings is a quorum of its own.
   */
  readonly voters: readonly ({ readonly id: BrokerId } & PeerAddress)[]
  readonly bootstrapServers: readonly PeerAddress[]
  /**
   * The address of this node's controller listener. Undefined while it is unknown, and on nodes without such a
   * listener.
   */
  readonly ownEndpoint: () => PeerAddress | undefined
  readonly listenerName: string
  /** Other nodes may use another listener than `listenerName`, for example while a cluster is being secured. */
  readonly hasSeveralListeners?: boolean
  readonly connect: ConnectPeer
  readonly timing: MetadataLogTiming
  /** Extra time to wait for other nodes while this process itself runs late. Default: 0. */
  readonly patienceMs?: () => number
}

export interface LeaderInfo {
  /** -1: unknown. */
  readonly leaderId: BrokerId
  readonly epoch: number
  readonly address: PeerAddress | undefined
}

export interface MetadataLogEvents {
  /**
   * The log has a new batch of another leader, or a control batch of any leader (`values` is empty). It is not
   * committed yet.
   */
  onAppended(values: readonly Buffer[], baseOffset: Offset, nextOffset: Offset, epoch: number): void
  /**
   * The log now ends at `endOffset`. Later records were removed because they diverged from the leader's or the disk is
   * full.
   */
  onTruncated(endOffset: Offset): void
  /** The log now starts with this snapshot, which replaces all earlier state. */
  onSnapshot(values: readonly Buffer[], id: SnapshotId): void
  /** All records below `highWatermark` are committed. */
  onCommitted(highWatermark: Offset): void
  /**
   * This node leads and may append. All records that it has are in its own log, committed or not. `silent`: the
   * previous leader, if this node has not heard of it since.
   */
  onLeadership(epoch: number, silent: SilentLeader | undefined): void
  /** This node no longer leads. */
  onResigned(): void
  onLeaderChanged(leader: LeaderInfo): void
  /** Called again and again while `MetadataLog.isFull` holds. */
  onFull?(): void
  /** This node can no longer append to its metadata log. */
  onFailed(reason: string): void
}

export const noEvents: MetadataLogEvents = {
  onAppended() {},
  onTruncated() {},
  onSnapshot() {},
  onCommitted() {},
  onLeadership() {},
  onResigned() {},
  onLeaderChanged() {},
  onFailed() {},
}

/** Whether the settings name controllers other than this node. */
export const knowsOthers = ({ nodeId, voters, bootstrapServers }: MetadataLogOptions): boolean =>
  bootstrapServers.length > 0 || voters.some(({ id }) => id !== nodeId)
