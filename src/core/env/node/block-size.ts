/**
 * Finds the unit in which statfs(2) counts blocks.
 *
 * On Linux that is `frsize`, and `bsize` is only the preferred size of a transfer. They differ in a container's bind
 * mount on a Mac: 4 KiB and 1 MiB. Older versions of Node do not report `frsize`, so the program `stat` is asked there.
 */
import type { StatsFs } from "node:fs"

/** Up to this `bsize`, file systems have only one size. */
const plainBlockBytesMax = 4096
const askMsMax = 2000

export class BlockSizes {
  /** By directory, of which a node has few. Undefined: `stat` has no answer. */
  readonly #asked = new Map<string, Promise<number | undefined>>()

  /** `stat` is the result of statfs for `directory`. Never rejects. */
  async unitBytes(directory: string, { bsize, frsize }: StatsFs & { readonly frsize?: number }): Promise<number> {
    if (frsize) return frsize
    if (process.platform !== "linux" || bsize <= plainBlockBytesMax) return bsize
    if (!this.#asked.has(directory))
      this.#asked.set(
        directory,
        askStat(directory).catch(() => undefined),
      )
    return (await this.#asked.get(directory)) || bsize
  }
}

async function askStat(directory: string): Promise<number> {
  const [{ execFile }, { promisify }] = await Promise.all([import("node:child_process"), import("node:util")])
  const { stdout } = await promisify(execFile)("stat", ["-f", "-c", "%S", "--", directory], { timeout: askMsMax })
  return Number(stdout)
}
