/**
 * Deliberate faults in the consumer of `ottla/client`, which the reading workload must find.
 *
 * `mutants.ts` describes how faults are applied.
 */
import type { Mutant } from "./mutants.js"

const one = (name: string, find: string, replace: string): Mutant => ({
  name,
  edits: [{ file: "client/positions/position.js", find, replace }],
  workload: "reading",
})

export const readingMutants: readonly Mutant[] = [
  one(
    "skips a batch that cannot be read, and all that was fetched with it",
    "this.#failure = this.#unreadable(error);",
    `const skipped = this.#unreadable(error);
        this.offset = this.#buffered.at(-1).nextOffset;
        this.#dropBuffered();
        throw skipped;`,
  ),
  one(
    "returns records without checking their checksum",
    "if (checkCrcs && !hasValidChecksum(bytes, at, end)) {",
    "if (false) {",
  ),
  one(
    "continues after a truncation at the end of what was read ahead",
    "if (this.offset > endOffset) {",
    "if (true) {",
  ),
]
