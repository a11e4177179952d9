/** Answers the actions that move and delete the offsets of a group, and that delete the group. */
import * as v from "valibot"
import { ambiguityOf, futureOf } from "../../../../client/admin/ambiguous-position.js"
import { quickAdmin } from "../../../../client/admin/diagnosis/inquirer.js"
import { locate, type Position, shift, withinBounds } from "../../../../client/admin/positions.js"
import { deleteGroupWith, retryTopicsToDelete } from "../../../../client/admin/queue-deletion.js"
import { RecordCounter } from "../../../../client/admin/record-counts.js"
import { nameOf, type Result } from "../../../../client/cluster/routing.js"
import { type KnownGroup, observationsOf } from "../../../../client/admin/diagnosis/gather.js"
import { partitionLag } from "../../../../core/base/lag.js"
import { redriveGroupText, redriveOwnerOf } from "../../../../core/config/letter-topics.js"
import type { UserClients } from "../../handler.js"
import type {
  Commit,
  NewOffset,
  OffsetMove,
  OffsetsPreview,
  OffsetTarget,
  Place,
  PlannedOffset,
} from "../../shared/groups.js"
import { previewed } from "../previewed.js"
import { accepted, nameSchema, offsetSchema, partitionSchema, refused, sentence } from "../requests.js"
import { findGroup } from "./describe.js"

const partitionsMax = 100_000

function positionOf(to: OffsetTarget): Position {
  if (to.kind === "time") return { kind: "time", timestamp: to.value }
  if (to.kind === "offset") return { kind: "offset", count: BigInt(to.value) }
  return { kind: to.kind === "latest" ? "latest" : "earliest" }
}

const ownerOf = ({ groupId, described }: KnownGroup): string | null =>
  (described?.members.length === 0 && redriveOwnerOf(groupId)) || null

async function commitsOf(clients: UserClients, { groupId, type }: KnownGroup): Promise<Commit[]> {
  const admin = quickAdmin(clients)
  const commits = await (type === "share" ? admin.listShareGroupOffsets : admin.listGroupOffsets)(groupId)
  return commits
    .map(({ topic, partition, offset }) => ({ topic, partition, offset: Number(offset) }))
    .sort((a, b) => (a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1))
}

/** The partitions that a move is about, each with its commit. */
async function scopeOf(clients: UserClients, move: OffsetMove): Promise<Omit<NewOffset, "after">[]> {
  const { group, topic: chosen } = move
  if (chosen === undefined && move.partitions !== undefined) throw refused(400, "partitions need a topic")
  const known = await findGroup(clients, group)
  const owner = ownerOf(known)
  if (owner !== null) throw refused(409, redriveGroupText(owner))
  const commits = await commitsOf(clients, known)
  const names = chosen === undefined ? [...new Set(commits.map(({ topic }) => topic))] : [chosen]
  const topics = names.length === 0 ? [] : accepted(await quickAdmin(clients).describeTopics(names))
  let places: readonly Place[] = commits
  if (chosen !== undefined) {
    const all = topics[0]!.partitions.map(({ partition }) => partition)
    const missing = move.partitions?.find((partition) => partition >= all.length)
    if (missing !== undefined) throw refused(400, `the topic ${chosen} has no partition ${missing}`)
    places = [...new Set(move.partitions ?? all)].map((partition) => ({ topic: chosen, partition }))
  }
  const committed = new Map(commits.map((each) => [nameOf(each), each.offset]))
  const topicIds = new Map(topics.map(({ name, topicId }) => [name, topicId]))
  return places.map(({ topic, partition }) => {
    const before = committed.get(nameOf({ topic, partition })) ?? null
    return { topic, partition, topicId: topicIds.get(topic)!, before }
  })
}

