/** `ottla queue list` and `ottla queue schedules`: print all queues with their jobs, and all schedules. */
import { ifUnsupported } from "../../../client/admin/jobs.js"
import type { Admin, QueueRules } from "../../../client/index.js"
import { type ListedSchedule, overdueMs } from "../../../client/schedule/listed-schedule.js"
import { listSchedules } from "../../../client/schedule/stored-ticks.js"
import { isRetryTopic } from "../../../core/config/letter-topics.js"
import { rulesText } from "../../../core/config/queue-rules.js"
import type { Io } from "../../command/io.js"
import { runSession, type Session } from "../../command/session.js"
import { type Column, type Listing, listingLines, printLines, printListing } from "../output.js"
import type { DescribeFlags } from "./inspect.js"

const countNames = ["ready", "delayed", "running", "dead", "replaced", "cancelled"] as const
/** Each queue costs requests to all its leaders, and a consumer for its letters. */
const countedAtOnce = 8

/** A count is null if it is not known. */
interface Row extends Record<(typeof countNames)[number], number | null> {
  readonly name: string
  readonly topics: readonly string[]
  readonly workers: number
  readonly rules: QueueRules | null
}

const columns: readonly Column<Row>[] = [
  { head: "QUEUE", of: ({ name }) => name },
  { head: "TOPICS", of: ({ topics }) => topics.join(",") || "-" },
  ...(["workers", ...countNames] as const).map((name) => ({
    head: name.toUpperCase(),
    of: (row: Row) => `${row[name] ?? "?"}`,
  })),
  { head: "RULES", of: ({ rules }) => (rules === null ? "-" : rulesText(rules)) },
]

async function rowOf(admin: Admin, name: string, workers: number): Promise<Row> {
  const jobs = await admin.describeJobs(name).catch(ifUnsupported)
  const isCounted = jobs?.every(({ partitions }) => partitions.every((each) => each.isCounted)) === true
  const sum = (of: (typeof countNames)[number]): number | null =>
    isCounted && jobs.every((each) => each[of] !== null)
      ? jobs.reduce((total, each) => total + (each[of] ?? 0), 0)
      : null
  const topics = jobs?.map(({ topic }) => topic).filter((topic) => !isRetryTopic(name, topic)) ?? []
  const counts = Object.fromEntries(countNames.map((of) => [of, sum(of)])) as Pick<Row, (typeof countNames)[number]>
  return { name, topics, workers, ...counts, rules: jobs?.[0]?.rules ?? null }
}

function scheduleListing(rows: readonly ListedSchedule[], nowMs: number): Listing<ListedSchedule> {
  const time = (ms: number | null): string => (ms === null ? "-" : new Date(ms).toISOString().replace(".000", ""))
  const own: Column<ListedSchedule>[] = [
    { head: "SCHEDULE", of: ({ name }) => name },
    { head: "TOPIC", of: ({ topic }) => topic },
    { head: "CRON", of: ({ cron }) => cron },
    { head: "TIME-ZONE", of: ({ timeZone }) => timeZone },
    { head: "LAST-TICK", of: ({ lastMs }) => time(lastMs) },
    { head: "NEXT-TICK", of: ({ nextMs }) => `${time(nextMs)}${nowMs - nextMs > overdueMs ? " (overdue)" : ""}` },
  ]
  return { rows, columns: own, nameOf: ({ name }) => name, none: "there are no schedules" }
}

/** Adds a second table, if there are schedules. */
export async function printSchedules({ io, client, env }: Session, topics?: readonly string[]): Promise<void> {
  const rows = (await listSchedules(client)).filter(({ topic }) => topics?.includes(topic) ?? true)
  if (rows.length > 0) printLines(io, ["", ...listingLines(scheduleListing(rows, env.clock.wallMs()), "table")])
}

export const list = (io: Io, flags: DescribeFlags): Promise<number> =>
  runSession(io, flags, async (session) => {
    const { admin } = session
    const names = (await admin.listGroups({ types: ["share"] })).map(({ groupId }) => groupId).sort()
    const rows: Row[] = []
    while (names.length > 0) {
      const groups = await admin.describeGroups(names.splice(0, countedAtOnce))
      const found = groups.flatMap((each) =>
        each.error === undefined ? rowOf(admin, each.groupId, each.members.length) : [],
      )
      for (const { error } of groups) if (error !== undefined) session.say(error.message)
      rows.push(...(await Promise.all(found)))
    }
    printListing(io, { rows, columns, nameOf: ({ name }) => name, none: "there are no queues" }, flags.output)
    if (flags.output === "table") await printSchedules(session)
    return undefined
  })

export const schedules = (io: Io, flags: DescribeFlags): Promise<number> =>
  runSession(io, flags, async ({ client, env }) => {
    printListing(io, scheduleListing(await listSchedules(client), env.clock.wallMs()), flags.output)
    return undefined
  })
