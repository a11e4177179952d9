/** The admin request for the counts of a share group's deliveries. */
import { describeDeliveries as describeApi } from "../../protocol/messages/describe-deliveries.js"
import { type CallOptions, outcome, results, type Routing } from "./routing.js"

/** Numbers of records. Each broker counts from its start. */
export interface TopicDeliveries {
  readonly topic: string
  /** In flight now: members have them. */
  readonly locked: number
  /** Waiting now for the time in their header `ottla-not-before`. */
  readonly delayed: number
  readonly delivered: number
  /** Deliveries after the first one of a record. */
  readonly redelivered: number
  readonly accepted: number
  readonly released: number
  /** Set aside by a member. */
  readonly rejected: number
  /** Their lock has ended without an acknowledgement. */
  readonly expired: number
  /** Set aside by the broker at the delivery limit. */
  readonly exhausted: number
}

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
      for (const [name, count] of Object.entries(counts)) sum[name] = (sum[name] ?? 0) + count
      sums.set(topic, sum)
    }
  }
  return [...sums.keys()].sort().map((topic) => ({ topic, ...sums.get(topic) }) as TopicDeliveries)
}
