/** Answers the action that deletes the first records of a topic. Records that arrive after its preview stay. */
import * as v from "valibot"
import { ambiguityOf, futureOf } from "../../../../client/admin/ambiguous-position.js"
import { quickAdmin } from "../../../../client/admin/diagnosis/inquirer.js"
import { locate, type Position } from "../../../../client/admin/positions.js"
import { RecordCounter } from "../../../../client/admin/record-counts.js"
import { trimObstacleOf, unfinishedWorkOf } from "../../../../client/admin/trim-effects.js"
import { type RecordCount, recordsText, sumOfCounts } from "../../../../core/base/record-count.js"
import { badField } from "../../../../core/http/problem.js"
import type { UserClients } from "../../handler.js"
import type { Trim, TrimTarget } from "../../shared/topics.js"
import { previewed } from "../previewed.js"
import { accepted, nameSchema, offsetSchema, partitionSchema, refused } from "../requests.js"
import { protocolText } from "./settings.js"

const partitionsMax = 1_000_000

const describe = async (clients: UserClients, name: string) =>
  accepted(await quickAdmin(clients).describeTopics([name]))[0]!

function positionOf(before: TrimTarget): Position {
  if (before.kind === "latest") return before
  return before.kind === "time"
    ? { kind: "time", timestamp: before.value }
    : { kind: "offset", count: BigInt(before.value) }
}

/** The records that each partition still has before its new start. */
async function countsOf(clients: UserClients, topic: string, starts: Trim["starts"]): Promise<RecordCount[]> {
  const places = starts.map(({ partition }) => ({ topic, partition }))
  const located = await locate(quickAdmin(clients), places, { kind: "earliest" })
  const counter = await RecordCounter.of(clients, places)
  const counts: RecordCount[] = []
  for (const [index, each] of located.entries())
    counts.push(await counter.count(each, Number(each.start), Math.max(Number(each.start), starts[index]!.offset)))
  return counts
}

export const trimAction = previewed("topics.deleteRecords", {
  input: v.strictObject({
    name: protocolText,
    before: v.variant("kind", [
      v.strictObject({ kind: v.literal("latest") }),
      v.strictObject({ kind: v.literal("time"), value: offsetSchema }),
      v.strictObject({ kind: v.literal("offset"), partition: partitionSchema, value: offsetSchema }),
    ]),
  }),
  async preview(clients, { name: topic, before }) {
    const { topicId, partitions } = await describe(clients, topic)
    if (before.kind === "offset" && before.partition >= partitions.length)
      throw refused(400, `the topic ${topic} has no partition ${before.partition}`)
    const places = (before.kind === "offset" ? [before] : partitions).map(({ partition }) => ({ topic, partition }))
    const position = positionOf(before)
    const located = await locate(quickAdmin(clients), places, position)
    if (before.kind === "offset" && before.value > located[0]!.end)
      throw refused(400, `the offset is after the end of the partition, which is ${located[0]!.end}`)
    const ambiguity = ambiguityOf(position, located, clients.env.clock.wallMs())
    if (ambiguity !== undefined) throw refused(400, ambiguity.problem, "write a date")
    const future = futureOf(position, clients.env.clock.wallMs())
    if (future !== undefined) throw refused(400, future, "write an earlier time, or choose all records")
    const starts = located
      .filter(({ start, offset }) => offset > start)
      .map(({ partition, offset }) => ({ partition, offset: Number(offset) }))
    const count = sumOfCounts(await countsOf(clients, topic, starts))
    const obstacle = starts.length === 0 ? "There is no record to delete." : await trimObstacleOf(clients, topic)
    const unfinished = obstacle === undefined ? await unfinishedWorkOf(clients, topic, located) : []
    return { state: { topicId, starts }, count, unfinished, obstacle }
  },
  pinned: {
    state: v.strictObject({
      topicId: nameSchema,
      starts: v.pipe(
        v.array(v.strictObject({ partition: partitionSchema, offset: offsetSchema })),
        v.maxLength(partitionsMax),
      ),
    }),
    holds: async (clients, { name }, { topicId }) => (await describe(clients, name)).topicId === topicId,
  },
  async apply(clients, { name: topic }, { starts }) {
    const counts = await countsOf(clients, topic, starts)
    const results = await clients.admin.deleteRecords(
      starts.map(({ partition, offset }) => ({ topic, partition, before: BigInt(offset) })),
    )
    const errors = results.flatMap(({ error }) => error ?? [])
    const deleted = sumOfCounts(counts.filter((_, index) => results[index]!.error === undefined))
    if (errors.length === 0) return deleted
    if (errors[0]!.code === "POLICY_VIOLATION")
      throw badField("name", "records of a compacted topic cannot be deleted", "add delete to its cleanup.policy")
    if (errors.length === results.length) throw errors[0]!
    throw refused(409, `only a part is deleted (${recordsText(deleted)}): ${errors[0]!.message}`)
  },
})
