/** Finds out whether a translated mirror copies nothing, for its runner's metrics and for `ottla cluster health`. */
import type { MirrorDescription } from "../../../client/admin/mirror-types.js"
import type { Condition } from "../../../core/observe/conditions.js"
import { mirrorCondition, stalledMirror } from "../../../core/observe/mirror-condition.js"

export type MirrorFacts = Pick<MirrorDescription, "name" | "mirroredTopics" | "sourceProblem">

export function conditionsOf({ name, mirroredTopics, sourceProblem = null }: MirrorFacts): Condition[] {
  if (mirroredTopics.length === 0)
    return sourceProblem === null ? [] : [mirrorCondition(`${name} has not begun to copy`, name, sourceProblem)]
  return stalledMirror(
    name,
    mirroredTopics.flatMap(({ partitions }) =>
      partitions.map(({ state, lagMs, problem }) => ({
        state,
        stalledMs: lagMs ?? 0,
        problem: state === "FAILED" ? problem : (sourceProblem ?? problem),
      })),
    ),
  )
}
