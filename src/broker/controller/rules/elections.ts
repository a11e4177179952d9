/**
 * Decides on elections that start by request or periodically, not because a broker failed.
 *
 * Checks whether an election is needed, and limits the number of periodic elections that are decided at once.
 * `partition-change.ts` chooses the leader. Source: Kafka's ReplicationControlManager.electLeaders,
 * maybeBalancePartitionLeaders, maybeElectUncleanLeaders; KIP-183, KIP-460.
 */
import type { BrokerId } from "../../../core/base/ids.js"
import type { MetadataImage } from "../../metadata/image.js"
import type { MetadataRecord } from "../../metadata/records.js"
import { Errors, type ErrorCode } from "../../../core/protocol/errors.js"
import type { ControllerView } from "./controller-view.js"
import { noLeader } from "./partition-change.js"
import type { Place } from "./partition-index.js"

export interface ElectionResult {
  readonly errorCode: ErrorCode
  readonly errorMessage: string | null
}

/**
 * Largest number of elections in one pass over partitions without their preferred leader, or without a leader. The next
 * pass follows immediately.
 */
export const electionsPerPassMax = 1000

const done: ElectionResult = { errorCode: Errors.NONE, errorMessage: null }
const refusal = (errorCode: ErrorCode, errorMessage: string): ElectionResult => ({ errorCode, errorMessage })

export interface WantedElections {
  readonly topic: string
  readonly partitions: readonly number[]
}

export const everyPartition = ({ image }: ControllerView): WantedElections[] =>
  [...image.topics.values()].map(({ name, partitions }) => ({ topic: name, partitions: [...partitions.keys()] }))

/** The brokers that should lead these partitions. */
export const preferredLeaders = (image: MetadataImage, wanted: readonly WantedElections[]): Set<BrokerId> =>
  new Set(
    wanted.flatMap(({ topic, partitions }) =>
      partitions.flatMap((partition) => image.topics.get(topic)?.partitions[partition]?.replicas[0] ?? []),
    ),
  )

export interface ElectionOptions {
  readonly unclean: boolean
  /** The only broker that may be elected. */
  readonly candidate?: BrokerId | undefined
}

/** Results in the order of the request. */
export function electLeaders(
  view: ControllerView,
  wanted: readonly WantedElections[],
  options: ElectionOptions,
): { records: MetadataRecord[]; results: ElectionResult[][] } {
  const records = new Map<string, MetadataRecord>()
  const results = wanted.map(({ topic, partitions }) =>
    partitions.map((partition) => electOne(view, topic, partition, options, records)),
  )
  return { records: [...records.values()], results }
}

function electOne(
  view: ControllerView,
  name: string,
  partitionId: number,
  { unclean, candidate }: ElectionOptions,
  records: Map<string, MetadataRecord>,
): ElectionResult {
  const topic = view.image.topics.get(name)
  if (topic === undefined) return refusal(Errors.UNKNOWN_TOPIC_OR_PARTITION, `No such topic as ${name}`)
  const partition = topic.partitions[partitionId]
  if (partition === undefined)
    return refusal(Errors.UNKNOWN_TOPIC_OR_PARTITION, `No such partition as ${name}-${partitionId}`)
  const isLed = unclean ? partition.leader !== noLeader : partition.leader === partition.replicas[0]
  if (isLed || records.has(`${name}:${partitionId}`))
    return refusal(Errors.ELECTION_NOT_NEEDED, "Leader election not needed for topic partition.")
  const record = view.change(
    { topic: name, topicId: topic.topicId, partition: partitionId },
    { election: unclean ? "unclean" : "preferred" },
    candidate === undefined ? undefined : (id) => id === candidate && view.isActive(id),
  )
  if (record === undefined)
    return unclean
      ? refusal(Errors.ELIGIBLE_LEADERS_NOT_AVAILABLE, "Eligible topic partition leaders are not available.")
      : refusal(Errors.PREFERRED_LEADER_NOT_AVAILABLE, "The preferred leader was not available.")
  records.set(`${name}:${partitionId}`, record)
  return done
}

/** `isMore`: the pass stopped at its limit. */
export interface ElectionPass {
  readonly records: MetadataRecord[]
  readonly isMore: boolean
}

/**
 * Returns partitions to their preferred leaders (`auto.leader.rebalance.enable`). A demoted broker gets none.
 */
export function balanceLeaders(view: ControllerView, places: Iterable<Place> = view.index.notPreferred): ElectionPass {
  const records: MetadataRecord[] = []
  for (const place of places) {
    if (records.length >= electionsPerPassMax) return { records, isMore: true }
    const [preferred] = view.partition(place).replicas
    if (!view.isActive(preferred!) || view.isDemoted(preferred!)) continue
    const record = view.change(place, { election: "preferred" })
    if (record !== undefined) records.push(record)
  }
  return { records, isMore: false }
}

/**
 * Elects any active replica for partitions without a leader, if the topic allows it: it may have been allowed since the
 * last leader failed.
 */
export function electUncleanLeaders(view: ControllerView): ElectionPass {
  const records: MetadataRecord[] = []
  for (const place of view.index.leaderless) {
    if (records.length >= electionsPerPassMax) return { records, isMore: true }
    if (!view.electsUncleanly(place)) continue
    const record = view.change(place, { election: "unclean" })
    if (record !== undefined) records.push(record)
  }
  return { records, isMore: false }
}
