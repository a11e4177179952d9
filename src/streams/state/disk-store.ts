/**
 * Keeps a store on the disk: writes wait in memory, and reach the file with their checkpoint after they were committed.
 *
 * A small write buffer is one transaction of lmdb. A large one would need much memory and a long pause for that. So it
 * is first written to a journal, then applied in several transactions. The next start finishes an existing journal.
 *
 * A large restore into an empty file changes each page many times. Such a file is a draft: it is written without
 * journal, and synced once at the end. A mark tells the next start not to open it.
 */
import { thrownText } from "../../client/thrown-text.js"
import type { Env } from "../../core/env/env.js"
import { DraftBuffer } from "./draft-buffer.js"
import type { Checkpoint, KeptStore, StoreFiles } from "./kept-store.js"
import { LayeredStore } from "./layered-store.js"
import { type Batch, checkLmdbFile, type Lmdb, LmdbFile } from "./lmdb-file.js"
import type { MemoryStore } from "./memory-store.js"
import { type EntryInPage, Page } from "./page.js"
import { headerText, parseHeader, readSnapshot, removeFile, UnusableFile, writeSnapshot } from "./snapshot-file.js"
import { diskFailure } from "./state-folder.js"
import { UndoableStore } from "./undoable-store.js"
import type { WriteBuffers } from "./write-buffers.js"

const journal = ".journal"
const draftMark = ".draft"
const newFile = ".lmdb.tmp"
/** Each entry can change a page of 4 KiB, which lmdb keeps in memory until the transaction ends. */
export const batchEntriesMax = 16_384
const batchBytesMax = 16 << 20
/** lmdb needs less time per entry in small transactions, and those of a draft cost no sync. */
const draftEntriesMax = 1_024
/** Smaller entries need less memory in sorted pages than in a `DraftBuffer`. */
const unsortedEntryBytesMin = 512

function batchesOf(parts: Batch, entriesMax = batchEntriesMax): Batch[] {
  const batches: (Page | EntryInPage)[][] = [[]]
  let entries = 0
  let bytes = 0
  for (const part of parts) {
    if (entries >= entriesMax || bytes >= batchBytesMax) {
      batches.push([])
      entries = bytes = 0
    }
    batches.at(-1)!.push(part)
    entries += part instanceof Page ? part.count : 1
    bytes += part instanceof Page ? part.usedBytes : part.page.valueBytes(part.index)
  }
  return batches
}

export class DiskStore implements KeptStore {
  readonly bytes: LayeredStore
  readonly writes: UndoableStore
  isDraft = false
  #file: LmdbFile | undefined
  /** The buffer that is being written. After a failure it stays, so that nothing more is written. */
  #older: MemoryStore | undefined
  #checkpoint: Checkpoint | undefined
  #savedMs: number
  #saving: Promise<void> | undefined

  constructor(
    private readonly env: Env,
    private readonly lmdb: Lmdb,
    private readonly files: StoreFiles,
    private readonly buffers: WriteBuffers,
    total: { uncommittedBytes: number },
    /** Committed writes wait for this time, or until the write buffers are full. */
    private readonly saveIntervalMs: number,
  ) {
    this.writes = new UndoableStore(buffers.newBuffer(), total)
    this.bytes = new LayeredStore(this.writes)
    this.#savedMs = env.clock.monotonicMs()
    buffers.stores.add(this)
  }

  async load(): Promise<Checkpoint | undefined> {
    const { files } = this
    try {
      if ((await this.env.disk.stat(files.path + draftMark)) !== undefined)
        throw new UnusableFile("its first restore was interrupted")
      await checkLmdbFile(this.env.disk, `${files.path}.lmdb`, files.isOnlyCopy === true)
      let file = await this.#open()
      if (file.header !== undefined) parseHeader(files, file.header)
      // A file of 0.1 has no checksums. The only copy stays so, because a failed conversion deletes the file.
      if (!file.hasChecksums && files.isOnlyCopy !== true) file = await this.#addChecksums(file)
      const pages: Page[] = []
      const pending = await readSnapshot(this.env.disk, files, journal, (page) => pages.push(page))
      if (pending !== undefined) await this.#apply(batchesOf(pages), pending)
      await removeFile(this.env.disk, files.folder, files.path + journal)
      return file.header === undefined ? undefined : parseHeader(files, file.header).checkpoint
    } catch (error) {
      if (!(error instanceof UnusableFile)) throw diskFailure(files.folder, error)
      const fields = { store: files.path, reason: thrownText(error) }
      const result = files.isOnlyCopy ? "starts empty, because it has no changelog" : "is restored from the changelog"
      this.env.log.log("warn", `the files of a store are deleted, and it ${result}`, fields)
      await this.clear()
      return undefined
    }
  }

