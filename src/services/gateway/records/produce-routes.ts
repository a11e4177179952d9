/**
 * Routes that store records: one, several in one body, or any number of lines.
 *
 * All records of a JSON body are checked before the first is sent, so an invalid request stores nothing. Lines
 * (application/x-ndjson) are stored while they arrive; see `produce-lines.ts`. Records of concurrent requests share
 * batches.
 */
import type { Buffer } from "node:buffer"
import type { Context } from "hono"
import * as v from "valibot"
import type { TopicView } from "../../../client/cluster/cluster.js"
import { TimeoutError } from "../../../client/errors.js"
import { type Settled, Settling } from "../../../client/producer/deliveries.js"
import type { ProducerRecord } from "../../../client/producer-record.js"
import type { RecordMetadata } from "../../../client/record.js"
import { idempotencyKeySchema } from "../../../core/http/idempotency.js"
import { type KeyHistory, linesDigest } from "../keys/key-history.js"
import { KeyedLines } from "../keys/keyed-lines.js"
import { KeyedRequest } from "../keys/keyed-request.js"
import { KeyedSend } from "../keys/keyed-send.js"
import { partialAnswer, partialAnswerOf, partialStatus } from "../partial-failure.js"
import { batchRecordsMax } from "../limits.js"
import { type LineStore, storeLines } from "./produce-lines.js"
import {
  isSurelyRecord,
  isSurelyRecordInBatch,
  outputPartitionSchema,
  readBatch,
  readRecord,
  type RecordInput,
  recordSchema,
  recordInBatchSchema,
  toProducerRecord,
  topicNameSchema,
  logicalTypesSchema,
  type TypesQuery,
} from "./payload.js"
import { strictObject } from "../../../core/http/objects.js"
import { badField, Problem, unknownPartition } from "../../../core/http/problem.js"
import { storedOf, storingProblem } from "../../../client/http-problems.js"
import { type SimpleAnswer, headerOf, type SimpleRequest } from "../../../core/http/simple-requests.js"
import { responseOf, type Route, route } from "../../../core/http/route.js"
import { type Place, resultOf, resultSchema } from "./produce-results.js"
import { hasSchema } from "./schema-records.js"
import type { Services } from "../services.js"
import { allWithTrace, type RequestTrace, traceOf, withTrace } from "./request-trace.js"

const params = v.strictObject({ topic: topicNameSchema })
const query = v.strictObject({ logical_types: logicalTypesSchema })
const withQuery = <R extends RecordInput>(record: R, { logical_types: given }: TypesQuery): R =>
  given === undefined ? record : { ...record, logicalTypes: given === "true" }
const traceIn = ({ req }: Context): RequestTrace => traceOf(req.header("traceparent"), req.header("tracestate"))
const traceOfPlain = (request: SimpleRequest): RequestTrace =>
  traceOf(headerOf(request, "traceparent"), headerOf(request, "tracestate"))
const integer = v.pipe(v.number(), v.integer())

export const storedSchema = v.strictObject({
  topic: v.string(),
  partition: outputPartitionSchema,
  offset: v.pipe(
    integer,
    v.description("-1: stored by an earlier attempt whose response was lost; the offset is unknown"),
  ),
  timestamp: integer,
})
const batchSchema = strictObject({
  messages: v.pipe(
    v.array(recordInBatchSchema, "messages: write an array of records"),
    v.minLength(1, "messages: write at least one record"),
    v.maxLength(batchRecordsMax, `messages: write at most ${batchRecordsMax} records`),
  ),
  atomic: v.pipe(
    v.optional(v.nullable(v.boolean("atomic: write true or false"))),
    v.description(
      "Stores all records or none, in one transaction. Reads return all of them or none, soon after the response.",
    ),
  ),
})
type BatchInput = v.InferOutput<typeof batchSchema>
type Messages = BatchInput["messages"]
function isSurelyBatch(value: unknown): value is BatchInput {
  if (typeof value !== "object" || value === null) return false
  let isOther = false
  for (const name in value) if (name !== "messages" && name !== "atomic") isOther = true
  const { messages, atomic } = value as { messages?: unknown; atomic?: unknown }
  return (
    !isOther &&
    typeof (atomic ?? false) === "boolean" &&
    Array.isArray(messages) &&
    messages.length > 0 &&
    messages.length <= batchRecordsMax &&
    messages.every(isSurelyRecordInBatch)
  )
}
const batchAnswerSchema = v.strictObject({
  topic: v.string(),
  offsets: v.pipe(v.array(integer), v.description("One for each message, in their order")),
  partitions: v.pipe(v.array(outputPartitionSchema), v.description("One for each message, in their order")),
  topics: v.pipe(
    v.optional(v.array(v.string())),
    v.description("One for each message, in their order, if a message names its topic"),
  ),
})

