/**
 * Deliberate faults in the waking of fetches, which the waits workload must find.
 *
 * `mutants.ts` describes how faults are applied.
 */
import type { Mutant } from "./mutants.js"

const one = (name: string, file: string, find: string, replace: string): Mutant => ({
  name: `waits: ${name}`,
  edits: [{ file: `broker/${file}.js`, find, replace }],
  workload: "waits",
})

export const waitsMutants: readonly Mutant[] = [
  one(
    "a read_committed fetch counts the bytes that pass the high watermark",
    "replication/advance-listeners",
    "const endOffset = readableOffsetOf(log, this.isolation);",
    'const endOffset = this.isolation === "written" ? log.writtenOffset : log.highWatermark;',
  ),
  one(
    "a leader that returns remembers the end from before its truncation",
    "replication/advance-listeners",
    'this.#endFor("written")?.follow(this.replica.log);',
    `if (this.replica.log.writtenOffset === this.reportedOffset) return;
    this.reportedOffset = this.replica.log.writtenOffset;
    this.#endFor("written")?.follow(this.replica.log);`,
  ),
  one(
    "records that were appended before the fetch do not count",
    "replication/advance-listeners",
    "this.bytes = isStartKept ? bytes : void 0;",
    "this.bytes = bytes;",
  ),
  one(
    "a reader with a backlog waits for more bytes than fit",
    "requests/fetch/reading",
    "if (hasMore && (this.replicaId < 0 || this.availableBytes > 0)) this.isFinal = true;",
    "",
  ),
]
