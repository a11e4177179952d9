/** Names the log directories of a node that need the attention of an operator. */
import { mebibytes } from "../../core/observe/budget.js"
import type { Condition } from "../../core/observe/conditions.js"
import type { LogManager } from "../../broker/storage/log-manager.js"
import { ranks } from "../../broker/storage/space/rules.js"
import { diskFreeShareMin } from "../../core/base/thresholds.js"

export function* directoryConditions(logs: LogManager): Iterable<Condition> {
  for (const directory of logs.allDirectories) {
    const { path, failureReason, space } = directory
    const hasRecords = logs.directories.includes(directory)
    const figures = `${mebibytes(space.freeBytes)} MiB of ${mebibytes(space.sizeBytes)} MiB free, ${mebibytes(space.reserveBytes)} MiB in reserve`
    const remedy = hasRecords
      ? "lower the retention of a topic, delete a topic or other files, or enlarge the disk"
      : "delete other files, or enlarge the disk"
    if (failureReason !== undefined)
      yield {
        kind: "directory-failed",
        level: "reached",
        text: failureReason,
        remedy: "repair or replace the disk, and restart the node",
      }
    else if (space.lacksSpace) {
      const refused = space.takes(ranks.coordinator) ? "records" : "records, offsets of groups and transactions"
      const effect = hasRecords ? `${refused} are refused` : "the metadata log has only the reserve left"
      yield {
        kind: "disk-space",
        level: "reached",
        text: `the disk of ${path} is full (${figures}): ${effect}`,
        remedy,
      }
    } else if (directory.full)
      yield {
        kind: space.lacksMemory ? "memory" : "file-descriptors",
        level: "reached",
        text: `${space.reason}: records for ${path} are refused`,
        remedy: "raise this limit of the process or the machine",
      }
    else if (space.isAlmostFull)
      yield { kind: "disk-space", level: "near", text: `the disk of ${path} is almost full (${figures})`, remedy }
    else if (space.freeBytes < diskFreeShareMin * space.sizeBytes) {
      const text = `the disk of ${path} has less than ${100 * diskFreeShareMin} % free (${figures})`
      yield { kind: "disk-space", level: "near", text, remedy }
    }
  }
}
