/** Describes a mirror that copies nothing, in the same words for exact and translated mirrors. */
import type { MirrorState } from "../protocol/mirror-states.js"
import type { Condition } from "./conditions.js"
import { mirrorStallMsMax } from "../base/thresholds.js"

export interface MirroredProgress {
  readonly state: MirrorState
  /** Time since the partition last advanced or had all records. */
  readonly stalledMs: number
  readonly problem: string | null
}

const resting: readonly MirrorState[] = ["PAUSING", "PAUSED", "STOPPED"]

/** A partition that is only far behind does not count, because the first copy can take days. */
export function stalledMirror(name: string, partitions: readonly MirroredProgress[]): Condition[] {
  const stalled = partitions.filter(
    ({ state, stalledMs, problem }) =>
      state === "FAILED" || (!resting.includes(state) && problem !== null && stalledMs > mirrorStallMsMax),
  )
  if (stalled.length === 0) return []
  const count = stalled.length === 1 ? "1 partition" : `${stalled.length} partitions`
  return [mirrorCondition(`${name} copies nothing for ${count}`, name, stalled[0]!.problem ?? "copying has failed")]
}

/** The destination works without the mirror, so this is never more than a warning. */
export const mirrorCondition = (what: string, name: string, problem: string): Condition => ({
  kind: "mirror",
  level: "near",
  text: `the mirror ${what}: ${problem.replace(/\.$/, "")}`,
  remedy: `see \`ottla mirror describe ${name}\`, and check the source and the login there`,
})
