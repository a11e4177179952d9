/**
 * HTTP routes that describe the cluster, list, create, describe and delete topics, and list, describe and delete
 * groups.
 *
 * All ask the cluster; only leaders are cached.
 */
import * as v from "valibot"
import { BrokerError } from "../../../client/errors.js"
import { Errors } from "../../../core/protocol/errors.js"
import { createTopics } from "../../../core/protocol/messages/create-topics.js"
import { deleteTopics } from "../../../core/protocol/messages/delete-topics.js"
import { groupNameSchema } from "../groups/group-routes.js"
import { groupLag } from "./group-lag.js"
import { deleteGroup, describeGroup, listAllGroups } from "./groups-of-cluster.js"
import { earliestTimestamp, latestTimestamp } from "../../../client/cluster/lookup.js"
import { namedValues, strictObject } from "../../../core/http/objects.js"
import { topicNameSchema } from "../records/payload.js"
import { Problem, unknownTopic } from "../../../core/http/problem.js"
import { jsonAnswer, type Route, route } from "../../../core/http/route.js"
import { noParameters } from "../no-parameters.js"
import type { Services } from "../services.js"

const noTopicId = "AAAAAAAAAAAAAAAAAAAAAA"
const adminTimeoutMs = 15_000

const integer = v.pipe(v.number(), v.integer())
const params = v.strictObject({ topic: topicNameSchema })
const topicSchema = v.pipe(
  v.strictObject({
    topic: v.string(),
    partitions: integer,
    replication_factor: integer,
    internal: v.boolean(),
  }),
  v.title("Topic"),
)
const describedSchema = v.pipe(
  v.strictObject({
    topic: v.string(),
    topic_id: v.string(),
    internal: v.boolean(),
    partitions: v.array(
      v.strictObject({
        partition: integer,
        leader: v.pipe(integer, v.description("-1: no leader")),
        leader_epoch: integer,
        replicas: v.array(integer),
        isr: v.array(integer),
        earliest_offset: v.nullable(integer),
        latest_offset: v.nullable(integer),
      }),
    ),
  }),
  v.title("TopicDescription"),
)
const groupSchema = v.pipe(
  v.strictObject({ group: v.string(), type: v.string(), protocol: v.string(), state: v.string() }),
  v.title("Group"),
)
const lagSchema = v.array(
  v.pipe(
    v.strictObject({
      topic: v.string(),
      partition: integer,
      committed_offset: v.pipe(integer, v.description("-1: nothing is committed")),
      end_offset: integer,
      lag: integer,
    }),
    v.title("PartitionLag"),
  ),
)

const internalTopic = (topic: string): Problem =>
  new Problem({
    status: 403,
    slug: "internal-topic",
    title: "The topic is internal",
    field: "topic",
    detail: `the cluster needs the data in ${topic}`,
    remedy: "to delete a group with its offsets: DELETE /groups/{group}",
    kafka: "INVALID_TOPIC_EXCEPTION",
  })

export function adminRoutes(services: Services): Route[] {
  const { lookup } = services
  return [...topicRoutes(services), ...clusterGroupRoutes(services), clusterRoute()]

  function clusterRoute(): Route {
    return route({
      name: "describeCluster",
      method: "GET",
      path: "/cluster",
      tag: "Administrate",
      summary: "Describe the cluster",
      answers: {
        200: {
          description: "The cluster with its brokers.",
          schema: v.strictObject({
            cluster_id: v.nullable(v.string()),
            controller: integer,
            brokers: v.array(
              v.strictObject({ broker: integer, host: v.string(), port: integer, rack: v.nullable(v.string()) }),
            ),
          }),
        },
      },
      problems: { 503: "no broker can be reached" },
      async handle() {
        const { clusterId, controllerId, brokers } = await lookup.metadata([])
        return jsonAnswer({
          cluster_id: clusterId,
          controller: controllerId,
          brokers: brokers.map(({ nodeId, host, port, rack }) => ({ broker: nodeId, host, port, rack })),
        })
      },
    })
  }
}

