/** Reads a sample from Ottla's brokers, with one DescribeLoad for each. */
import type { Cluster } from "../../../client/cluster/cluster.js"
import type { ResponseOf } from "../../../core/protocol/message.js"
import { describeLoad } from "../../../core/protocol/messages/describe-load.js"
import { askBroker } from "./ask.js"
import type { BrokerList } from "./brokers.js"
import type { BrokerReport, Counter, SourceReport } from "./sample.js"

/** The same broker lists the topics in each sample. Another one could be behind, which would look like a change. */
export async function readOttla(cluster: Cluster, { ids }: BrokerList): Promise<SourceReport> {
  const answers = await Promise.all(
    ids.map((id, index) => askBroker(cluster, id, describeLoad, { includeAllTopics: index === 0 })),
  )
  const topics = answers[0]?.allTopics ?? undefined
  return {
    brokers: new Map(answers.map((answer, index) => [ids[index]!, answer && reportOf(answer)])),
    topics: topics && new Map(topics.map((topic) => [topic.name, topic])),
    controllerId: answers[0]?.broker?.controllerId ?? -1,
  }
}

function reportOf({ incarnationId, nowMs, topics, broker, ...answer }: ResponseOf<typeof describeLoad>): BrokerReport {
  const counters = new Map<string, Counter>()
  for (const each of topics)
    counters.set(each.topicId, {
      topic: each.name,
      isLed: each.ledPartitions.length > 0,
      sinceMs: each.sinceMs,
      totals: [each.recordsIn, each.bytesIn, each.bytesOut, each.writes, each.writeMs],
    })
  return {
    sample: {
      incarnationId,
      atMs: nowMs,
      counters,
      produce: broker === null ? undefined : { counts: broker.produceCounts, sumMs: broker.produceMs },
      roundTripMs: 0,
      connections: broker?.connections ?? Number.NaN,
      software: broker?.software ?? null,
    },
    ends: new Map(topics.map(({ name, ledPartitions }) => [name, ledPartitions])),
    groups: answer.groups,
    hasAllGroups: answer.hasAllGroups,
    jobs: answer.jobs,
  }
}
