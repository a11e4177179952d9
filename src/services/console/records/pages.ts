/** Reads one page of a list of records, of a search, or of a live view. */
import { earliestTimestamp, latestTimestamp } from "../../../client/cluster/lookup.js"
import { refused } from "../calls/requests.js"
import type { UserClients } from "../handler.js"
import type {
  Findings,
  ReadInput,
  RecordPage,
  RecordQuery,
  Remaining,
  ShownRecord,
  TailCursor,
  TailPage,
} from "../shared/records.js"
import { whyNotComplete } from "./bounds.js"
import { Decoder } from "./decoder.js"
import { filterOf, inTimeRange } from "./filter/filter.js"
import type { KeptScans } from "./kept-scans.js"
import { Problems } from "./problems.js"
import { offsetsOf, partitionsOf, rangesOf } from "./ranges.js"
import { Scan, type ScanResult } from "./scan.js"

const tailRecordsMax = 100

/** What the parts of one call share. Errors: Problem for an invalid filter. */
class Reading {
  readonly problems = new Problems()
  readonly #decoder: Decoder
  readonly filter: ReturnType<typeof filterOf>

  constructor(
    private readonly clients: UserClients,
    query: RecordQuery,
  ) {
    this.#decoder = new Decoder(clients, query)
    this.filter = filterOf(query, this.#decoder)
  }

  async findings(result: ScanResult, isComplete = false): Promise<Findings> {
    const records: ShownRecord[] = []
    for (const record of result.records) {
      const reason = isComplete ? whyNotComplete(record) : undefined
      const start = Number(record.offset)
      if (reason !== undefined) this.problems.unreadable(record.partition, { start, end: start + 1, reason })
      else records.push(await this.#decoder.shown(record, isComplete ? "export" : "list"))
      await this.clients.env.longWork.step()
    }
    return { ...result.counters, records, problems: this.problems.sentences }
  }
}

async function open({ lookup }: UserClients, input: ReadInput, problems: Problems): Promise<Remaining[]> {
  const { start } = input
  const partitions = await partitionsOf(lookup, input)
  const ranges = await rangesOf(lookup, input, partitions, start.from === "time" ? start.time : undefined)
  return partitions.flatMap((partition, index): Remaining[] => {
    const range = ranges[index]
    if (range === undefined) problems.unavailable(partition)
    const first = Math.max(range?.start ?? 0, start.from === "offset" ? start.offset : 0)
    return range !== undefined && first < range.end ? [[partition, first, range.end, null, 0]] : []
  })
}

/** The partitions in which an open transaction hides records from a reader of committed ones. */
async function heldPartitions({ lookup }: UserClients, query: RecordQuery): Promise<number[]> {
  if (!query.isCommitted) return []
  const partitions = await partitionsOf(lookup, query)
  const wanted = partitions.map((partition) => ({ topic: query.topic, partition }))
  // In this order, a record that arrives between the requests does not look hidden.
  const ends = await lookup.offsetsAt(wanted, latestTimestamp)
  const stable = await lookup.offsetsAt(wanted, latestTimestamp, "read_committed")
  return partitions.filter((_, index) => (stable[index] ?? Number.POSITIVE_INFINITY) < (ends[index] ?? 0))
}

/** A fetch that fails makes the client learn the new id, so call it after the scan. Errors: Problem 409. */
async function expectSameTopic({ lookup }: UserClients, topic: string, topicId: string): Promise<void> {
  if ((await lookup.find(topic)).topicId !== topicId)
    throw refused(409, `the topic ${topic} was deleted and created again`, "load the records again")
}

/** Records that are stored after the first call are not read. Errors: Problem, ClientError. */
export async function readPage(clients: UserClients, input: ReadInput, kept: KeptScans): Promise<RecordPage> {
  const { cursor: given, topicId: givenId, limit, ...query } = input
  const { start, isComplete = false } = query
  const reading = new Reading(clients, query)
  const { problems } = reading
  const filter = start.from === "time" ? inTimeRange(start, reading.filter) : reading.filter
  const topicId = givenId ?? (await clients.lookup.findAnew(query.topic)).topicId
  const held = given === null ? await heldPartitions(clients, query) : []
  const cursor = given ?? (await open(clients, input, problems))
  const options = { query, isBackward: start.from === "newest", isLong: filter !== undefined || isComplete }
  const scan = kept.take(clients, JSON.stringify([query, cursor])) ?? new Scan(clients.lookup, cursor, options)
  const findings = await reading.findings(await scan.run({ limit, filter, problems }), isComplete)
  await expectSameTopic(clients, query.topic, topicId)
  const next = scan.cursor
  // Only the scan knows how long it has waited.
  if ((options.isLong && next.length > 0) || scan.waiting.length > 0)
    kept.keep(clients, JSON.stringify([query, next]), scan)
  return { ...findings, topicId, cursor: next, opened: given === null ? cursor : null, heldPartitions: held }
}

/** It reads backward from the end, so its work does not depend on the number of new records. Errors: as `readPage`. */
export async function readTail(
  clients: UserClients,
  input: RecordQuery & { readonly cursor: TailCursor | null },
): Promise<TailPage> {
  const reading = new Reading(clients, input)
  const { problems, filter } = reading
  const beganMs = clients.env.clock.monotonicMs()
  const partitions = await partitionsOf(clients.lookup, input)
  const ends = await offsetsOf(clients.lookup, input, partitions, latestTimestamp)
  const known = input.cursor ?? []
  const cursor = Array.from({ length: partitions.at(-1)! + 1 }, (_, partition) => known[partition] ?? null)
  const fresh = partitions.filter((partition, at) => partition >= known.length && ends[at] !== undefined)
  const starts = await offsetsOf(clients.lookup, input, fresh, earliestTimestamp)
  // All records of a partition that was added later are new, also if its leader does not respond yet.
  if (input.cursor !== null) cursor.fill(0, known.length)
  for (const [index, partition] of fresh.entries()) cursor[partition] = starts[index] ?? cursor[partition] ?? null
  const added: Remaining[] = []
  for (const [index, partition] of partitions.entries()) {
    const [start = null, end] = [cursor[partition], ends[index]]
    if (end === undefined) problems.unavailable(partition)
    else if (start !== null && start < end) added.push([partition, start, end, null, 0])
    else cursor[partition] = end
  }
  const scan = new Scan(clients.lookup, added, { query: input, isBackward: true, isLong: filter !== undefined })
  const result = await scan.run({ limit: tailRecordsMax, filter, problems })
  scan.flush(result)
  const waitingEnds = new Map(scan.waiting.map(([partition, , end]) => [partition, end]))
  const postponed = new Set<number>()
  for (const [partition, start, end] of added) {
    const waitingEnd = waitingEnds.get(partition)
    if (input.cursor === null && waitingEnd !== undefined)
      problems.unreadable(partition, { start, end: waitingEnd, reason: "the broker has not returned them in time" })
    if (input.cursor !== null && (waitingEnd === end || problems.unavailablePartitions.has(partition)))
      postponed.add(partition)
    else cursor[partition] = end
  }
  const passed = input.cursor === null ? [] : scan.cursor.filter(([partition]) => !postponed.has(partition))
  const skipped = passed.reduce((sum, [, start, end]) => sum + end - start, 0)
  const { topicId } = await clients.lookup.find(input.topic)
  const findings = await reading.findings(result)
  return { ...findings, topicId, cursor, skipped, workMs: clients.env.clock.monotonicMs() - beganMs }
}
