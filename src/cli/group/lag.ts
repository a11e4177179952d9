/**
 * `ottla group lag` and `watch`: show how many records a group has not committed yet.
 *
 * The lag is the difference between the end offset of the partition and the committed offset. Records that were deleted
 * from the start of the log do not count. A partition without a commit counts from its first offset.
 */
import type { Admin } from "../../client/index.js"
import { NotFoundError } from "../errors.js"
import type { OutputForm } from "../forms.js"
import { exitCodeOfAll, listingLines, type Listing, printLines, printListing } from "../output.js"
import { runSession, type SessionFlags } from "../session.js"
import { whenAskedToStop } from "../run-until-stopped.js"

export interface LagFlags extends SessionFlags {
  readonly output: OutputForm
}

export interface WatchFlags extends SessionFlags {
  readonly interval: number
}

export interface LagRow {
  readonly groupId: string
  readonly topic: string
  readonly partition: number
  /** Null: no offset is committed. */
  readonly committed: bigint | null
  /** Leader epoch of the last record before the committed offset. Null: unknown. */
  readonly leaderEpoch: number | null
  /** Null: unknown. */
  readonly end: bigint | null
  readonly lag: bigint | null
  /** The member that reads the partition. Null: no member. */
  readonly memberId: string | null
  readonly clientId: string | null
  readonly clientHost: string | null
}

/** Deleted records do not count, because they cannot be read. */
export function lagOf(committed: bigint | null, start: bigint | null, end: bigint | null): bigint | null {
  const from = committed === null || (start !== null && committed < start) ? start : committed
  if (end === null || from === null) return null
  return from > end ? 0n : end - from
}

/** All partitions of the topics with a committed offset or a member. Errors: those of the client; NotFoundError. */
export async function lagRows(admin: Admin, groupId: string): Promise<LagRow[]> {
  const [group] = await admin.describeGroups([groupId])
  if (group!.error !== undefined) throw group!.error
  const committed = new Map(
    (await admin.listGroupOffsets(groupId)).map((each) => [`${each.topic}-${each.partition}`, each]),
  )
  const readers = group!.members.flatMap((member) =>
    member.assignment.map((each) => ({ ...each, name: `${each.topic}-${each.partition}`, member })),
  )
  const known = [...committed.values(), ...readers]
  const topics = await admin.describeTopics([...new Set(known.map(({ topic }) => topic))])
  const others = topics.flatMap((each) =>
    each.error === undefined ? each.partitions.map(({ partition }) => ({ topic: each.name, partition })) : [],
  )
  const partitions = new Map(
    [...known, ...others].map(({ topic, partition }) => [`${topic}-${partition}`, { topic, partition }]),
  )
  const all = [...partitions.values()].sort((a, b) =>
    a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1,
  )
  const queries = (["earliest", "latest"] as const).flatMap((at) => all.map((each) => ({ ...each, at })))
  const found = await admin.listOffsets(queries)
  const offset = (index: number) => (found[index]!.error === undefined ? found[index]!.offset : null)
  return all.map(({ topic, partition }, index): LagRow => {
    const name = `${topic}-${partition}`
    const member = readers.find((each) => each.name === name)?.member
    const at = committed.get(name)?.offset ?? null
    const leaderEpoch = committed.get(name)?.leaderEpoch ?? -1
    const end = offset(all.length + index)
    return {
      groupId,
      topic,
      partition,
      committed: at,
      leaderEpoch: leaderEpoch < 0 ? null : leaderEpoch,
      end,
      lag: lagOf(at, offset(index), end),
      memberId: member?.memberId ?? null,
      clientId: member?.clientId ?? null,
      clientHost: member?.clientHost ?? null,
    }
  })
}

const listingOf = (rows: readonly LagRow[], none: string): Listing<LagRow> => ({
  rows,
  columns: [
    { head: "GROUP", of: ({ groupId }) => groupId },
    { head: "TOPIC", of: ({ topic }) => topic },
    { head: "PARTITION", of: ({ partition }) => String(partition) },
    { head: "COMMITTED", of: ({ committed }) => String(committed ?? "-") },
    { head: "END", of: ({ end }) => String(end ?? "?") },
    { head: "LAG", of: ({ lag }) => String(lag ?? "-") },
    { head: "MEMBER", of: ({ memberId }) => memberId ?? "-" },
    { head: "HOST", of: ({ clientHost }) => clientHost ?? "-" },
  ],
  nameOf: ({ topic, partition }) => `${topic}-${partition}`,
  none,
})

export const lag = (flags: LagFlags, groupIds: readonly string[]): Promise<void> =>
  runSession(flags, async ({ admin, say }) => {
    const known = await admin.describeGroups(groupIds)
    for (const { error } of known) if (error !== undefined) say(error.message)
    const groups = known.filter(({ error }) => error === undefined)
    const rows = (await Promise.all(groups.map(({ groupId }) => lagRows(admin, groupId)))).flat()
    const none = groups.length === 0 ? "" : "no offsets are committed, and there are no members"
    printListing(listingOf(rows, none), flags.output)
    return exitCodeOfAll(known.map(({ error }) => error))
  })

export const watch = (flags: WatchFlags, groupId: string): Promise<void> =>
  runSession(flags, async ({ admin, env }) => {
    const stopping = new AbortController()
    whenAskedToStop(() => stopping.abort())
    let before = new Map<string, LagRow>()
    while (!stopping.signal.aborted) {
      const rows = await lagRows(admin, groupId)
      if (rows.length === 0) throw new NotFoundError(`group ${groupId} has no committed offsets and no members`)
      // On a terminal each refresh replaces the last one.
      if (process.stdout.isTTY) process.stdout.write("\x1b[H\x1b[2J")
      printLines([
        `${new Date(env.clock.wallMs()).toISOString()}  ${summary(rows, before, flags.interval)}`,
        ...listingLines(listingOf(rows, ""), "table"),
      ])
      before = new Map(rows.map((row) => [`${row.topic}-${row.partition}`, row]))
      await new Promise<void>((resolve) => {
        const timer = setTimeout(resolve, flags.interval)
        stopping.signal.addEventListener("abort", () => {
          clearTimeout(timer)
          resolve()
        })
      })
    }
    return undefined
  })

/** The total lag, and how fast records were committed since the last refresh. */
export function summary(rows: readonly LagRow[], before: ReadonlyMap<string, LagRow>, intervalMs: number): string {
  const total = rows.reduce((sum, { lag: own }) => sum + (own ?? 0n), 0n)
  if (before.size === 0) return `lag ${total}`
  const committed = rows.reduce((sum, row) => {
    const last = before.get(`${row.topic}-${row.partition}`)?.committed ?? row.committed
    return row.committed === null || last === null || last === undefined ? sum : sum + (row.committed - last)
  }, 0n)
  return `lag ${total}, ${Math.round((Number(committed) * 1000) / intervalMs)} records/s committed`
}
