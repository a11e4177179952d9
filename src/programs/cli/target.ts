/** Finds the offsets to which a command trims a topic or moves a group, and describes the effect of a move. */
import { ambiguityOf, futureOf } from "../../client/admin/ambiguous-position.js"
import { some } from "../../client/admin/diagnosis/health.js"
import { inquirerOf } from "../../client/admin/diagnosis/inquirer.js"
import type { CommittedOffset } from "../../client/admin/group-offsets.js"
import { type LocatedPartition, locate, type Position, withinBounds } from "../../client/admin/positions.js"
import { RecordCounter } from "../../client/admin/record-counts.js"
import { nameOf, type TopicPartition } from "../../client/cluster/routing.js"
import { type RecordCount, sumOfCounts } from "../../core/base/record-count.js"
import { UsageError } from "../command/errors.js"
import type { Session } from "../command/session.js"

/**
 * Like `locate`, for a command that changes something. Errors: UsageError for an ambiguous position, and for a time in
 * the future if the command deletes.
 */
export async function locateTarget(
  { admin, env, say }: Pick<Session, "admin" | "env" | "say">,
  partitions: readonly TopicPartition[],
  position: Position,
  purpose: "move" | "delete" = "move",
): Promise<LocatedPartition[]> {
  const located = await locate(admin, partitions, position)
  const ambiguity = ambiguityOf(position, located, env.clock.wallMs())
  if (ambiguity !== undefined) {
    const time = new Date(ambiguity.timeMs).toISOString()
    throw new UsageError(`${ambiguity.problem}. Write @${time} for that time, or latest for the end`)
  }
  const future = futureOf(position, env.clock.wallMs())
  if (future === undefined) return located
  if (purpose === "delete") throw new UsageError(`${future}. Write an earlier time, or latest for the end`)
  say(future)
  return located
}

export interface Move extends LocatedPartition {
  /** Null, as is `skipped`: the group has no offset. */
  readonly before: bigint | null
  /** Negative: records that the group reads again. */
  readonly skipped: bigint | null
  /** The records between the new offset and the old one, or else the start. */
  readonly passed: RecordCount
}

export async function movesOf(
  admin: Session["admin"],
  located: readonly LocatedPartition[],
  committed: readonly Pick<CommittedOffset, "topic" | "partition" | "offset">[],
): Promise<Move[]> {
  const offsets = new Map(committed.filter(({ offset }) => offset >= 0n).map((each) => [nameOf(each), each.offset]))
  const counter = await RecordCounter.of(inquirerOf(admin), located)
  const moves: Move[] = []
  for (const each of located) {
    const before = offsets.get(nameOf(each)) ?? null
    const from = withinBounds(before ?? each.start, each)
    const passed = await counter.count(each, Number(from), Number(each.offset))
    const skipped = before === null ? null : BigInt(each.offset < from ? -passed.records : passed.records)
    moves.push({ ...each, before, skipped, passed })
  }
  return moves
}

const passedIn = (moves: readonly Move[]): RecordCount => sumOfCounts(moves.map(({ passed }) => passed))

/** As `recordsText`, with a number that a script can read. */
export const countedText = ({ records, isLimit }: RecordCount): string =>
  `${isLimit ? "up to " : ""}${some(records, "record")}`

/** Says how many records the group skips and reads again. `isPlan`: the moves are not carried out yet. */
export function effectText(groupId: string, moves: readonly Move[], isPlan: boolean): string {
  const will = isPlan ? "would" : "will"
  const skipping = passedIn(moves.filter(({ skipped }) => (skipped ?? 0n) > 0n))
  const { records, isLimit } = passedIn(moves.filter(({ skipped }) => (skipped ?? 0n) < 0n))
  const effect = `${groupId} ${will} skip ${countedText(skipping)} and read ${isLimit ? "up to " : ""}${records} again`
  const first = moves.filter(({ before }) => before === null)
  if (first.length === 0) return effect
  const start = `had no offset in ${some(first.length, "partition")}, and ${will} start there after ${countedText(passedIn(first))}`
  return first.length === moves.length ? `${groupId} ${start}` : `${effect}. It ${start}`
}