const otherBody = "the Idempotency-Key was used with another body"
const problems = {
  400: "the body is not a valid record, or does not match its schema: `field` names the place",
  404: "the topic does not exist and the cluster does not create it, or the partition or the schema does not exist; nothing is stored",
  413: "the body, or a record, is too large",
  415: "the body is not JSON",
  429: "too many requests are in progress, or the memory for idempotency keys is used up; Retry-After has the time to wait",
  503: "no broker can be reached, or too few replicas are in sync; `stored` tells whether records may be stored",
  504: "the time limit is exceeded; `stored` tells whether records may be stored",
}
const headers = {
  "Idempotency-Key": v.pipe(
    idempotencyKeySchema,
    v.description(
      "Chosen by the client. A request with the same key and body stores its records once and gets the same offsets for ten minutes, at any node and after restarts. A repeated response has the header Idempotency-Replayed: true.",
    ),
  ),
}

export function produceRoutes(services: Services): Route[] {
  const { lookup, producer, schemaRecords } = services

  const place = async (topic: string): Promise<TopicView> =>
    lookup.known(topic) ?? (await services.missingTopics.findOrCreate(topic))

  const sendRecord = (given: ProducerRecord, view: TopicView, trace: RequestTrace): Promise<RecordMetadata> => {
    const record = withTrace(given, trace)
    const { topic, partition } = record
    return partition === undefined || partition < view.partitions.length
      ? producer.send(record)
      : lookup.findPartition(topic, partition).then(() => producer.send(record))
  }

  /** Returns a function that sends records in the order of its calls, also if some wait for their schema. */
  const senderFor = (
    topic: string,
    view: TopicView,
    trace: RequestTrace,
  ): ((input: RecordInput) => Promise<RecordMetadata>) => {
    let before: Promise<unknown> | undefined
    return (input) => {
      if (before === undefined && !hasSchema(input)) return sendRecord(toProducerRecord(topic, input), view, trace)
      const encoded = Promise.resolve(before).then(() => schemaRecords.encode(topic, input))
      const stored = encoded.then((record) => sendRecord(record, view, trace))
      before = encoded.catch(() => {})
      return stored
    }
  }

  /**
   * The producer waits for a deleted topic to return. The client gets the information that the topic does not exist.
   */
  const whyFailed = async (topic: string, error: unknown): Promise<unknown> => {
    if (!(error instanceof TimeoutError)) return error
    lookup.cluster.forget(topic)
    return lookup.find(topic).then(
      () => error,
      (reason: unknown) => (reason instanceof Problem ? reason : error),
    )
  }

  const prepareOne = async (topic: string, input: RecordInput): Promise<ProducerRecord> => {
    await place(topic)
    if (input.partition !== undefined) await lookup.findPartition(topic, input.partition)
    return hasSchema(input) ? schemaRecords.encode(topic, input) : toProducerRecord(topic, input)
  }

  const storeOne = async (
    topic: string,
    record: RecordInput,
    trace: RequestTrace,
    keyed?: KeyedRequest,
  ): Promise<SimpleAnswer> => {
    if (keyed !== undefined) {
      const [result] = await keyed.store(topic, [record], async () => [await prepareOne(topic, record)])
      if (result instanceof Error) throw result
      return done(200, storedText(topic, result!))
    }
    const view = await place(topic)
    try {
      return done(200, storedText(topic, await senderFor(topic, view, trace)(record)))
    } catch (error) {
      throw await whyFailed(topic, error)
    }
  }

  const partitionsFor = async (topic: string, messages: readonly RecordInput[]): Promise<number> => {
    const highest = messages.reduce((most, { partition = 0 }) => Math.max(most, partition), 0)
    const known = await place(topic)
    return (highest < known.partitions.length ? known : await lookup.lookFor(topic, highest)).partitions.length
  }

  const checked = (topic: string, count: number, message: RecordInput, index: number): ProducerRecord => {
    const { partition } = message
    if (partition !== undefined && partition >= count)
      throw unknownPartition(topic, partition, count).with({ field: `messages.${index}.partition` })
    return toProducerRecord(topic, message, `messages.${index}.`)
  }

  /** Replaces the records that have a schema by their encoded form. */
  const encodeAll = async (records: ProducerRecord[], messages: readonly RecordInput[]): Promise<void> => {
    for (const [index, message] of messages.entries())
      if (hasSchema(message))
        records[index] = await schemaRecords.encode(records[index]!.topic, message, `messages.${index}.`)
  }

  const prepareAtomic = async (topic: string, messages: Messages): Promise<ProducerRecord[]> => {
    const byTopic = new Map<string, RecordInput[]>([[topic, []]])
    for (const message of messages) {
      const name = message.topic ?? topic
      const others = byTopic.get(name)
      if (others === undefined) byTopic.set(name, [message])
      else others.push(message)
    }
    const counts = new Map<string, number>()
    for (const [name, records] of byTopic) counts.set(name, await partitionsFor(name, records))
    const records = messages.map((message, index) => {
      const name = message.topic ?? topic
      return checked(name, counts.get(name)!, message, index)
    })
    if (messages.some(hasSchema)) await encodeAll(records, messages)
    return records
  }

  const storeAtomically = async (
    topic: string,
    messages: Messages,
    trace: RequestTrace,
    keyed?: KeyedRequest,
  ): Promise<SimpleAnswer> => {
    const prepare = async () => allWithTrace(await prepareAtomic(topic, messages), trace)
    const stored = await (keyed?.storeAtomically(messages, prepare) ?? services.atomicRecords.store(await prepare()))
    const hasTopics = messages.some((message) => message.topic !== undefined)
    return done(
      200,
      JSON.stringify({
        topic,
        offsets: stored.map(({ offset }) => Number(offset)),
        partitions: stored.map(({ partition }) => partition),
        ...(hasTopics && { topics: messages.map((message) => message.topic ?? topic) }),
      }),
    )
  }

  const prepareBatch = async (topic: string, messages: Messages): Promise<ProducerRecord[]> => {
    const count = await partitionsFor(topic, messages)
    // All records are checked before the first is sent.
    const records = messages.map((message, index) => {
      if (message.topic !== undefined && message.topic !== topic)
        throw badField(
          `messages.${index}.topic`,
          "only a batch with atomic can have records of several topics",
          'add "atomic": true, or send a request for each topic',
        )
      return checked(topic, count, message, index)
    })
    if (messages.some(hasSchema)) await encodeAll(records, messages)
    return records
  }

  const storeBatch = async (
    topic: string,
    body: BatchInput,
    trace: RequestTrace,
    keyed?: KeyedRequest,
  ): Promise<SimpleAnswer> => {
    const { messages, atomic } = body
    if (atomic === true) return storeAtomically(topic, messages, trace, keyed)
    const prepare = () => prepareBatch(topic, messages)
    const ids = messages.map(({ id }) => id)
    const storing =
      keyed === undefined
        ? producer.sendAllSettled(allWithTrace(await prepare(), trace))
        : keyed.store(topic, messages, prepare).then(settledOf)
    return batchAnswer(topic, ids, storing)
  }

  /** Waits for the brokers without the messages, which each garbage collection would otherwise copy. */
  const batchAnswer = async (
    topic: string,
    ids: readonly (string | undefined)[],
    storing: Promise<Settled>,
  ): Promise<SimpleAnswer> => {
    const settled = await storing
    const { offsets, partitions, failed } = settled
    if (failed.size === 0) return done(200, JSON.stringify({ topic, offsets, partitions }))
    if (failed.size === ids.length) {
      const error = await whyFailed(topic, failed.get(0))
      const isAlike = new Set([...failed.values()].map(storedOf)).size === 1
      throw storingProblem(error, isAlike || error !== failed.get(0) ? storedOf(error) : "maybe")
    }
    const results = ids.map((id, index) =>
      resultOf(index, id, failed.has(index) ? undefined : placeIn(settled, index), failed.get(index)),
    )
    const remedy =
      "send only the records again whose `error.stored` is no, or repeat a request that has an Idempotency-Key"
    return partialAnswer("messages", results, { stored: "maybe", remedy })
  }

  /** A key is valid for one path only, and for lines or for JSON. */
  const historyOf = ({ req }: Context, kind: "json" | "lines"): Promise<KeyHistory> | undefined => {
    const key = req.header("idempotency-key")
    return key === undefined ? undefined : services.keys.open(`${kind} ${req.path.replace(/^\/v1\//, "/")}`, key)
  }

  const answer = async (
    context: Context,
    bytes: Buffer,
    work: (trace: RequestTrace, keyed?: KeyedRequest) => Promise<SimpleAnswer>,
  ): Promise<Response> => {
    const history = await historyOf(context, "json")
    const trace = traceIn(context)
    const answered = await work(trace, history && new KeyedRequest(services, history, bytes, trace))
    return responseOf(
      history === undefined ? answered : { ...answered, headers: { ...answered.headers, ...history.headers } },
    )
  }

  const lineStore = async (context: Context, topic: string, query: TypesQuery): Promise<LineStore> => {
    const history = await historyOf(context, "lines")
    if (history === undefined) {
      const send = senderFor(topic, await place(topic), traceIn(context))
      return { store: (input) => send(withQuery(input, query)) }
    }
    if (history.isEmpty) await place(topic)
    const send = new KeyedSend(services.keyedBatches, history, topic, linesDigest, traceIn(context))
    return new KeyedLines(services.env, send, (input) => prepareOne(topic, withQuery(input, query)))
  }

  return [
    route({
      name: "publish",
      method: "POST",
      path: "/topics/{topic}/messages",
      isStoring: true,
      tag: "Produce",
      summary: "Store one record, or a stream of records",
      description:
        "Responds when all in-sync replicas have the record. With Content-Type application/x-ndjson the body has one record per line, without a limit. Each line gets one line in the response, in the same order. With Content-Length, the status tells whether all lines are stored. Without it, the status is 200, and the results come while the body is still being sent. With an Idempotency-Key, lines that were stored before get the same result, so an interrupted body can be sent again completely.",
      params,
      query,
      body: recordSchema,
      headers,
      otherBodies: {
        "application/x-ndjson": {
          description: "One record per line. The response is application/x-ndjson with one result per line.",
          handle: async ({ context, params, query }) =>
            storeLines(services, context.req.raw, await lineStore(context, params.topic, query)),
        },
      },
      answers: {
        200: {
          description: "The record is stored. For lines: one result each.",
          schema: storedSchema,
          contentTypes: ["application/json", "application/x-ndjson"],
        },
      },
      problems: { ...problems, [partialStatus]: `${otherBody}, or a line has failed; lines get one result each` },
      read: readRecord,
      isSurely: isSurelyRecord,
      plain: (topic, body, request) => storeOne(topic, body, traceOfPlain(request)),
      handle: (call, bytes) =>
        answer(call.context, bytes, (trace, keyed) =>
          storeOne(call.params.topic, withQuery(call.body, call.query), trace, keyed),
        ),
    }),
    route({
      name: "publishBatch",
      method: "POST",
      path: "/topics/{topic}/messages/batch",
      isStoring: true,
      tag: "Produce",
      summary: "Store many records",
      description:
        "Responds when all records are stored or have failed. If some have failed, the status is 422 with one result for each. All records are checked before the first is stored. With `atomic`, all records are stored or none, also in several topics.",
      params,
      query,
      body: batchSchema,
      headers,
      answers: {
        200: { description: "All records are stored.", schema: batchAnswerSchema },
        [partialStatus]: partialAnswerOf(
          "BatchProblem",
          resultSchema,
          `Some records have failed, and \`results\` shows which; or ${otherBody}.`,
        ),
      },
      problems,
      read: readBatch,
      isSurely: isSurelyBatch,
      plain: (topic, body, request) => storeBatch(topic, body, traceOfPlain(request)),
      handle: ({ context, params, query, body }, bytes) => {
        const messages = body.messages.map((message) => withQuery(message, query))
        return answer(context, bytes, (trace, keyed) => storeBatch(params.topic, { ...body, messages }, trace, keyed))
      },
    }),
  ]
}

/** The values are numbers and plain characters, so the text needs no escapes. */
const storedText = (topic: string, { partition, offset, timestamp }: Place): string =>
  `{"topic":"${topic}","partition":${partition},"offset":${offset},"timestamp":${timestamp}}`

const plainHeaders = { "content-type": "application/json" }

const done = (status: number, body: string): SimpleAnswer => ({ status, headers: plainHeaders, body })

function settledOf(results: readonly (Place | Error)[]): Settled {
  const settled = new Settling(results.length, () => {})
  for (const [index, result] of results.entries()) {
    if (result instanceof Error) settled.failed.set(index, result)
    else {
      settled.offsets[index] = Number(result.offset)
      settled.partitions[index] = result.partition
      settled.timestamps[index] = result.timestamp
    }
  }
  return settled
}

const placeIn = ({ partitions, offsets, timestamps }: Settled, index: number): Place => ({
  partition: partitions[index]!,
  offset: offsets[index]!,
  timestamp: timestamps[index]!,
})
