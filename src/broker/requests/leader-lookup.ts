/** Finds the partition of a request that only its leader may answer. */
import { type ErrorCode, Errors } from "../../core/protocol/errors.js"
import type { Partition } from "../replication/partition.js"
import type { Services } from "./services.js"

export function locateLeader(
  services: Services,
  name: string,
  index: number,
  currentLeaderEpoch: number,
): { partition: Partition } | { error: ErrorCode } {
  const topic = services.image().topics.get(name)
  if (topic === undefined) return { error: Errors.UNKNOWN_TOPIC_OR_PARTITION }
  const partition = services.replicas.partition(name, index)
  if (partition === undefined) return { error: services.replicas.absenceOf(topic, index).errorCode }
  const refused = partition.checkLeader(currentLeaderEpoch)
  return refused === Errors.NONE ? { partition } : { error: refused }
}
