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
import { jobFindings } from "../../../client/admin/diagnosis/job-findings.js"
import { openLettersOf } from "../../../client/admin/diagnosis/open-letters.js"
import type { OpenLetters } from "../../../client/admin/diagnosis/types.js"
import { sumOfJobs } from "../../../client/admin/jobs.js"
import type { TopicJobs } from "../../../client/admin/topic-jobs.js"
import { type DeadLetter, deadLetterTopicOf } from "../../../client/queue/dead-letters.js"
import { findLetters } from "../../../client/queue/find-letters.js"
import { progressTopicOf } from "../../../client/queue/redrive/progress.js"
import { listSchedules } from "../../../client/schedule/stored-ticks.js"
import { rulesText } from "../../../core/config/queue-rules.js"
import type { Handlers, UserClients } from "../handler.js"
import { Decoder } from "../records/decoder.js"
import type { ListedGroup } from "../shared/groups.js"
import {
  type Letter,
  type Letters,
  type ListedQueue,
  type QueueCalls,
  type QueueJobs,
  shownLettersMax,
} from "../shared/queues.js"
import type { WithGaps } from "../shared/topics.js"
import { listGroups } from "./groups.js"
import { findGroup } from "./groups/describe.js"
import { findJob, listJobs } from "./jobs.js"
import { letterActions, letterId, letterOf } from "./letters.js"
import { groupListing } from "./listings.js"
import { askOttla, nameSchema, offsetSchema, partitionSchema } from "./requests.js"

/** Each queue costs requests to all its leaders, and a consumer for its letters. */
const countedQueuesMax = 20
/** A page of complete letters ends when it has so many characters. */
const wholeLengthMax = 16 << 20

type Counted = Pick<ListedQueue, "jobs"> & Partial<Pick<ListedQueue, "reason">>

/** The counts explain more than the lag, which is 0 for jobs behind a transaction or with a delay. */
async function countedOf({ admin }: UserClients, { id, members }: ListedGroup, deadMax: number): Promise<Counted> {
  const topics = await admin.describeJobs(id, { deadMax, timeout: answerMsMax }).catch(withoutResult)
  if (topics === undefined) return { jobs: null }
  const jobs = jobsOf(topics)
  const problems = jobFindings(topics, members !== 0).filter(({ tone }) => tone === "warn" || tone === "bad")
  const worst = problems.find(({ tone }) => tone === "bad") ?? problems[0]
  return {
    jobs: jobs && deadMax === 0 ? { ...jobs, dead: null } : jobs,
    ...(worst && { reason: { title: worst.title, tone: worst.tone } }),
  }
}

function jobsOf(topics: readonly TopicJobs[]): QueueJobs | null {
  if (!topics.every(({ partitions }) => partitions.every(({ isCounted }) => isCounted))) return null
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
    .map((group) => ({ ...group, topic: deadLetterTopicOf(group.id) }))
  const withLetters = new Set(clients.hasSecurity ? await readable(clients, counted) : counted)
  const counts = await askOttla(clients, () =>
    Promise.all(counted.map((each) => countedOf(clients, each, withLetters.has(each) ? shownLettersMax : 0))),
  )
  const jobs = new Map(counts?.map((each, at) => [counted[at]!.id, each]))
  const notes = [...gaps]
  if (counts === undefined) notes.push("Only Ottla's brokers count the jobs of a queue.")
  else if (groups.length > counted.length)
    notes.push(
      `This list counts the jobs of the ${countedQueuesMax} longest queues. Open another queue to count its jobs.`,
    )
  return { rows: groups.map((each) => ({ ...each, jobs: null, ...jobs.get(each.id) })), gaps: notes }
}

async function countLetters(clients: UserClients): Promise<OpenLetters[]> {
  const { rows } = await groupListing(clients)
  const ids = rows.map(({ groupId }) => groupId)
  const described = await quickAdmin(clients).describeGroupDetails(ids, { withOperations: true })
  const groups = described.flatMap((each) => (each.error === undefined ? each : []))
  return openLettersOf(clients, groups, shownLettersMax)
}

async function wholeOf({ message, cause, record }: DeadLetter, decoder: Decoder): Promise<Letter["whole"]> {
  const [key, value] = [await decoder.exported(record, "key"), await decoder.exported(record, "value")]
  return { reason: cause ? `${message}\n${cause}` : message, key: key?.text ?? null, value: value?.text ?? null }
}

async function listLetters(
  clients: UserClients,
  group: string,
  named: string | undefined,
  from: string,
  isComplete: boolean,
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
  let length = 0
  for (const letter of found.slice(0, shownLettersMax)) {
    if (length >= wholeLengthMax) break
    const whole = isComplete ? await wholeOf(letter, decoder) : undefined
    length += (whole?.reason.length ?? 0) + (whole?.key?.length ?? 0) + (whole?.value?.length ?? 0)
    rows.push({ ...(await letterOf(letter, decoder)), ...(whole && { whole }) })
  }
  return {
    topic,
    otherTopic,
    rows,
    next: found[rows.length]?.id ?? null,
    mayChange: written.some((each) => allows(each.topicAuthorizedOperations, "write")),
  }
}

const name = v.pipe(nameSchema, v.nonEmpty())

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
    input: v.strictObject({
      group: name,
      topic: v.optional(name),
      from: v.optional(letterId),
      isComplete: v.optional(v.boolean()),
    }),
    run: (clients, { group, topic, from = "0:0", isComplete = false }) =>
      listLetters(clients, group, topic, from, isComplete),
  },
  ...letterActions,
}
