/**
 * Deliberate faults against the contract of readers, which their generated stories must find.
 *
 * `mutants.ts` describes how faults are applied.
 */
import type { Mutant } from "./mutants.js"

const one = (name: string, file: string, find: string, replace: string, story: string): Mutant => ({
  name: `readers: ${name}`,
  edits: [{ file: `${file}.js`, find, replace }],
  workload: "readers",
  story,
})

export const readersMutants: readonly Mutant[] = [
  one(
    "a group gets the copy of another group's redrive",
    "core/protocol/job-headers",
    "if (record.headers.length === 0) return false;",
    "return false;",
    "redrive",
  ),
  one(
    "a time finds a marker",
    "client/cluster/record-times",
    "!isControlBatch(bytes, start) && batchMaxTimestamp",
    "batchMaxTimestamp",
    "import",
  ),
  one(
    "a group is ready before its start is stored",
    "client/consumer/group/group-consumer",
    "status.ready && this.starts.isAtEnd &&",
    "false &&",
    "latest",
  ),
  one(
    "a group starts at the end of a topic that is created again",
    "client/consumer/group/starts",
    'life.isSuccessor ? "earliest" : othersEnd',
    "othersEnd",
    "recreate",
  ),
  one(
    "the console does not say that a transaction hides records",
    "services/console/records/pages",
    "heldPartitions: held",
    "heldPartitions: []",
    "console",
  ),
  one(
    "a reader from the end starts at the beginning",
    "services/gateway/records/read-routes",
    'from === "earliest" ? earliestTimestamp : latestTimestamp',
    "earliestTimestamp",
    "event stream, latest",
  ),
  one(
    "a running queue starts at the end of a wiped broker",
    "client/queue/define-queue",
    "this.#fromStart || this.#hasBegun",
    "this.#fromStart",
    "queue, latest",
  ),
  one(
    "a reader takes a wiped broker for a copy",
    "client/consumer/copied-topics",
    "verdicts.includes(true) && !verdicts.includes(false)",
    "true",
    "wipe",
  ),
]
