/** Declares how a share partition has the dead letters of its jobs stored. */
import type { Offset } from "../../core/base/ids.js"
import type { Partition } from "../replication/partition.js"

export interface DeadJob {
  readonly offset: Offset
  /** The deliveries that have counted. */
  readonly attempts: number
  readonly reason: string
  /** Retention does not wait for it any longer. Its letter may lack content that is too large. */
  readonly isExpired: boolean
  /** Undefined: the record is damaged. */
  readonly content: JobContent | undefined
}

export interface JobContent {
  readonly key: Uint8Array | null
  readonly value: Uint8Array | null
  readonly headers: readonly { readonly key: string; readonly value: Uint8Array | null }[]
  /** The record is beyond the budget of the broker, and this is only a part of it. */
  readonly isOutline?: true
}

/** The letters of these jobs are too large for their topic. All others are committed. */
export class OversizedLetters extends Error {
  constructor(
    topic: string,
    readonly offsets: readonly Offset[],
  ) {
    super(`the job at offset ${offsets[0]} is too large for ${topic}. Raise its max.message.bytes`)
  }
}

/** `queue`: Ottla's letters, in the topic of the queue. `kafka`: those of KIP-1191, as the group's settings ask. */
export type LetterKind = "queue" | "kafka"

export interface LetterWriter {
  /**
   * Resolves without an error when all letters are committed. After an error the caller repeats the call later. It
   * never rejects, and has a time limit. The jobs can be more than one batch of the topic holds.
   */
  write(kind: LetterKind, groupId: string, source: Partition, jobs: readonly DeadJob[]): Promise<Error | undefined>
}
