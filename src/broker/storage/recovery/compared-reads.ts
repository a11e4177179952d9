/**
 * Compares the bytes that a recovery scans with those on the disk, so that `durableUpTo` need not read them again.
 *
 * `tail.ts` tells why the page cache proves nothing.
 */
import { type Env, type File, mediumBlockBytes, mediumReadBytesMax } from "../../../core/env/env.js"
import { durableUpTo, syncEarlierWrites } from "./tail.js"

const blockStart = (position: number): number => position - (position % mediumBlockBytes)

export class ComparedReads {
  /** The disk has the bytes of this range. */
  #equal: { readonly from: number; to: number } | undefined

  /** `isInTail`: the scan has passed the recovery point. */
  constructor(
    private readonly env: Env,
    readonly file: File,
    private readonly isInTail: () => boolean,
  ) {}

  /** See `File.read`. */
  async read(target: Uint8Array, offset: number, length: number, position: number): Promise<number> {
    const count = await this.file.read(target, offset, length, position)
    if (this.isInTail()) await this.#compare(target.subarray(offset, offset + count), position)
    return count
  }

  async #compare(bytes: Uint8Array, position: number): Promise<void> {
    const { env, file } = this
    if (this.#equal === undefined && !(await syncEarlierWrites(env, file))) await file.sync()
    this.#equal ??= { from: position, to: position }
    const equal = this.#equal
    const end = position + bytes.length
    while (equal.to >= position && equal.to < end) {
      const start = blockStart(equal.to)
      const to = Math.min(end, start + mediumReadBytesMax)
      const medium = await env.disk.readMedium(file.path, start, blockStart(to + mediumBlockBytes - 1) - start)
      const scanned = bytes.subarray(equal.to - position, to - position)
      if (!medium?.subarray(equal.to - start, to - start).equals(scanned)) return
      equal.to = to
    }
  }

  /** Like `durableUpTo` of `tail.ts`. */
  async durableUpTo(from: number, to: number): Promise<number | undefined> {
    const { env, file } = this
    const equalFrom = Math.min(to, this.#equal?.from ?? to)
    const durable = await durableUpTo(env.disk, file, from, equalFrom)
    if (durable !== equalFrom || equalFrom === to) return durable
    // This includes the last block, which a truncation may have written since.
    return durableUpTo(env.disk, file, Math.max(from, blockStart(Math.min(to, this.#equal!.to))), to)
  }
}
