/**
 * Provides what a write needs that bypasses the page cache and includes its sync (O_DIRECT and O_DSYNC).
 *
 * Such a write is one call of the system and usually one operation of the disk. Its memory must be aligned to blocks.
 */
import { constants, statfs } from "node:fs"
import { mediumBlockBytes } from "../env.js"

/** Types of statfs(2): ext2 to ext4, XFS. */
const fileSystems = new Set([0xef53, 0x58465342])
const pageBytes = 65536

/** Only the memory of WebAssembly is known to be aligned. */
interface AlignedMemory {
  readonly buffer: ArrayBuffer
  grow(pages: number): void
}
declare const WebAssembly: { Memory: new (limits: { initial: number }) => AlignedMemory }

/** The memory of one write at a time. */
export class DirectMemory {
  /** At most as many as writes have run at the same time. */
  static readonly #unused: DirectMemory[] = []
  readonly #memory = new WebAssembly.Memory({ initial: 1 })
  #bytes = new Uint8Array(this.#memory.buffer)

  /** Throws if the process cannot have such memory. */
  static take(): DirectMemory {
    return DirectMemory.#unused.pop() ?? new DirectMemory()
  }

  /** Returns an aligned copy of the buffers, valid until `give`. */
  copyOf(buffers: readonly Uint8Array[]): Uint8Array {
    let end = 0
    for (const buffer of buffers) {
      const lacking = end + buffer.length - this.#bytes.length
      if (lacking > 0) {
        this.#memory.grow(Math.ceil(lacking / pageBytes))
        this.#bytes = new Uint8Array(this.#memory.buffer)
      }
      this.#bytes.set(buffer, end)
      end += buffer.length
    }
    return this.#bytes.subarray(0, end)
  }

  give(): void {
    DirectMemory.#unused.push(this)
  }
}

/** The flags with which a file of this folder is opened for such writes. 0: they are not possible. Never rejects. */
export async function directWriteFlags(folder: string): Promise<number> {
  if (process.platform !== "linux") return 0
  const isSuitable = await new Promise<boolean>((resolve) =>
    statfs(folder, (error, stat) =>
      resolve(error === null && fileSystems.has(stat.type >>> 0) && stat.bsize <= mediumBlockBytes),
    ),
  )
  if (!isSuitable) return 0
  try {
    DirectMemory.take().give()
  } catch {
    return 0
  }
  return constants.O_DIRECT | constants.O_DSYNC
}
