/**
 * Deliberate faults in the gate that retention and compaction ask, which the cleanup workload must find.
 *
 * `mutants.ts` describes how faults are applied.
 */
import type { Mutant } from "./mutants.js"

const gate = "broker/storage/deletion/cleanup-gate.js"

export const cleanupMutants: readonly Mutant[] = [
  {
    name: "cleanup: a node that starts deletes by the settings that it has",
    edits: [
      { file: gate, find: "return this.knowledge.doubt() === void 0;", replace: "return true;" },
      { file: gate, find: "return this.isOpen && this.knowledge.isServed(log);", replace: "return true;" },
    ],
    workload: "cleanup",
    story: "full stop",
  },
  {
    name: "cleanup: a node that is cut off deletes by the settings that it has",
    edits: [
      { file: "programs/node/broker-lifecycle.js", find: ".askedMs > sessionTimeoutMs", replace: ".askedMs < 0" },
    ],
    workload: "cleanup",
    story: "cut off",
  },
]
