/**
 * Deliberate faults in the readers that followers and event streams share, which the pages workload must find.
 *
 * `mutants.ts` describes how faults are applied.
 */
import type { Mutant } from "./mutants.js"

const one = (name: string, file: string, find: string, replace: string, story = ""): Mutant => ({
  name: `pages: ${name}`,
  edits: [{ file: `client/${file}.js`, find, replace }],
  workload: "pages",
  story,
})

export const pagesMutants: readonly Mutant[] = [
  one(
    "live records are released before the gap is read",
    "follow/shared-reader",
    "subscription.hold(wanted);",
    "subscription.hold(wanted); subscription.release();",
  ),
  one("a position passes the waiting records", "follow/subscription", "of this.#ready.toReversed())", "of [])"),
  one(
    "a follower skips a hole that compaction has left",
    "follow/shared-reader",
    "if (failed.length > 0)",
    'if (failed.length > 0 && why !== "compacted")',
    '"removal":"compact"',
  ),
  one(
    "held records are dropped, but the gap does not grow",
    "follow/shared-reader",
    "if (!subscription.holdsTooMuch) return;",
    "if (subscription.holdsTooMuch) subscription.dropHeld(); return;",
    '"hotBytesMax":150000',
  ),
  one(
    "the marker of a transaction counts as a hole",
    "positions/position",
    "const holeEnd = hasRecords ? nextOffset : batchBaseOffset(bytes, at);",
    "const holeEnd = nextOffset;",
  ),
]
