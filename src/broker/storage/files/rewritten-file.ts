/** Replaces the end of a small file durably: of an index, or all of a temporary file. */
import { type Disk, DiskError, type File } from "../../../core/env/env.js"

/** What the writers of small files need. Each `Disk` is one. */
export interface SyncingDisk extends Pick<Disk, "open" | "stat" | "rename" | "unlink" | "syncDirectory"> {
  /** One sync for many writers, with the result of `FileSystemSync.sync`. The caller has no open file. */
  sharedSync?(): Promise<boolean>
}

/** Creates a missing file. The bytes before `position` are synced. The caller syncs the folder for a new name. */
export async function rewriteFrom(
  disk: SyncingDisk,
  path: string,
  position: number,
  content: Uint8Array,
): Promise<void> {
  const write = async (sync?: (file: File) => Promise<void>): Promise<void> => {
    const file = await disk.open(path, { create: true })
    try {
      if ((await file.size()) !== position) {
        // An earlier process may have ended before its sync. If the disk has refused these bytes, the next sync reports
        // it, even after they are replaced.
        await sync?.(file).catch((error: unknown) => (error instanceof DiskError ? undefined : Promise.reject(error)))
        await file.truncate(position)
      }
      if (content.length > 0) await file.write([content], position)
      await sync?.(file)
    } finally {
      await file.close()
    }
  }
  if (disk.sharedSync !== undefined) {
    await write()
    if (await disk.sharedSync()) return
  }
  // After a failed shared sync, the disk may have refused these bytes, so they are written again.
  await write((file) => file.sync())
}

/** The file has either its old or its new content, also after a crash. The caller syncs the folder. */
export async function replaceContent(disk: SyncingDisk, path: string, content: Uint8Array): Promise<void> {
  const temporary = `${path}.tmp`
  await rewriteFrom(disk, temporary, 0, content)
  await disk.rename(temporary, path)
}
