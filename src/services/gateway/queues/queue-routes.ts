/**
 * HTTP routes for workers of a queue: receive records, and acknowledge, release, extend or reject them by their
 * receipts. `queue-receipts.ts` finds the job of a receipt.
 */
import * as v from "valibot"
import { ClientError, withOptionRenamed } from "../../../client/errors.js"
import { durationMs } from "../../../client/options/duration.js"
import { isolations } from "../../../client/cluster/lookup.js"
import { deadLetterTopicOf } from "../../../client/queue/dead-letters.js"
import { holdMsMax } from "../../../client/queue/lock-keeper.js"
import { isValidTopicName } from "../../../core/base/ids.js"
import { decodeText } from "../../../core/base/text-encoding.js"
import { resultBytesMax } from "../../../core/config/results-topics.js"
import { parseJson } from "../../../core/http/json.js"
import { compactJson, JsonText, partsOf } from "../../../core/http/json-text.js"
import { strictObject } from "../../../core/http/objects.js"
import { badField, Problem, problemSchema } from "../../../core/http/problem.js"
import { problemOf } from "../../../client/http-problems.js"
import { partialAnswer, partialAnswerOf, partialStatus } from "../partial-failure.js"
import { jsonAnswer, responseOf, type Route, route } from "../../../core/http/route.js"
import { queueAttemptsMax } from "../../../core/protocol/messages/queue-definitions.js"
import { groupNameSchema, subscribedTopicsMax } from "../groups/group-routes.js"
import { pollTimeoutMsMax } from "../limits.js"
import { logicalTypesSchema, delaySchema, outputRecordSchema, topicNameSchema } from "../records/payload.js"
import { jobRoute } from "./job-route.js"
import { outcomes, type Result } from "./queue-receipts.js"
import { keyFormSchema, messagesAnswer, takenAnswer, valueFormSchema } from "../records/read-routes.js"
import { receiptLengthMax } from "./receipt-token.js"
import { noParameters } from "../no-parameters.js"
import type { Services } from "../services.js"

/** Records of one response, and receipts of one request. */
export const receiptsMax = 1_000
const timeoutMsDefault = 20_000

const tag = "Queues"
const params = v.strictObject({ group: groupNameSchema })
const integer = v.pipe(v.number(), v.integer())
const wholeNumber = (name: string, min: number, max: number) => {
  const remedy = `${name}: write a whole number from ${min} to ${max}`
  return v.pipe(v.number(remedy), v.integer(remedy), v.minValue(min, remedy), v.maxValue(max, remedy))
}
const described = <S extends v.GenericSchema>(schema: S, text: string) => v.pipe(schema, v.description(text))

const receiveSchema = strictObject({
  topics: v.pipe(
    v.array(topicNameSchema, "topics: write an array of names"),
    v.minLength(1, "topics: write at least one name"),
    v.maxLength(subscribedTopicsMax, `topics: write at most ${subscribedTopicsMax} names`),
  ),
  max_records: v.optional(wholeNumber("max_records", 1, receiptsMax), 1),
  timeout_ms: v.optional(wholeNumber("timeout_ms", 0, pollTimeoutMsMax), timeoutMsDefault),
  from: described(
    v.optional(v.picklist(["earliest", "latest"], "from: write earliest or latest")),
    "Where the group starts in a partition that it has never read. Sets share.auto.offset.reset of the group. A new queue starts at its first job.",
  ),
  isolation: described(
    v.optional(v.picklist(isolations, `isolation: write ${isolations.join(" or ")}`)),
    "Sets share.isolation.level of the group, which is read_committed for a new queue.",
  ),
  attempts: described(
    v.optional(wholeNumber("attempts", 1, queueAttemptsMax)),
    "Deliveries of a record to workers. With Apache Kafka it must be below share.delivery.count.limit of the group. Default: 4.",
  ),
  dead_letter_topic: described(
    v.optional(topicNameSchema),
    "It is created if it is missing. Default: GROUP.dead-letters.",
  ),
})
const lockedUntilSchema = described(integer, "The end of the lock, in milliseconds since 1970")
const receivedSchema = v.pipe(
  v.strictObject({
    receipt: v.string(),
    attempt: described(integer, "1 for the first delivery of the record"),
    locked_until: lockedUntilSchema,
    ...outputRecordSchema.entries,
  }),
  v.title("ReceivedMessage"),
)

