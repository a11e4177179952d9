/**
 * HTTP routes for reading as a member of a group: subscribe, poll, commit offsets, change the position, and leave.
 *
 * They refuse partitions that are not assigned to the consumer, and offsets that do not exist. Polling never commits.
 * `group-sessions.ts` keeps the consumers between requests.
 */
import * as v from "valibot"
import { isValidTopicName } from "../../core/base/ids.js"
import type { ConsumerRecord } from "../../client/consumer/record.js"
import type { Env } from "../../core/env/env.js"
import { within } from "../../core/env/waiting.js"
import { consumerStates, stateAfterEmptyPoll } from "./consumer-state.js"
import { leaseMsDefault, leaseMsMax, leaseMsMin } from "./consumer-ids.js"
import { nameOf, type Partition, pollNext } from "./group-polls.js"
import { type Place, placesAt, pollAt, positionOf, toCommit } from "./group-positions.js"
import { type GroupConsumer, type GroupSession, joinWaitMsMax } from "./group-sessions.js"
import { consumerIdIn } from "./position-token.js"
import { protocolToJoin } from "./groups-of-cluster.js"
import { earliestTimestamp, latestTimestamp } from "../../client/lookup.js"
import { namedValues, strictObject } from "../../core/http/objects.js"
import { logicalTypesSchema, offsetOutOfRange, outputRecordSchema, topicNameSchema } from "./payload.js"
import { badField, Problem } from "../../core/http/problem.js"
import {
  isolationSchema,
  linesOf,
  messagesAnswer,
  takenAnswer,
  offsetMax,
  keyFormSchema,
  valueFormSchema,
} from "./read-routes.js"
import { accepts, integerText, jsonAnswer, type Route, route } from "../../core/http/route.js"
import type { Services } from "./services.js"

export const pollRecordsMax = 10_000
const pollRecordsDefault = 500
export const pollTimeoutMsMax = 60_000
const pollTimeoutMsDefault = 1_000
export const subscribedTopicsMax = 1_000

const ndjson = "application/x-ndjson"
/** The longest text of Kafka's protocol. */
const groupNameBytesMax = 32_767
export const groupNameSchema = v.pipe(
  v.string(),
  v.minLength(1),
  v.check(
    (name) => Buffer.byteLength(name) <= groupNameBytesMax,
    `group: a name has at most ${groupNameBytesMax} bytes`,
  ),
)
const params = v.strictObject({ group: groupNameSchema })
const consumerIdSchema = v.pipe(
  v.optional(v.pipe(v.string(), v.maxLength(64))),
  v.description(
    "The id that subscribe has returned. Optional with a position, and while the group has one consumer in this gateway.",
  ),
)
const positionSchema = v.pipe(
  v.optional(v.string("position: write the text of the last response")),
  v.description(
    "What the caller has received: the `position` of the last response of subscribe, poll or seek. An empty text is that of subscribe. With it, the request can be repeated, also at another gateway.",
  ),
)
const nextPositionSchema = v.pipe(v.optional(v.string()), v.description("For the next request, if this one had one"))
const consumerEntries = { consumer_id: consumerIdSchema, position: positionSchema }
const consumerNameSchema = v.pipe(
  v.optional(
    v.pipe(
      v.string("name: write a text"),
      v.regex(/^[A-Za-z0-9._-]{1,100}$/, "name: write 1 to 100 letters, digits, dots, underscores or hyphens"),
    ),
  ),
  v.description(
    "The new consumer replaces the caller's earlier one with this name in the group, also on another gateway, and continues with its partitions from the committed offsets.",
  ),
)
const stateSchema = v.pipe(
  v.picklist(consumerStates),
  v.description("Whether more records are to be read; see the description of the request"),
)
const offsetSchema = v.pipe(
  v.number("offset: write a whole number from 0"),
  v.integer("offset: write a whole number from 0"),
  v.minValue(0, "offset: write a whole number from 0"),
  v.maxValue(offsetMax, "offset: write a whole number from 0"),
)
const offsetsForm = "offsets: write {topic: {partition: offset}}"
const offsetsSchema = namedValues(namedValues(offsetSchema, offsetsForm), offsetsForm)
const partitionSchema = v.pipe(
  v.number("partition: write a number"),
  v.integer(),
  v.minValue(0),
  v.maxValue(0x7fffffff),
)
const assignedSchema = v.array(v.strictObject({ topic: v.string(), partition: v.pipe(v.number(), v.integer()) }))
const replacedProblem = "another consumer with the same name has replaced this one"
const consumerProblems = {
  400: "a field is invalid: `field` names it; nothing is committed",
  404: "the consumer no longer exists; subscribe again",
  409: `the group has several consumers here and the request names none, or the group is rebalancing, or another request polls, or ${replacedProblem}`,
  503: "no broker can be reached",
}

