/** Compares pairs in which at least one node is an `allOf`, an `anyOf` or a `oneOf`. */
import { hasFullMatching } from "./matching.js"
import type { CombinedNode, SchemaNode } from "./model.js"
import { type Pair, type Steps, stepsPerLookup } from "./pair.js"

/** If only one of the nodes is combined: whether one of its members is enough to make the pair compatible. */
export function* fitsThroughMember(writer: SchemaNode, reader: SchemaNode): Steps<boolean> {
  if (reader.kind === "combined" && (reader.members.length === 1 || reader.criterion !== "allOf"))
    for (const member of reader.members) if ((yield [writer, member]).length === 0) return true
  if (writer.kind === "combined" && (writer.members.length === 1 || writer.criterion === "allOf"))
    for (const member of writer.members) if ((yield [member, reader]).length === 0) return true
  return false
}

export function* compareCombined(pair: Pair, writer: CombinedNode, reader: CombinedNode): Steps {
  const written = writer.members.length
  const read = reader.members.length
  const isComparable =
    writer.criterion === reader.criterion ||
    reader.criterion === "anyOf" ||
    (written === 1 && (read === 1 || reader.criterion === "oneOf")) ||
    (read === 1 && writer.criterion === "allOf")
  if (!isComparable) return pair.refuse("COMBINED_TYPE_CHANGED")
  if (written < read && reader.criterion === "allOf") pair.refuse("PRODUCT_TYPE_EXTENDED")
  if (written > read && writer.criterion !== "allOf") pair.refuse("SUM_TYPE_NARROWED")
  if (!(yield* canPairMembers(pair, writer.members, reader.members))) pair.refuse("COMBINED_TYPE_SUBSCHEMAS_CHANGED")
}

/** Whether each member of the shorter list is compatible with its own member of the longer one. */
function* canPairMembers(pair: Pair, written: readonly SchemaNode[], read: readonly SchemaNode[]): Steps<boolean> {
  const [few, many] = written.length <= read.length ? [written, read] : [read, written]
  const pairOf = (member: SchemaNode, index: number): readonly [SchemaNode, SchemaNode] =>
    few === written ? [member, many[index]!] : [many[index]!, member]

  // Members usually keep their order. Then the first free partner is right, and the work is linear.
  const taken = new Set<number>()
  let index = -1
  for (const member of few) {
    const takenBefore = taken.size
    let hasCandidate = false
    for (let tried = 0; tried < many.length && taken.size === takenBefore; tried++) {
      index = (index + 1) % many.length
      if ((yield pairOf(member, index)).length > 0) continue
      hasCandidate = true
      taken.add(index)
    }
    if (!hasCandidate) return false
    if (taken.size === takenBefore) break
  }
  if (taken.size === few.length) return true

  const candidates: number[][] = []
  for (const member of few) {
    const fitting: number[] = []
    for (const index of many.keys()) if ((yield pairOf(member, index)).length === 0) fitting.push(index)
    candidates.push(fitting)
  }
  return hasFullMatching(candidates, many.length, (edges) => pair.work.spend(edges * stepsPerLookup))
}
