/** Finds the offsets to which a command trims a topic or moves a group, and describes the effect of a move. */
import { ambiguityOf } from "../../client/admin/ambiguous-position.js"
import { some } from "../../client/admin/diagnosis/health.js"
import type { CommittedOffset } from "../../client/admin/group-offsets.js"
import { type LocatedPartition, locate, type Position, skippedRecords } from "../../client/admin/positions.js"
import { nameOf, type TopicPartition } from "../../client/admin/routing.js"
import { UsageError } from "../command/errors.js"
import type { Session } from "../command/session.js"

/** Like `locate`, for a command that changes something. Errors: UsageError for an ambiguous position. */
export async function locateTarget(
  { admin, env }: Pick<Session, "admin" | "env">,
  partitions: readonly TopicPartition[],
  position: Position,
): Promise<LocatedPartition[]> {
  const located = await locate(admin, partitions, position)
  const ambiguity = ambiguityOf(position, located, env.clock.wallMs())
  if (ambiguity === undefined) return located
  const time = new Date(ambiguity.timeMs).toISOString()
  throw new UsageError(`${ambiguity.problem}. Write @${time} for that time, or latest for the end`)
}

export interface Move extends LocatedPartition {
  /** Null, as is `skipped`: the group has no offset. */
  readonly before: bigint | null
  /** Negative: records that the group reads again. */
  readonly skipped: bigint | null
}

export function movesOf(
  located: readonly LocatedPartition[],
  committed: readonly Pick<CommittedOffset, "topic" | "partition" | "offset">[],
): Move[] {
  const offsets = new Map(committed.filter(({ offset }) => offset >= 0n).map((each) => [nameOf(each), each.offset]))
  return located.map((each) => {
    const before = offsets.get(nameOf(each)) ?? null
    return { ...each, before, skipped: before === null ? null : skippedRecords(each, before, each.offset) }
  })
}

const records = (counts: readonly bigint[]): number =>
  Number(counts.reduce((sum, count) => (count > 0n ? sum + count : sum), 0n))

/** Says how many records the group skips and reads again. `isPlan`: the moves are not carried out yet. */
export function effectText(groupId: string, moves: readonly Move[], isPlan: boolean): string {
  const will = isPlan ? "would" : "will"
  const counts = moves.flatMap(({ skipped }) => skipped ?? [])
  const [skipped, repeated] = [records(counts), records(counts.map((count) => -count))]
  const effect = `${groupId} ${will} skip ${some(skipped, "record")} and read ${repeated} again`
  const first = moves.filter(({ before }) => before === null)
  if (first.length === 0) return effect
  const passed = records(first.map(({ offset, start }) => offset - start))
  const start = `had no offset in ${some(first.length, "partition")}, and ${will} start there after ${some(passed, "record")}`
  return counts.length === 0 ? `${groupId} ${start}` : `${effect}. It ${start}`
}