export function groupRoutes(services: Services): Route[] {
  const { env, admin, lookup, groups } = services

  const withConsumer = (
    group: string,
    { consumer_id: consumerId, position }: { consumer_id?: string | undefined; position?: string | undefined },
    work: (session: GroupSession, position: string | undefined) => Promise<Response>,
  ): Promise<Response> => {
    const reliance = position === undefined ? "memory" : "positions"
    return groups.use(group, consumerId ?? consumerIdIn(position), reliance, (session) => work(session, position))
  }

  /** Offsets can be committed for assigned partitions, up to the last record that the consumer has read. */
  const checkOffsets = async (
    session: GroupSession,
    offsets: ReadonlyMap<string, ReadonlyMap<string, number>>,
    places: readonly Place[] | undefined,
  ) => {
    const wanted = [...offsets].flatMap(([topic, partitions]) => {
      if (!isValidTopicName(topic))
        throw badField("offsets", `${topic} is not a valid topic name`, "write {topic: {partition: offset}}")
      return [...partitions].map(([text, offset]) => {
        if (!/^(?:0|[1-9]\d{0,9})$/.test(text))
          throw badField(`offsets.${topic}`, `${text} is not a partition`, "write {topic: {partition: offset}}")
        return { topic, partition: Number(text), offset }
      })
    })
    for (const { topic, partition } of wanted) await lookup.findPartition(topic, partition)
    const ends = await lookup.offsetsAt(wanted, latestTimestamp)
    for (const [index, { topic, partition, offset }] of wanted.entries()) {
      const end = ends[index] ?? (await lookup.offsetAt(topic, partition, latestTimestamp))
      if (offset <= end) continue
      const first = await lookup.offsetAt(topic, partition, earliestTimestamp)
      throw offsetOutOfRange(`offsets.${topic}.${partition}`, offset, first, end)
    }
    const received = places && new Map(places.map((place) => [nameOf(place), Math.max(place.offset, place.committed)]))
    for (const { topic, partition, offset } of wanted) {
      const field = `offsets.${topic}.${partition}`
      await mustBeAssigned(env, session.consumer, topic, partition, field)
      const name = nameOf({ topic, partition })
      const known =
        received === undefined
          ? [session.consumer.position(topic, partition), session.readUpTo.get(name)]
          : [received.get(name)]
      const reached = Math.max(0, ...known.map((each) => Number(each ?? 0)))
      if (offset > reached) throw notRead(field, offset, reached)
    }
    return wanted.map((each) => ({ ...each, offset: BigInt(each.offset) }))
  }

  return [
    route({
      method: "POST",
      path: "/consumers/{group}/subscribe",
      tag: "Consume",
      summary: "Add a consumer to a group",
      description:
        "Each call adds one consumer, or replaces the one with the same `name`; a group may have several. It leaves when it is deleted, or after lease_ms without a request. If the group has no committed offset, it starts at `from`.",
      params,
      body: strictObject({
        topics: v.pipe(
          v.array(topicNameSchema, "topics: write an array of names"),
          v.minLength(1, "topics: write at least one name"),
          v.maxLength(subscribedTopicsMax, `topics: write at most ${subscribedTopicsMax} names`),
        ),
        name: consumerNameSchema,
        from: v.optional(v.picklist(["earliest", "latest"], "from: write earliest or latest"), "earliest"),
        lease_ms: v.optional(
          v.pipe(v.number("lease_ms: write a number"), v.integer(), v.minValue(leaseMsMin), v.maxValue(leaseMsMax)),
          leaseMsDefault,
        ),
        isolation: isolationSchema,
      }),
      answers: {
        200: {
          description: "The consumer is created.",
          schema: v.strictObject({
            consumer_id: v.string(),
            name: v.optional(v.string()),
            group: v.string(),
            topics: v.array(v.string()),
            lease_ms: v.pipe(v.number(), v.integer()),
            position: v.pipe(v.string(), v.description("For the first poll")),
          }),
        },
      },
      problems: {
        400: "a field is invalid",
        404: "a topic does not exist, and the cluster does not create it",
        409: replacedProblem,
        429: "this gateway has too many consumers",
        503: "no broker can be reached",
      },
      async handle({ params: { group }, body }) {
        const topics = [...new Set(body.topics)]
        await Promise.all(topics.map((topic) => services.missingTopics.findOrCreate(topic)))
        const groupProtocol = await protocolToJoin(admin, group)
        const { name, from, lease_ms: leaseMs, isolation } = body
        const subscribedMs = Math.floor(env.clock.wallMs())
        const session = await groups.subscribe({
          group,
          name,
          topics,
          from,
          leaseMs,
          groupProtocol,
          isolation,
          subscribedMs,
        })
        const position = positionOf(session, [])
        return jsonAnswer({ consumer_id: session.consumerId, name, group, topics, lease_ms: leaseMs, position })
      },
    }),
    route({
      method: "GET",
      path: "/consumers/{group}/poll",
      isAnswerTaken: true,
      tag: "Consume",
      summary: "Read the next records",
      description:
        "Responds when there are records, or with none after timeout_ms. No record is committed. With `position` the poll can be repeated. If a poll without it fails, its records may have been sent, and the next poll would continue after them: subscribe again with the same name to continue at the committed offsets. `state` is `unassigned` if the consumer has no partitions, `reading` if there may be more records, `assigned_read` if it has read its partitions but has not all of its topics, and `all_read` if it has read all partitions of its topics. With Accept: application/x-ndjson the state and the position are in the headers Consumer-State and Consumer-Position.",
      params,
      query: v.strictObject({
        max_records: v.optional(integerText("max_records", 1, pollRecordsMax)),
        timeout_ms: v.optional(integerText("timeout_ms", 0, pollTimeoutMsMax)),
        ...consumerEntries,
        value: valueFormSchema,
        key: keyFormSchema,
        logical_types: logicalTypesSchema,
      }),
      answers: {
        200: {
          description: "The records; an empty list if there were none in time.",
          schema: v.strictObject({
            messages: v.array(outputRecordSchema),
            state: stateSchema,
            position: nextPositionSchema,
          }),
          contentTypes: ["application/json", ndjson],
        },
      },
      problems: consumerProblems,
      handle: ({ context, params: { group }, query, signal }) =>
        withConsumer(group, query, async (session, named) => {
          const options = {
            max: query.max_records ?? pollRecordsDefault,
            timeoutMs: query.timeout_ms ?? pollTimeoutMsDefault,
            signal: signal(),
          }
          const textsOf = (records: readonly ConsumerRecord[]) => services.schemaRecords.outputTexts(records, query)
          const polled = named === undefined ? undefined : await pollAt(services, session, named, options)
          const messages = await (polled === undefined ? pollNext(session, options, textsOf) : textsOf(polled.records))
          const isReading = messages.length > 0 || polled?.isInterrupted === true
          const state = isReading ? "reading" : await stateAfterEmptyPoll(services, session)
          if (!accepts(context, ndjson))
            return takenAnswer(messagesAnswer(messages, { state, position: polled?.position }))
          const headers = {
            "content-type": ndjson,
            "consumer-state": state,
            ...(polled && { "consumer-position": polled.position }),
          }
          return takenAnswer(new Response(linesOf(messages), { headers }))
        }),
    }),
    route({
      method: "POST",
      path: "/consumers/{group}/offsets",
      tag: "Consume",
      summary: "Commit offsets",
      description:
        "Each offset is that of the next record to read. It may be at most one more than that of the last record that this consumer has received, or the position of a seek. Without `offsets`, everything before `position` is committed, or without that everything that was polled, except for partitions that other consumers have taken over. If one offset is invalid, none is committed.",
      params,
      isBodyOptional: true,
      body: strictObject({ offsets: v.optional(offsetsSchema), ...consumerEntries }),
      query: v.strictObject(consumerEntries),
      answers: {
        200: {
          description: "Committed.",
          schema: v.strictObject({
            offsets: v.record(v.string(), v.record(v.string(), v.pipe(v.number(), v.integer()))),
          }),
        },
      },
      problems: consumerProblems,
      handle: ({ params: { group }, query, body }) =>
        withConsumer(group, { ...query, ...body }, async (session, position) => {
          const places = position === undefined ? undefined : await placesAt(session, position)
          const received = places?.filter(({ isNamed }) => isNamed).map(toCommit) ?? [...session.polled.values()]
          const offsets = body.offsets === undefined ? received : await checkOffsets(session, body.offsets, places)
          if (offsets.length > 0) await session.consumer.commit(offsets)
          const committed = new Map<string, Record<string, number>>()
          for (const { topic, partition, offset } of offsets) {
            committed.set(topic, Object.assign(committed.get(topic) ?? {}, { [partition]: Number(offset) }))
            const name = `${topic}-${partition}`
            const polled = session.polled.get(name)
            // A poll may have returned more records in the meantime.
            if (polled !== undefined && polled.offset <= offset) session.polled.delete(name)
          }
          return jsonAnswer({ offsets: Object.fromEntries(committed) })
        }),
    }),
    route({
      method: "POST",
      path: "/consumers/{group}/seek",
      tag: "Consume",
      summary: "Change the position",
      description:
        "Continues at an offset, at the start, at the end, or at the first record that is not older than a time.",
      params,
      query: v.strictObject(consumerEntries),
      body: strictObject({
        topic: topicNameSchema,
        partition: partitionSchema,
        offset: v.optional(
          v.union(
            [offsetSchema, v.picklist(["earliest", "latest"])],
            "offset: write a number from 0, earliest or latest",
          ),
        ),
        timestamp: v.optional(
          v.pipe(v.number("timestamp: write a number"), v.integer(), v.minValue(0), v.maxValue(8.64e15)),
        ),
        ...consumerEntries,
      }),
      answers: {
        200: {
          description: "The next poll starts there.",
          schema: v.strictObject({
            topic: v.string(),
            partition: v.pipe(v.number(), v.integer()),
            offset: v.pipe(v.number(), v.integer()),
            position: nextPositionSchema,
          }),
        },
      },
      problems: consumerProblems,
      handle: ({ params: { group }, query, body }) =>
        withConsumer(group, { ...query, ...body }, async (session, position) => {
          const { topic, partition, offset, timestamp } = body
          if ((offset === undefined) === (timestamp === undefined))
            throw badField(
              "offset",
              "write exactly one of offset and timestamp",
              'write {"offset": 0}, {"offset": "earliest"} or {"timestamp": 0}',
            )
          await lookup.findPartition(topic, partition)
          if (position !== undefined) await session.consumer.renew()
          await mustBeAssigned(env, session.consumer, topic, partition, "partition")
          const [first, end] = await Promise.all([
            lookup.offsetAt(topic, partition, earliestTimestamp),
            lookup.offsetAt(topic, partition, latestTimestamp),
          ])
          const target =
            typeof offset === "number"
              ? offset
              : timestamp !== undefined
                ? await lookup.offsetAt(topic, partition, timestamp)
                : offset === "latest"
                  ? end
                  : first
          if (target < first || target > end) throw offsetOutOfRange("offset", target, first, end)
          if (position !== undefined) {
            const places = await placesAt(session, position)
            const place = places.find((each) => nameOf(each) === nameOf(body))
            if (place === undefined) throw notAssigned(body, "partition")
            place.offset = target
            return jsonAnswer({ topic, partition, offset: target, position: positionOf(session, places) })
          }
          session.consumer.seek(topic, partition, BigInt(target))
          session.polled.delete(`${topic}-${partition}`)
          return jsonAnswer({ topic, partition, offset: target })
        }),
    }),
    route({
      method: "GET",
      path: "/consumers/{group}/{consumerId}",
      tag: "Consume",
      summary: "Describe a consumer",
      params: v.strictObject({ group: groupNameSchema, consumerId: v.string() }),
      answers: {
        200: {
          description: "Its topics and its assigned partitions.",
          schema: v.strictObject({
            consumer_id: v.string(),
            name: v.optional(v.string()),
            group: v.string(),
            topics: v.array(v.string()),
            lease_ms: v.pipe(v.number(), v.integer()),
            assignment: assignedSchema,
          }),
        },
      },
      problems: { 404: consumerProblems[404], 409: replacedProblem },
      async handle({ params: { group, consumerId } }) {
        const { name, topics, leaseMs, consumer } = await groups.use(group, consumerId, "nothing", (session) => session)
        return jsonAnswer({
          consumer_id: consumerId,
          name,
          group,
          topics,
          lease_ms: leaseMs,
          assignment: consumer.assignment.map(({ topic, partition }) => ({ topic, partition })),
        })
      },
    }),
    route({
      method: "DELETE",
      path: "/consumers/{group}/{consumerId}",
      tag: "Consume",
      summary: "Delete a consumer",
      description: "The consumer leaves its group. Records that it has not committed go to other members.",
      params: v.strictObject({ group: groupNameSchema, consumerId: v.string() }),
      answers: { 204: { description: "The consumer is deleted." } },
      problems: { 404: consumerProblems[404], 409: replacedProblem },
      async handle({ params: { group, consumerId } }) {
        await groups.remove(group, consumerId)
        return new Response(null, { status: 204 })
      },
    }),
  ]
}

