/** Keeps a store in memory, and writes snapshots of its committed entries so that a restart reads less changelog. */
import { thrownText } from "../../client/thrown-text.js"
import type { Env } from "../../core/env/env.js"
import { StreamsError } from "../errors.js"
import type { Checkpoint, KeptStore, StoreFiles } from "./kept-store.js"
import { readSnapshot, removeFile, writeSnapshot } from "./snapshot-file.js"
import { diskFailure } from "./state-folder.js"
import type { UndoableStore } from "./undoable-store.js"

const extension = ".snapshot"
export const snapshotIntervalMsMin = 60_000
/** A snapshot is due when this part of the store's size was written. So snapshots cost a fixed share of the writes. */
const changedPart = 1 / 4

export class SnapshotStore implements KeptStore {
  readonly bytes: UndoableStore
  #checkpoint: Checkpoint | undefined
  /** `writtenBytes` at the time of the file. */
  #savedBytes = 0
  #triedMs: number
  #saving: Promise<void> | undefined

  constructor(
    private readonly env: Env,
    readonly writes: UndoableStore,
    /** Undefined: no snapshots. */
    private readonly files: StoreFiles | undefined,
    /** Shared by the stores of a thread, because a store can need twice its memory during its snapshot. */
    private readonly snapshots: { running: number },
  ) {
    this.bytes = writes
    this.#triedMs = env.clock.monotonicMs()
  }

  async load(): Promise<Checkpoint | undefined> {
    const { files, writes } = this
    if (files === undefined) return undefined
    try {
      return await readSnapshot(this.env.disk, files, extension, (page) => writes.entries.appendPage(page))
    } catch (error) {
      if (error instanceof StreamsError) throw error
      const fields = { file: files.path + extension, reason: thrownText(error) }
      this.env.log.log("warn", "a snapshot is ignored, and its store is restored from the changelog", fields)
      await this.clear()
      return undefined
    }
  }

  async clear(): Promise<void> {
    const { files } = this
    this.#checkpoint = undefined
    this.writes.entries.clear()
    this.#savedBytes = this.writes.writtenBytes
    if (files === undefined) return
    await this.#saving
    await removeFile(this.env.disk, files.folder, files.path + extension).catch((error: unknown) => {
      throw diskFailure(files.folder, error)
    })
  }

  reached(checkpoint: Checkpoint | undefined): void {
    this.#checkpoint = checkpoint
    if (this.snapshots.running > 0 || this.env.clock.monotonicMs() - this.#triedMs < snapshotIntervalMsMin) return
    if (this.writes.writtenBytes - this.#savedBytes >= this.writes.entries.bytes * changedPart) this.#save()
  }

  rollBack(): void {
    this.writes.rollBack()
  }

  async close(saves: boolean): Promise<void> {
    await this.#saving
    if (saves && this.writes.writtenBytes > this.#savedBytes) this.#save()
    this.writes.entries.clear()
    await this.#saving
  }

  #save(): void {
    const { files, env } = this
    if (files === undefined || this.#checkpoint === undefined) return
    const { writtenBytes } = this.writes
    this.snapshots.running++
    this.#saving = writeSnapshot(env.disk, files, extension, this.writes.entries.freeze(), this.#checkpoint)
      .then(
        () => {
          this.#savedBytes = Math.max(this.#savedBytes, writtenBytes)
        },
        (error: unknown) => {
          const fields = { folder: files.folder, reason: thrownText(error) }
          env.log.log("warn", "a snapshot was not written, so the next start reads more of the changelog", fields)
        },
      )
      .finally(() => {
        this.snapshots.running--
        this.#triedMs = env.clock.monotonicMs()
      })
  }
}
