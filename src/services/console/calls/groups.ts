/** Answers the calls for consumer groups. */
import * as v from "valibot"
import { quickAdmin, withoutResult } from "../../../client/admin/diagnosis/inquirer.js"
import type { Handlers, UserClients } from "../handler.js"
import type { GroupCalls, ListedGroup } from "../shared/groups.js"
import type { WithGaps } from "../shared/topics.js"
import { describeGroup } from "./groups/describe.js"
import { totalLag } from "../../../client/admin/diagnosis/facts.js"
import { findingsOf } from "../../../client/admin/diagnosis/findings.js"
import { gather } from "../../../client/admin/diagnosis/gather.js"
import { openLettersOf } from "../../../client/admin/diagnosis/open-letters.js"
import { letterFinding } from "../../../client/admin/diagnosis/job-findings.js"
import { groupActions } from "./groups/offsets.js"
import { groupListing } from "./listings.js"
import { nameSchema } from "./requests.js"

/** A list fetches records only where the lag can be the marker of a transaction. */
const markerLagMax = 2

/** By group. A queue whose jobs are all dead has no lag, but it is not up to date. Errors: ClientError. */
async function letterReasons(
  clients: UserClients,
  rows: readonly ListedGroup[],
): Promise<Map<string, ListedGroup["reason"]>> {
  const ids = rows.filter(({ type, reason }) => type === "share" && reason.tone === "good").map(({ id }) => id)
  if (ids.length === 0) return new Map()
  const described = await quickAdmin(clients).describeGroupDetails(ids, { withOperations: true })
  const found = await openLettersOf(
    clients,
    described.flatMap((each) => (each.error === undefined ? each : [])),
    1,
  )
  return new Map(
    found.map((each) => {
      const { title, tone } = letterFinding(each)
      return [each.group, { title, tone }]
    }),
  )
}

/** Lists the groups for a table that shows their reasons. */
async function listWithReasons(clients: UserClients, topic: string | undefined): Promise<WithGaps<ListedGroup>> {
  const { rows, gaps } = await listGroups(clients, topic)
  const reasons = await letterReasons(clients, rows).catch(withoutResult)
  return { rows: rows.map((row) => ({ ...row, reason: reasons?.get(row.id) ?? row.reason })), gaps }
}

export async function listGroups(
  clients: UserClients,
  topic: string | undefined,
  onlyType?: string,
): Promise<WithGaps<ListedGroup>> {
  const { rows: all, gaps, silent } = await groupListing(clients)
  const listed = all.filter(({ type }) => type === (onlyType ?? type))
  const details = await quickAdmin(clients).describeGroupDetails(listed.map(({ groupId }) => groupId))
  const groups = listed.map((group, index) => {
    const found = details[index]!
    return { ...group, described: found.error === undefined ? found : undefined }
  })
  const gathered = await gather(clients, groups, { topic, fetchedLagMax: markerLagMax, isSummary: true, silent })
  const rows = await clients.env.longWork.map(gathered, (facts, index) => {
    const { type, state, members, partitions } = facts
    if (topic !== undefined && partitions.length === 0) return []
    const { title, tone } = findingsOf(facts)[0]!
    return {
      id: groups[index]!.groupId,
      type,
      state,
      members: members?.length ?? null,
      topics: [...new Set(partitions.map((each) => each.topic))],
      lag: totalLag(partitions),
      reason: { title, tone },
    }
  })
  return { rows: rows.flat(), gaps }
}

const group = nameSchema

export const groupHandlers: Handlers<GroupCalls> = {
  "groups.list": {
    kind: "read",
    input: v.strictObject({ topic: v.optional(nameSchema) }),
    run: (clients, { topic }) => listWithReasons(clients, topic),
  },
  "groups.describe": {
    kind: "read",
    input: v.strictObject({ group }),
    run: (clients, input) => describeGroup(clients, input.group),
  },
  ...groupActions,
}
