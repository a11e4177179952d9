/**
 * HTTP routes that read records without a group: a page of a partition, or a stream of a topic (server-sent events or
 * lines).
 *
 * The client keeps the position: `next_offset` of a page, or the id of the last event, which it sends as
 * `Last-Event-ID` or `last_event_id`. The gateway stores nothing between requests.
 */
import type { Buffer } from "node:buffer"
import * as v from "valibot"
import { answerBytesMax, answerRecordsMax } from "../limits.js"
import { earliestTimestamp, type Isolation, isolations, latestTimestamp } from "../../../client/cluster/lookup.js"
import type { PositionReason } from "../../../client/follow/position-error.js"
import type { TopicIds } from "../../../client/positions/topic-life.js"
import {
  checkedTime,
  logicalTypesSchema,
  offsetOutOfRange,
  outputRecordSchema,
  topicNameSchema,
  valueForms,
} from "./payload.js"
import { badField } from "../../../core/http/problem.js"
import { problemOf } from "../../../client/http-problems.js"
import { accepts, integerText, type Route, route } from "../../../core/http/route.js"
import type { Services } from "../services.js"
import { BodyWriter, movable } from "../../../core/http/body-bytes.js"
import { streamHeaders } from "../../../core/http/streams.js"
import type { Bindings } from "../../../core/http/api.js"
import { followedKeyOf, invalidId, type LastEvent, openKeyStream } from "./key-stream.js"
import { readPage } from "./record-page.js"
import { type RecordText, writeRecord } from "./record-text.js"
import { type Cursor, cursorOf, StreamFeeds, type StreamStart } from "./stream-feeds.js"
import { addMark, isOfEarlierTopic } from "./topic-mark.js"

export const offsetMax = Number.MAX_SAFE_INTEGER
const limitDefault = 100

const ndjson = "application/x-ndjson"
const cursorPattern = /^(?:\d{1,10}:\d{1,16}(?:,\d{1,10}:\d{1,16})*)?$/
/** Also allows the position of a key. */
const eventIdPattern = /^[\w:,-]*$/
const keyBase64Pattern = /^(?=.)(?:[\w+/-]{4})*(?:[\w+/-]{2}(?:==)?|[\w+/-]{3}=?)?$/
const unchangedId = "send the id of an event unchanged, or omit it"
export const partitionText = integerText("partition", 0, 0x7fffffff)
export const timestampText = integerText("timestamp", 0, 8.64e15)
export const valueFormSchema = v.pipe(
  v.optional(v.picklist(valueForms, `value: write ${valueForms.join(", ")}`), "base64"),
  v.description(
    "Form of values if their bytes allow it: base64 as `value`, UTF-8 as `valueText`, JSON as `valueJson`; schema: decoded with the registry, as `valueJson`",
  ),
)
export const keyFormSchema = v.pipe(
  v.optional(v.picklist(["schema"], "write schema, or omit it")),
  v.description("Decodes keys with the registry, as `keyJson`"),
)
export const keyBase64Schema = v.pipe(
  v.optional(v.pipe(v.string(), v.regex(keyBase64Pattern, "key_base64: write the key in base64 or base64url"))),
  v.description("Like `key`, for any bytes"),
)
export const isolationChoice = v.picklist(isolations, `isolation: write ${isolations.join(" or ")}`)
const isolationSchema = v.pipe(
  v.optional(isolationChoice, "read_committed"),
  v.description(
    "read_committed: only records of committed transactions, and those outside transactions, up to the first open transaction",
  ),
)
const offsetText = v.union(
  [integerText("offset", 0, offsetMax), v.picklist(["earliest", "latest"])],
  "offset: write a number from 0, earliest or latest",
)
const pageSchema = v.strictObject({
  messages: v.array(outputRecordSchema),
  next_offset: v.pipe(v.number(), v.integer(), v.description("Offset of the next page")),
  log_start_offset: v.pipe(v.number(), v.integer()),
  high_watermark: v.pipe(
    v.number(),
    v.integer(),
    v.description("The end: one more than the offset of the last readable record"),
  ),
  last_stable_offset: v.pipe(
    v.number(),
    v.integer(),
    v.description("The end for isolation=read_committed: the start of the first open transaction, or high_watermark"),
  ),
})

