/** `kafka-groups.sh`: lists groups of all types. */
import { OptionError } from "../../command/errors.js"
import type { ListedGroup } from "../../../client/index.js"
import type { Io } from "../../command/io.js"
import { capitalized, row } from "./group-tables.js"
import { readOptions } from "./options.js"
import { print, withCluster } from "./tool.js"

const spec = {
  list: "flag",
  consumer: "flag",
  share: "flag",
  streams: "flag",
  "group-type": "value",
  protocol: "value",
} as const

const types = ["classic", "consumer", "share", "streams"]

export async function groups(args: readonly string[], io: Io): Promise<number> {
  const options = readOptions(spec, args)
  if (!options.has("list")) throw new OptionError("Command must include exactly one action: --list")
  const type = options.value("group-type")?.toLowerCase()
  if (type !== undefined && !types.includes(type))
    throw new OptionError(`--group-type only supports the following: ${types.join(", ")}`)
  const protocol = options.value("protocol")
  const isMeant = (group: ListedGroup): boolean => {
    const isConsumer =
      group.type === "consumer" || (group.type === "classic" && ["", "consumer"].includes(group.protocolType))
    return (
      (type === undefined || group.type === type) &&
      (protocol === undefined || group.protocolType === protocol) &&
      (!options.has("consumer") || isConsumer) &&
      (!options.has("share") || group.type === "share") &&
      (!options.has("streams") || group.type === "streams")
    )
  }
  return withCluster(io, options, async ({ admin }) => {
    const rows = (await admin.listGroups())
      .filter(isMeant)
      .map((group) => [group.groupId, capitalized(group.type), group.protocolType])
    // As in Kafka, all columns have the width of the longest cell, and each row ends with a space.
    const width = rows.flat().reduce((most, { length }) => Math.max(most, length), 20)
    print(io, row(["GROUP", "TYPE", "PROTOCOL"], [width, width, width]))
    for (const cells of rows) print(io, `${row(cells, [width, width, width])} `)
    return undefined
  })
}
