/** Declares a store with its files, in memory or on the disk. */
import type { ByteStore } from "./byte-store.js"
import type { UndoableStore } from "./undoable-store.js"

/** The part of its topic that a store contains. */
export interface Checkpoint {
  readonly topicId: string
  /** By partition: where reading continues. */
  readonly offsets: Readonly<Record<number, number>>
  /** By partition: no record before the offset has a higher leader epoch. Missing or -1: unknown. */
  readonly epochs?: Readonly<Record<number, number>> | undefined
  /** Wall time. Each tombstone that the store still needs was in the topic at this time, or was written later. */
  readonly completeAtMs: number
}

export interface StoreFiles {
  readonly folder: string
  /** Without extension. */
  readonly path: string
  /** Kind and topic of the store. Files with another identity are not used. */
  readonly identity: string
  /** Its windows. Files that name other ones are not used. */
  readonly shape?: string | undefined
  /** The store has no changelog. */
  readonly isOnlyCopy?: boolean
}

/** `load`, `clear`, `finishDraft` and `close` run one at a time, and reject with StreamsError. */
export interface KeptStore {
  readonly bytes: ByteStore
  /** Receives the writes to `bytes`. */
  readonly writes: UndoableStore
  /** Undefined: there are no usable files, and the store is empty. */
  load(): Promise<Checkpoint | undefined>
  /** Removes all entries, also from the files. */
  clear(): Promise<void>
  /** The committed entries are those of this checkpoint. Undefined: they are incomplete and must not be saved. */
  reached(checkpoint: Checkpoint | undefined): void
  rollBack(): void
  /** The files are a draft, which a crash would lose. `finishDraft` must be called before a task writes. */
  readonly isDraft?: boolean
  /** The store cannot be read until it has resolved. */
  finishDraft?(): Promise<void>
  /** There must be no uncommitted writes. */
  close(saves: boolean): Promise<void>
}
