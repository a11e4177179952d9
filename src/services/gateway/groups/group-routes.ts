/**
 * HTTP routes for reading as a member of a group: subscribe, poll, commit offsets, change the position, and leave.
 *
 * They refuse partitions that are not assigned to the consumer, and offsets that do not exist. Polling commits no
 * record. `group-subscriptions.ts` finds the consumer of a request.
 */
import type { Context } from "hono"
import * as v from "valibot"
import { isValidTopicName } from "../../../core/base/ids.js"
import { ambiguityOf } from "../../../client/admin/ambiguous-position.js"
import type { ConsumerRecord } from "../../../client/record.js"
import type { Env } from "../../../core/env/env.js"
import { within } from "../../../core/env/waiting.js"
import { consumerStates, stateAfterEmptyPoll } from "./consumer-state.js"
import { leaseMsDefault, leaseMsMax, leaseMsMin } from "./consumer-ids.js"
import type { GroupConsumer } from "./client-group-consumer.js"
import { notAssigned, otherTopics, unknownConsumer } from "./group-problems.js"
import { commitAt, placesAt, pollAt, positionOf, toCommit } from "./group-positions.js"
import type { GroupSession } from "./group-session.js"
import { type GroupCall, joinWaitMsMax } from "./group-sessions.js"
import { type GroupRequest, isolationOf, sessionFor, subscribe, unsubscribe } from "./group-subscriptions.js"
import { nameOf, type Offset, type Partition } from "./partitions.js"
import { pollTimeoutMsMax } from "../limits.js"
import { consumerIdIn, positionText } from "./position-token.js"
import { protocolToJoin } from "../admin/groups-of-cluster.js"
import { earliestTimestamp, latestTimestamp } from "../../../client/cluster/lookup.js"
import { namedValues, strictObject } from "../../../core/http/objects.js"
import {
  checkedTime,
  logicalTypesSchema,
  offsetOutOfRange,
  outputRecordSchema,
  topicNameSchema,
} from "../records/payload.js"
import { badField } from "../../../core/http/problem.js"
import {
  isolationChoice,
  linesOf,
  messagesAnswer,
  takenAnswer,
  offsetMax,
  keyFormSchema,
  valueFormSchema,
} from "../records/read-routes.js"
import { accepts, integerText, jsonAnswer, type Route, route } from "../../../core/http/route.js"
import { noParameters } from "../no-parameters.js"
import type { Services } from "../services.js"

export const pollRecordsMax = 10_000
const pollRecordsDefault = 500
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
    "The id that subscribe has returned. A consumer that polls with it keeps its own partitions. Without it and without a position, all workers share the partitions.",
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
const flag = (name: string, description: string) =>
  v.pipe(v.optional(v.boolean(`${name}: write true or false`)), v.description(description))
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
  400: "a field is invalid or missing: `field` names it; nothing is committed",
  404: "the consumer no longer exists; subscribe again",
  409: `the lease of the records has ended, or the request must name its consumer, or the group is rebalancing, or another request polls this consumer, or ${replacedProblem}`,
  503: "no broker can be reached",
}

