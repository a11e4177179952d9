/** Defines what the work of one state gets: its partition, the source, and a way to the controller. */
import type { Offset } from "../../../core/base/ids.js"
import type { Env } from "../../../core/env/env.js"
import type { MirrorState, PartitionMirror, TopicMirror } from "../../metadata/mirrors.js"
import type { RequestInputOf } from "../../../core/protocol/message.js"
import type { alterMirrorPartitions } from "../../../core/protocol/messages/alter-mirror-partitions.js"
import type { Log } from "../../storage/log/log.js"
import type { Partition } from "../partition.js"
import type { Tiering } from "../tiered/tiering.js"
import type { Lag } from "./progress.js"
import type { Source, SourceLeader } from "./source.js"
import type { SourcePartition } from "./source-broker.js"

export type Report = RequestInputOf<typeof alterMirrorPartitions>["partitions"][number]

/** What the leader asks the controller for. Without `state`, the state stays. */
export type Change = Partial<Omit<Report, "state" | "topicId" | "partitionIndex" | "leaderEpoch" | "stateEpoch">> & {
  readonly state?: MirrorState
}

/** What the mirrored partitions of a broker share. */
export interface MirrorHome {
  readonly env: Env
  readonly clusterId: string
  /** Resolves with whether the controller has accepted the report. */
  report(report: Report): Promise<boolean>
  /** Resolves with false if the partition is no longer led here in this epoch. */
  truncate(partition: Partition, leaderEpoch: number, truncate: (log: Log) => Promise<void>): Promise<boolean>
  /** Resolves when the log directory has stored its checkpoints, with false if it could not. */
  checkpoint(partition: Partition): Promise<boolean>
  /** Undefined: the broker has no tiered storage. */
  tiering(): Tiering | undefined
  directoryOf(partition: Partition): string
  /** Whether the topic may lose records that the source has lost. */
  followsUncleanElections(topic: string): boolean
  onBroken(error: unknown): void
}

/** What a leader remembers about a partition from one step to the next. */
export interface Memory {
  lag: Lag
  /** The log was compared with the source's in this epoch of the source. */
  comparedInEpoch: number | undefined
  /** The source's log start offset, while an empty log waits for its first batch. */
  firstOffset: Offset
  /** The leader epoch in which the log was last truncated. */
  truncatedInEpoch: number
  /** The offsets that are in a file already, and the sentence that names it. */
  saved: { readonly from: Offset; readonly to: Offset; readonly remark: string | undefined } | undefined
}

/** One attempt in one state and one leader epoch. It ends with a change for the controller, or with a `Setback`. */
export interface Step {
  readonly home: MirrorHome
  readonly partition: Partition
  readonly topic: TopicMirror
  readonly mirror: PartitionMirror
  readonly source: Source
  readonly memory: Memory
  /** Waits for the promise. It never resolves if the step has ended meanwhile, so no later line runs then. */
  wait<T>(promise: Promise<T>): Promise<T>
  /** Runs when the step ends. It replaces the previous function. */
  onEnd(run: () => void): void
  /** Says what the partition is waiting for. Null: it advances. */
  setProblem(problem: string | null): void
  /** Counts copied bytes. Earlier setbacks are forgotten. */
  advanced(bytes: number): void
}

export type Located = SourceLeader & { readonly at: SourcePartition }
