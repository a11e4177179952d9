/** Finds the partition of a request, if this broker may answer it. */
import { type ErrorCode, Errors } from "../../core/protocol/errors.js"
import type { Partition } from "../replication/partition.js"
import type { Services } from "./services.js"

type Located = { partition: Partition } | { error: ErrorCode }

/** For a request that a follower answers too. */
export function locateReplica(services: Services, name: string, index: number, currentLeaderEpoch: number): Located {
  const topic = services.image().topics.get(name)
  if (topic === undefined) return { error: Errors.UNKNOWN_TOPIC_OR_PARTITION }
  const partition = services.replicas.partition(name, index)
  if (partition === undefined) return { error: services.replicas.absenceOf(topic, index).errorCode }
  const refused = partition.checkReplica(currentLeaderEpoch)
  return refused === Errors.NONE ? { partition } : { error: refused }
}

/** For a request that only the leader answers. */
export function locateLeader(services: Services, name: string, index: number, currentLeaderEpoch: number): Located {
  const found = locateReplica(services, name, index, currentLeaderEpoch)
  const refused = "error" in found ? found.error : found.partition.checkLeader(currentLeaderEpoch)
  return refused === Errors.NONE ? found : { error: refused }
}
