/** Reads the leaders and in-sync replicas of all partitions, and finds the nodes that have lost a role. */
import { brokerIdStride } from "../../src/core/config/node-brokers.js"
import { metadata } from "../../src/core/protocol/messages/metadata.js"
import type { ClusterView, PartitionView } from "../cluster/view.js"

export interface Placement {
  readonly controller: number
  readonly partitions: ReadonlyMap<string, Pick<PartitionView, "leader" | "replicas" | "isr">>
}

const askMs = 3_000
const allTopics = {
  topics: null,
  allowAutoTopicCreation: false,
  includeClusterAuthorizedOperations: false,
  includeTopicAuthorizedOperations: false,
}

export const nodeOf = (brokerId: number): number => brokerId % brokerIdStride

export async function readPlacement(view: ClusterView): Promise<Placement> {
  const { topics } = await view.ask((client) => client.request(metadata, 12, allTopics, askMs))
  const partitions = topics.flatMap(({ name, partitions }) =>
    partitions.map(
      ({ partitionIndex, leaderId: leader, replicaNodes: replicas, isrNodes: isr }) =>
        [`${name}-${partitionIndex}`, { leader, replicas, isr }] as const,
    ),
  )
  return { controller: await view.controller(), partitions: new Map(partitions) }
}

export const isInSync = ({ partitions }: Placement): boolean =>
  [...partitions.values()].every(({ leader, replicas, isr }) => leader >= 0 && isr.length === replicas.length)

export const isPreferred = ({ partitions }: Placement): boolean =>
  [...partitions.values()].every(({ leader, replicas }) => leader === replicas[0])

/**
 * The nodes that have left an in-sync set, or lost a leadership or the controller's role. A leadership that returns to
 * the preferred replica is not lost.
 */
export function removedNodes(before: Placement, after: Placement): Set<number> {
  const removed = new Set(before.controller === after.controller ? [] : [before.controller])
  for (const [name, was] of before.partitions) {
    const { leader, replicas, isr } = after.partitions.get(name) ?? was
    for (const id of was.isr) if (!isr.includes(id)) removed.add(nodeOf(id))
    if (was.leader >= 0 && leader !== was.leader && leader !== replicas[0]) removed.add(nodeOf(was.leader))
  }
  return removed
}
