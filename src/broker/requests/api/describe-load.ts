/**
 * DescribeLoad: returns the counters and offsets of this broker. An API of Ottla.
 *
 * Behaviour: what the sender may not describe is omitted, without a line in the audit log. ClusterAction shows all,
 *            because the console of a node has only this permission.
 */
import type { ResponseInputOf } from "../../../core/protocol/message.js"
import { describeLoad } from "../../../core/protocol/messages/describe-load.js"
import { produce } from "../../../core/protocol/messages/produce.js"
import type { Partition } from "../../replication/partition.js"
import { accessOf } from "../access/access.js"
import { isInternalTopic } from "../internal-topics.js"
import { handler, type Services } from "../services.js"

type Answer = ResponseInputOf<typeof describeLoad>
type Sees = (type: "topic" | "group", name: string) => boolean

/** Clients choose the names of their software, so the response has only the most frequent ones, and their start. */
const softwareNamesMax = 50
const softwareLengthMax = 100
/** For reading the records that no member has fetched. The others count as ready until a later request. */
const examinationMs = { all: 100, partition: 5 } as const

export const describeLoadHandler = handler(describeLoad, async (services, { includeAllTopics }, context) => {
  const access = accessOf(services, context)
  const seesAll = access.allowsCluster("clusterAction")
  const sees: Sees = (type, name) => seesAll || access.allows("describe", type, name)
  const groups = await services.groups.listOffsets()
  const jobs = await jobsOf(services, sees)
  return {
    incarnationId: services.facts.incarnationId,
    nowMs: services.env.clock.monotonicMs(),
    allTopics: includeAllTopics ? allTopics(services, sees) : null,
    topics: hostedTopics(services, sees),
    groups: (typeof groups === "number" ? [] : groups)
      .filter(({ groupId, offsets }) => offsets.size > 0 && sees("group", groupId))
      .map(({ groupId, offsets }) => ({
        groupId,
        topics: [...offsets]
          .filter(([name]) => sees("topic", name))
          .map(([name, partitions]) => ({
            name,
            partitions: [...partitions].map(([index, { offset }]) => ({ index, committedOffset: offset })),
          })),
      })),
    hasAllGroups: typeof groups !== "number",
    broker: seesAll || access.allowsCluster("describe") ? brokerPart(services) : null,
    jobs,
  }
})

/** It loads no state, so that samples cost nothing for a group that nobody uses. */
async function jobsOf({ env, shares }: Services, sees: Sees): Promise<NonNullable<Answer["jobs"]>> {
  const endMs = env.clock.monotonicMs() + examinationMs.all
  const sums = new Map<string, NonNullable<Answer["jobs"]>[number]>()
  for (const shared of shares.inUse()) {
    const [{ groupId }, { topic }] = [shared.key, shared.partition]
    if (!sees("group", groupId) || !sees("topic", topic)) continue
    await env.longWork.step()
    const loaded = await shared.loaded()
    if ("errorCode" in loaded) continue
    const own = await loaded.census.sizes(Math.min(endMs, env.clock.monotonicMs() + examinationMs.partition))
    const key = `${topic} ${groupId}`
    const { ready = 0, delayed = 0, retrying = 0, running = 0 } = sums.get(key) ?? {}
    sums.set(key, {
      groupId,
      topic,
      ready: ready + own.ready,
      delayed: delayed + own.delayed,
      retrying: retrying + own.retrying,
      running: running + own.running,
    })
  }
  return [...sums.values()]
}

const allTopics = (services: Services, sees: Sees): Answer["allTopics"] =>
  [...services.image().topics.values()]
    .filter(({ name }) => sees("topic", name))
    .map(({ name, topicId }) => ({ name, topicId, isInternal: isInternalTopic(name) }))

function hostedTopics({ replicas }: Services, sees: Sees): Answer["topics"] {
  const byTopic = new Map<string, Partition[]>()
  for (const partition of replicas.partitions())
    if (byTopic.get(partition.topic)?.push(partition) === undefined) byTopic.set(partition.topic, [partition])
  return [...byTopic]
    .filter(([name]) => sees("topic", name))
    .map(([name, partitions]) => ({
      name,
      topicId: partitions[0]!.topicId,
      ...partitions[0]!.traffic,
      ledPartitions: partitions
        .filter(({ servesAsLeader }) => servesAsLeader)
        .map((each) => ({
          index: each.partition,
          startOffset: each.logStartOffset,
          highWatermark: each.highWatermark,
        })),
    }))
}

function brokerPart({ facts }: Services): Answer["broker"] {
  const { counts, sumMs } = facts.counts.of(produce).latency.counts()
  const software = new Map<string, number>()
  let connections = 0
  for (const { state } of facts.connections()) {
    connections++
    const name = typeof state.software === "string" ? state.software.slice(0, softwareLengthMax) : ""
    software.set(name, (software.get(name) ?? 0) + 1)
  }
  return {
    controllerId: facts.controllerId(),
    produceCounts: counts,
    produceMs: sumMs,
    connections,
    software: [...software]
      .sort(([, a], [, b]) => b - a)
      .slice(0, softwareNamesMax)
      .map(([name, count]) => ({ name, connections: count })),
  }
}
