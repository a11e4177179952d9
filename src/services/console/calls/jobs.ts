/**
 * Lists a page of the waiting jobs of a queue, and finds a job by its key. For a list, the leaders name the offsets,
 * and a fetch reads them.
 */
import { answerMsMax, readable, withoutResult } from "../../../client/admin/diagnosis/inquirer.js"
import type { JobCounts } from "../../../client/admin/topic-jobs.js"
import { decodedStatus } from "../../../client/queue/job-status.js"
import { statusWithin } from "../../../client/queue/status-within.js"
import { resultsTopicOf } from "../../../core/config/results-topics.js"
import { describeJobs, listedRetries, listedStates } from "../../../core/protocol/messages/queue-jobs.js"
import type { UserClients } from "../handler.js"
import { cut, Decoder } from "../records/decoder.js"
import type { Place } from "../shared/groups.js"
import {
  type Job,
  type JobPlace,
  type Jobs,
  type JobState,
  type KeyedJob,
  type QueueCalls,
  shownJobsMax,
} from "../shared/queues.js"

type Input = QueueCalls["jobs.list"]["input"]

const readBytes = 256 << 10
/** Of one fetch. A job that is further away gets its own. */
const readRecordsMax = 2000

const resultLengthMax = 10_000
/** A new leader first reads the keys of its queue. */
const findingMsMax = 10_000

const selections = {
  ready: { listedState: listedStates.ready },
  delayed: { listedState: listedStates.delayed, listedRetries: listedRetries.excluded },
  retrying: { listedState: listedStates.delayed, listedRetries: listedRetries.only },
} as const

/** Records that the broker has not examined count as ready, but can be delayed. */
const mayHave = ({ ready, delayed, retrying, unexamined }: JobCounts, state: JobState): boolean =>
  ({ ready, delayed: delayed - retrying + unexamined, retrying })[state] > 0

const isSame = (a: Place, b: Place): boolean => a.topic === b.topic && a.partition === b.partition
const order = (a: Place, b: Place): number =>
  a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1

async function jobsIn({ lookup }: UserClients, { group, state }: Input, from: JobPlace, listedMax: number) {
  const { topic, partition, offset } = from
  const partitions = [{ topicId: (await lookup.find(topic)).topicId, partition }]
  const request = { groupId: group, partitions, ...selections[state], listedFrom: offset, listedMax }
  const answer = await lookup.askLeader(
    topic,
    partition,
    describeJobs,
    request,
    ({ errorCode, partitions }) => errorCode || partitions[0]!.errorCode,
  )
  return answer.partitions[0]!
}

/** By offset. The offsets are in ascending order. */
async function contentsOf(clients: UserClients, decoder: Decoder, { topic, partition }: Place, offsets: number[]) {
  const contents = new Map<number, Job["record"]>()
  const wanted = new Set(offsets)
  let next = 0
  for (const first of offsets) {
    if (first < next) continue
    const limit = Math.min(readRecordsMax, offsets.at(-1)! - first + 1)
    const read = await clients.lookup.read(topic, partition, first, { limit, maxBytes: readBytes }).catch(withoutResult)
    for (const record of read?.records ?? []) {
      next = Number(record.offset) + 1
      if (!wanted.has(Number(record.offset))) continue
      const { offset, timestamp, key, value } = await decoder.shown(record, "list")
      contents.set(offset, { timestamp, key, value })
    }
  }
  return contents
}

/** Errors: ClientError. */
export async function listJobs(clients: UserClients, input: Input): Promise<Jobs> {
  const { group, state, from } = input
  const counted = await clients.admin.describeJobs(group, { deadMax: 0, timeout: answerMsMax })
  const places = counted
    .flatMap(({ topic, partitions }) =>
      partitions.flatMap((each) => (mayHave(each, state) ? { topic, partition: each.partition } : [])),
    )
    .filter((place) => from === undefined || order(place, from) >= 0)
    .sort(order)
  const mayRead = new Set(await readable(clients, places))
  const decoder = new Decoder(clients, { keyFormat: "auto", valueFormat: "auto" })
  const rows: Job[] = []
  for (const [asked, place] of places.entries()) {
    const start = { ...place, offset: from !== undefined && isSame(place, from) ? from.offset : 0 }
    if (rows.length === shownJobsMax || asked === shownJobsMax) return { rows, next: start }
    const { jobs, nextOffset } = await jobsIn(clients, input, start, shownJobsMax - rows.length)
    const offsets = mayRead.has(place) ? jobs.map(({ offset }) => offset) : []
    const contents = await contentsOf(clients, decoder, place, offsets)
    for (const { offset, deliveryCount, notBeforeMs } of jobs)
      rows.push({
        place: { ...place, offset },
        deliveryCount,
        dueMs: notBeforeMs || null,
        record: contents.get(offset) ?? null,
      })
    if (nextOffset >= 0) return { rows, next: { ...place, offset: nextOffset } }
  }
  return { rows, next: null }
}

/** Errors: ClientError. */
export async function findJob(clients: UserClients, input: QueueCalls["jobs.find"]["input"]): Promise<KeyedJob | null> {
  const topic = resultsTopicOf(input.group)
  if (clients.hasSecurity && (await readable(clients, [{ topic }])).length === 0) return null
  await clients.lookup.find(input.topic)
  const job = clients.client.job(input)
  return decodedStatus(await statusWithin(clients.env.timers, job, { answerMsMax: findingMsMax }), async (result) => {
    const record = { topic, partition: 0, offset: 0n, timestamp: -1, key: null, value: result, headers: [] }
    const { value } = await new Decoder(clients, { keyFormat: "auto", valueFormat: "auto" }).shown(record, "detail")
    return value && cut(value, resultLengthMax)
  })
}
