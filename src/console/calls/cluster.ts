/** Answers the calls for the overview, brokers and the quorum. */
import type { Handlers } from "../handler.js"
import type { ClusterCalls } from "../shared/cluster.js"

export const clusterHandlers: Handlers<ClusterCalls> = {}
