/** Plans, sets and deletes the committed offsets of a group. */
import { partitionLag } from "../../../../core/base/lag.js"
import { ambiguityOf } from "../../../../client/admin/ambiguous-position.js"
import { quickAdmin } from "../../../../client/admin/diagnosis/inquirer.js"
import { locate, offsetOf, type Position, skippedRecords } from "../../../../client/admin/positions.js"
import { nameOf, type Result } from "../../../../client/admin/routing.js"
import type { UserClients } from "../../handler.js"
import type { NewOffset, OffsetMove, OffsetTarget, Place, PlannedOffset } from "../../shared/groups.js"
import { accepted, refused } from "../requests.js"
import { findGroup } from "./describe.js"

function positionOf(to: OffsetTarget): Position {
  if (to.kind === "time") return { kind: "time", timestamp: to.value }
  if (to.kind === "offset") return { kind: "offset", count: BigInt(to.value) }
  return { kind: to.kind === "latest" ? "latest" : "earliest" }
}

async function topicIdsOf(clients: UserClients, places: readonly Place[]): Promise<Map<string, string>> {
  const names = [...new Set(places.map(({ topic }) => topic))]
  const topics = names.length === 0 ? [] : accepted(await quickAdmin(clients).describeTopics(names))
  return new Map(topics.map(({ name, topicId }) => [name, topicId]))
}

/** Errors: Problem 409 if a topic was created again after the plan; ClientError. */
export async function expectPlannedTopics(clients: UserClients, offsets: readonly NewOffset[]): Promise<void> {
  const planned = offsets.filter(({ topicId }) => topicId !== undefined)
  const topicIds = await topicIdsOf(clients, planned)
  const replaced = planned.find(({ topic, topicId }) => topicIds.get(topic) !== topicId)
  if (replaced !== undefined)
    throw refused(409, `the topic ${replaced.topic} was created again after the preview`, "check the new preview")
}

export async function planOffsets(clients: UserClients, move: OffsetMove): Promise<PlannedOffset[]> {
  const { group, topic: chosen, to } = move
  if (chosen === undefined && move.partitions !== undefined) throw refused(400, "partitions need a topic")
  await findGroup(clients, group)
  const admin = quickAdmin(clients)
  const commits = await admin.listGroupOffsets(group)
  let places: readonly Place[] = commits
  if (chosen !== undefined) {
    const all = accepted(await admin.describeTopics([chosen]))[0]!.partitions.map(({ partition }) => partition)
    const missing = move.partitions?.find((partition) => partition >= all.length)
    if (missing !== undefined) throw refused(400, `the topic ${chosen} has no partition ${missing}`)
    places = [...new Set(move.partitions ?? all)].map((partition) => ({ topic: chosen, partition }))
  }
  const committed = new Map(commits.map((each) => [nameOf(each), each.offset]))
  const position = positionOf(to)
  // The ids are read first, so that no offset of a deleted topic gets the id of a new one.
  const topicIds = await topicIdsOf(clients, places)
  const located = await locate(admin, places, position)
  const ambiguity = ambiguityOf(position, located, clients.env.clock.wallMs())
  if (ambiguity !== undefined) throw refused(400, ambiguity.problem, 'choose "A time" and write a date, or "The end"')
  return located.map((each) => {
    const { topic, partition, end } = each
    const before = committed.get(nameOf(each))
    if (to.kind === "shift" && before === undefined)
      throw refused(400, `${nameOf(each)} has no committed offset to shift`, "choose other partitions or an offset")
    const after =
      to.kind === "shift" ? offsetOf({ kind: "offset", count: before! + BigInt(to.value) }, each)! : each.offset
    return {
      topic,
      partition,
      topicId: topicIds.get(topic)!,
      before: before === undefined ? null : Number(before),
      after: Number(after),
      skipped: before === undefined ? null : Number(skippedRecords(each, before, after)),
      lag: partitionLag({ start: Number(each.start), end: Number(end) }, Number(after)),
    }
  })
}

/** Each partition is changed or refused separately. Errors: Problem 409 if only some were changed; ClientError. */
export function expectAllChanged(results: readonly Result<object>[]): null {
  const errors = results.flatMap(({ error }) => error ?? [])
  if (errors.length === 0) return null
  if (errors.length === results.length) throw errors[0]!
  const changed = results.length - errors.length
  throw refused(409, `only ${changed} of ${results.length} offsets were changed: ${errors[0]!.message}`)
}