function topicRoutes({ lookup, audit }: Services): Route[] {
  return [
    route({
      name: "listTopics",
      method: "GET",
      path: "/topics",
      tag: "Administrate",
      summary: "List topics",
      answers: {
        200: { description: "All topics, sorted by name.", schema: v.strictObject({ topics: v.array(topicSchema) }) },
      },
      problems: { 503: "no broker can be reached" },
      async handle() {
        const { topics } = await lookup.metadata(null)
        const found = topics.flatMap(({ name, isInternal, partitions }) =>
          name === null
            ? []
            : [
                {
                  topic: name,
                  partitions: partitions.length,
                  replication_factor: partitions[0]?.replicaNodes.length ?? 0,
                  internal: isInternal,
                },
              ],
        )
        return jsonAnswer({ topics: found.sort((a, b) => (a.topic < b.topic ? -1 : 1)) })
      },
    }),
    route({
      name: "createTopic",
      method: "POST",
      path: "/topics",
      query: noParameters,
      tag: "Administrate",
      summary: "Create a topic",
      description: "Without `partitions` and `replication_factor` the defaults of the cluster apply.",
      body: strictObject({
        topic: topicNameSchema,
        partitions: v.optional(
          v.pipe(v.number("partitions: write a number"), v.integer(), v.minValue(1), v.maxValue(10_000)),
        ),
        replication_factor: v.optional(
          v.pipe(v.number("replication_factor: write a number"), v.integer(), v.minValue(1), v.maxValue(32_767)),
        ),
        configs: v.optional(namedValues(v.string(), "configs: write an object with Kafka's names and text values")),
      }),
      answers: { 201: { description: "The topic is created.", schema: topicSchema } },
      problems: {
        400: "a field is invalid, or the cluster refuses a setting",
        409: "a topic with this name exists already",
        503: "no broker, or no controller, can be reached",
      },
      async handle({
        body: {
          topic,
          partitions = -1,
          replication_factor: replicationFactor = -1,
          configs = new Map<string, string>(),
        },
      }) {
        const { topics } = await lookup.ask(createTopics, {
          topics: [
            {
              name: topic,
              numPartitions: partitions,
              replicationFactor,
              assignments: [],
              configs: [...configs].map(([name, value]) => ({ name, value })),
            },
          ],
          timeoutMs: adminTimeoutMs,
        })
        const made = topics[0]!
        if (made.errorCode !== Errors.NONE) throw new BrokerError(made.errorCode, `topic ${topic}`, made.errorMessage)
        lookup.cluster.forget(topic)
        return jsonAnswer(
          {
            topic,
            partitions: made.numPartitions,
            replication_factor: made.replicationFactor,
            internal: false,
          },
          201,
        )
      },
    }),
    route({
      name: "describeTopic",
      method: "GET",
      path: "/topics/{topic}",
      tag: "Administrate",
      summary: "Describe a topic",
      params,
      answers: {
        200: {
          description: "The partitions with their leaders, and their first and last offsets.",
          schema: describedSchema,
        },
      },
      problems: { 404: "the topic does not exist", 503: "no broker can be reached" },
      async handle({ params: { topic } }) {
        await lookup.find(topic)
        const described = (await lookup.metadata([topic])).topics[0]!
        if (described.partitions.length === 0) throw new BrokerError(described.errorCode, `topic ${topic}`)
        const sorted = described.partitions.sort((a, b) => a.partitionIndex - b.partitionIndex)
        const wanted = sorted.map(({ partitionIndex }) => ({ topic, partition: partitionIndex }))
        const [starts, ends] = await Promise.all([
          lookup.offsetsAt(wanted, earliestTimestamp),
          lookup.offsetsAt(wanted, latestTimestamp),
        ])
        const partitions = sorted.map((each, index) => ({
          partition: each.partitionIndex,
          leader: each.leaderId,
          leader_epoch: each.leaderEpoch,
          replicas: each.replicaNodes,
          isr: each.isrNodes,
          earliest_offset: starts[index] ?? null,
          latest_offset: ends[index] ?? null,
        }))
        return jsonAnswer({
          topic,
          topic_id: described.topicId,
          internal: described.isInternal,
          partitions,
        })
      },
    }),
    route({
      name: "deleteTopic",
      method: "DELETE",
      path: "/topics/{topic}",
      query: noParameters,
      tag: "Administrate",
      summary: "Delete a topic",
      description: "Deletes all its records.",
      params,
      answers: { 204: { description: "The topic is deleted." } },
      problems: {
        403: "the topic is internal",
        404: "the topic does not exist",
        503: "no broker, or no controller, can be reached",
      },
      async handle({ params: { topic } }) {
        if ((await lookup.metadata([topic])).topics[0]?.isInternal === true) {
          await audit?.("request refused", [{ api: "HTTP", topic, reason: "an internal topic cannot be deleted" }])
          throw internalTopic(topic)
        }
        const { responses } = await lookup.ask(deleteTopics, {
          topics: [{ name: topic, topicId: noTopicId }],
          topicNames: [topic],
          timeoutMs: adminTimeoutMs,
        })
        lookup.cluster.forget(topic)
        const { errorCode, errorMessage } = responses[0]!
        if (errorCode === Errors.UNKNOWN_TOPIC_OR_PARTITION) throw unknownTopic(topic)
        if (errorCode !== Errors.NONE) throw new BrokerError(errorCode, `topic ${topic}`, errorMessage)
        return new Response(null, { status: 204 })
      },
    }),
  ]
}

