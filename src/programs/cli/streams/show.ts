/** `ottla streams list` and `describe`. */
import { NotFoundError } from "../../command/errors.js"
import type { OutputForm } from "../forms.js"
import type { Io } from "../../command/io.js"
import { jsonText, printLines, printListing } from "../output.js"
import { runSession, type SessionFlags } from "../../command/session.js"
import { table, visible } from "../../command/text.js"
import { describeGroups, taskList, topicsOf } from "../../../streams/inspect/applications.js"

export interface ShowFlags extends SessionFlags {
  readonly output: OutputForm
}

export const noApplication = (applicationId: string): NotFoundError =>
  new NotFoundError(`there is no stream application ${applicationId}; ottla streams list shows all`)

export const list = (io: Io, flags: ShowFlags): Promise<number> =>
  runSession(io, flags, async ({ admin }) => {
    const groupIds = (await admin.listGroups()).flatMap(({ groupId, type }) =>
      type === "consumer" || type === "share" ? [] : groupId,
    )
    const applications = (await describeGroups(admin, groupIds)).filter(({ isApplication }) => isApplication)
    printListing(
      io,
      {
        rows: applications.map(({ applicationId, state, protocol, members }) => ({
          ...{ applicationId, state, protocol, members: members.length },
          tasks: members.flatMap(({ activeTasks }) => activeTasks).length,
        })),
        columns: [
          { head: "APPLICATION", of: ({ applicationId }) => applicationId },
          { head: "STATE", of: ({ state }) => state },
          { head: "PROTOCOL", of: ({ protocol }) => protocol },
          { head: "MEMBERS", of: ({ members }) => String(members) },
          { head: "TASKS", of: ({ tasks }) => String(tasks) },
        ],
        nameOf: ({ applicationId }) => applicationId,
        none: "there are no stream applications",
      },
      flags.output,
    )
    return undefined
  })

const section = (head: readonly string[], rows: readonly (readonly string[])[]): string[] =>
  rows.length === 0 ? [] : ["", ...table(head, rows)]

export const describe = (io: Io, flags: ShowFlags, applicationId: string): Promise<number> =>
  runSession(io, flags, async ({ admin }) => {
    const [group] = await describeGroups(admin, [applicationId])
    if (group === undefined) throw noApplication(applicationId)
    const topics = await topicsOf(admin, applicationId, group)
    if (!group.isApplication && topics.internal.length === 0) throw noApplication(applicationId)
    const lags = await admin.groupLag(applicationId, { topics: group.inputs })
    /** Null: a partition has not answered. */
    const lagOf = (topic: string): bigint | null =>
      lags.reduce<bigint | null>(
        (sum, { topic: name, lag }) => (name !== topic ? sum : sum === null || lag === undefined ? null : sum + lag),
        0n,
      )
    const { state, protocol, members } = group
    const sources = topics.sources.map((topic) => ({
      topic,
      partitions: lags.filter((each) => each.topic === topic).length,
      lag: lagOf(topic),
    }))
    const internalTopics = topics.internal.map(({ name: topic, partitions }) => ({
      ...{ topic, kind: topic.endsWith("-changelog") ? "changelog" : "repartition", partitions },
      lag: group.inputs.includes(topic) ? lagOf(topic) : null,
    }))
    const data = { applicationId, state, protocol, members, sources, internalTopics }
    if (flags.output === "name") printLines(io, [applicationId])
    else if (flags.output !== "table") printLines(io, [jsonText(data, flags.output === "json" ? 2 : undefined)])
    else
      printLines(io, [
        `application ${visible(applicationId)}: ${state}, ${protocol} protocol, ${members.length} member${members.length === 1 ? "" : "s"}`,
        ...section(
          ["MEMBER", "HOST", "ENDPOINT", "ACTIVE", "STANDBY"],
          members.map((each) => [
            each.memberId,
            each.clientHost,
            each.endpoint ?? "-",
            taskList(each.activeTasks),
            taskList(each.standbyTasks),
          ]),
        ),
        ...section(
          ["SOURCE", "PARTITIONS", "LAG"],
          sources.map(({ topic, partitions, lag }) => [topic, String(partitions), String(lag ?? "?")]),
        ),
        ...section(
          ["INTERNAL TOPIC", "KIND", "PARTITIONS", "LAG"],
          internalTopics.map(({ topic, kind, partitions, lag }) => [
            topic,
            kind,
            String(partitions),
            String(lag ?? "-"),
          ]),
        ),
      ])
    return undefined
  })
