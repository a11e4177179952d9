/** Defines the calls for queues, and for the dead letters of any group. */
import type { Call, Nothing } from "./calls.js"
import type { ListedGroup, Place } from "./groups.js"
import type { Content } from "./records.js"
import type { WithGaps } from "./topics.js"

export const shownLettersMax = 100
/** For one action, so that its request ends in time. */
export const redrivenLettersMax = 10_000

export interface QueueJobs {
  readonly ready: number
  readonly delayed: number
  readonly running: number
  readonly dead: number | null
  readonly hasMoreDead: boolean
}

export interface ListedQueue extends ListedGroup {
  /** Null: they were not counted. */
  readonly jobs: QueueJobs | null
}

export interface Letter {
  readonly id: string
  /** In the dead-letter topic. */
  readonly place: Place & { readonly offset: number }
  readonly origin: Place & { readonly offset: number }
  readonly timestamp: number
  readonly deliveryCount: number
  /** Its start. */
  readonly message: string
  /** As in a list of records. */
  readonly value: Content | null
  readonly isUnreadable: boolean
}

export interface Letters {
  readonly topic: string
  /** The newest worker uses this topic instead. */
  readonly otherTopic: string | null
  /** Null: the topic does not exist, or the user may not read it. */
  readonly rows: readonly Letter[] | null
  readonly hasMore: boolean
  readonly mayChange: boolean
}

interface Source {
  readonly group: string
  readonly topic: string
}

export interface QueueCalls {
  "queues.list": Call<Nothing, WithGaps<ListedQueue>>
  "letters.list": Call<{ readonly group: string; readonly topic?: string | undefined }, Letters>
  /** Without `id`: the oldest letters. */
  "letters.redrive": Call<
    Source & { readonly id?: string | undefined },
    { readonly sent: number; readonly unreadable: number; readonly outdated?: number }
  >
  "letters.drop": Call<Source & { readonly id: string }, { readonly dropped: number }>
}
