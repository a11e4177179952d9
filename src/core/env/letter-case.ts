/** Finds out whether a file system ignores the letter case of names, as those of macOS and Windows do by default. */
import type { Disk } from "./env.js"

/** `file` exists in the folder, and its name is in lower case. Nothing is written. Rejects with `DiskError`. */
export const ignoresCase = async (disk: Disk, folder: string, file: string): Promise<boolean> =>
  (await disk.stat(`${folder}/${file.toUpperCase()}`)) !== undefined
