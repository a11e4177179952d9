/** The admin request for the counts of a share group's deliveries. */
import { describeDeliveries as describeApi } from "../../core/protocol/messages/describe-deliveries.js"
import { type CallOptions, outcome, results, type Routing } from "../cluster/routing.js"
import type { TopicDeliveries } from "./topic-deliveries.js"

/** They are absent while they are 0. */
const uniqueCounts: ReadonlySet<string> = new Set(["replaced", "cancelled", "cancellations"])

/** The sums over the running brokers, by the name of the topic. Errors: ClientError if one of them fails. */
export async function describeDeliveries(
  routing: Routing,
  groupId: string,
  options: CallOptions = {},
): Promise<TopicDeliveries[]> {
  const call = routing.begin(options)
  const brokers = (await routing.runningBrokers(call)).map((broker) => ({ broker }))
  const outcomes = await routing.byBroker(brokers, call, async (nodeId) => {
    const { errorCode, topics } = await routing.node(nodeId, describeApi, { groupId }, call)
    return [outcome(errorCode, `the deliveries of group ${groupId}`, { topics })]
  })
  const sums = new Map<string, Record<string, number>>()
  for (const result of results(brokers, outcomes)) {
    if (result.error !== undefined) throw result.error
    for (const { topic, ...counts } of result.topics) {
      const sum = sums.get(topic) ?? {}
      for (const [name, count] of Object.entries(counts))
        if (count > 0 || !uniqueCounts.has(name)) sum[name] = (sum[name] ?? 0) + count
      sums.set(topic, sum)
    }
  }
  return [...sums.keys()].sort().map((topic) => ({ topic, ...sums.get(topic) }) as TopicDeliveries)
}
