/** `ottla group list`, `describe` and `delete`. */
import { partitionsText } from "../../../core/base/partitions-text.js"
import { deleteGroupWith, retryTopicsToDelete } from "../../../client/admin/queue-deletion.js"
import { ClientError, type GroupDescription } from "../../../client/index.js"
import { confirm } from "../confirm.js"
import type { OutputForm } from "../forms.js"
import type { Io } from "../../command/io.js"
import { exitCodeOfAll, jsonText, printLines, printListing, printChanges } from "../output.js"
import { runSession, type SessionFlags } from "../../command/session.js"
import { table } from "../../command/text.js"

export interface ListFlags extends SessionFlags {
  readonly output: OutputForm
  readonly state?: string
}

export interface DeleteFlags extends SessionFlags {
  readonly output: OutputForm
  readonly yes: boolean
  readonly dryRun: boolean
}

export const list = (io: Io, flags: ListFlags): Promise<number> =>
  runSession(io, flags, async ({ admin }) => {
    const states = flags.state === undefined ? [] : [flags.state]
    printListing(
      io,
      {
        rows: await admin.listGroups({ states }),
        columns: [
          { head: "GROUP", of: ({ groupId }) => groupId },
          { head: "STATE", of: ({ state }) => state },
          { head: "TYPE", of: ({ type }) => type },
          { head: "COORDINATOR", of: ({ coordinator }) => String(coordinator) },
        ],
        nameOf: ({ groupId }) => groupId,
        none: "there are no groups",
      },
      flags.output,
    )
    return undefined
  })

export const describe = (io: Io, flags: Omit<ListFlags, "state">, groupIds: readonly string[]): Promise<number> =>
  runSession(io, flags, async ({ admin, say }) => {
    const described = await admin.describeGroups(groupIds)
    for (const { error } of described) if (error !== undefined) say(error.message)
    const rows = described.flatMap((each) => {
      if (each.error !== undefined) return []
      const { groupId, type, state, assignor, epoch, coordinator, members } = each
      return [{ groupId, type, state, assignor, epoch: epoch < 0 ? null : epoch, coordinator, members }]
    })
    if (flags.output === "json") printLines(io, [jsonText(rows, 2)])
    else if (flags.output === "jsonl")
      printLines(
        io,
        rows.map((row) => jsonText(row)),
      )
    else if (flags.output === "name")
      printLines(
        io,
        rows.map(({ groupId }) => groupId),
      )
    else
      printLines(
        io,
        rows.flatMap((row, index) => [...(index > 0 ? [""] : []), ...describedLines(row)]),
      )
    return exitCodeOfAll(described.map(({ error }) => error))
  })

/** The text output. */
export function describedLines(
  group: Omit<GroupDescription, "epoch" | "assignmentEpoch"> & {
    readonly groupId: string
    readonly epoch: number | null
  },
): string[] {
  const { groupId, type, state, assignor, epoch, coordinator, members } = group
  return [
    `group ${groupId}: ${state}, ${type} protocol${assignor === "" ? "" : ` (${assignor})`}${epoch === null ? "" : `, epoch ${epoch}`}, coordinator ${coordinator}, ${members.length} member${members.length === 1 ? "" : "s"}`,
    ...(members.length === 0
      ? []
      : table(
          ["MEMBER", "CLIENT", "HOST", "PARTITIONS"],
          members.map((member) => [
            member.groupInstanceId === null ? member.memberId : `${member.groupInstanceId} (${member.memberId})`,
            member.clientId,
            member.clientHost,
            partitionsText(member.assignment),
          ]),
        )),
  ]
}

export const remove = (io: Io, flags: DeleteFlags, groupIds: readonly string[]): Promise<number> =>
  runSession(io, flags, async ({ admin }) => {
    const { dryRun } = flags
    const retryTopics = await Promise.all(groupIds.map((groupId) => retryTopicsToDelete(admin, groupId)))
    const withTopics = (topics: readonly string[]) => (topics.length === 0 ? "" : `, with ${topics.join(", ")}`)
    if (!dryRun)
      await confirm(io, `Delete ${groupIds.join(", ")} with all offsets${withTopics(retryTopics.flat())}?`, flags.yes)
    const errorOf = (groupId: string, index: number) =>
      deleteGroupWith(admin, groupId, retryTopics[index]!).then(
        () => undefined,
        (error: unknown) => (error instanceof ClientError ? error : Promise.reject(error)),
      )
    const errors = dryRun
      ? (await admin.describeGroups(groupIds)).map(({ error }) => error)
      : await Promise.all(groupIds.map(errorOf))
    const changes = groupIds.map((groupId, index) => ({
      name: groupId,
      done: `group ${groupId} ${dryRun ? "would be" : "was"} deleted${withTopics(retryTopics[index]!)}`,
      data: { dryRun },
      error: errors[index],
    }))
    return printChanges(io, changes, flags.output)
  })
