/**
 * Deliberate faults in `ottla/streams`, which the streams workload must find.
 *
 * `mutants.ts` describes how faults are applied.
 */
import type { Mutant } from "./mutants.js"

const one = (name: string, file: string, find: string, replace: string): Mutant => ({
  name: `streams: ${name}`,
  edits: [{ file, find, replace }],
  workload: "streams",
})

export const streamsMutants: readonly Mutant[] = [
  one(
    "commits offsets outside the transaction",
    "streams/runtime/output.js",
    "transaction.sendOffsets(group.forTransaction(offsets))",
    "group.commit(offsets)",
  ),
  {
    ...one(
      "restores only to the last stable offset",
      "streams/state/changelog-bounds.js",
      "({ topic, partition: each, at })))",
      "({ topic, partition: each, at }))), { readCommitted: true }",
    ),
    // The changelog is written long before the offsets.
    story: '"cacheBytes":0,"commitIntervalMs":1000',
  },
  one("does not roll stores back", "streams/state/task-stores.js", "store.rollBack();", "store.writes.commit();"),
  one(
    "restores aborted records",
    "streams/state/changelog-reader.js",
    "isReadCommitted: true",
    "isReadCommitted: false",
  ),
  one(
    "commits before asynchronous functions have finished",
    "streams/runtime/task-loop.js",
    "await Promise.all(flushes);",
    "",
  ),
  one(
    "forgets the times of operators at a restart",
    "streams/engine/task-context.js",
    "this.committed.times.get(key) ?? -1",
    "-1",
  ),
  one(
    "joins tables with rows that wait in the cache",
    "streams/dsl/table-node.js",
    "store.sentRow(key)",
    "store.row(key)",
  ),
]
