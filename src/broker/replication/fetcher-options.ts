/** What the fetchers of a broker need: settings, connections, and access to partitions and directories. */
import type { BrokerEpoch, BrokerId, Uuid } from "../../core/base/ids.js"
import type { Env } from "../../core/env/env.js"
import type { ConnectPeer, PeerAddress } from "../../core/net/peer.js"
import type { Partition } from "./partition.js"

export interface FetcherSettings {
  /** `replica.fetch.max.bytes` */
  readonly fetchMaxBytes: number
  /** `replica.fetch.response.max.bytes` */
  readonly responseMaxBytes: number
  /** `replica.fetch.min.bytes` */
  readonly minBytes: number
  /** `replica.fetch.wait.max.ms` */
  readonly waitMaxMs: number
  /** `replica.fetch.backoff.ms` */
  readonly backoffMs: number
  /** `replica.socket.timeout.ms` */
  readonly socketTimeoutMs: number
  /** Default: `readAheadBytesMin`. */
  readonly readAheadBytesMin?: number
}

export interface FetcherOptions {
  readonly env: Env
  readonly nodeId: BrokerId
  readonly brokerEpoch: () => BrokerEpoch
  readonly settings: FetcherSettings
  readonly connect: ConnectPeer
  readonly endpointOf: (brokerId: BrokerId) => PeerAddress | undefined
  /** Truncates the log of a partition; see `Partition.truncate`. */
  readonly truncate: (
    partition: Partition,
    leaderEpoch: number,
    truncate: (log: Partition["log"]) => Promise<void>,
  ) => Promise<boolean>
  /** Resolves when the log start offset of the partition is on the disk, or could not be written. */
  readonly checkpointLogStart: (partition: Partition) => Promise<boolean>
  readonly directoryIdOf: (log: Partition["log"]) => Uuid
  /** Whether the replication quota forbids to fetch the partition now. */
  readonly isThrottled: (partition: Partition) => boolean
  /** Counts fetched bytes of the partition for the replication quota. */
  readonly fetched: (partition: Partition, bytes: number) => void
  readonly isCreatedByMirror?: (partition: Partition) => boolean
  readonly onBroken: (error: unknown) => void
}
