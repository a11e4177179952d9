/** Finds the leader of a mirrored partition at the source, and checks that it has the same topic. */
import { zeroUuid } from "../../../core/base/ids.js"
import { Setback } from "./setback.js"
import type { Located, Step } from "./step.js"

export async function locate({ partition, topic, source, wait }: Step): Promise<Located> {
  const leader = await wait(source.leaderOf(partition.topic, partition.partition))
  const { clusterId, topicId, leaderEpoch } = leader
  if (clusterId !== null && clusterId !== topic.chain[0])
    throw new Setback("counted", `bootstrap.servers leads to the cluster ${clusterId}, not to ${topic.chain[0]}.`)
  // A broker of the source may not know the current topic yet, so the first answer is not final.
  if (topicId !== zeroUuid && topic.sourceTopicId !== zeroUuid && topicId !== topic.sourceTopicId)
    throw new Setback("counted", "The topic was deleted and created again at the source: it has another id.")
  return { ...leader, at: { topic: partition.topic, partition: partition.partition, currentLeaderEpoch: leaderEpoch } }
}
