/**
 * Reads a segment's file, and finds out which block the disk cannot read.
 *
 * A read that fails with EIO is repeated block by block. A block that still fails is remembered until it is written
 * again, because a disk can need seconds for each attempt. No read invents bytes: it fails with `UnreadableBlock`.
 */
import { DiskError, type File, mediumBlockBytes } from "../../../core/env/env.js"
import { isFailedRead, readAttemptsMax, UnreadableBlock } from "../files/resource-errors.js"
import { plainFile } from "../space/repeating-disk.js"
import type { SegmentChecks } from "./segment-checks.js"

/** A log directory fails when this process has found this number in it. One fault can cover 1 MiB, or 256 blocks. */
export const unreadableBlocksMax = 512

const blockOf = (position: number): number => position - (position % mediumBlockBytes)

/** Gets each read that ends at an unreadable block. `isNew`: the block was not known. */
export type UnreadableListener = (error: UnreadableBlock, isNew: boolean) => void

export class SegmentFile implements File {
  constructor(
    private readonly file: File,
    private readonly checks: SegmentChecks,
    private readonly onUnreadable: UnreadableListener,
    private readonly source: Pick<File, "read"> = file,
  ) {}

  get path(): string {
    return this.file.path
  }

  get underlying(): File {
    return plainFile(this.file)
  }

  /** The same file, with reads from another source such as `mediumFile`. */
  readingFrom(sourceOf: (file: File) => Pick<File, "read">): SegmentFile {
    return new SegmentFile(this.file, this.checks, this.onUnreadable, sourceOf(this.file))
  }

  /** After `UnreadableBlock`, `target` has the bytes before its position. */
  read(target: Uint8Array, offset: number, length: number, position: number): Promise<number> {
    if (this.checks.hasUnreadable(position, position + length))
      return this.#readBlocks(target, offset, length, position)
    return this.source.read(target, offset, length, position).catch((error: unknown) => {
      if (!isFailedRead(error)) throw error
      return this.#readBlocks(target, offset, length, position)
    })
  }

  /** Reads all of `target`, with zeros for unreadable blocks. */
  async readRemains(target: Buffer, position: number): Promise<void> {
    for (let done = 0; done < target.length;) {
      try {
        return void (await this.read(target, done, target.length - done, position + done))
      } catch (error) {
        if (!(error instanceof UnreadableBlock)) throw error
        done = Math.min(target.length, blockOf(error.position) + mediumBlockBytes - position)
        target.fill(0, error.position - position, done)
      }
    }
  }

  async #readBlocks(target: Uint8Array, offset: number, length: number, position: number): Promise<number> {
    const end = position + Math.min(length, target.length - offset)
    let at = position
    for (let failures = 0; at < end;) {
      const isKnown = this.checks.hasUnreadable(at, at + 1)
      if (isKnown || failures === readAttemptsMax) {
        const error = new UnreadableBlock(this.path, at)
        if (!isKnown) this.checks.addUnreadable(blockOf(at))
        this.onUnreadable(error, !isKnown)
        throw error
      }
      const wanted = Math.min(end, blockOf(at) + mediumBlockBytes) - at
      try {
        const count = await this.source.read(target, offset + at - position, wanted, at)
        at += count
        failures = 0
        if (count < wanted) break
      } catch (error) {
        if (!isFailedRead(error)) throw error
        failures++
      }
    }
    return at - position
  }

  write(buffers: readonly Uint8Array[], position: number): Promise<void> {
    return this.file.write(buffers, position)
  }

  writeAndSync(buffers: readonly Uint8Array[], position: number): Promise<void> {
    return this.file.writeAndSync(buffers, position)
  }

  truncate(size: number): Promise<void> {
    return this.file.truncate(size)
  }

  sync(): Promise<void> {
    return this.file.sync()
  }

  size(): Promise<number> {
    return this.file.size()
  }

  close(): Promise<void> {
    return this.file.close()
  }
}

/** Counts the unreadable blocks of a log directory. */
export class UnreadableBlocks {
  #count = 0

  constructor(private readonly fail: (error: DiskError) => void) {}

  add({ path }: UnreadableBlock): void {
    if (++this.#count === unreadableBlocksMax)
      this.fail(new DiskError("EIO", `${unreadableBlocksMax} blocks are unreadable, the last one in`, path))
  }
}
