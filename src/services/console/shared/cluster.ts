/** Defines the calls for the overview, brokers and the quorum. */
import type { Call, Nothing } from "./calls.js"

export interface Broker {
  readonly id: number
  /** `missing`: partitions name the broker, but the cluster does not list it. `silent`: it does not respond. */
  readonly state: "running" | "silent" | "fenced" | "missing"
  readonly address: string | null
  readonly rack: string | null
  readonly leaders: number
  readonly replicas: number
}

export interface QuorumNode {
  readonly id: number
  readonly role: "leader" | "voter" | "observer"
  readonly address: string | null
  readonly endOffset: number | null
  readonly lag: number | null
  /** The time since its last fetch. */
  readonly silentMs: number | null
}

export interface Quorum {
  readonly leader: number | null
  readonly epoch: number
  readonly highWatermark: number
  readonly nodes: readonly QuorumNode[]
}

export interface HealthProblem {
  readonly isSevere: boolean
  /** The cluster is healthy in spite of it. */
  readonly isWarning?: true
  /** A sentence. Commands are between backticks. */
  readonly text: string
  readonly brokers: readonly number[]
  /** The first affected topics. */
  readonly topics: readonly string[]
  readonly topicCount: number
  readonly isOfQuorum: boolean
}

export interface ClusterSummary {
  readonly clusterId: string
  readonly brokers: readonly Broker[]
  /** The topics that the user may describe, without internal ones. */
  readonly topics: number
  readonly partitions: number
  /** A sentence gives the reason why it is unknown. */
  readonly quorum: Quorum | string
  /** The worst is first. */
  readonly problems: readonly HealthProblem[]
  /** What the balancer does. Null: it is off, or one of the problems says it. */
  readonly balancer: string | null
  /** The age of the last complete check of the stored records. Null: no broker reports it. */
  readonly dataCheck: string | null
}

export interface Directory {
  readonly path: string
  readonly isOffline: boolean
  /** It gets no new replicas. */
  readonly isCordoned: boolean
  readonly replicas: number
  readonly bytes: number
  readonly totalBytes: number | null
  readonly freeBytes: number | null
}

export interface BrokerDisks {
  readonly id: number
  /** Null: the broker does not respond. */
  readonly directories: readonly Directory[] | null
}

export interface Replica {
  readonly topic: string
  readonly partition: number
  readonly role: "leader" | "in sync" | "not in sync"
  readonly leader: number | null
  readonly bytes: number | null
  readonly directory: string | null
}

export interface ClusterCalls {
  "cluster.id": Call<Nothing, string | null>
  "cluster.describe": Call<Nothing, ClusterSummary>
  /** Those of `ottla cluster health` that the summary lacks. Null: the user may not read all settings. */
  "cluster.warnings": Call<Nothing, readonly string[] | null>
  /** Of the running brokers. Null: the user may not describe the cluster. */
  "cluster.disks": Call<{ readonly broker?: number }, readonly BrokerDisks[] | null>
  "cluster.replicas": Call<{ readonly broker: number }, readonly Replica[]>
}
