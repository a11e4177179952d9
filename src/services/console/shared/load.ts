/** Defines the calls for the charts, and for the present load. */
import type { Call, Nothing } from "./calls.js"

export interface Rates {
  readonly recordsInPerS: number | null
  readonly bytesInPerS: number | null
  readonly bytesOutPerS: number | null
}

export interface TopicRates extends Rates {
  readonly topic: string
}

export interface BrokerLoad extends Rates {
  readonly id: number
  readonly connections: number | null
  /** The name is empty for clients that do not send one. Null: the broker does not report it. */
  readonly software: readonly { readonly name: string; readonly connections: number }[] | null
}

export const rangeMs = { live: 300_000, hour: 3_600_000 } as const
export type Range = keyof typeof rangeMs

/** The name of a broker is its id, and that of the cluster is empty. */
export interface Subject {
  readonly of: "cluster" | "broker" | "topic" | "group" | "queue"
  readonly name: string
}

export interface Line {
  readonly name: string
  /** One for each time. Null is a gap. */
  readonly values: readonly (number | null)[]
}

export interface Chart {
  readonly title: string
  readonly unit: "records/s" | "bytes/s" | "ms" | "records" | "jobs"
  readonly lines: readonly Line[]
}

export interface Charts {
  readonly nowMs: number
  /** The present time between two values. */
  readonly intervalMs: number
  readonly times: readonly number[]
  readonly charts: readonly Chart[]
  /** Sentences about what is estimated or missing. */
  readonly notes: readonly string[]
}

export type Change =
  | { readonly kind: "broker-gone" | "broker-joined" | "broker-restarted" | "controller"; readonly broker: number }
  /** Null: the console cannot check whether the user may see the name, because the topic does not exist. */
  | { readonly kind: "topic-created" | "topic-deleted"; readonly topic: string | null }

export type ClusterEvent = Change & { readonly timeMs: number }

export interface Activity {
  /** The busiest topics, without idle ones. */
  readonly topics: readonly TopicRates[]
  /** The groups with the largest lag, without those that have none. */
  readonly groups: readonly { readonly group: string; readonly lag: number }[]
  /** Groups with committed offsets. */
  readonly groupCount: number
  /** The newest is first. */
  readonly events: readonly ClusterEvent[]
}

/** Rates are those between the last two samples. */
export interface LoadCalls {
  "load.topicRates": Call<Nothing, readonly TopicRates[]>
  /** Empty without Describe on the cluster. */
  "load.brokers": Call<Nothing, readonly BrokerLoad[]>
  "load.activity": Call<Nothing, Activity>
  "load.charts": Call<Subject & { readonly range: Range }, Charts>
}
