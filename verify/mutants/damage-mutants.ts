/** Deliberate faults in the checks and repairs of stored batches, which the cluster workload must find. */
import type { Mutant } from "./mutants.js"

const one = (name: string, file: string, find: string, replace: string): Mutant => ({
  name,
  edits: [{ file, find, replace }],
  workload: "cluster",
})

export const damageMutants: readonly Mutant[] = [
  one(
    "damage: stored batches are served without a check",
    "broker/storage/log/log-reader.js",
    "if (checkedFrom < until)",
    "if (false)",
  ),
  one(
    "damage: the background check reads no log",
    "broker/storage/damage/background-check.js",
    "const endOffset = log.segmentOffset;",
    "const endOffset = 0;",
  ),
]
