/**
 * Deliberate faults in translated mirroring, most of them known from MirrorMaker 2.
 *
 * `mutants.ts` describes how faults are applied.
 */
import type { Mutant } from "./mutants.js"

const one = (name: string, file: string, find: string, replace: string): Mutant => ({
  name: `translated mirror: ${name}`,
  edits: [{ file: `services/mirror/translated/${file}`, find, replace }],
  workload: "translated-mirror",
  story: '"guarantee":"exactly_once"',
})

const distance = "Math.min(offset - run.source, run.count)"

export const translatedMirrorMutants: readonly Mutant[] = [
  one("translates to the record after a sync", "runs.js", distance, "Math.min(offset - run.source, 1)"),
  one("extrapolates an offset", "runs.js", distance, "offset - run.source"),
  one("commits the offset of the source", "groups.js", "BigInt(to ?? 0)", "offset"),
  one(
    "gives up a task after an error",
    "session.js",
    "if (problem !== null) counters.errors++;",
    "if (problem !== null) repeated.stop();",
  ),
  one("copies aborted records", "source-reader.js", "aborted.passes(bytes, at, end) || ", ""),
  one(
    "commits records before their progress",
    "copier.js",
    "for (const load of loads) this.#advance(",
    "if (loads.length > 0) await writer.commit(); for (const load of loads) this.#advance(",
  ),
  one("does not load its runs", "session.js", "new Runs(found.get(key))", "new Runs()"),
]
