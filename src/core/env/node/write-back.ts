/**
 * Asks the kernel to write the dirty pages of files, one file after the other.
 *
 * It makes nothing durable. But a later sync of many files then has little to write, and does not keep the disk from
 * the journal for long. That sync still reports each failed write.
 */
import type { Native } from "./native.js"

interface HeldFile {
  readonly fd: number
  hold(): boolean
  release(): void
}

/** The first one is in progress. */
const files = new Set<HeldFile>()

export function beginWriteBack(native: Native, file: HeldFile): void {
  const isIdle = files.size === 0
  files.add(file)
  if (isIdle) void writeAll(native)
}

async function writeAll(native: Native): Promise<void> {
  for (const file of files) {
    if (file.hold()) {
      await native.beginWriteBack(file.fd)
      file.release()
    }
    files.delete(file)
  }
}
