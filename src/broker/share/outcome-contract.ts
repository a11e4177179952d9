/** Declares how a share partition has the outcomes of its jobs stored, and finds them again. */
import type { LeaderEpoch, Offset } from "../../core/base/ids.js"
import type { Partition } from "../replication/partition.js"
import type { Refusal } from "./delivery-window.js"
import type { FoundRedriven } from "./redriven-jobs.js"

/** `unreported`: it is done, but has no result. */
export const endings = ["done", "unreported", "failed", "cancelled"] as const

/** Of two outcomes with the same source, that of the later job counts. See `isEarlier` in `outcome-index.ts`. */
export interface OutcomeFacts {
  readonly ending: (typeof endings)[number]
  /** See `sourceOf`. For a job of a redrive, this and `offset` are its first place. */
  readonly source: string
  readonly offset: Offset
  /** The epoch of this offset in the log, because a fail-over can use it again. -1 after a redrive. */
  readonly jobEpoch: LeaderEpoch
  /** The offset at which a redrive has stored the job again, or -1. */
  readonly redriven: Offset
  /** Of the leader that has ended the job. The write of a replaced leader can arrive late. */
  readonly epoch: LeaderEpoch
}

/** What only a waiter needs. */
export interface OutcomeDetails {
  /** -1: a broker of release 0.7 has stored or found the outcome. */
  readonly attempts: number
  readonly isFromOutbox: boolean
}

export interface Outcome extends OutcomeFacts, OutcomeDetails {
  /** See `outcomeKey`. */
  readonly key: string
  /** The result. For the other endings it can have the cause as text. */
  readonly value: Uint8Array | null
}

export const sourceOf = ({ topicId, partition }: Pick<Partition, "topicId" | "partition">): string =>
  `${topicId} ${partition}`

/** `name`: see `nameOf` of unique jobs. The characters of the result are bytes. */
export const outcomeKey = (topic: string, name: string): string => `${topic}/${name}`

export interface WantedOutcome {
  readonly key: string
  /** The offset of the waiter's job, or -1. */
  readonly awaited: Offset
  /** At the waiter's first question. A job from there on does not hide that the awaited one has ended by itself. */
  readonly logEnd: Offset
}

/** `forgotten`: a damaged record may be its outcome. `again`: the question must be repeated. */
export type FoundOutcome = Omit<Outcome, "key"> | "none" | "forgotten" | "again"

export interface OutcomeStore {
  /** Resolves without an error when all are committed. It never rejects, and has a time limit. */
  write(groupId: string, source: Partition, outcomes: readonly Outcome[]): Promise<Error | undefined>
  /** The result includes all outcomes that were committed before the call. */
  find(groupId: string, wanted: readonly WantedOutcome[]): Promise<FoundOutcome[] | Refusal>
  /** Asks the leader of the retry topic for jobs that were in `source` before. See `RedrivenJobs.find`. */
  findInRetryTopic(groupId: string, source: Partition, keys: readonly string[]): Promise<FoundRedriven[]>
}
