/**
 * Puts an earlier copy of the metadata log into the disk of a stopped node, or adds a copy of a log directory, as an
 * operator may do with backups.
 *
 * With the folder of the metadata log, the lines about this log in the checkpoint files return to their earlier state
 * too.
 */
import {
  decodeOffsetCheckpoint,
  encodeOffsetCheckpoint,
  highWatermarkFile,
  logStartOffsetFile,
  recoveryPointFile,
  replaceFile,
} from "../../../src/broker/storage/files/checkpoint-files.js"
import { Inode } from "../../../src/core/sim/inode.js"
import { Folder, type Names } from "../../../src/core/sim/names.js"
import type { OperatedNode } from "./operated-node.js"

export const metadataFolder = "__cluster_metadata-0"

/** Only allowed while the node is stopped. */
export async function returnMetadata({ machine, directories }: OperatedNode, older: Names): Promise<void> {
  const merged = machine.disk.names.copy()
  for (const path of directories) {
    const [now, then] = [merged.find(path), older.find(path)]
    if (!(now instanceof Folder && then instanceof Folder)) continue
    for (const names of [now.cached, now.durable]) {
      const log = then.cached.get(metadataFolder)
      if (log !== undefined) names.set(metadataFolder, log)
    }
  }
  machine.disk.replaceWith(merged.copy())
  const { disk } = machine.restart()
  for (const path of directories)
    for (const file of [recoveryPointFile, highWatermarkFile, logStartOffsetFile]) {
      const entries = linesOf(machine.disk.names, `${path}/${file}`)
      if (entries === undefined) continue
      const line = linesOf(older, `${path}/${file}`)?.get(metadataFolder)
      if (line === undefined) entries.delete(metadataFolder)
      else entries.set(metadataFolder, line)
      await replaceFile(disk, path, file, encodeOffsetCheckpoint([...entries.values()]))
    }
  machine.crash("kill")
}

/** Creates a second directory with the same contents. Only allowed while the node is stopped. */
export function copyDirectory({ machine }: OperatedNode, path: string, target: string): void {
  const names = machine.disk.names.copy()
  const twin = machine.disk.names.copy().find(path)!
  names.add(names.place(target)!, twin)
  machine.disk.replaceWith(names.copy())
}

function linesOf(names: Names, path: string) {
  const file = names.find(path)
  return file instanceof Inode ? decodeOffsetCheckpoint(file.contents()) : undefined
}
