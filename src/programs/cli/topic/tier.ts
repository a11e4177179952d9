/** `ottla topic tier`: shows which records of a topic are on the leaders' disks, and which in the object store. */
import { offsetRange, type RemoteLog, usesStore } from "../../../client/admin/remote-logs.js"
import { CommandError, exitCodes } from "../../command/errors.js"
import type { Io } from "../../command/io.js"
import { type Column, exitCodeOfAll, listingLines, printLines } from "../output.js"
import { runSession } from "../../command/session.js"
import { sizeText } from "../../command/text.js"
import type { DescribeFlags } from "./topics.js"

type Row = RemoteLog & { readonly topic: string; readonly partition: number }

const size = (bytes: number | null | undefined): string => (typeof bytes === "number" ? sizeText(bytes) : "?")

const columns: readonly Column<Row>[] = [
  { head: "PARTITION", of: ({ partition }) => String(partition) },
  { head: "LEADER", of: ({ leader }) => String(leader) },
  {
    head: "REMOTE OFFSETS",
    of: ({ startOffset, remote }) => (remote ? offsetRange(startOffset, remote.endOffset) : "?"),
  },
  { head: "SEGMENTS", of: ({ remote }) => String(remote?.segments ?? "?") },
  { head: "REMOTE SIZE", of: ({ remote }) => size(remote?.bytes) },
  { head: "LOCAL OFFSETS", of: ({ localStartOffset, endOffset }) => offsetRange(localStartOffset, endOffset) },
  { head: "LOCAL SIZE", of: ({ localBytes }) => size(localBytes) },
  { head: "TO COPY", of: ({ remote }) => size(remote?.copyLagBytes) },
]

/** The exit code is 1 if a leader reports a problem. */
export const tier = (io: Io, flags: DescribeFlags, topic: string): Promise<number> =>
  runSession(io, flags, async ({ admin, say }) => {
    const [described] = await admin.describeTopics([topic])
    if (described!.error !== undefined) throw described!.error
    if (!(await admin.capabilities()).isOttla)
      throw new CommandError("only Ottla reports this. With Apache Kafka: kafka-get-offsets.sh --time earliest-local")
    const logs = await admin.describeRemoteLogs(described!.partitions.map(({ partition }) => ({ topic, partition })))
    const rows = logs.flatMap((each) => (each.error === undefined ? [each] : []))
    const nameOf = ({ partition }: Row) => `${topic}-${partition}`
    printLines(io, [
      ...(flags.output === "table" && rows.length > 0 ? [summary(topic, rows)] : []),
      ...listingLines({ rows, columns, nameOf, none: "" }, flags.output),
    ])
    if (rows.some(({ isTiered, remote, problem }) => isTiered && !remote && problem === null))
      say("the leaders have not read the list of remote segments yet; try again in some seconds")
    for (const message of new Set(logs.flatMap(({ error }) => error?.message ?? []))) say(message)
    for (const row of rows) if (row.problem !== null) say(`partition ${nameOf(row)}: ${row.problem}`)
    return rows.some(({ problem }) => problem !== null)
      ? exitCodes.failed
      : exitCodeOfAll(logs.map(({ error }) => error))
  })

function summary(topic: string, rows: readonly Row[]): string {
  const stores = [...new Set(rows.flatMap(({ store }) => store ?? []))].join(" and ")
  if (stores === "") return `topic ${topic}: the brokers have no tiered storage (remote.log.storage.system.enable)`
  if (!rows.some(usesStore))
    return `topic ${topic} is not tiered; ottla topic alter ${topic} -c remote.storage.enable=true copies it to ${stores}`
  const sum = (bytesOf: (row: Row) => number | null | undefined): string => {
    const all = rows.map(bytesOf)
    return size(all.every((bytes) => typeof bytes === "number") ? all.reduce((a, b) => a + b) : undefined)
  }
  return `topic ${topic}: ${sum(({ remote }) => remote?.bytes)} in ${stores}, ${sum(({ localBytes }) => localBytes)} on the disks of the leaders, ${sum(({ remote }) => remote?.copyLagBytes)} to copy`
}
