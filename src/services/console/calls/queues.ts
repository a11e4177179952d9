/** Answers the calls for queues and dead letters. */
import * as v from "valibot"
import {
  allows,
  answerMsMax,
  describableTopics,
  quickAdmin,
  readable,
  withoutResult,
} from "../../../client/admin/diagnosis/inquirer.js"
import { openLettersOf } from "../../../client/admin/diagnosis/open-letters.js"
import type { OpenLetters } from "../../../client/admin/diagnosis/types.js"
import { sumOfJobs } from "../../../client/admin/jobs.js"
import { type DeadLetter, deadLetterTopicOf } from "../../../client/queue/dead-letters.js"
import { findLetters } from "../../../client/queue/find-letters.js"
import { needsOrigin } from "../../../client/queue/redrive/omitted-content.js"
import { progressTopicOf } from "../../../client/queue/redrive/progress.js"
import { listSchedules } from "../../../client/schedule/stored-ticks.js"
import { rulesText } from "../../../core/config/queue-rules.js"
import type { Handlers, UserClients } from "../handler.js"
import { Decoder } from "../records/decoder.js"
import {
  type Letter,
  type Letters,
  type ListedQueue,
  type QueueCalls,
  type QueueJobs,
  redrivenLettersMax,
  shownLettersMax,
} from "../shared/queues.js"
import type { Content } from "../shared/records.js"
import type { WithGaps } from "../shared/topics.js"
import { listGroups } from "./groups.js"
import { findGroup } from "./groups/describe.js"
import { findJob, listJobs } from "./jobs.js"
import { groupListing } from "./listings.js"
import { askOttla, nameSchema, offsetSchema, partitionSchema } from "./requests.js"

/** Each queue costs requests to all its leaders, and a consumer for its letters. */
const countedQueuesMax = 20
const shownLengthMax = 500

async function jobsOf({ admin }: UserClients, group: string, deadMax: number): Promise<QueueJobs | null> {
  const topics = await admin.describeJobs(group, { deadMax, timeout: answerMsMax }).catch(withoutResult)
  if (!topics?.every(({ partitions }) => partitions.every(({ isCounted }) => isCounted))) return null
  const { ready, delayed, retrying, running } = sumOfJobs(topics)
  const dead = topics.some((each) => each.dead === null) ? null : topics.reduce((sum, each) => sum + each.dead!, 0)
  const rules = topics[0]?.rules && { rules: rulesText(topics[0].rules) }
  return {
    ready,
    delayed,
    retrying,
    running,
    dead,
    ...rules,
    hasMoreDead: topics.some(({ hasMoreDead }) => hasMoreDead),
  }
}

async function listQueues(clients: UserClients): Promise<WithGaps<ListedQueue>> {
  const { rows: groups, gaps } = await listGroups(clients, undefined, "share")
  if (groups.length === 0) return { rows: [], gaps }
  const counted = groups
    .toSorted((a, b) => (b.lag ?? 0) - (a.lag ?? 0))
    .slice(0, countedQueuesMax)
    .map(({ id }) => ({ id, topic: deadLetterTopicOf(id) }))
  const withLetters = new Set(clients.hasSecurity ? await readable(clients, counted) : counted)
  const counts = await askOttla(clients, () =>
    Promise.all(counted.map((each) => jobsOf(clients, each.id, withLetters.has(each) ? shownLettersMax : 0))),
  )
  const jobs = new Map(counts?.map((each, at) => [counted[at]!.id, each]))
  const notes = [...gaps]
  if (counts === undefined) notes.push("Only Ottla's brokers count the jobs of a queue.")
  else if (groups.length > counted.length)
    notes.push(
      `This list counts the jobs of the ${countedQueuesMax} longest queues. Open another queue to count its jobs.`,
    )
  return { rows: groups.map((each) => ({ ...each, jobs: jobs.get(each.id) ?? null })), gaps: notes }
}

async function countLetters(clients: UserClients): Promise<OpenLetters[]> {
  const { rows } = await groupListing(clients)
  const ids = rows.map(({ groupId }) => groupId)
  const described = await quickAdmin(clients).describeGroupDetails(ids, { withOperations: true })
  const groups = described.flatMap((each) => (each.error === undefined ? each : []))
  return openLettersOf(clients, groups, shownLettersMax)
}

