/** `ottla queue describe`: prints the jobs and deliveries of each topic, and why the queue stands. */
import { jobFindings } from "../../../client/admin/diagnosis/job-findings.js"
import type { TopicDeliveries, TopicJobs } from "../../../client/index.js"
import { rulesText } from "../../../core/config/queue-rules.js"
import { CommandError } from "../../command/errors.js"
import type { Io } from "../../command/io.js"
import { type Column, printLines, printListing } from "../output.js"
import { table } from "../../command/text.js"
import { runSession } from "../../command/session.js"
import type { DescribeFlags } from "./inspect.js"
import { jobColumns } from "./job-columns.js"
import { printSchedules } from "./list.js"

/** `jobs` is null for a topic in which the group has no offsets. */
type Row = TopicDeliveries & { readonly jobs: TopicJobs | null }

const noDeliveries: TopicDeliveries = {
  topic: "",
  locked: 0,
  delayed: 0,
  delivered: 0,
  redelivered: 0,
  accepted: 0,
  released: 0,
  rejected: 0,
  expired: 0,
  exhausted: 0,
  deleted: 0,
}

const column = (head: string, name: keyof TopicDeliveries): Column<Row> => ({ head, of: (row) => String(row[name]) })

const columns: readonly Column<Row>[] = [
  column("TOPIC", "topic"),
  column("IN-FLIGHT", "locked"),
  column("DELAYED", "delayed"),
  column("ACCEPTED", "accepted"),
  column("RETRIED", "redelivered"),
  column("REJECTED", "rejected"),
  column("AT-LIMIT", "exhausted"),
  ...jobColumns.map(({ head, of }) => ({ head, of: ({ jobs }: Row) => (jobs === null ? "?" : of(jobs)) })),
]

const ruleColumns: readonly Column<Row>[] = [
  { head: "CANCELLATIONS", of: ({ cancellations = 0 }) => `${cancellations}` },
  { head: "REPLACED", of: ({ replaced = 0 }) => `${replaced}` },
  { head: "CANCELLED", of: ({ cancelled = 0 }) => `${cancelled}` },
  { head: "RULES", of: ({ jobs }) => (jobs?.rules === undefined ? "-" : rulesText(jobs.rules)) },
]

/** A table for the priorities and one for the tenants, each after an empty line, if they have rows. */
function rankLines(counted: readonly TopicJobs[]): string[] {
  const priorities = counted.flatMap(({ topic, priorities = [] }) =>
    priorities.map(({ priority, ready }) => [topic, `${priority}`, `${ready}`]),
  )
  const tenants = counted.flatMap(({ topic, tenants = [] }) =>
    tenants.map(({ tenant, ready }) => [topic, tenant === "" ? "(none)" : tenant, `${ready}`]),
  )
  const linesOf = (head: string, rows: string[][]) =>
    rows.length === 0 ? [] : ["", ...table(["TOPIC", head, "READY"], rows)]
  return [...linesOf("PRIORITY", priorities), ...linesOf("TENANT", tenants)]
}

export const describe = (io: Io, flags: DescribeFlags, groupId: string): Promise<number> =>
  runSession(io, flags, async (session) => {
    const { admin, say } = session
    const group = (await admin.describeGroups([groupId]))[0]!
    if (group.error !== undefined) throw group.error
    if (group.type !== "share") throw new CommandError(`${groupId} is a ${group.type} group, not a share group`)
    const counted = await admin.describeJobs(groupId)
    const found = new Map<string, Row>()
    for (const each of await admin.describeDeliveries(groupId)) found.set(each.topic, { ...each, jobs: null })
    for (const jobs of counted) {
      const { topic, delayed } = jobs
      found.set(topic, { ...noDeliveries, ...found.get(topic), topic, delayed, jobs })
    }
    const rows = [...found.keys()].sort().map((topic) => found.get(topic)!)
    const none = "no member has fetched since the brokers started"
    const shown = counted[0]?.rules === undefined ? columns : [...columns, ...ruleColumns]
    printListing(io, { rows, columns: shown, nameOf: ({ topic }) => topic, none }, flags.output)
    if (flags.output !== "table") return undefined
    printLines(io, rankLines(counted))
    await printSchedules(session, [...found.keys()])
    for (const { title, tone, text } of jobFindings(counted, group.members.length > 0))
      if (tone === "warn" || tone === "bad") say(`${title}: ${text}`)
    return undefined
  })
