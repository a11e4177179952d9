/** Answers the calls that create, extend and delete topics. */
import * as v from "valibot"
import {
  answerMsMax,
  askAny,
  metadataOf,
  metadataRequest,
  quickAdmin,
  type TopicMetadata,
  withoutResult,
} from "../../../../client/admin/diagnosis/inquirer.js"
import { plural } from "../../../../core/base/format.js"
import { Errors } from "../../../../core/protocol/errors.js"
import { createTopics } from "../../../../core/protocol/messages/create-topics.js"
import { metadata } from "../../../../core/protocol/messages/metadata.js"
import type { Handlers, UserClients } from "../../handler.js"
import { previewed } from "../previewed.js"
import { accepted } from "../requests.js"
import type { TopicCalls } from "../../shared/topics.js"
import { untilBrokersShow } from "../brokers.js"
import { protocolText } from "./settings.js"

/** The limits of `ottla topic create`. */
const partitionsMax = 1_000_000
const replicasMax = 1000
const settingsMax = 200
/** The defaults are those of a topic with this name, which is only validated. */
const probeName = "ottla-console-defaults"

const whole = (min: number, max: number) => v.pipe(v.number(), v.integer(), v.minValue(min), v.maxValue(max))

async function untilTopic(clients: UserClients, name: string, shows: (topic: TopicMetadata) => boolean): Promise<void> {
  await untilBrokersShow(clients, metadata, metadataRequest([name]), ({ topics }) => topics.every(shows))
  clients.lookup.cluster.forget(name)
}

/** Also waits until the leader of the last partition has opened it. */
async function untilPartitions(clients: UserClients, topic: string, count: number): Promise<void> {
  // A user who may create a topic but not describe it never sees its partitions.
  await untilTopic(
    clients,
    topic,
    ({ errorCode, partitions }) => errorCode === Errors.TOPIC_AUTHORIZATION_FAILED || partitions.length >= count,
  )
  await quickAdmin(clients)
    .listOffsets([{ topic, partition: count - 1 }])
    .catch(withoutResult)
}

async function stateOf(clients: UserClients, name: string) {
  const { topicId, partitions } = accepted(await quickAdmin(clients).describeTopics([name]))[0]!
  return { topicId, partitions: partitions.length }
}

type Changes = Pick<
  TopicCalls,
  "topics.defaults" | "topics.create" | `topics.${"addPartitions" | "delete"}${"" | ".preview"}`
>

export const changeHandlers: Handlers<Changes> = {
  "topics.defaults": {
    // It changes nothing, but a read-only console must not send CreateTopics.
    kind: "change",
    input: v.strictObject({}),
    async run(clients) {
      const topics = [{ name: probeName, numPartitions: -1, replicationFactor: -1, assignments: [], configs: [] }]
      const [{ brokers }, answer] = await Promise.all([
        metadataOf(clients, []),
        askAny(clients, createTopics, { topics, timeoutMs: answerMsMax, validateOnly: true }).catch(withoutResult),
      ])
      const { numPartitions = -1, replicationFactor = -1, configs } = answer?.topics[0] ?? {}
      return {
        brokers: brokers.length,
        partitions: numPartitions > 0 ? numPartitions : null,
        replicas: replicationFactor > 0 ? replicationFactor : null,
        settings: (configs ?? []).map(({ name, value, isSensitive }) => [name, isSensitive ? null : value] as const),
      }
    },
  },
  "topics.create": {
    kind: "change",
    input: v.strictObject({
      name: protocolText,
      partitions: v.nullable(whole(1, partitionsMax)),
      replicas: v.nullable(whole(1, replicasMax)),
      settings: v.pipe(v.array(v.strictTuple([protocolText, protocolText])), v.maxLength(settingsMax)),
    }),
    async run(clients, { name, partitions, replicas, settings }) {
      const sizes = { partitions: partitions ?? undefined, replicationFactor: replicas ?? undefined }
      accepted(await clients.admin.createTopics([{ name, ...sizes, configs: Object.fromEntries(settings) }]))
      await untilPartitions(clients, name, partitions ?? 1)
      return null
    },
  },
  ...previewed("topics.addPartitions", {
    input: v.strictObject({ name: protocolText, partitions: whole(1, partitionsMax) }),
    async preview(clients, { name, partitions }) {
      const state = await stateOf(clients, name)
      const obstacle = `The topic has ${plural(state.partitions, "partition")}. Enter a higher number.`
      return { state, obstacle: partitions > state.partitions ? undefined : obstacle }
    },
    async apply(clients, { name, partitions }) {
      accepted(await clients.admin.createPartitions([{ name, count: partitions }]))
      await untilPartitions(clients, name, partitions)
      return null
    },
  }),
  ...previewed("topics.delete", {
    input: v.strictObject({ name: protocolText }),
    preview: async (clients, { name }) => ({ state: await stateOf(clients, name) }),
    async apply(clients, { name }, old) {
      accepted(await clients.admin.deleteTopics([name]))
      // A client may create the topic again at once.
      await untilTopic(clients, name, ({ errorCode, topicId }) => errorCode !== Errors.NONE || topicId !== old.topicId)
      return null
    },
  }),
}
