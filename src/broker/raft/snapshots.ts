/**
 * Finds, reads, writes and deletes the snapshots of the metadata log on this node's disk.
 *
 * `raft-log.ts` decides which ones are kept. A file without `.part` in its name is complete and on the disk.
 */
import type { Offset } from "../../core/base/ids.js"
import { MalformedError } from "../../core/base/reader.js"
import { DiskError, type Env, type File } from "../../core/env/env.js"
import {
  decodeSnapshot,
  parseSnapshotFileName,
  snapshotBytesMax,
  type SnapshotContent,
  snapshotFileName,
  type SnapshotId,
} from "./snapshot-file.js"
import { checkControlRecords } from "./voter-history.js"

const partSuffix = ".part"

const inOrder = (a: SnapshotId, b: SnapshotId): number => a.endOffset - b.endOffset || a.epoch - b.epoch

export class Snapshots {
  /** Ordered by end offset. */
  #ids: SnapshotId[] = []

  constructor(
    private readonly env: Env,
    private readonly path: string,
  ) {}

  /** Finds the existing snapshots, and deletes unfinished ones. */
  async load(): Promise<void> {
    for (const name of await this.env.disk.list(this.path)) {
      const id = parseSnapshotFileName(name)
      if (id !== undefined) this.#ids.push(id)
      else if (name.endsWith(`.checkpoint${partSuffix}`)) await this.env.disk.unlink(`${this.path}/${name}`)
    }
    this.#ids.sort(inOrder)
  }

  get latest(): SnapshotId | undefined {
    return this.#ids.at(-1)
  }

  get all(): readonly SnapshotId[] {
    return this.#ids
  }

  endingAt(endOffset: Offset): SnapshotId | undefined {
    return this.#ids.findLast((id) => id.endOffset === endOffset)
  }

  has(id: SnapshotId): boolean {
    return this.#ids.some((each) => inOrder(each, id) === 0)
  }

  #pathOf(id: SnapshotId, suffix = ""): string {
    return `${this.path}/${snapshotFileName(id)}${suffix}`
  }

  /** The content of a snapshot. Undefined: it is damaged, which is logged. */
  async read(id: SnapshotId, suffix = ""): Promise<SnapshotContent | undefined> {
    try {
      const content = decodeSnapshot(await this.env.disk.readFile(this.#pathOf(id, suffix), snapshotBytesMax))
      checkControlRecords(content.controls)
      return content
    } catch (error) {
      if (!(error instanceof MalformedError)) throw error
      this.env.log.log("error", "a metadata snapshot is damaged and ignored", {
        snapshot: snapshotFileName(id),
        reason: error.message,
      })
      return undefined
    }
  }

  /** Bytes from `position` on, and the size of the snapshot. Undefined: there is no such snapshot. */
  async piece(
    id: SnapshotId,
    position: number,
    maxBytes: number,
  ): Promise<{ bytes: Buffer; size: number } | undefined> {
    if (!this.has(id)) return undefined
    let file: File
    try {
      file = await this.env.disk.open(this.#pathOf(id), { readOnly: true })
    } catch (error) {
      // It was deleted meanwhile, because there is a newer one.
      if (error instanceof DiskError && error.code === "ENOENT") return undefined
      throw error
    }
    try {
      const size = await file.size()
      const bytes = Buffer.allocUnsafe(Math.max(0, Math.min(maxBytes, size - position)))
      const count = position < 0 || bytes.length === 0 ? 0 : await file.read(bytes, 0, bytes.length, position)
      return { bytes: bytes.subarray(0, count), size }
    } finally {
      await file.close()
    }
  }

  /** An empty file for the snapshot. */
  async begin(id: SnapshotId): Promise<File> {
    const file = await this.env.disk.open(this.#pathOf(id, partSuffix), { create: true })
    await file.truncate(0)
    return file
  }

  /** Resolves when the snapshot is on the disk with its final name. If it rejects, no file remains. */
  async write(id: SnapshotId, bytes: Buffer): Promise<void> {
    try {
      const file = await this.begin(id)
      try {
        await file.write([bytes], 0)
        await file.sync()
      } finally {
        await file.close()
      }
      await this.finish(id)
    } catch (error) {
      await this.abandon(id)
      throw error
    }
  }

  /** The file from `begin` is complete and synced: gives it its final name durably. */
  async finish(id: SnapshotId): Promise<void> {
    await this.env.disk.rename(this.#pathOf(id, partSuffix), this.#pathOf(id))
    await this.env.disk.syncDirectory(this.path)
    if (!this.has(id)) this.#ids.push(id)
    this.#ids.sort(inOrder)
  }

  readPart(id: SnapshotId): Promise<SnapshotContent | undefined> {
    return this.read(id, partSuffix)
  }

  async abandon(id: SnapshotId): Promise<void> {
    try {
      await this.env.disk.unlink(this.#pathOf(id, partSuffix))
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
    }
  }

  /** Deletes snapshots that end before `endOffset`. */
  async deleteBefore(endOffset: Offset): Promise<void> {
    const going = this.#ids.filter((id) => id.endOffset < endOffset)
    this.#ids = this.#ids.filter((id) => id.endOffset >= endOffset)
    for (const id of going) await this.env.disk.unlink(this.#pathOf(id))
  }
}
