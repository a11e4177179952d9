/** `ottla group lag` and `watch`: show how many offsets a group has not committed yet. */
import type { Admin } from "../../../client/index.js"
import { pause } from "../../../core/env/waiting.js"
import { NotFoundError } from "../../command/errors.js"
import type { OutputForm } from "../forms.js"
import type { Io } from "../../command/io.js"
import { exitCodeOfAll, listingLines, type Listing, printLines, printListing } from "../output.js"
import { runSession, type SessionFlags } from "../../command/session.js"
import { whenAskedToStop } from "../../command/run-until-stopped.js"
import { endWithReader } from "../../command/broken-pipe.js"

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

/** Errors: those of the client. */
export async function lagRows(admin: Admin, groupId: string): Promise<LagRow[]> {
  return (await admin.groupLag(groupId)).map(({ topic, partition, committed, leaderEpoch, end, lag, member }) => ({
    groupId,
    topic,
    partition,
    committed: committed < 0n ? null : committed,
    leaderEpoch: leaderEpoch < 0 ? null : leaderEpoch,
    end: end ?? null,
    lag: lag ?? null,
    memberId: member?.memberId ?? null,
    clientId: member?.clientId ?? null,
    clientHost: member?.clientHost ?? null,
  }))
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

export const lag = (io: Io, flags: LagFlags, groupIds: readonly string[]): Promise<number> =>
  runSession(io, flags, async ({ admin, say }) => {
    const known = await admin.describeGroups(groupIds)
    for (const { error } of known) if (error !== undefined) say(error.message)
    const groups = known.filter(({ error }) => error === undefined)
    const rows = (await Promise.all(groups.map(({ groupId }) => lagRows(admin, groupId)))).flat()
    const none = groups.length === 0 ? "" : "no offsets are committed, and there are no members"
    printListing(io, listingOf(rows, none), flags.output)
    if (rows.some(({ end }) => end === null))
      say("some partitions have no leader that responds; see ottla cluster health")
    return exitCodeOfAll(known.map(({ error }) => error))
  })

export const watch = (io: Io, flags: WatchFlags, groupId: string): Promise<number> =>
  runSession(io, flags, async ({ admin, env }) => {
    endWithReader(io)
    const stopping = new AbortController()
    whenAskedToStop(io, () => stopping.abort())
    let before = new Map<string, LagRow>()
    while (!stopping.signal.aborted) {
      const rows = await lagRows(admin, groupId)
      if (rows.length === 0) throw new NotFoundError(`group ${groupId} has no committed offsets and no members`)
      // On a terminal each refresh replaces the last one.
      if (io.stdout.isTTY) io.stdout.write("\x1b[H\x1b[2J")
      printLines(io, [
        `${new Date(env.clock.wallMs()).toISOString()}  ${summary(rows, before, flags.interval)}`,
        ...listingLines(listingOf(rows, ""), "table"),
      ])
      before = new Map(rows.map((row) => [`${row.topic}-${row.partition}`, row]))
      await pause(env.timers, flags.interval, stopping.signal)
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
  return `lag ${total}, ${Math.round((Number(committed) * 1000) / intervalMs)} offsets/s committed`
}