export function groupRoutes(services: Services): Route[] {
  const { env, admin, lookup, groups, groupUser: user, groupForwarding } = services

  const callOf = (context: Context, group: string): GroupCall => ({
    user,
    group,
    isHome: groupForwarding.isHome(context),
  })

  /** Runs `work` with the consumer of the request. `withoutConsumer` answers a plain request if there is none. */
  const withConsumer = async (
    call: GroupCall,
    kind: GroupRequest["kind"],
    { consumer_id: given, position }: { consumer_id?: string | undefined; position?: string | undefined },
    work: (session: GroupSession, position: string | undefined) => Promise<Response>,
    withoutConsumer?: () => Promise<Response>,
  ): Promise<Response> => {
    const consumerId = given ?? consumerIdIn(position)
    const session = await sessionFor(groups, { ...call, kind, consumerId, hasPosition: position !== undefined })
    if (session !== undefined) return groups.use(call, session, () => work(session, position))
    if (withoutConsumer !== undefined && (consumerId ?? position) === undefined) return withoutConsumer()
    throw unknownConsumer(call.group, consumerId)
  }

  /** Returns those to commit. They must be of assigned partitions, up to their ends. */
  const checkOffsets = async (session: GroupSession, wanted: Offset[], releases: boolean): Promise<Offset[]> => {
    const { ledger, consumer } = session
    // A polled offset exists, and its commit need not wait for the leader of its partition.
    const polled = new Map(ledger.uncommitted.map((each) => [nameOf(each), each.end]))
    const unknown = wanted.filter((each) => each.offset > (polled.get(nameOf(each)) ?? -1))
    for (const { topic, partition } of unknown) await lookup.findPartition(topic, partition)
    const ends = await lookup.offsetsAt(unknown, latestTimestamp)
    for (const [index, { topic, partition, offset }] of unknown.entries()) {
      const end = ends[index] ?? (await lookup.offsetAt(topic, partition, latestTimestamp))
      if (offset <= end) continue
      const first = await lookup.offsetAt(topic, partition, earliestTimestamp)
      throw offsetOutOfRange(`offsets.${topic}.${partition}`, offset, first, end)
    }
    // If a moved partition refused a release, the next poll would pass the records of the others.
    if ((ledger.holds || releases) && unknown.length < wanted.length)
      return wanted.filter((each) => isAssigned(consumer, each))
    for (const each of unknown) await mustBeAssigned(env, consumer, each, `offsets.${each.topic}.${each.partition}`)
    return wanted
  }

  /** Commits the polls of a member that has ended, unless the group has moved on or has other members. */
  const commitLate = async (call: GroupCall, wanted: readonly Offset[]): Promise<Response> => {
    const slow = groups.slowPollsOf(call)
    const stored = new Map(slow && (await admin.listGroupOffsets(call.group)).map((each) => [nameOf(each), each]))
    const { topics } = await lookup.metadata([...new Set(wanted.map(({ topic }) => topic))])
    for (const each of wanted) slow?.forgetOthers(each, topics.find(({ name }) => name === each.topic)?.topicId)
    const late = wanted.filter((each) => slow?.has(each, Number(stored.get(nameOf(each))?.offset ?? -1)))
    slow?.committed(wanted, false)
    const offsets = late.map(toCommit)
    if (late.length === 0 || (await admin.alterGroupOffsets(call.group, offsets)).some(({ error }) => error))
      throw unknownConsumer(call.group)
    return offsetsAnswer(late)
  }

  const targetOf = async ({ topic, partition, offset, timestamp }: SeekBody): Promise<Offset> => {
    if ((offset === undefined) === (timestamp === undefined))
      throw badField(
        "offset",
        "write exactly one of offset and timestamp",
        'write {"offset": 0}, {"offset": "earliest"} or {"timestamp": 0}',
      )
    await lookup.findPartition(topic, partition)
    if (timestamp !== undefined) {
      const ambiguity = ambiguityOf({ kind: "time", timestamp }, [], env.clock.wallMs())
      if (ambiguity !== undefined)
        throw badField(
          "timestamp",
          ambiguity.problem,
          `write {"timestamp": ${ambiguity.timeMs}} or {"offset": "latest"}`,
        )
      return { topic, partition, offset: await lookup.offsetAt(topic, partition, checkedTime("timestamp", timestamp)) }
    }
    const [earliest, latest] = await Promise.all([
      lookup.offsetAt(topic, partition, earliestTimestamp),
      lookup.offsetAt(topic, partition, latestTimestamp),
    ])
    const target = typeof offset === "string" ? { earliest, latest }[offset] : offset!
    if (target < earliest || target > latest) throw offsetOutOfRange("offset", target, earliest, latest)
    return { topic, partition, offset: target }
  }

  const seek = async (
    session: GroupSession,
    target: Offset,
    position: string | undefined,
    isNamed: boolean,
  ): Promise<Response> => {
    const { consumer } = session
    if (position !== undefined) await consumer.renew()
    await mustBeAssigned(env, consumer, target, "partition")
    if (position !== undefined) {
      const places = await placesAt(session, position)
      const place = places.find((each) => nameOf(each) === nameOf(target))
      if (place === undefined) throw notAssigned(target, "partition")
      place.gapFrom = place.offset = target.offset
      return jsonAnswer({ ...target, position: positionOf(session, places) })
    }
    await session.polls.seek(target, !isNamed)
    return jsonAnswer(target)
  }

  const seekEmpty = async (call: GroupCall, target: Offset): Promise<Response> => {
    const { group } = call
    groups.slowPollsOf(call)?.forget(target)
    const { error } = (await admin.alterGroupOffsets(group, [toCommit(target)]))[0]!
    if (error === undefined) return jsonAnswer(target)
    if (error.code !== "UNKNOWN_MEMBER_ID") throw error
    throw unknownConsumer(group).with({
      detail: `${group} has members, but none of them is a consumer of this caller here`,
      remedy: "send the request with the credentials of the group's workers, or stop its members first",
    })
  }

  return [
    route({
      name: "subscribe",
      method: "POST",
      path: "/consumers/{group}/subscribe",
      query: noParameters,
      tag: "Consume",
      summary: "Add a consumer to a group",
      description:
        "Each worker calls it when it starts, and may call it again. A call replaces the subscription with the same `name`. A subscription ends when it is deleted, or after lease_ms without a request. If the group has no committed offset, it starts at `from`. With latest, that start is committed before the response, so no later record is skipped.",
      params,
      body: strictObject({
        topics: v.pipe(
          v.array(topicNameSchema, "topics: write an array of names"),
          v.minLength(1, "topics: write at least one name"),
          v.maxLength(subscribedTopicsMax, `topics: write at most ${subscribedTopicsMax} names`),
        ),
        name: consumerNameSchema,
        hold: flag(
          "hold",
          "Whether a poll holds its partitions until its records are committed. Write false only for a single worker that commits after several polls. Default: true.",
        ),
        from: v.optional(v.picklist(["earliest", "latest"], "from: write earliest or latest"), "earliest"),
        lease_ms: v.optional(
          v.pipe(v.number("lease_ms: write a number"), v.integer(), v.minValue(leaseMsMin), v.maxValue(leaseMsMax)),
          leaseMsDefault,
        ),
        isolation: v.pipe(
          v.optional(isolationChoice),
          v.description("Default: that of the group's other workers, or else read_committed"),
        ),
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
        409: `the workers of the group read other topics, or ${replacedProblem}`,
        429: "this gateway has too many consumers",
        503: "no broker can be reached, or the start at the end cannot be committed",
      },
      async handle({ context, params: { group }, body }) {
        const topics = [...new Set(body.topics)]
        await Promise.all(topics.map((topic) => services.missingTopics.findOrCreate(topic)))
        const groupProtocol = await protocolToJoin(admin, group)
        const { name, from, lease_ms: leaseMs, hold } = body
        const call = callOf(context, group)
        const isolation = body.isolation ?? (await isolationOf(groups, call, name))
        const options = { from, leaseMs, isolation, gathers: hold === false }
        const consumerId = user.ids.create(group, name, options, env.clock.wallMs())
        await subscribe(groups, call, { ...options, consumerId, group, name, topics, groupProtocol })
        const position = positionText(consumerId, new Map())
        return jsonAnswer({ consumer_id: consumerId, name, group, topics, lease_ms: leaseMs, position })
      },
    }),
    route({
      name: "poll",
      method: "GET",
      path: "/consumers/{group}/poll",
      isAnswerTaken: true,
      tag: "Consume",
      summary: "Read the next records",
      description:
        "Responds when there are records, or with none after timeout_ms. No record is committed. A poll without `position` holds the partitions of its records until they are committed or lease_ms is over, so a failed poll skips nothing. With hold: false in the subscription it holds nothing, and its caller must subscribe again after a failure. `state` is `unassigned` if the consumer has no partitions, `reading` if there may be more records, `assigned_read` if it has read its partitions but has not all of its topics, and `all_read` if it has read all partitions of its topics. With Accept: application/x-ndjson the state and the position are in the headers Consumer-State and Consumer-Position.",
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
            hint: v.pipe(v.optional(v.string()), v.description("For people: why there are no records")),
            position: nextPositionSchema,
          }),
          contentTypes: ["application/json", ndjson],
        },
      },
      problems: consumerProblems,
      handle: ({ context, params: { group }, query, signal }) =>
        withConsumer(callOf(context, group), "poll", query, async (session, named) => {
          const options = {
            max: query.max_records ?? pollRecordsDefault,
            timeoutMs: query.timeout_ms ?? pollTimeoutMsDefault,
            signal: signal(),
          }
          const textsOf = (records: readonly ConsumerRecord[]) => services.schemaRecords.outputTexts(records, query)
          const polled = named === undefined ? undefined : await pollAt(services, session, named, options)
          const messages = await (polled === undefined
            ? session.polls.poll({
                ...options,
                confirmation: () => groupForwarding.confirmation(context),
                convert: textsOf,
              })
            : textsOf(polled.records))
          const isReading = messages.length > 0 || polled?.isInterrupted === true
          const state = isReading ? "reading" : await stateAfterEmptyPoll(services, session)
          if (!accepts(context, ndjson))
            return takenAnswer(
              messagesAnswer(messages, {
                state,
                hint: isReading ? undefined : session.polls.hint,
                position: polled?.position,
              }),
            )
          const headers = {
            "content-type": ndjson,
            "consumer-state": state,
            ...(polled && { "consumer-position": polled.position }),
          }
          return takenAnswer(new Response(linesOf(messages), { headers }))
        }),
    }),
    route({
      name: "commitOffsets",
      method: "POST",
      path: "/consumers/{group}/offsets",
      tag: "Consume",
      summary: "Commit offsets",
      description:
        "Each offset is that of the next record to read. It may be at most one more than that of the last record that this consumer has received, or the position of a seek. With a `position` instead of `offsets`, everything before it is committed. Only a subscription with hold: false can omit both, which commits everything that was polled. With holds, each partition is judged by itself. Otherwise, if one offset is invalid, none is committed, but `release` leaves out the partitions that have moved.",
      params,
      isBodyOptional: true,
      body: strictObject({
        offsets: v.optional(offsetsSchema),
        release: flag("release", "Gives the polled records from `offsets` on back, for the next poll."),
        ...consumerEntries,
      }),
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
      handle({ context, params: { group }, query, body }) {
        const call = callOf(context, group)
        const given = body.offsets && offsetsIn(body.offsets)
        const commit = async (session: GroupSession, position: string | undefined): Promise<Response> => {
          if (body.release && (position !== undefined || given === undefined))
            throw badField(
              "release",
              "it needs offsets, and no position",
              "send the offsets of the first unhandled records",
            )
          const isForeign = ({ topic }: Offset): boolean => !session.subscription.topics.includes(topic)
          // Other topics have taken over while this worker was slow, so it must not poll on.
          if (given?.some((each) => isForeign(each) && session.ledger.slow.has(each, -1))) throw otherTopics(group, 404)
          const places = position === undefined ? undefined : await placesAt(session, position)
          const wanted = given && (await checkOffsets(session, given, body.release === true))
          if (places !== undefined) return offsetsAnswer(await commitAt(session, places, wanted))
          return offsetsAnswer(await session.polls.commit(wanted, body.release === true))
        }
        return withConsumer(call, "commit", { ...query, ...body }, commit, () => commitLate(call, given ?? []))
      },
    }),
    route({
      name: "seek",
      method: "POST",
      path: "/consumers/{group}/seek",
      tag: "Consume",
      summary: "Change the position",
      description:
        "Continues at an offset, at the start, at the end, or at the first record that is not older than a time. The offset is committed if the polls hold, or if the group has no members.",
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
      handle({ context, params: { group }, query, body }) {
        const named = { ...query, ...body }
        return withConsumer(
          callOf(context, group),
          "seek",
          named,
          async (session, position) => seek(session, await targetOf(body), position, named.consumer_id !== undefined),
          async () => seekEmpty(callOf(context, group), await targetOf(body)),
        )
      },
    }),
    route({
      name: "describeConsumer",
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
      handle: ({ context, params: { group, consumerId } }) =>
        withConsumer(callOf(context, group), "describe", { consumer_id: consumerId }, async (session) => {
          const { leaseMs, consumer } = session
          const { name, topics } = session.subscriptions.get(consumerId) ?? session.subscription
          if (session.usesPositions) await consumer.renew()
          return jsonAnswer({
            consumer_id: consumerId,
            name,
            group,
            topics,
            lease_ms: leaseMs,
            assignment: consumer.assignment.map(({ topic, partition }) => ({ topic, partition })),
          })
        }),
    }),
    route({
      name: "deleteConsumer",
      method: "DELETE",
      path: "/consumers/{group}/{consumerId}",
      query: noParameters,
      tag: "Consume",
      summary: "Delete a consumer",
      description: "The consumer leaves its group. Records that it has not committed go to other members.",
      params: v.strictObject({ group: groupNameSchema, consumerId: v.string() }),
      answers: { 204: { description: "The consumer is deleted." } },
      problems: { 404: consumerProblems[404], 409: replacedProblem },
      handle: ({ context, params: { group, consumerId } }) =>
        withConsumer(callOf(context, group), "delete", { consumer_id: consumerId }, async (session) => {
          if (session.usesPositions) await session.consumer.renew()
          await unsubscribe(groups, session, consumerId)
          return new Response(null, { status: 204 })
        }),
    }),
  ].map((each) => groupForwarding.around(each))
}

