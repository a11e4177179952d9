/** Keeps the files of a node private to its user. They contain records, the keys of users and passwords of mirrors. */
import { chmodSync, readdirSync, statSync } from "node:fs"
import { join } from "node:path"
import { parseFolderName } from "../../broker/storage/directory/folder-names.js"
import type { ServerConfig } from "../../core/config/server-config.js"

/** The permissions of the group and of other users. */
const ofOthers = 0o077
/** With the special bits, such as the one that passes the group of a volume on. */
const allBits = 0o7777

const isAuditLog = (name: string): boolean => /^audit-.*\.jsonl/.test(name)
const hasData = (name: string): boolean =>
  parseFolderName(name) !== undefined || /\.(journal|checkpoint)$/.test(name) || isAuditLog(name)

/** For all files that this process creates from now on. */
export function keepNewFilesPrivate(): void {
  process.umask(ofOthers)
}

/**
 * Closes what an earlier release or Apache Kafka has left open. The directories themselves keep their modes, because
 * they may be shared, or be volumes of another owner.
 */
export function makeStoredFilesPrivate(config: ServerConfig): void {
  if (process.platform === "win32") return
  for (const directory of [...config.logDirs, config.string("metadata.log.dir")]) restrict(directory, hasData)
  restrict(config.string("ottla.audit.log.dir"), isAuditLog)
}

function restrict(directory: string | null, isOwn: (name: string) => boolean): void {
  if (!directory) return
  ifPossible(() => {
    for (const path of readdirSync(directory)
      .filter(isOwn)
      .map((name) => join(directory, name)))
      ifPossible(() => {
        const { mode } = statSync(path)
        if (mode & ofOthers) chmodSync(path, mode & allBits & ~ofOthers)
      })
  })
}

/** A new directory is missing, the node reports a failed one itself, and only its owner can change a file. */
function ifPossible(work: () => void): void {
  try {
    work()
  } catch {}
}