function clusterGroupRoutes(services: Services): Route[] {
  const { admin } = services
  const groupParams = v.strictObject({ group: groupNameSchema })
  return [
    route({
      name: "listGroups",
      method: "GET",
      path: "/groups",
      tag: "Administrate",
      summary: "List groups",
      answers: {
        200: {
          description: "All groups of the cluster, sorted by name.",
          schema: v.strictObject({ groups: v.array(groupSchema) }),
        },
      },
      problems: { 503: "a broker cannot be reached, so the list would be incomplete" },
      async handle() {
        return jsonAnswer({ groups: await listAllGroups(admin) })
      },
    }),
    route({
      name: "describeGroup",
      method: "GET",
      path: "/groups/{group}",
      tag: "Administrate",
      summary: "Describe a group",
      params: groupParams,
      answers: {
        200: {
          description: "The state of the group and its members.",
          schema: v.strictObject({
            group: v.string(),
            type: v.string(),
            state: v.string(),
            assignor: v.string(),
            members: v.array(
              v.strictObject({
                member_id: v.string(),
                instance_id: v.nullable(v.string()),
                client_id: v.string(),
                host: v.string(),
              }),
            ),
          }),
        },
      },
      problems: { 404: "the group does not exist", 503: "its coordinator cannot be reached" },
      async handle({ params: { group } }) {
        return jsonAnswer(await describeGroup(admin, group))
      },
    }),
    route({
      name: "readGroupLag",
      method: "GET",
      path: "/groups/{group}/lag",
      tag: "Administrate",
      summary: "Show the lag of a group",
      params: groupParams,
      answers: {
        200: {
          description:
            "One entry for each partition of the topics that the group reads or has offsets for. `lag` counts from the committed offset, or from the first record if there is none or it is deleted. `total_lag` is the sum.",
          schema: v.strictObject({ group: v.string(), total_lag: integer, partitions: lagSchema }),
        },
      },
      problems: { 404: "the group does not exist", 503: "its coordinator cannot be reached" },
      async handle({ params: { group } }) {
        const partitions = await groupLag(services, group)
        return jsonAnswer({ group, total_lag: partitions.reduce((sum, { lag }) => sum + lag, 0), partitions })
      },
    }),
    route({
      name: "deleteGroup",
      method: "DELETE",
      path: "/groups/{group}",
      query: noParameters,
      tag: "Administrate",
      summary: "Delete a group",
      description: "Deletes its offsets too, and the retry topics of a queue. The group must not have members.",
      params: groupParams,
      answers: { 204: { description: "The group is deleted." } },
      problems: {
        404: "the group does not exist",
        409: "the group has members",
        503: "its coordinator cannot be reached",
      },
      async handle({ params: { group } }) {
        await deleteGroup(admin, group)
        return new Response(null, { status: 204 })
      },
    }),
  ]
}
