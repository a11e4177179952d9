/** Replaces the end of a small file durably: of an index, or all of a temporary file. */
import { type Disk, DiskError } from "../../../core/env/env.js"

/** Creates a missing file. The bytes before `position` are synced. The caller syncs the folder for a new name. */
export async function rewriteFrom(disk: Disk, path: string, position: number, content: Uint8Array): Promise<void> {
  const file = await disk.open(path, { create: true })
  try {
    if ((await file.size()) !== position) {
      // An earlier process may have ended before its sync. If the disk has refused these bytes, the next sync reports
      // it, even after they are replaced.
      await file.sync().catch((error: unknown) => (error instanceof DiskError ? undefined : Promise.reject(error)))
      await file.truncate(position)
    }
    if (content.length > 0) await file.write([content], position)
    await file.sync()
  } finally {
    await file.close()
  }
}
