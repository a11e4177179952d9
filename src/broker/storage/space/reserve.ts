/**
 * Holds disk space in one file of a log directory, and gives it back in pieces.
 *
 * Pieces are small, because another program may take all space that becomes free. An error of this file never fails
 * the directory: the file has no content.
 */
import { type Disk, DiskError } from "../../../core/env/env.js"
import { pieceBytes } from "./rules.js"

export class Reserve {
  heldBytes = 0
  #changes: Promise<unknown> = Promise.resolve()
  #isClosed = false

  constructor(
    private readonly disk: Disk,
    private readonly path: string,
  ) {}

  /** Finds out what the file holds. */
  async read(): Promise<void> {
    this.heldBytes = (await orUndefined(this.disk.stat(this.path)))?.size ?? 0
  }

  /** Adds bytes, or removes them if the number is negative. False: the disk has refused this. */
  change(bytes: number): Promise<boolean> {
    return this.#serially(() => this.#resize(Math.max(0, this.heldBytes + bytes)))
  }

  /** Frees space for an operation that has found none, and keeps at least `keptBytes`. False: nothing was freed. */
  giveBack(bytes: number, keptBytes: number): Promise<boolean> {
    return this.#serially(async () => {
      const left = Math.max(keptBytes, this.heldBytes - Math.ceil(bytes / pieceBytes) * pieceBytes)
      return left < this.heldBytes && this.#resize(left)
    })
  }

  /** Resolves when the file does not change any more. */
  async close(): Promise<void> {
    this.#isClosed = true
    await this.#changes
  }

  #serially(change: () => Promise<boolean>): Promise<boolean> {
    const changed = this.#changes.then(() => !this.#isClosed && change())
    this.#changes = changed
    return changed
  }

  async #resize(bytes: number): Promise<boolean> {
    const isDone = await orUndefined(this.disk.allocate?.(this.path, bytes).then(() => true))
    if (isDone) this.heldBytes = bytes
    else await this.read()
    return isDone === true
  }
}

/** The result of a call of the disk, or undefined after a `DiskError`. */
export async function orUndefined<T>(call: Promise<T> | undefined): Promise<T | undefined> {
  try {
    return await call
  } catch (error) {
    if (error instanceof DiskError) return undefined
    throw error
  }
}
