/**
 * Decides which requests no quota applies to: those of nodes.
 *
 * A listener without authentication does not identify nodes. There the request shows it, and its sender must have the
 * right ClusterAction.
 */
import { accessOf } from "../access/access.js"
import type { NodeServices, RequestContext } from "../services.js"
import { strictMutationVersions } from "./request-meter.js"

interface ReplicaRequest {
  readonly replicaId?: number
  readonly replicaState?: { readonly replicaId: number }
}

export function isExempt(services: NodeServices, context: RequestContext, request: ReplicaRequest): boolean {
  const { api, identity, connection } = context
  if (identity.isNode === true) return true
  const isController = "controller" in services
  if (isController && !(api.name in strictMutationVersions)) return true
  // The first request of a connection does not show whether a node has sent it.
  if (api.name === "ApiVersions" && connection.state.hasVersions !== true) {
    connection.state.hasVersions = true
    return true
  }
  const isOfNode = isController ? isOwnCreation(context) : isBetweenBrokers(context, request)
  return isOfNode && accessOf(services, context).allowsCluster("clusterAction")
}

/** A broker creates a topic, for example an internal one. */
const isOwnCreation = ({ requestId, clientId }: RequestContext): boolean =>
  requestId === undefined && /^node-\d+$/.test(clientId ?? "")

const isBetweenBrokers = ({ api, version }: RequestContext, { replicaId, replicaState }: ReplicaRequest): boolean =>
  Math.max(replicaId ?? -1, replicaState?.replicaId ?? -1) >= 0 ||
  api.name === "WriteTxnMarkers" ||
  (api.name === "AddPartitionsToTxn" && version >= 4)