const receiptSchema = v.pipe(v.string("write the receipt of a record as text"), v.maxLength(receiptLengthMax))
const receiptEntries = {
  receipt: v.optional(receiptSchema),
  receipts: described(
    v.optional(
      v.pipe(
        v.array(receiptSchema, "receipts: write an array of receipts"),
        v.maxLength(receiptsMax, `receipts: write at most ${receiptsMax}`),
      ),
    ),
    "Instead of `receipt`. The response then has `results`, in the same order.",
  ),
}
const reasonSchema = described(
  v.optional(v.string("reason: write a text")),
  "The dead letter has its first 1,000 characters in the header __dlq.errors.message, and the waiters of a queue with results get it too.",
)
const jobResultSchema = described(
  v.optional(v.unknown() as v.GenericSchema<unknown, JsonText>),
  `Only with \`receipt\`: any JSON. A queue with results keeps it for the waiters of the job, and other queues ignore it. With more than ${resultBytesMax} bytes, the job is finished without it.`,
)
const resultSchema = v.strictObject({
  receipt: v.string(),
  status: integer,
  outcome: v.optional(v.picklist(outcomes)),
  locked_until: v.optional(lockedUntilSchema),
  warnings: described(v.optional(v.array(v.string())), "The job is finished, but its result is too large"),
  error: v.optional(problemSchema),
})
const listedResultSchema = v.pipe(resultSchema, v.title("ReceiptResult"))
const resultsSchema = v.pipe(
  v.strictObject({
    ...v.partial(resultSchema).entries,
    results: v.optional(v.array(listedResultSchema)),
  }),
  v.title("ReceiptsResult"),
  v.description("`results` if the request has `receipts`, and otherwise the fields of one result"),
)
const forReceipts = {
  method: "POST",
  tag,
  query: noParameters,
  params,
  answers: {
    200: { description: "It is done for all receipts.", schema: resultsSchema },
    [partialStatus]: partialAnswerOf(
      "ReceiptsProblem",
      listedResultSchema,
      "It has failed for some or all of `receipts`.",
    ),
  },
  problems: {
    400: "a field is invalid",
    404: "the receipt is of another caller or group; with Apache Kafka also of another gateway process",
    409: "the lock has ended, or the record was finished in another way",
  },
} as const

export function queueRoutes(services: Services): Route[] {
  const { lookup, queues } = services
  return [
    route({
      name: "receive",
      method: "POST",
      path: "/queues/{group}/receive",
      tag,
      summary: "Receive records of a queue",
      description:
        "Responds when there are records, or with none after timeout_ms. Each record is locked for this worker until `locked_until`, and is delivered again unless it is acknowledged or rejected by then. A record whose attempts are used up goes to the dead-letter topic.",
      params,
      query: v.strictObject({ value: valueFormSchema, key: keyFormSchema, logical_types: logicalTypesSchema }),
      body: receiveSchema,
      answers: {
        200: {
          description: "The records, in the forms of other reads; an empty list if there were none in time.",
          schema: v.strictObject({
            messages: v.array(receivedSchema),
            warnings: described(
              v.optional(v.array(v.string())),
              "The queue has stored rules, or ignores the priorities of these jobs",
            ),
          }),
        },
      },
      problems: {
        400: "a field is invalid",
        404: "a topic does not exist, and the cluster does not create it",
        409: "a group of another type has this name",
        429: "this gateway holds too many records or queues",
        503: "no broker can be reached",
      },
      async handle({ params: { group }, query, body, signal }) {
        const { from, attempts, isolation, dead_letter_topic: deadLetterTopic = deadLetterTopicOf(group) } = body
        const topics = [...new Set(body.topics)]
        if (!isValidTopicName(deadLetterTopic) || topics.includes(deadLetterTopic))
          throw badField(
            "dead_letter_topic",
            `${deadLetterTopic} is not a valid name, or is one of the topics of the queue`,
            "name another topic in dead_letter_topic",
          )
        await Promise.all(topics.map((topic) => lookup.known(topic) ?? services.missingTopics.findOrCreate(topic)))
        const settings = from === undefined ? {} : { "share.auto.offset.reset": from }
        const wanted = { settings, max: body.max_records, waitMs: body.timeout_ms, signal: signal() }
        const { received, warnings } = await queues
          .receive({ group, topics, attempts, deadLetterTopic, isolation }, wanted)
          .catch((error: unknown) => Promise.reject(inHttpTerms(error)))
        let receipts: (string | undefined)[] = received.map(({ receipt }) => receipt)
        const giveBack = (): void => {
          for (const receipt of receipts) if (receipt !== undefined) queues.giveBack(group, receipt)
        }
        try {
          const records = received.map(({ delivery }) => delivery.record)
          const texts = await services.schemaRecords.outputTexts(records, query)
          receipts = await Promise.all(received.map((each) => queues.handOver(each)))
          if (wanted.signal.aborted) {
            giveBack()
            return messagesAnswer([])
          }
          wanted.signal.addEventListener("abort", giveBack)
          const messages = received.flatMap(({ delivery: { deliveryCount, lockedUntil } }, index) =>
            receipts[index] === undefined
              ? []
              : {
                  before: `"receipt":"${receipts[index]}","attempt":${deliveryCount},"locked_until":${lockedUntil},`,
                  ...texts[index]!,
                },
          )
          return takenAnswer(messagesAnswer(messages, warnings.length > 0 ? { warnings } : {}))
        } catch (error) {
          giveBack()
          throw error
        }
      },
    }),
    route({
      name: "acknowledge",
      ...forReceipts,
      path: "/queues/{group}/acknowledge",
      summary: "Finish records",
      description: "The records are processed, and are not delivered again. Responds when the broker has confirmed.",
      body: strictObject({ ...receiptEntries, result: jobResultSchema }),
      read: readAcknowledgement,
      handle({ params: { group }, body }) {
        const result = resultBytesOf(body.result, body.receipts !== undefined)
        return answerFor(body, (receipt) => queues.accept(group, receipt, result))
      },
    }),
    route({
      name: "release",
      ...forReceipts,
      path: "/queues/{group}/release",
      summary: "Give records back for another attempt",
      description:
        "The records are delivered again, after `delay` (at most a day). With Apache Kafka the delay ends when this gateway stops. A record in its last attempt goes to the dead-letter topic instead.",
      body: strictObject({ ...receiptEntries, delay: delaySchema, reason: reasonSchema }),
      handle({ params: { group }, body }) {
        const delayMs = durationMs(body.delay ?? 0)
        if (delayMs > holdMsMax)
          throw badField("delay", "the delay is longer than a day", "store the record again with this delay instead")
        return answerFor(body, (receipt) => queues.release(group, receipt, delayMs, body.reason))
      },
    }),
    route({
      name: "extend",
      ...forReceipts,
      path: "/queues/{group}/extend",
      summary: "Extend the locks of records",
      description: "Each lock lasts for share.record.lock.duration.ms of the group again. The receipt stays valid.",
      body: strictObject(receiptEntries),
      handle: ({ params: { group }, body }) => answerFor(body, (receipt) => queues.extend(group, receipt)),
    }),
    route({
      name: "reject",
      ...forReceipts,
      path: "/queues/{group}/reject",
      summary: "Set records aside",
      description:
        "Stores each record in the dead-letter topic. It is then not delivered again. If the topic does not store it, the receipt stays valid.",
      body: strictObject({ ...receiptEntries, reason: reasonSchema }),
      handle: ({ params: { group }, body }) => answerFor(body, (receipt) => queues.reject(group, receipt, body.reason)),
    }),
    jobRoute(services),
  ]
}