const isAssigned = ({ assignment }: GroupConsumer, topic: string, partition: number): boolean =>
  assignment.some((each) => each.topic === topic && each.partition === partition)

/** Errors: Problem 409. */
async function mustBeAssigned(
  env: Env,
  consumer: GroupConsumer,
  topic: string,
  partition: number,
  field: string,
): Promise<void> {
  if (isAssigned(consumer, topic, partition)) return
  await within(env.timers, joinWaitMsMax, consumer.joined)
  if (!isAssigned(consumer, topic, partition)) throw notAssigned({ topic, partition }, field)
}

const notAssigned = ({ topic, partition }: Partition, field: string): Problem =>
  new Problem({
    status: 409,
    slug: "not-assigned",
    title: "The partition is not assigned to this consumer",
    field,
    detail: `${topic}-${partition} is not assigned to this consumer at present`,
    remedy:
      "poll first, so that the consumer joins its group; GET /consumers/{group}/{consumerId} shows its partitions",
    kafka: "REBALANCE_IN_PROGRESS",
  })

const notRead = (field: string, offset: number, reached: number): Problem =>
  new Problem({
    status: 400,
    slug: "offset-not-read",
    title: "The consumer has not read up to this offset",
    field,
    detail: `${offset} is larger than ${reached}, up to which this consumer has read`,
    remedy: `commit at most ${reached}, or poll more records; to skip records, seek first`,
  })