/** Records as JSON: `{"messages": [...]}` with further fields. */
export const messagesAnswer = (records: readonly RecordText[], rest: object = {}): Response => {
  const others = JSON.stringify(rest).slice(1)
  const bytes = BodyWriter.bytesOf((body) => {
    body.ascii('{"messages":[')
    for (let index = 0; index < records.length; index++)
      writeRecord(index === 0 ? body : body.ascii(","), records[index]!)
    body.text(`]${others === "}" ? "" : ","}${others}`)
  })
  return new Response(movable(bytes), { headers: { "content-type": "application/json" } })
}
/** No cache may repeat this response, and the signal of its request aborts if it is not written completely. */
export function takenAnswer(response: Response): Response {
  response.headers.set("cache-control", "no-store")
  return response
}
/** The body of one response, with one record per line. */
export function linesOf(records: readonly RecordText[]): Buffer<ArrayBuffer> {
  const bytes = BodyWriter.bytesOf((body) => {
    for (const record of records) {
      writeRecord(body, record)
      body.ascii("\n")
    }
  })
  return movable(bytes)
}

export function readRoutes(services: Services): Route[] {
  const { lookup } = services
  const feeds = new StreamFeeds(services)
  return [
    route({
      name: "readRecords",
      method: "GET",
      path: "/topics/{topic}/partitions/{partition}/records",
      tag: "Read",
      summary: "Read a page of a partition",
      description:
        "Returns present records from an offset or a time on, by default from the start. For the next page set offset to next_offset. With Accept: application/x-ndjson the response has one record per line, and next_offset is in the header Next-Offset.",
      params: v.strictObject({ topic: topicNameSchema, partition: partitionText }),
      query: v.strictObject({
        offset: v.optional(offsetText),
        timestamp: v.optional(timestampText),
        limit: v.optional(integerText("limit", 1, answerRecordsMax)),
        value: valueFormSchema,
        key: keyFormSchema,
        logical_types: logicalTypesSchema,
        isolation: isolationSchema,
      }),
      answers: {
        200: {
          description: "The page; it is empty at the end.",
          schema: pageSchema,
          contentTypes: ["application/json", ndjson],
        },
      },
      problems: {
        400: "a field is invalid, or the offset is before the first record or after the end",
        404: "the topic or the partition does not exist",
        503: "no broker can be reached, or the partition has no leader, or the next records wait behind an open transaction",
      },
      async handle({ context, params: { topic, partition }, query }) {
        const { offset, timestamp, limit = limitDefault, isolation } = query
        if (offset !== undefined && timestamp !== undefined)
          throw badField("timestamp", "offset and timestamp are both given", "write one of them")
        if (timestamp !== undefined) checkedTime("timestamp", timestamp)
        const from =
          typeof offset === "number"
            ? offset
            : await lookup.offsetAt(
                topic,
                partition,
                timestamp ?? (offset === "latest" ? latestTimestamp : earliestTimestamp),
                isolation,
              )
        const options = { limit, maxBytes: answerBytesMax, isolation }
        const page = await (offset === "latest"
          ? lookup.read(topic, partition, from, options)
          : readPage(services, { topic, partition, offset: from }, options))
        if (page.isOutOfRange) throw offsetOutOfRange("offset", from, ...(await rangeOf(services, topic, partition)))
        const messages = await services.schemaRecords.outputTexts(page.records, query)
        if (accepts(context, ndjson))
          return new Response(linesOf(messages), {
            headers: { "content-type": ndjson, "next-offset": String(page.nextOffset) },
          })
        return messagesAnswer(messages, {
          next_offset: page.nextOffset,
          log_start_offset: page.logStartOffset,
          high_watermark: page.highWatermark,
          last_stable_offset: page.lastStableOffset,
        })
      },
    }),
    route({
      name: "streamRecords",
      method: "GET",
      path: "/topics/{topic}/stream",
      isAnswerTaken: true,
      tag: "Read",
      summary: "Follow a topic",
      description:
        "Sends server-sent events. The first is `position`, each `record` has a record as data, and `error` has a problem as data and ends the stream. The id of an event contains the position of every partition, and Last-Event-ID or last_event_id continues there. New partitions are read from their start. The event `reload` says that records could be missing, and has the `reason` as data. The stream then continues at the oldest record, but that of a key ends. A comment is sent every 15 seconds, and for a key a `position` event. With Accept: application/x-ndjson the response has one record per line instead.",
      params: v.strictObject({ topic: topicNameSchema }),
      query: v.strictObject({
        from: v.optional(v.picklist(["earliest", "latest"], "from: write earliest or latest"), "latest"),
        last_event_id: v.pipe(
          v.optional(v.pipe(v.string(), v.regex(eventIdPattern, unchangedId))),
          v.description("Like Last-Event-ID, for a new EventSource, which cannot set it. The header has priority."),
        ),
        partition: v.optional(partitionText),
        value: valueFormSchema,
        key: v.pipe(
          v.optional(v.pipe(v.string(), v.regex(/[\s\S]/, "write a key, or omit it"))),
          v.description("Sends only the committed records with this key"),
        ),
        logical_types: logicalTypesSchema,
        isolation: isolationSchema,
        key_base64: keyBase64Schema,
        key_format: keyFormSchema,
      }),
      headers: {
        "Last-Event-ID": v.pipe(
          v.string(),
          v.regex(eventIdPattern),
          v.description("Id of the last received event; the stream continues after it."),
        ),
      },
      answers: {
        200: { description: "The stream.", schema: outputRecordSchema, contentTypes: ["text/event-stream", ndjson] },
      },
      problems: {
        400: "a field or the id of the last event is invalid",
        404: "the topic or the partition does not exist",
        429: "too many streams are open",
        503: "no broker can be reached",
      },
      async handle({ context, params: { topic }, query }) {
        const followed = followedKeyOf(query)
        const present = await lookup.findAnew(topic)
        // An EventSource that reconnects sends its first URL again, and the newest id in the header.
        const header = context.req.header("last-event-id") ?? ""
        const lastEvent =
          header === ""
            ? { id: query.last_event_id ?? "", field: "last_event_id" }
            : { id: header, field: "header Last-Event-ID" }
        const asLines = accepts(context, ndjson)
        const headers = { "content-type": asLines ? ndjson : "text/event-stream", ...streamHeaders }
        const { partition, isolation, value, logical_types } = query
        const forms = { value, key: query.key_format, logical_types, asLines } as const
        const newShare = () => services.streamMemory.open((context.env as Bindings).socket)
        if (followed !== undefined) {
          if (services.hasSecurity) await checkMayRead(services, topic, [0, offsetMax])
          const body = await openKeyStream(services, { topic, followed, lastEvent, ...forms }, newShare)
          return new Response(body, { headers })
        }
        const { partitions, topicId, clusterId } =
          partition === undefined ? present : await lookup.findPartition(topic, partition)
        const life = { topicId, clusterId }
        const wanted = partition === undefined ? partitions.map((_, index) => index) : [partition]
        const start = await startOf(services, topic, life, wanted, lastEvent, query)
        if (services.hasSecurity) await checkMayRead(services, topic, [...start.cursor][0]!)
        services.occupancy.takeStream()
        const kind = { topic, isWhole: partition === undefined, isolation, ...forms }
        return new Response(
          feeds.open(kind, start, () => services.occupancy.endStream(), newShare()),
          { headers },
        )
      },
    }),
  ]
}

