/** Defines the calls for queues, and for the dead letters of any group. */
import type { OpenLetters } from "../../../client/admin/diagnosis/types.js"
import type { ListedSchedule } from "../../../client/schedule/listed-schedule.js"
import type { Call, Nothing, Preview, Previewed } from "./calls.js"
import type { ListedGroup, Place } from "./groups.js"
import type { Content, ShownRecord } from "./records.js"
import type { WithGaps } from "./topics.js"

export const shownLettersMax = 100
export const shownJobsMax = 50
/** For one action, so that its request ends in time. */
export const redrivenLettersMax = 10_000

export interface QueueJobs {
  readonly ready: number
  readonly delayed: number
  /** A part of `delayed`. */
  readonly retrying: number
  readonly running: number
  readonly dead: number | null
  readonly hasMoreDead: boolean
  /** Its unique jobs, limit and pause, in words. */
  readonly rules?: string
}

export interface ListedQueue extends ListedGroup {
  /** Null: they were not counted. */
  readonly jobs: QueueJobs | null
}

/** A `delayed` job waits for its first attempt, and a `retrying` one for a later one. */
export type JobState = "ready" | "delayed" | "retrying"
export type JobPlace = Place & { readonly offset: number }

export interface Job {
  readonly place: JobPlace
  readonly deliveryCount: number
  /** The end of its delay. Null: it was never delayed. */
  readonly dueMs: number | null
  /** As in a list of records. Null: the user may not read it, or it is damaged or deleted. */
  readonly record: Pick<ShownRecord, "timestamp" | "key" | "value"> | null
}

export interface Jobs {
  /** In the order of topics, partitions and offsets. */
  readonly rows: readonly Job[]
  /** The `from` of the next page. Null: this is the last one. */
  readonly next: JobPlace | null
}

/** See `JobStatus` of the client. */
export interface KeyedJob {
  readonly state: "delayed" | "ready" | "running" | "done" | "failed" | "cancelled" | "unknown"
  readonly attempts?: number
  readonly notBefore?: number
  /** Its start. Absent: the job has none, or its worker has reported none. */
  readonly result?: Content | null
  readonly reason?: string
  readonly last?: KeyedJob
}

export interface Letter {
  readonly id: string
  /** In the dead-letter topic. */
  readonly place: Place & { readonly offset: number }
  readonly origin: Place & { readonly offset: number }
  readonly timestamp: number
  readonly deliveryCount: number
  /** A long one lacks its middle, and says so. */
  readonly message: string
  /** The causes of the error, one in each line. It is shortened as `message`. */
  readonly cause: string | null
  /** As in a list of records. */
  readonly key: Content | null
  readonly value: Content | null
  /** With `isComplete`: the whole texts. A key or a value is the stored text, the JSON of its schema, or hex. */
  readonly whole?: { readonly reason: string; readonly key: string | null; readonly value: string | null }
  readonly isUnreadable: boolean
  /** It has no content, and a redrive does not look for its record either. */
  readonly isLost: boolean
}

export interface Letters {
  readonly topic: string
  /** The settings of the group also name this topic. */
  readonly otherTopic: string | null
  /** Null: the topic does not exist, or the user may not read it. */
  readonly rows: readonly Letter[] | null
  /** The `from` of the next page. Null: this is the last one. */
  readonly next: string | null
  readonly mayChange: boolean
}

export interface Source {
  readonly group: string
  readonly topic: string
}

export interface RedriveCounts {
  readonly sent: number
  readonly unreadable: number
  readonly outdated?: number
  readonly replaced?: number
  readonly cancelled?: number
}

export interface ChosenLetters {
  readonly topicId: string
  readonly ids: readonly string[]
}

export interface Redrive extends ChosenLetters {
  readonly counts: RedriveCounts
  /** The topics to which records are appended. */
  readonly appendedTo: readonly string[]
  /** For each of them in which other groups get the records too, a text that names these. */
  readonly others: readonly string[]
}

/** `letter`: the one that `id` names, if it is open. */
type LetterPreview<State> = Preview<State> & { readonly letter: Letter | null }

/** Without `id`: the oldest letters. */
export type RedriveInput = Source & { readonly id?: string | undefined; readonly includeOutdated?: boolean | undefined }

export type QueueCalls = Previewed<"letters.redrive", RedriveInput, LetterPreview<Redrive>, RedriveCounts> &
  Previewed<
    "letters.drop",
    Source & { readonly id: string },
    LetterPreview<ChosenLetters>,
    { readonly dropped: number }
  > & {
    "queues.list": Call<Nothing, WithGaps<ListedQueue>>
    "schedules.list": Call<Nothing, readonly ListedSchedule[]>
    "jobs.list": Call<{ readonly group: string; readonly state: JobState; readonly from?: JobPlace | undefined }, Jobs>
    /** In a queue with results. Null: the user may not read them. */
    "jobs.find": Call<{ readonly group: string; readonly topic: string; readonly key: string }, KeyedJob | null>
    /** Of all groups and queues. */
    "letters.count": Call<Nothing, readonly OpenLetters[]>
    /** `from` is the id of a letter. */
    "letters.list": Call<
      {
        readonly group: string
        readonly topic?: string | undefined
        readonly from?: string | undefined
        readonly isComplete?: boolean | undefined
      },
      Letters
    >
  }