  /** Replaces a file of an earlier release by a copy. */
  async #addChecksums(old: LmdbFile): Promise<LmdbFile> {
    const { disk } = this.env
    const { folder, path } = this.files
    const removeCopy = async (): Promise<void> => {
      for (const extension of [newFile, `${newFile}-lock`]) await removeFile(disk, folder, path + extension)
    }
    await removeCopy()
    try {
      const { size } = (await disk.stat(`${path}.lmdb`))!
      if ((await disk.freeBytes(folder)).free < 2 * size) throw new UnusableFile("there is no room to add checksums")
      const copy = await LmdbFile.open(this.lmdb, disk, path + newFile, false)
      await old.copyTo(copy).finally(() => copy.close())
      const file = await disk.open(path + newFile)
      await file.sync().finally(() => file.close())
      await this.#closeFile()
      await disk.rename(path + newFile, `${path}.lmdb`)
      await disk.syncDirectory(folder)
    } finally {
      await removeCopy()
    }
    return this.#open()
  }

  async clear(): Promise<void> {
    const { folder, path } = this.files
    const { disk } = this.env
    try {
      await this.#closeFile()
      // A file with a part of a journal must not be left without it, nor a journal without its file.
      if ((await disk.stat(path + journal)) !== undefined) {
        const file = await disk.open(path + journal)
        await file
          .truncate(0)
          .then(() => file.sync())
          .finally(() => file.close())
      }
      for (const extension of [".lmdb", ".lmdb-lock", journal, draftMark])
        await removeFile(disk, folder, path + extension)
      this.isDraft = false
      await this.#open()
    } catch (error) {
      throw diskFailure(folder, error)
    }
  }

  reached(checkpoint: Checkpoint | undefined): void {
    this.#checkpoint = checkpoint
    if (this.env.clock.monotonicMs() - this.#savedMs >= this.saveIntervalMs) this.save()
  }

  rollBack(): void {
    this.writes.rollBack()
    this.bytes.setLayers(this.#older, this.#file)
  }

  get savableBytes(): number {
    const isSavable = this.#checkpoint !== undefined && this.#older === undefined && this.writes.isCommitted
    return isSavable && this.writes.entries.size > 0 ? this.writes.entries.bytes : 0
  }

  /** Starts to write the buffer to the file, if it has only committed entries and the previous one is written. */
  save(): void {
    const checkpoint = this.#checkpoint
    const buffer = this.writes.entries
    if (checkpoint === undefined || this.savableBytes === 0) return
    this.#savedMs = this.env.clock.monotonicMs()
    this.#older = buffer
    const isLarge = buffer.size > batchEntriesMax || buffer.bytes > batchBytesMax
    const startsDraft = isLarge && !this.isDraft && !this.writes.remembers && this.#file!.header === undefined
    this.isDraft ||= startsDraft
    this.writes.entries = this.buffers.newBuffer(this.isDraft && buffer.bytes >= buffer.size * unsortedEntryBytesMin)
    this.bytes.setLayers(buffer, this.#file)
    const entries = this.isDraft && buffer instanceof DraftBuffer ? buffer.inOrder() : undefined
    const batches = batchesOf(entries ?? buffer.freeze(), this.isDraft ? draftEntriesMax : batchEntriesMax)
    this.#saving = this.buffers.write(buffer, async () => {
      try {
        if (startsDraft) await this.#startDraft()
        const { files } = this
        const needsJournal = batches.length > 1 && !this.isDraft
        if (needsJournal) await writeSnapshot(this.env.disk, files, journal, buffer.freeze(), checkpoint)
        await this.#apply(batches, checkpoint)
        if (needsJournal) await removeFile(this.env.disk, files.folder, files.path + journal)
      } catch (error) {
        throw diskFailure(this.files.folder, error)
      }
      this.#older = undefined
      if (buffer instanceof DraftBuffer && this.isDraft) this.buffers.reuse(buffer)
      this.bytes.setLayers(undefined, this.#file)
    })
  }

  async close(saves: boolean): Promise<void> {
    this.buffers.stores.delete(this)
    await this.#saving
    if (saves) this.save()
    try {
      if (saves) await this.finishDraft()
    } finally {
      await this.#closeFile()
    }
  }

  async finishDraft(): Promise<void> {
    if (!this.isDraft) return
    const { folder, path } = this.files
    const checkpoint = this.#checkpoint
    this.#checkpoint = undefined
    await this.#saving
    this.buffers.dropSparePages()
    try {
      if (this.#older !== undefined) throw new Error("an earlier write has failed")
      // This reports write errors that have happened since lmdb opened the file, because nothing else has synced it.
      const file = await this.env.disk.open(`${path}.lmdb`)
      await file.sync().finally(() => file.close())
      this.isDraft = false
      await this.#open()
      await removeFile(this.env.disk, folder, path + draftMark)
    } catch (error) {
      throw diskFailure(folder, error)
    }
    this.#checkpoint = checkpoint
  }

  async #startDraft(): Promise<void> {
    const { disk } = this.env
    await (await disk.open(this.files.path + draftMark, { create: true })).close()
    await disk.syncDirectory(this.files.folder)
    await this.#open()
  }

  async #open(): Promise<LmdbFile> {
    const { folder, path } = this.files
    const previous = this.#file
    this.#file = undefined
    this.bytes.setLayers(this.#older, undefined)
    await previous?.close()
    await this.env.disk.makeDirectory(folder)
    this.#file = await LmdbFile.open(this.lmdb, this.env.disk, `${path}.lmdb`, !this.isDraft)
    this.bytes.setLayers(this.#older, this.#file)
    return this.#file
  }

  async #closeFile(): Promise<void> {
    this.#checkpoint = undefined
    await this.#saving
    this.buffers.dropSparePages()
    const file = this.#file
    this.#file = this.#older = undefined
    this.writes.entries.clear()
    this.bytes.setLayers(undefined, undefined)
    await file?.close()
  }

  async #apply(batches: readonly Batch[], checkpoint: Checkpoint): Promise<void> {
    for (const batch of batches)
      await this.#file!.write(batch, batch === batches.at(-1) ? headerText(this.files, checkpoint) : undefined)
  }
}
