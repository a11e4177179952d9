/** Finds the log directories with the most room for a replica that moves here. Plans of moves rely on this choice. */
import { moveFreeShareMin } from "../../../core/base/thresholds.js"
import { DiskError, type Env } from "../../../core/env/env.js"

/** Directories whose room differs by less than this part of the disk are alike, so that small logs use them all. */
const alikeShare = 0.01

/** Returns at least one of the directories, unless there is none. One that cannot be measured has the least room. */
export async function roomiest<T extends { readonly path: string }>(env: Env, directories: readonly T[]): Promise<T[]> {
  const measured = await Promise.all(
    directories.map(async (directory) => {
      try {
        const { free, total } = await env.disk.freeBytes(directory.path)
        return { directory, total, roomBytes: free - total * moveFreeShareMin }
      } catch (error) {
        if (!(error instanceof DiskError)) throw error
        return { directory, total: 0, roomBytes: Number.NEGATIVE_INFINITY }
      }
    }),
  )
  const isWorse = (each: (typeof measured)[number]): boolean =>
    measured.some(({ roomBytes }) => roomBytes > each.roomBytes + each.total * alikeShare)
  return measured.filter((each) => !isWorse(each)).map(({ directory }) => directory)
}