/** `result` keeps its text, so that no number changes. Errors: as `parseJson`. */
function readAcknowledgement(bytes: Buffer): unknown {
  const body = parseJson(bytes) as { result?: unknown } | null
  if (body?.result === undefined) return body
  const text = decodeText(bytes)
  for (const { name, start, end } of partsOf(text))
    if (name === "result") body.result = new JsonText(compactJson(text.slice(start, end)))
  return body
}

/** Errors: Problem 400. */
function resultBytesOf(result: JsonText | undefined, isForList: boolean): Buffer | undefined {
  // Many clients write null for each field that is not set.
  if (result === undefined || (isForList && result.text === "null")) return undefined
  if (isForList)
    throw badField("result", "a result belongs to one job", "send it with receipt, in a request of its own")
  return Buffer.from(result.text)
}

async function answerFor(
  { receipt, receipts }: { readonly receipt?: string | undefined; readonly receipts?: readonly string[] | undefined },
  work: (receipt: string) => Promise<Result>,
): Promise<Response> {
  if ((receipt === undefined) === (receipts === undefined))
    throw badField(
      "receipt",
      "write exactly one of receipt and receipts",
      'write {"receipt": "..."} as receive returned it',
    )
  const resultOf = async (each: string) => ({ receipt: each, status: 200, ...(await work(each)) })
  if (receipts === undefined) return jsonAnswer(await resultOf(receipt!))
  const results = await Promise.all(
    receipts.map((each, index) =>
      resultOf(each).catch((error: unknown) => {
        const problem = problemOf(error)?.with({ field: `receipts.${index}` })
        if (problem === undefined) throw error
        return { receipt: each, status: problem.status, error: problem.body }
      }),
    ),
  )
  if (results.every(({ status }) => status === 200)) return jsonAnswer({ results })
  return responseOf(partialAnswer("receipts", results, { remedy: "see the `error` of each entry in `results`" }))
}

const fieldsByOption: ReadonlyMap<string, string> = new Map([
  ["retry.attempts", "attempts"],
  ["deadLetterTopic", "dead_letter_topic"],
])

/** The errors of the client name its options. */
function inHttpTerms(error: unknown): unknown {
  const problem = error instanceof Problem ? undefined : problemOf(error)
  if (problem === undefined) return error
  if (problem.body.kafka_error.name === "GROUP_ID_NOT_FOUND") {
    const title = "The group is not a share group"
    return problem.with({ status: 409, slug: "wrong-group-type", title, field: "group", remedy: "use another name" })
  }
  if (!(error instanceof ClientError)) return problem
  const detail = withOptionRenamed(error, fieldsByOption)
  if (error.option === "retry.attempts")
    return badField("attempts", detail, "write a lower number, or raise the setting")
  return problem.with({ detail })
}
