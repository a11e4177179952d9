/**
 * Tells other nodes the identity of this controller while it does not belong to a cluster yet.
 *
 * Listens on the controller listeners, and answers only logins, ApiVersions and IntroduceNode. The sockets are closed
 * when the cluster is known, and the node then opens its normal listeners.
 */
import { Authorizer } from "../../../broker/requests/access/authorizer.js"
import { guarded } from "../../../broker/requests/access/guard.js"
import { controllerRules } from "../../../broker/requests/access/request-rules.js"
import type { ServerConfig } from "../../../core/config/server-config.js"
import type { Env } from "../../../core/env/env.js"
import { emptyImage } from "../../../broker/metadata/image.js"
import { BufferPool } from "../../../core/base/buffer-pool.js"
import { RequestMemory } from "../../../core/net/request-memory.js"
import { InternalErrors } from "../../../core/observe/internal-errors.js"
import { Server } from "../../../core/net/server.js"
import { introduceNode } from "../../../core/protocol/messages/introduce-node.js"
import type { Api } from "../../../core/protocol/message.js"
import { apiVersionsHandler } from "../../../broker/requests/api/api-versions.js"
import { ConfigView } from "../../../broker/requests/config-view.js"
import { ClientQuotas } from "../../../broker/requests/quotas/client-quotas.js"
import { requestDispatch } from "../../../broker/requests/request-dispatch.js"
import { type ApiHandler, nodeHandler, type NodeServices } from "../../../broker/requests/services.js"
import type { Introduction } from "./formation-decision.js"
import type { NodeSecurity } from "../security/node-security.js"
import { saslHandlers } from "../../../broker/requests/api/sasl.js"

const limits = {
  frameBytesMax: 64 * 1024,
  pipelinedRequestsMax: 4,
  inFlightBytesMax: 256 * 1024,
  queuedReplyBytesMax: 256 * 1024,
  connectionsMax: 1000,
  idleMs: 60_000,
  frameMs: 5000,
}
const requestBytesMax = 16 * 1024 * 1024

/** Listens on the controller listeners. Rejects with NetworkError. */
export async function serveIntroductions(
  env: Env,
  config: ServerConfig,
  { audit, authenticator, tokens }: NodeSecurity,
  introduction: () => Introduction,
): Promise<{ close(): Promise<void> }> {
  const internalErrors = new InternalErrors(env)
  const services: NodeServices = {
    env,
    authorizer: new Authorizer(config.security.policy, () => emptyImage),
    nodeId: config.nodeId,
    clusterId: "",
    limits: { fetchBytesMax: 0, describedPartitionsMax: 0, autoCreateTopicsEnable: false, deleteTopicEnable: false },
    configs: new ConfigView(config.nodeId, config.values, () => emptyImage),
    audit,
    internalErrors,
    authenticator,
    tokens,
    quotas: new ClientQuotas(env.clock, () => emptyImage, 0),
    image: () => emptyImage,
    kraftVersion: () => 0,
    conditions: () => [],
  }
  const handlers: ApiHandler<Api, NodeServices>[] = [
    apiVersionsHandler(() => handlers.map(({ api }) => api)),
    ...saslHandlers,
    nodeHandler(introduceNode, () => introduction()),
  ]
  const dispatch = requestDispatch(services, {
    handlers: guarded(handlers, controllerRules),
    listenerName: () => "",
  })
  const server = new Server(
    env,
    new BufferPool(0),
    new RequestMemory(requestBytesMax),
    limits,
    (frame, connection) => authenticator.handle(frame, connection) ?? dispatch.handle(frame, connection),
    authenticator,
    internalErrors,
  )
  try {
    for (const { name, host, port } of config.listeners.listeners)
      if (config.listeners.controllerListenerNames.includes(name)) await server.listen({ host, port }, name)
  } catch (error) {
    await server.close()
    throw error
  }
  return { close: () => server.close() }
}
