/** Defines the state of a cluster that `health.ts` evaluates: brokers, partitions and the quorum. */
import type { BrokerId, Uuid } from "../../core/base/ids.js"
import type { QuorumDescription, QuorumMember } from "./cluster.js"

export interface BrokerState {
  readonly id: BrokerId
  readonly host: string
  readonly port: number
  readonly rack: string | null
  /**
   * Brokers on the same machine fail together. Apache Kafka has no such setting, so each of its brokers has its own
   * machine.
   */
  readonly machine: string
  readonly fenced: boolean
}

export interface PartitionState {
  readonly topic: string
  readonly partition: number
  /** -1: none. */
  readonly leader: BrokerId
  readonly replicas: readonly BrokerId[]
  readonly isr: readonly BrokerId[]
  /** Brokers that have every record: the in-sync replicas and the eligible leaders. */
  readonly complete: readonly BrokerId[]
  readonly minIsr: number
  /** `min.insync.replicas`, also if there are fewer replicas. */
  readonly wantedMinIsr: number
  readonly adding: readonly BrokerId[]
  readonly removing: readonly BrokerId[]
}

export interface VoterState {
  readonly id: BrokerId
  readonly directoryId: Uuid
  readonly logEndOffset: number
  /** Difference to the end of the leader's log. */
  readonly lag: number
  /** Time since the last fetch. 0 for the leader; undefined if unknown. */
  readonly silentMs: number | undefined
  readonly endpoint: { readonly host: string; readonly port: number } | undefined
  /** Of all its controller listeners. */
  readonly addresses?: readonly string[]
}

export interface QuorumState {
  /** -1: none. */
  readonly leaderId: BrokerId
  readonly epoch: number
  readonly highWatermark: number
  readonly voters: readonly VoterState[]
  readonly observers: readonly VoterState[]
}

export interface ClusterState {
  readonly clusterId: string | null
  readonly brokers: readonly BrokerState[]
  readonly partitions: readonly PartitionState[]
  /** A text gives the reason why it is unknown. */
  readonly quorum: QuorumState | string
}

export function quorumStateOf(quorum: QuorumDescription): QuorumState {
  const { leaderId, leaderEpoch, highWatermark, voters, observers } = quorum
  const end = voters.find(({ id }) => id === leaderId)?.logEndOffset ?? highWatermark
  // All times are from the leader's clock, and its own time is the present.
  const nowMs = Math.max(0, ...[...voters, ...observers].map(({ lastFetchTimestamp }) => lastFetchTimestamp))
  const voter = ({ id, directoryId, logEndOffset, lastFetchTimestamp, endpoints }: QuorumMember): VoterState => ({
    id,
    directoryId,
    logEndOffset: Number(logEndOffset),
    lag: Math.max(0, Number(end - logEndOffset)),
    silentMs: id === leaderId ? 0 : lastFetchTimestamp < 0 ? undefined : nowMs - lastFetchTimestamp,
    endpoint: endpoints[0],
    addresses: endpoints.map(({ host, port }) => `${host}:${port}`),
  })
  return {
    leaderId,
    epoch: leaderEpoch,
    highWatermark: Number(highWatermark),
    voters: voters.map(voter),
    observers: observers.map(voter),
  }
}
