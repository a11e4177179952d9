/**
 * Deliberate faults in the backups in the object store.
 *
 * `mutants.ts` describes how faults are applied.
 */
import type { Mutant } from "./mutants.js"

const one = (name: string, file: string, find: string, replace: string): Mutant => ({
  name: `restore: ${name}`,
  edits: [{ file, find, replace }],
  workload: "restore",
  story: '"nodes":1,',
})

export const restoreMutants: readonly Mutant[] = [
  one("lets transactions end during a cut", "broker/coordinator/shards.js", "shard.hold();", ";"),
  one("compacts beyond a cut", "broker/storage/compaction/log-compaction.js", ", this.endOffsetMax)", ")"),
  one("uses transactions after the backup", "broker/backup/recovery.js", "isRestore && !request.takesLatest", "false"),
]
