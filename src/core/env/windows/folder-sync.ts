/**
 * Syncs the names in a folder on Windows.
 *
 * NTFS logs a rename, but writes that log later. Without a sync, a power cut can undo a vote or a checkpoint.
 */
import { DiskError, type File } from "../env.js"

/** The folder may not be written, or its file system cannot sync folders, as with some network drives. */
const refusals: readonly string[] = ["EPERM", "EACCES", "EBUSY", "EISDIR", "EINVAL", "ENOTSUP", "EBADF", "UNKNOWN"]

/** Windows syncs only what was opened for writing. */
export async function syncFolder(openForWriting: () => Promise<Pick<File, "sync" | "close">>): Promise<void> {
  try {
    const folder = await openForWriting()
    await folder.sync().finally(() => folder.close())
  } catch (error) {
    if (!(error instanceof DiskError) || !refusals.includes(error.code)) throw error
  }
}
