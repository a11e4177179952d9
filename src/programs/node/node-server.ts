/** Creates the server of a node, with the limits of its connections and requests. Nodes have their own memory. */
import { accessOf } from "../../broker/requests/access/access.js"
import { ConnectionLimits } from "../../broker/requests/quotas/connection-limits.js"
import { ConnectionQuotas } from "../../broker/requests/quotas/connection-quotas.js"
import { type Sender, SpareConnections } from "../../broker/requests/quotas/spare-connections.js"
import type { NodeServices } from "../../broker/requests/services.js"
import type { BudgetSizes } from "../../core/config/budget-sizes.js"
import type { ListenerEndpoint } from "../../core/config/listeners.js"
import type { ServerConfig } from "../../core/config/server-config.js"
import type { BufferPool } from "../../core/base/buffer-pool.js"
import { RequestMemory } from "../../core/net/request-memory.js"
import type { HandledRequest, InboundFrame, ServerConnection } from "../../core/net/server-connection.js"
import { Server, type ServerHooks, type ServerLimits } from "../../core/net/server.js"
import { Budget } from "../../core/observe/budget.js"
import { apiVersions } from "../../core/protocol/messages/api-versions.js"
import { anonymous } from "../../core/security/identity.js"

const serverLimits = (config: ServerConfig): ServerLimits => ({
  frameBytesMax: config.int("socket.request.max.bytes"),
  pipelinedRequestsMax: 128,
  // Enough for common producers (5 x 1 MiB).
  inFlightBytesMax: 16 * 1024 * 1024,
  queuedReplyBytesMax: 16 * 1024 * 1024,
  idleMs: config.long("connections.max.idle.ms"),
  frameMs: 30_000,
})

/** Those of Ottla and of Apache Kafka. */
const nodeClientId = /^(node-\d+$|broker-\d+-|raft-client-\d+$)/
const ownClients: ReadonlyMap<string, Sender> = new Map([
  ["ottla-cli", "command"],
  ["ottla-gateway", "http"],
  ["ottla-registry", "http"],
])

export class NodeServer {
  readonly server: Server
  readonly quotas: ConnectionQuotas
  readonly budgets: readonly Budget[]
  readonly #spare: SpareConnections
  readonly #memoryOfNodes: RequestMemory

  constructor(
    private readonly node: NodeServices,
    private readonly config: ServerConfig,
    sizes: BudgetSizes,
    pool: BufferPool,
    handle: (frame: InboundFrame, connection: ServerConnection) => HandledRequest,
  ) {
    const { env, authenticator } = node
    const memory = new RequestMemory(sizes.requestBytes, sizes.requestStartBytes)
    const requests = new Budget(env, {
      name: "request-memory",
      kind: "request-memory",
      what: "for requests",
      isBytes: true,
      remedy: "check the client and its network, which leave requests incomplete, or raise queued.max.request.bytes",
      nearShare: Infinity,
      used: () => memory.used,
      limit: () => memory.bytesMax,
    })
    const limits = new ConnectionLimits(config, node.configs, sizes.connections, () => this.server.openByListener)
    this.#memoryOfNodes = new RequestMemory(sizes.requestBytes, sizes.requestStartBytes)
    this.#spare = new SpareConnections(env, sizes.spareConnections)
    this.quotas = new ConnectionQuotas(node, config, limits, this.#spare, () => this.server.busiestClient())
    this.budgets = [this.quotas.budget, requests]
    const hooks: ServerHooks = {
      admit: (...connection) => this.quotas.admit(...connection),
      encrypt: authenticator.encrypt,
      opened: (connection, certificate) => {
        connection.identify = this.#identify
        authenticator.opened(connection, certificate)
      },
      evicted: ({ client }) => requests.refuse(client),
    }
    this.server = new Server(env, pool, memory, serverLimits(config), handle, hooks, node.internalErrors)
  }

  listen({ name, host, port }: ListenerEndpoint): Promise<{ host: string; port: number }> {
    const backlog = this.config.int("socket.listen.backlog.size")
    const isForControllers = this.config.listeners.controllerListenerNames.includes(name)
    return this.server.listen({ host, port, backlog }, name, isForControllers ? this.#memoryOfNodes : undefined)
  }

  readonly #identify = (connection: ServerConnection): void => {
    const sender = this.#senderOf(connection)
    if (sender !== "unknown") connection.identify = undefined
    if (sender === "node") connection.useMemory(this.#memoryOfNodes)
    this.#spare.identified(connection, sender)
  }

  #senderOf({ clientId = "", identity, listenerName }: ServerConnection): Sender {
    const own = ownClients.get(clientId)
    if (own === undefined && !nodeClientId.test(clientId)) return "client"
    const { protocol } = this.config.listeners.listeners.find(({ name }) => name === listenerName)!
    if (protocol.startsWith("SASL") && identity.principal === anonymous) return "unknown"
    if (own !== undefined) return own
    const access = accessOf(this.node, { identity, api: apiVersions, clientId })
    return identity.isNode === true || access.allowsCluster("clusterAction") ? "node" : "client"
  }
}