interface SeekBody extends Partition {
  readonly offset?: number | "earliest" | "latest" | undefined
  readonly timestamp?: number | undefined
}

/** Errors: Problem 400. */
const offsetsIn = (offsets: ReadonlyMap<string, ReadonlyMap<string, number>>): Offset[] =>
  [...offsets].flatMap(([topic, partitions]) => {
    const remedy = "write {topic: {partition: offset}}"
    if (!isValidTopicName(topic)) throw badField("offsets", `${topic} is not a valid topic name`, remedy)
    return [...partitions].map(([text, offset]) => {
      if (!/^(?:0|[1-9]\d{0,9})$/.test(text)) throw badField(`offsets.${topic}`, `${text} is not a partition`, remedy)
      return { topic, partition: Number(text), offset }
    })
  })

function offsetsAnswer(offsets: readonly Offset[]): Response {
  const byTopic = new Map<string, Record<string, number>>()
  for (const { topic, partition, offset } of offsets)
    byTopic.set(topic, Object.assign(byTopic.get(topic) ?? {}, { [partition]: offset }))
  return jsonAnswer({ offsets: Object.fromEntries(byTopic) })
}

const isAssigned = ({ assignment }: GroupConsumer, { topic, partition }: Partition): boolean =>
  assignment.some((each) => each.topic === topic && each.partition === partition)

/** Errors: Problem 409. */
async function mustBeAssigned(env: Env, consumer: GroupConsumer, partition: Partition, field: string): Promise<void> {
  if (!isAssigned(consumer, partition)) await within(env.timers, joinWaitMsMax, consumer.joined)
  if (!isAssigned(consumer, partition)) throw notAssigned(partition, field)
}