/** The status cannot change after the stream has begun. Other errors become events of the stream. */
async function checkMayRead({ lookup }: Services, topic: string, place: readonly [number, number]): Promise<void> {
  await lookup.read(topic, ...place, { limit: 1, maxBytes: 1 }).catch((error: unknown) => {
    if (problemOf(error)?.status === 403) throw error
  })
}

/** The first offset and the end of a partition. */
const rangeOf = ({ lookup }: Services, topic: string, partition: number): Promise<[number, number]> =>
  Promise.all([
    lookup.offsetAt(topic, partition, earliestTimestamp),
    lookup.offsetAt(topic, partition, latestTimestamp),
  ])

async function startOf(
  services: Services,
  topic: string,
  life: TopicIds,
  partitions: readonly number[],
  lastEvent: LastEvent,
  { from, isolation }: { readonly from: "earliest" | "latest"; readonly isolation: Isolation },
): Promise<StreamStart> {
  const last = lastEvent.id === "" ? undefined : parseCursor(lastEvent)
  const isNewTopic = last !== undefined && isOfEarlierTopic(last, life)
  let reload: PositionReason | undefined = isNewTopic ? "recreated" : undefined
  const startIn = async (partition: number): Promise<number> => {
    if (last === undefined)
      return services.lookup.offsetAt(
        topic,
        partition,
        from === "earliest" ? earliestTimestamp : latestTimestamp,
        isolation,
      )
    // The reader has seen nothing of a partition that is new to its cursor.
    const offset = isNewTopic ? 0 : (last.get(partition) ?? 0)
    const [first, end] = await rangeOf(services, topic, partition)
    if (offset >= first && offset <= end) return offset
    reload ??= offset < first ? "deleted" : "lost"
    return first
  }
  const cursor = new Map(await Promise.all(partitions.map(async (each) => [each, await startIn(each)] as const)))
  addMark(cursor, life)
  return { cursor, ids: life, reload }
}

function parseCursor(lastEvent: LastEvent): Cursor {
  const cursor = cursorOf(lastEvent.id)
  if (!cursorPattern.test(lastEvent.id) || [...cursor.values()].some((offset) => offset > offsetMax))
    throw invalidId(lastEvent)
  return cursor
}
