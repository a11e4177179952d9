/** Asks leaders whether their logs still have records that a program has read or written (KIP-320). */
import { byTopic } from "../../core/base/group-by.js"
import { Errors } from "../../core/protocol/errors.js"
import { offsetForLeaderEpoch } from "../../core/protocol/messages/offset-for-leader-epoch.js"
import { nameOf, outcome, type Routing, type TopicPartition } from "../cluster/routing.js"

export interface KnownRecords extends TopicPartition {
  /** The offset after the records. */
  readonly offset: number
  /** None of the records has a higher one. */
  readonly leaderEpoch: number
}

/** For each partition, the first of its known records that was removed. Undefined: none. Errors: ClientError. */
export async function truncationOffsets(
  routing: Routing,
  known: readonly KnownRecords[],
): Promise<(number | undefined)[]> {
  if (known.length === 0) return []
  const ends = await routing.byLeader(known, routing.begin(), async (nodeId, items, call) => {
    const topics = [...byTopic(items)].map(([topic, partitions]) => ({ topic, partitions }))
    const answer = await routing.node(nodeId, offsetForLeaderEpoch, { replicaId: -1, topics }, call)
    const found = new Map(
      answer.topics.flatMap(({ topic, partitions }) => partitions.map((each) => [nameOf({ topic, ...each }), each])),
    )
    return items.map((item) => {
      const { errorCode = Errors.UNKNOWN_TOPIC_OR_PARTITION, endOffset = -1 } = found.get(nameOf(item)) ?? {}
      return outcome(errorCode, `partition ${nameOf(item)}`, endOffset)
    })
  })
  return ends.map((end, index) => {
    if (end.error !== undefined) throw end.error
    return end.value >= 0 && end.value < known[index]!.offset ? end.value : undefined
  })
}
