/**
 * Declares what the application needs from the stores of a thread.
 *
 * `await openLocalState(env, cluster, plan, options)` in `local-state.ts` creates them and locks the state folder. The
 * cluster must not create topics automatically.
 */
import type { OperatorCounts } from "../engine/counts.js"
import type { ErrorPolicy, StreamsError } from "../errors.js"
import type { Subtopology } from "../plan/plan.js"
import type { ByteStore } from "./byte-store.js"

/** The options that users set, after the application has checked them. */
export interface StateConfig {
  /** Folder for snapshots and for stores on the disk. Default: none, so no files are written. */
  readonly directory?: string | undefined
  /** For stores that do not choose themselves. "disk" needs `directory` and the package lmdb. Default: "memory". */
  readonly storage?: "memory" | "disk" | undefined
  /** For all stores in the memory of one thread. Default: half of the heap limit. */
  readonly memoryBytesMax?: number | undefined
  /** For the writes that wait for the disk, in all stores on the disk of one thread. Default: 128 MiB. */
  readonly writeBufferBytes?: number | undefined
  /** The files of a task are deleted when the task has not been here for this time. Default: 10 minutes. */
  readonly cleanupDelayMs?: number | undefined
}

export interface StateOptions extends StateConfig {
  /** A record of a global table has failed. Resolves when a later attempt has applied it. Default: it rejects. */
  readonly retry?: (error: unknown, attempt: () => void | Promise<void>) => Promise<void>
  /** Number of the thread in its process, from 0. Each thread has its own folder. */
  readonly thread: number
  /** Changelogs are written in transactions. */
  readonly isTransactional: boolean
  /** `loadLmdb` of `env/node/lmdb.ts`. Undefined in the simulator, where stores for the disk are kept in memory. */
  readonly loadLmdb: (() => unknown) | undefined
  /** For the records of global tables. */
  readonly onError: ErrorPolicy
  counts(operator: string): OperatorCounts
  /** Work in the background has failed: a standby task, a global table or the disk. The application must stop. */
  failed(error: StreamsError): void
}

export interface RestoreProgress {
  /** Offsets that were read since reading has started. Transaction markers and compacted records count too. */
  readonly restored: number
  readonly total: number
  /** Offsets that remain. Undefined: the ends of the changelogs are not known yet. */
  readonly lag: number | undefined
  /** Undefined: not known yet. */
  readonly remainingMs: number | undefined
}

/** The stores of one task. After `open`, call `follow` or `restore`. Each of them may follow the other. */
export interface TaskState {
  /** The same object until `close`. It is complete, and may be written, after `restore` has resolved. */
  bytes(store: string): ByteStore
  /** For a standby task: drops uncommitted writes and applies the changelogs until `restore` or `close`. */
  follow(): void
  /**
   * Drops uncommitted writes, reads the changelogs to their present ends, and stops reading. It waits for transactions
   * that are open in them. Call it after the committed offsets were read: then no former owner can commit any more.
   * Rejects with StreamsError, or with ClosedError if `follow` or `close` is called first.
   */
  restore(): Promise<void>
  readonly progress: RestoreProgress
  /** After `restore`: the offset in its changelog that the committed entries of a store have reached. */
  positionOf(store: string): number
  /** After `restore`: the brokers had deleted all records of the store's changelog, and it had no local copy. */
  wasEmptied(store: string): boolean
  /** Sums over the changelogs, for the assignment of tasks. Undefined: not known yet. */
  readonly offsets: { readonly position: number; readonly end: number } | undefined
  /**
   * A commit has succeeded. The stores must not be written between the `flush` of the task and this call.
   * `changelogEnds`: by topic, the offset after the last record that this task has written. Topics without new records
   * may be missing.
   */
  committed(changelogEnds: ReadonlyMap<string, bigint | number>): void
  /**
   * Sets the stores back to the last commit. Call `restore` before the next write: it reads only what follows that
   * commit, which matters if a commit with an unknown outcome has succeeded.
   */
  rollBack(): void
  /**
   * Drops uncommitted writes. `keep`: saves the rest in the state folder, if there is one. Otherwise the files of the
   * task are deleted. Does not reject. The task may be opened again before this has resolved.
   */
  close(options: { readonly keep: boolean }): Promise<void>
}

export interface LocalState {
  /** Resolves when the global tables are complete. They are followed from then on. Rejects like `restore`. */
  loadGlobalTables(): Promise<void>
  /** Undefined: no global table has this name. */
  globalBytes(store: string): ByteStore | undefined
  readonly globalProgress: RestoreProgress
  open(subtopology: Subtopology, partition: number): TaskState
  /** Memory for the writes since the last commit, in all tasks. */
  readonly uncommittedBytes: number
  /** The uncommitted writes have reached their limit. Commit before more records are processed. */
  readonly needsCommit: boolean
  /** Set while the disk is behind the writes. Process no records until it has resolved. It does not reject. */
  readonly backlog: Promise<void> | undefined
  /** Size of all stores in memory. */
  readonly memoryBytes: number
  /** Size of the files in the state folder of this thread. Does not reject. */
  diskBytes(): Promise<number>
  /** Closes all tasks with `keep`, and releases the state folder. Does not reject. */
  close(): Promise<void>
}
