/**
 * Finds out why a poll has no records: the consumer has no partitions, is not at their end yet, or has read them.
 *
 * The ends are requested from the brokers, because those that the consumer knows can be older than a record that the
 * caller has just stored. Records behind an open transaction count as unread.
 * Invariant: without their response, nothing counts as read.
 */
import { within } from "../../../core/env/waiting.js"
import type { GroupSession } from "./group-session.js"
import { latestTimestamp } from "../../../client/cluster/lookup.js"
import type { Services } from "../services.js"

export const consumerStates = ["unassigned", "reading", "assigned_read", "all_read"] as const
export type ConsumerState = (typeof consumerStates)[number]

/** How long an empty poll waits for the ends of its partitions. */
const endsWaitMsMax = 1_000

/** Never rejects. */
export async function stateAfterEmptyPoll({ env, lookup }: Services, session: GroupSession): Promise<ConsumerState> {
  const { consumer, ledger } = session
  const { topics } = session.subscription
  const { assignment } = consumer
  if (assignment.length === 0) return "unassigned"
  // The records of another worker may come again.
  if (ledger.held.size > 0) return "reading"
  const positions = assignment.map(({ topic, partition }) => consumer.position(topic, partition))
  let state: ConsumerState = "reading"
  const compare = async (): Promise<void> => {
    const [ends, metadata] = await Promise.all([
      lookup.offsetsAt(assignment, latestTimestamp, "read_uncommitted"),
      lookup.metadata(topics),
    ])
    if (!ends.every((end, index) => end !== undefined && (positions[index] ?? -1n) >= end)) return
    const isKnown = metadata.topics.every(({ partitions }) => partitions.length > 0)
    const count = metadata.topics.reduce((sum, { partitions }) => sum + partitions.length, 0)
    state = isKnown && assignment.length === count ? "all_read" : "assigned_read"
  }
  await within(env.timers, endsWaitMsMax, compare())
  return state
}
