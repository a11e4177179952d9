/** Names the log directories of a node that need the attention of an operator. */
import type { Condition } from "../observe/conditions.js"
import type { LogManager } from "../storage/log-manager.js"

export function* directoryConditions(logs: LogManager): Iterable<Condition> {
  for (const { path, failureReason, full } of logs.directories) {
    if (failureReason !== undefined)
      yield {
        kind: "directory-failed",
        level: "reached",
        text: failureReason,
        remedy: "repair or replace the disk, and restart the node",
      }
    else if (full)
      yield {
        kind: "disk-space",
        level: "reached",
        text: `the disk of ${path} is full: records are refused`,
        remedy: "lower the retention of a topic, delete a topic, or enlarge the disk",
      }
  }
}
