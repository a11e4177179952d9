/**
 * Creates, reuses and deletes the files of a journal.
 *
 * A file is spare, then active, then full. It is filled with zeros before its first round, so a round changes neither
 * its size nor its blocks. Asynchronous methods reject with DiskError.
 */
import type { Env, File } from "../../../core/env/env.js"
import { whenHandlesAllow } from "../files/resource-errors.js"
import type { JournalLimits } from "./contract.js"
import { FileCount } from "./file-count.js"
import { fileIdBytes, journalFileName } from "./format.js"
import { markJournal, removeJournal, renewFile } from "./presence.js"

/** Zeros of one write. Rounds wait for it on a disk that is at its limit. */
const zeroBytesMax = 512 * 1024

export interface JournalFile {
  readonly id: Buffer
  readonly file: File
  readonly bytes: number
  /** Where its next round begins. */
  position: number
  lastRound: number
}

const bytesOf = (files: readonly JournalFile[]): number => files.reduce((sum, { bytes }) => sum + bytes, 0)

export class JournalFiles {
  /** The oldest first. */
  readonly full: JournalFile[] = []
  #active: JournalFile | undefined
  readonly #spare: JournalFile[] = []
  readonly #count: FileCount
  #isMarked = false
  /** Size of the disk. */
  diskBytes = 0

  constructor(
    private readonly env: Env,
    private readonly path: string,
    private readonly limits: JournalLimits,
  ) {
    this.#count = new FileCount(env, path)
  }

  get #all(): JournalFile[] {
    return [...this.full, ...(this.#active === undefined ? [] : [this.#active]), ...this.#spare]
  }

  get fullBytes(): number {
    return bytesOf(this.full)
  }

  /** No file has a valid round. */
  get isUnused(): boolean {
    return this.#active === undefined && this.full.length === 0
  }

  get hasSpare(): boolean {
    return this.#isMarked && this.#spare.length > 0
  }

  get #activeRoomBytes(): number {
    return this.#active === undefined ? 0 : this.#active.bytes - this.#active.position
  }

  /** The largest round that fits into a file. */
  get roomBytes(): number {
    return Math.max(this.#activeRoomBytes, this.hasSpare ? this.#spare[0]!.bytes : 0)
  }

  get needsSpare(): boolean {
    return !this.hasSpare && this.#activeRoomBytes <= 0.75 * (this.#active?.bytes ?? 0)
  }

  /** Size of the next new file. 0: the journal may not grow. */
  get growthBytes(): number {
    const { fileBytesMin, fileBytesMax, bytesMax, diskShareMax } = this.limits
    const total = bytesOf(this.#all)
    const bytes = Math.min(fileBytesMax, Math.max(fileBytesMin, total))
    return total + bytes <= Math.min(bytesMax, Math.max(2 * fileBytesMin, this.diskBytes * diskShareMax)) ? bytes : 0
  }

  /** The file for the next round. Cancellations cannot wait for a spare file, so they may extend the active one. */
  fileFor(roundBytes: number): JournalFile {
    if (roundBytes > this.#activeRoomBytes && this.hasSpare) {
      this.endActive()
      this.#active = this.#spare.shift()
    }
    return this.#active!
  }

  /** The next round begins a spare file, if there is one. */
  endActive(): void {
    if (this.#active === undefined || !this.hasSpare) return
    this.full.push(this.#active)
    this.#active = undefined
  }

  /** Adds a spare file. */
  async create(bytes: number): Promise<void> {
    if (this.#isMarked || this.#spare.length === 0) this.#spare.push(await this.#zeroedFile(bytes))
    if (!this.#isMarked) await markJournal(this.env.disk, this.path, true)
    this.#isMarked = true
  }

  async #zeroedFile(bytes: number): Promise<JournalFile> {
    const { disk, random } = this.env
    const id = random.bytes(fileIdBytes)
    const file = await disk.open(`${this.path}/${journalFileName(id)}`, { exclusive: true, syncedBlocks: true })
    const made = { id, file, bytes, position: 0, lastRound: -1 }
    try {
      const zeros = Buffer.alloc(Math.min(bytes, zeroBytesMax))
      for (let at = 0; at < bytes; at += zeros.length) await file.writeAndSync([zeros.subarray(0, bytes - at)], at)
      await disk.syncDirectory(this.path)
      await this.#count.add(file)
      return made
    } catch (error) {
      await this.#delete(made)
      throw error
    }
  }

  async #delete({ id, file }: JournalFile): Promise<void> {
    await this.#count.drop(file)
    await this.env.disk.unlink(`${this.path}/${journalFileName(id)}`)
    await file.close()
  }

  /** Deletes all spare files but the newest one. */
  async deleteSpares(): Promise<void> {
    while (this.#spare.length > 1) await this.#delete(this.#spare.shift()!)
  }

  /** Gives up the oldest full file (invariant J2). When it resolves, no replay finds its rounds. */
  async retireOldest(isReused: boolean): Promise<void> {
    const { env, path } = this
    const oldest = this.full[0]!
    if (isReused) {
      const id = await renewFile(env, path, journalFileName(oldest.id))
      this.#spare.push({ ...oldest, id, position: 0 })
    } else {
      await this.#delete(oldest)
      await whenHandlesAllow(env, () => env.disk.syncDirectory(path))
    }
    this.full.shift()
  }

  /** `removes`: all entries are in synced segments. */
  async close(removes: boolean): Promise<void> {
    const all = this.#all
    // Each write has included its sync, so an error of a close has no consequence.
    await Promise.allSettled(all.map(({ file }) => file.close()))
    const names = all.map(({ id }) => journalFileName(id))
    if (removes && names.length > 0) await removeJournal(this.env, this.path, names)
  }
}