async function planOffsets(clients: UserClients, move: OffsetMove): Promise<OffsetsPreview> {
  const { to } = move
  // The ids are read first, so that no offset of a deleted topic gets the id of a new one.
  const scope = await scopeOf(clients, move)
  const position = positionOf(to)
  const located = await locate(quickAdmin(clients), scope, position)
  const ambiguity = ambiguityOf(position, located, clients.env.clock.wallMs())
  if (ambiguity !== undefined) throw refused(400, ambiguity.problem, 'choose "A time" and write a date, or "The end"')
  const places = located.map((each, index) => {
    const { before } = scope[index]!
    if (to.kind === "shift" && before === null)
      throw refused(400, `${nameOf(each)} has no committed offset to shift`, "choose other partitions or an offset")
    return { ...each, from: Number(before === null ? each.offset : withinBounds(BigInt(before), each)) }
  })
  const shifted = to.kind === "shift" ? await shift(quickAdmin(clients), places, to.value) : undefined
  const counter = await RecordCounter.of(clients, scope)
  const rows: PlannedOffset[] = []
  for (const [index, { from, ...each }] of places.entries()) {
    const { before } = scope[index]!
    const after = shifted?.[index]?.offset ?? Number(each.offset)
    const { records, isLimit } = shifted?.[index] ?? (await counter.count(each, from, after))
    const lag = partitionLag({ start: Number(each.start), end: Number(each.end) }, after)
    rows.push({
      ...scope[index]!,
      after,
      skipped: before === null ? null : after < from ? -records : records,
      isLimit,
      lag,
    })
  }
  const state = rows.map(({ after }, index) => ({ ...scope[index]!, after }))
  if (rows.length === 0) return { rows, state, obstacle: "The group has no committed offsets. Choose a topic." }
  const isThere = rows.every(({ before, after }) => before === after)
  const future = futureOf(position, clients.env.clock.wallMs())
  const warning = future && sentence(future)
  return { rows, state, warning, obstacle: isThere ? "The group has these offsets already." : undefined }
}

/** Records may arrive. But an offset that was deleted since would make the consumers start elsewhere. */
async function isPlanCurrent(clients: UserClients, move: OffsetMove, state: readonly NewOffset[]): Promise<boolean> {
  const scope = await scopeOf(clients, move)
  const keysOf = (all: typeof scope) => all.map((each) => `${nameOf(each)} ${each.topicId} ${each.before}`).join()
  if (keysOf(scope) !== keysOf([...state])) return false
  const located = await locate(quickAdmin(clients), state, { kind: "earliest" })
  return state.every(({ after }, index) => withinBounds(BigInt(after), located[index]!) === BigInt(after))
}

/** Each partition is changed or refused separately. Errors: Problem 409 if only some were changed; ClientError. */
function expectAllChanged(results: readonly Result<object>[]): null {
  const errors = results.flatMap(({ error }) => error ?? [])
  if (errors.length === 0) return null
  if (errors.length === results.length) throw errors[0]!
  const changed = results.length - errors.length
  throw refused(409, `only ${changed} of ${results.length} offsets were changed: ${errors[0]!.message}`)
}

const target = v.variant("kind", [
  v.strictObject({ kind: v.picklist(["earliest", "latest"]) }),
  v.strictObject({ kind: v.picklist(["time", "offset"]), value: offsetSchema }),
  v.strictObject({ kind: v.literal("shift"), value: v.pipe(v.number(), v.safeInteger()) }),
])
const newOffset = v.strictObject({
  topic: nameSchema,
  partition: partitionSchema,
  topicId: nameSchema,
  before: v.nullable(v.number()),
  after: offsetSchema,
})

export const groupActions = {
  ...previewed("groups.moveOffsets", {
    input: v.strictObject({
      group: nameSchema,
      topic: v.optional(nameSchema),
      partitions: v.optional(v.pipe(v.array(partitionSchema), v.maxLength(partitionsMax))),
      to: target,
    }),
    preview: planOffsets,
    pinned: { state: v.pipe(v.array(newOffset), v.maxLength(partitionsMax)), holds: isPlanCurrent },
    async apply(clients, { group }, state) {
      const offsets = state.map(({ topic, partition, after }) => ({ topic, partition, offset: BigInt(after) }))
      const results = await clients.admin.alterGroupOffsets(group, offsets)
      observationsOf(clients).clear()
      return expectAllChanged(results)
    },
  }),
  ...previewed("groups.deleteOffsets", {
    input: v.strictObject({ group: nameSchema, topic: nameSchema }),
    async preview(clients, { group, topic }) {
      const state = (await commitsOf(clients, await findGroup(clients, group))).filter((each) => each.topic === topic)
      return { state, obstacle: state.length === 0 ? `The group has no offsets of ${topic}.` : undefined }
    },
    async apply(clients, { group, topic }, state) {
      const { admin } = clients
      if ((await findGroup(clients, group)).type === "share")
        return expectAllChanged(await admin.deleteShareGroupOffsets(group, [topic]))
      return expectAllChanged(await admin.deleteGroupOffsets(group, state))
    },
  }),
  ...previewed("groups.delete", {
    input: v.strictObject({ group: nameSchema }),
    async preview(clients, { group }) {
      const known = await findGroup(clients, group)
      const offsets = await commitsOf(clients, known)
      const retryTopics = known.type === "share" ? await retryTopicsToDelete(clients.admin, group) : []
      return { state: { type: known.type, offsets, retryTopics, redriveOwner: ownerOf(known) } }
    },
    apply: ({ admin }, { group }, { retryTopics }) => deleteGroupWith(admin, group, retryTopics).then(() => null),
  }),
}