function letterOf(letter: DeadLetter, value: Content | null): Letter {
  const { id, record, origin, deliveryCount, message, cause, isUnreadable } = letter
  return {
    id,
    place: { topic: record.topic, partition: record.partition, offset: Number(record.offset) },
    origin: { ...origin, offset: Number(origin.offset) },
    timestamp: record.timestamp,
    deliveryCount,
    message: message.slice(0, shownLengthMax),
    cause: cause?.slice(0, shownLengthMax) ?? null,
    value,
    isUnreadable,
    isLost: isUnreadable && !needsOrigin(letter),
  }
}

async function listLetters(
  clients: UserClients,
  group: string,
  named: string | undefined,
  from: string,
): Promise<Letters> {
  const { described } = await findGroup(clients, group)
  const maySearch = allows(described?.details.authorizedOperations ?? 0, "describeConfigs")
  const { letters, otherTopic = null } = await findLetters(
    clients,
    group,
    named ?? (maySearch ? undefined : deadLetterTopicOf(group)),
  )
  const { topic } = letters
  if ((await readable(clients, [{ topic }])).length === 0)
    return { topic, otherTopic, rows: null, next: null, mayChange: false }
  const found = await letters.page(from, shownLettersMax + 1)
  // A redrive writes to topics that may not exist yet. The right for them shows in the group's other topics.
  const written = await describableTopics(clients, [
    topic,
    progressTopicOf(group),
    ...found.map(({ origin }) => origin.topic),
  ])
  const decoder = new Decoder(clients, { keyFormat: "auto", valueFormat: "auto" })
  const rows: Letter[] = []
  for (const letter of found.slice(0, shownLettersMax))
    rows.push(letterOf(letter, await decoder.listedValue(letter.record)))
  return {
    topic,
    otherTopic,
    rows,
    next: found[shownLettersMax]?.id ?? null,
    mayChange: written.some((each) => allows(each.topicAuthorizedOperations, "write")),
  }
}

const name = v.pipe(nameSchema, v.nonEmpty())
const letterId = v.pipe(v.string(), v.regex(/^(0|[1-9]\d{0,8}):(0|[1-9]\d{0,14})$/))

export const queueHandlers: Handlers<QueueCalls> = {
  "queues.list": { kind: "read", input: v.strictObject({}), run: listQueues },
  "schedules.list": { kind: "read", input: v.strictObject({}), run: ({ client }) => listSchedules(client) },
  "jobs.list": {
    kind: "read",
    input: v.strictObject({
      group: name,
      state: v.picklist(["ready", "delayed", "retrying"]),
      from: v.optional(v.strictObject({ topic: name, partition: partitionSchema, offset: offsetSchema })),
    }),
    run: listJobs,
  },
  "jobs.find": { kind: "read", input: v.strictObject({ group: name, topic: name, key: v.string() }), run: findJob },
  "letters.count": { kind: "read", input: v.strictObject({}), run: countLetters },
  "letters.list": {
    kind: "read",
    input: v.strictObject({ group: name, topic: v.optional(name), from: v.optional(letterId) }),
    run: (clients, { group, topic, from = "0:0" }) => listLetters(clients, group, topic, from),
  },
  "letters.redrive": {
    kind: "change",
    input: v.strictObject({ group: name, topic: name, id: v.optional(name), includeOutdated: v.optional(v.boolean()) }),
    run: ({ client }, { group, topic, id, includeOutdated }) =>
      client
        .deadLetters({ group, deadLetterTopic: topic })
        .redrive({ ...(id === undefined ? { max: redrivenLettersMax } : { ids: [id] }), includeOutdated }),
  },
  "letters.drop": {
    kind: "change",
    input: v.strictObject({ group: name, topic: name, id: name }),
    run: ({ client }, { group, topic, id }) =>
      client.deadLetters({ group, deadLetterTopic: topic }).drop({ ids: [id] }),
  },
}
