/** Converts descriptions of partitions to the types of kafkajs. */
import { byTopic } from "../../core/base/group-by.js"
import type { Admin } from "../admin/admin.js"
import type { PartitionMetadata } from "./partitioners.js"

type Described = Awaited<ReturnType<Admin["describeTopics"]>>[number]

export function partitionsIn(described: Described): PartitionMetadata[] {
  return ("partitions" in described ? (described.partitions ?? []) : []).map(
    ({ partition, leader, replicas, isr, offline }) => ({
      ...{ partitionErrorCode: 0, partitionId: partition, leader },
      ...{ replicas: [...replicas], isr: [...isr], offlineReplicas: [...offline] },
    }),
  )
}

export function partitionsByTopic(
  partitions: readonly { readonly topic: string; readonly partition: number }[],
): Record<string, number[]> {
  return Object.fromEntries([...byTopic(partitions)].map(([topic, all]) => [topic, all.map((each) => each.partition)]))
}
