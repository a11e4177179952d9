/** Defines one sample of a cluster, in the same form for Ottla and for other brokers. NaN is an unknown number. */
import type { BrokerLoad } from "../shared/load.js"

/** Numbers that only grow: records in, bytes in, bytes out, acknowledged batches and the sum of their times in ms. */
export type Totals = readonly [number, number, number, number, number]

export interface Counter {
  readonly topic: string
  /** Clients write to the topic at this broker. */
  readonly isLed: boolean
  /** The time at which all totals were 0, by the clock of `BrokerSample.atMs`. */
  readonly sinceMs: number
  readonly totals: Totals
}

export interface PartitionEnd {
  readonly index: number
  readonly startOffset: number
  readonly highWatermark: number
}

export interface Commits {
  readonly groupId: string
  readonly topics: readonly {
    readonly name: string
    readonly partitions: readonly { readonly index: number; readonly committedOffset: number }[]
  }[]
}

export interface BrokerSample {
  /** Changes when the broker starts. Empty: unknown. */
  readonly incarnationId: string
  /** Only the difference to an earlier sample of the same incarnation has a meaning. */
  readonly atMs: number
  /** Totals of two samples can be compared if they have the same key. */
  readonly counters: ReadonlyMap<string, Counter>
  /** The durations of Produce requests, as in `LatencyCounts`. */
  readonly produce?: { readonly counts: readonly number[]; readonly sumMs: number } | undefined
  readonly roundTripMs: number
  readonly connections: number
  readonly software: BrokerLoad["software"]
}

/** The jobs of a share group in the partitions of one topic that a broker leads. */
export interface LedJobs {
  readonly groupId: string
  readonly topic: string
  readonly ready: number
  readonly delayed: number
  /** A part of `delayed`. */
  readonly retrying: number
  readonly running: number
}

/** The names of the columns of `Sample.jobs`. */
export const jobLines = ["Ready", "Delayed", "Retrying", "Running"] as const

/** What a source reads from one broker. */
export interface BrokerReport {
  readonly sample: BrokerSample
  /** The partitions that it leads, by topic. */
  readonly ends: ReadonlyMap<string, readonly PartitionEnd[]>
  readonly groups: readonly Commits[]
  readonly hasAllGroups: boolean
  readonly jobs: readonly LedJobs[]
}

export type TopicList = ReadonlyMap<string, { readonly topicId: string; readonly isInternal: boolean }>

export interface SourceReport {
  /** All running brokers. Undefined: it has not responded. */
  readonly brokers: ReadonlyMap<number, BrokerReport | undefined>
  /** Undefined: unknown. */
  readonly topics: TopicList | undefined
  /** -1: unknown. */
  readonly controllerId: number
}

export interface Lags {
  /** In records, by `lagKey`. */
  readonly ofReaders: ReadonlyMap<string, number>
  /** The sum for the partitions that a broker leads. */
  readonly ofBrokers: ReadonlyMap<number, number>
  readonly total: number
  readonly hasAllGroups: boolean
}

export interface Sample extends Omit<SourceReport, "brokers"> {
  readonly source: "ottla" | "kafka"
  readonly mayDescribeCluster: boolean
  readonly brokers: ReadonlyMap<number, BrokerSample | undefined>
  readonly lags: Lags
  /** By `lagKey`. */
  readonly jobs: ReadonlyMap<string, readonly number[]>
  /** The number of topics, partitions and committed offsets that were read. */
  readonly items: number
}

/** The name of a topic has no space. */
export const lagKey = (topic: string, group: string): string => `${topic} ${group}`
export const topicOf = (key: string): string => key.slice(0, key.indexOf(" "))
export const groupOf = (key: string): string => key.slice(key.indexOf(" ") + 1)
