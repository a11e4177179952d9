/** `ottla group explain`: prints the reasons for the lag of a group, its members, its lag and its latest events. */
import { rangesText } from "../../../core/base/partitions-text.js"
import { diagnose } from "../../../client/admin/diagnosis/diagnose.js"
import { trendMsMin } from "../../../client/admin/diagnosis/findings.js"
import { withoutResult } from "../../../client/admin/diagnosis/inquirer.js"
import type { LetterReader } from "../../../client/admin/diagnosis/open-letters.js"
import { behindTitle, type Finding } from "../../../client/admin/diagnosis/types.js"
import { eventText, generationWord } from "../../../client/admin/group-events.js"
import type { Admin, GroupExplanation, TopicJobs } from "../../../client/index.js"
import { pause } from "../../../core/env/waiting.js"
import { notAwaited } from "../../../core/protocol/messages/explain-group.js"
import type { Io } from "../../command/io.js"
import { jobColumns } from "../queue/job-columns.js"
import { runSession, type SessionFlags } from "../../command/session.js"
import { durationText, table, visible } from "../../command/text.js"

export interface ExplainFlags extends SessionFlags {
  readonly output: "table" | "json"
}

type Explained = GroupExplanation & {
  readonly findings: readonly Finding[]
  readonly jobs?: readonly TopicJobs[] | null
}

/** A longer time shows a smaller difference of the rates. */
const measurementsMax = 3

/**
 * Looks at the group again while its trend is unknown or unclear. `say` announces that. Errors: those of the client.
 */
export async function explainGroup(
  admin: Admin,
  groupId: string,
  say: (line: string) => void = () => {},
): Promise<Explained> {
  const { cluster } = admin
  const { env } = cluster
  // The diagnosis remembers its observations with this object.
  const clients = { env, hasSecurity: cluster.options.security !== undefined, lookup: { cluster }, admin }
  for (let measurements = 0; ; measurements++) {
    const explained = await lookAt(clients, groupId)
    if (measurements === measurementsMax || explained.findings.every(({ title }) => title !== behindTitle))
      return explained
    if (measurements === 0)
      say(
        `the group is behind. Measuring its speed for ${trendMsMin / 1000} to ${(measurementsMax * trendMsMin) / 1000} s`,
      )
    await pause(env.timers, trendMsMin)
  }
}

async function lookAt(clients: LetterReader, groupId: string): Promise<Explained> {
  const { admin } = clients
  const explanation = await admin.explainGroup(groupId)
  const described = (await admin.describeGroupDetails([groupId], { withOperations: true }))[0]!
  if (described.error !== undefined) throw described.error
  const group = { ...described, protocolType: described.details.protocolType, described }
  const counting = group.type === "share" ? admin.describeJobs(groupId).catch(withoutResult) : undefined
  const { findings } = await diagnose(clients, group, explanation, counting)
  return {
    ...explanation,
    findings: findings.map(({ records = [], transactionalIds = [], ...rest }) => ({
      ...rest,
      records,
      transactionalIds,
    })),
    jobs: (await counting) ?? null,
  }
}

export const explainGroupCommand = (io: Io, groupId: string, flags: ExplainFlags): Promise<number> =>
  runSession(io, flags, async ({ admin, env, say }) => {
    const explained = await explainGroup(admin, groupId, say)
    io.stdout.write(
      flags.output === "json" ? `${jsonOf(groupId, explained)}\n` : textOf(groupId, explained, env.clock.wallMs()),
    )
    return undefined
  })

/** All keys are always present. A value that does not apply or is unknown is null. */
function jsonOf(groupId: string, explanation: Explained): string {
  return JSON.stringify(
    { groupId, ...explanation },
    (_key, value: unknown) => (value === null || value === -1 || value === notAwaited ? null : value),
    2,
  )
}

/** The text output. `nowMs` is wall time. */
export function textOf(groupId: string, explanation: Explained, nowMs: number): string {
  const { groupType, groupState, protocol, generation, members, topics, events } = explanation
  const word = generationWord(groupType)
  const lines = [
    `Group ${groupId}: ${groupState}, ${groupType} protocol${protocol === "" ? "" : ` (${protocol})`}, ${word} ${generation}, ${count(members.length, "member")}`,
    "",
    ...explanation.findings.flatMap(({ title, text, records = [], transactionalIds: ids = [] }) => [
      `${title}: ${text}${recordsText(groupType, records)}${ids.length > 0 ? ` Transactional ids: ${ids.join(", ")}.` : ""}`,
      "",
    ]),
  ]
  const jobs = explanation.jobs ?? []
  if (jobs.length > 0)
    lines.push(
      ...table(
        ["TOPIC", "RUNNING", "DELAYED", ...jobColumns.map(({ head }) => head)],
        jobs.map((row) => [
          row.topic,
          String(row.running),
          String(row.delayed),
          ...jobColumns.map(({ of }) => of(row)),
        ]),
      ),
      "",
    )
  if (members.length > 0)
    lines.push(
      ...table(
        ["MEMBER", "CLIENT", "HOST", "STATE", "LAST HEARTBEAT", "DEADLINE", "PARTITIONS"],
        members.map((member) => [
          member.groupInstanceId === null ? member.memberId : `${member.groupInstanceId} (${member.memberId})`,
          member.clientId,
          member.clientHost,
          member.state,
          `${durationText(member.sinceLastHeartbeatMs)} ago`,
          deadlineText(member.lateByMs),
          member.topics.map(({ name, partitions }) => `${name} ${rangesText(partitions)}`).join(", ") || "none",
        ]),
      ),
      "",
    )
  if (topics.length > 0)
    lines.push(
      ...table(
        ["TOPIC", "PARTITION", "COMMITTED", "END", "LAG", "BEHIND"],
        topics.flatMap(({ name, partitions }) =>
          partitions.map(({ partitionIndex, committedOffset, endOffset, lag, lagMs }) => [
            name,
            String(partitionIndex),
            committedOffset < 0 ? "-" : String(committedOffset),
            known(endOffset),
            known(lag),
            lagMs < 0 ? "?" : durationText(lagMs),
          ]),
        ),
      ),
      "",
    )
  lines.push(events.length === 0 ? "No events since the broker started." : "Latest events:")
  for (const event of events)
    lines.push(
      `  ${new Date(event.timestampMs).toISOString()}  ${durationText(Math.max(0, nowMs - event.timestampMs)).padStart(8)} ago  ${eventText(event, word, durationText)}`,
    )
  return `${lines.map(visible).join("\n")}\n`
}

/** A queue does not stand at its first unfinished job, because later jobs pass it. */
function recordsText(groupType: string, records: NonNullable<Finding["records"]>): string {
  if (records.length === 0) return ""
  const places = records.map(({ topic, partition, offset }) => `offset ${offset} of ${topic}-${partition}`)
  return ` ${groupType === "share" ? "First unfinished:" : "The group is at"} ${places.join(", ")}.`
}

const known = (value: number): string => (value < 0 ? "?" : String(value))
const count = (number: number, what: string): string => `${number} ${what}${number === 1 ? "" : "s"}`

function deadlineText(lateByMs: number): string {
  if (lateByMs === notAwaited) return "-"
  return lateByMs > 0 ? `${durationText(lateByMs)} late` : `in ${durationText(-lateByMs)}`
}
