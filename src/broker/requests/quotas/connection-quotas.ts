/**
 * Decides whether a new connection is served at once, later or not at all. This happens before the TLS handshake.
 *
 * Listeners of controllers have only the limits of `connection-limits.ts`. Source: KIP-402, KIP-612.
 */
import type { ServerConfig } from "../../../core/config/server-config.js"
import type { Connection } from "../../../core/env/env.js"
import type { MetadataImage } from "../../metadata/image.js"
import type { Admission } from "../../../core/net/server.js"
import { Budget, type BudgetClient } from "../../../core/observe/budget.js"
import type { Samples } from "../../../core/observe/exposition.js"
import { hostAddress } from "../../../core/security/ip-address.js"
import type { NodeServices } from "../services.js"
import type { ConnectionLimits, ConnectionUse } from "./connection-limits.js"
import type { SpareConnections } from "./spare-connections.js"
import { TokenBucket } from "./token-bucket.js"

/** A connection that would wait longer for the quota of its address is closed. */
const addressWaitMsMax = 1000
/** The same for the rate of the broker. Clients give up after about this time. */
const brokerWaitMsMax = 10_000

type Limit =
  "budget" | "max.connections" | "max.connections.per.ip" | "max.connection.creation.rate" | "connection_creation_rate"

export class ConnectionQuotas {
  readonly budget: Budget
  readonly #rate: TokenBucket
  readonly #refused: Record<Limit, number> = {
    budget: 0,
    "max.connections": 0,
    "max.connections.per.ip": 0,
    "max.connection.creation.rate": 0,
    connection_creation_rate: 0,
  }
  #configs: MetadataImage["configs"] | undefined
  #perAddressMax = 0
  #overridesText = ""
  readonly #overrides = new Map<string, number>()

  constructor(
    private readonly node: NodeServices,
    private readonly config: ServerConfig,
    private readonly limits: ConnectionLimits,
    private readonly spare: SpareConnections,
    largestUser: () => BudgetClient | undefined,
  ) {
    this.budget = new Budget(node.env, {
      name: "connections",
      kind: "connections",
      what: "connections",
      remedy:
        "stop the client that leaks connections, or raise max.connections if it is set, or else the limits of open files and memory",
      used: () => limits.ofNode().open,
      limit: () => limits.ofNode().max,
      largestUser,
    })
    this.#rate = new TokenBucket(node.env.clock, 0, 1000)
  }

  /** `open`: the number of other connections from this address. */
  admit(connection: Connection, listenerName: string, open: number): Admission {
    const { env, quotas } = this.node
    if (this.node.image().configs !== this.#configs) this.#readSettings()
    const ip = hostAddress(connection.remoteAddress) ?? connection.remoteAddress
    const use = this.limits.ofListener(listenerName)
    const isFull = use.open >= use.max
    if (this.config.listeners.controllerListenerNames.includes(listenerName))
      return !isFull || this.#aboveLimit(connection, use)
    if (open >= (this.#overrides.get(ip) ?? this.#perAddressMax)) return this.#refuse("max.connections.per.ip", ip)
    const account = quotas.account("connection_creation_rate", { ip })
    const addressWaitMs = account?.bucket.waitMs(1) ?? 0
    if (addressWaitMs > 0) quotas.noteThrottle(account!, { ip }, addressWaitMs)
    if (addressWaitMs > addressWaitMsMax) return this.#refuse("connection_creation_rate", ip)
    if (isFull) return this.#aboveLimit(connection, use)
    // Clients must not use up the rate that brokers need.
    const rate = this.limits.isForBrokers(listenerName) ? undefined : this.#rate
    if (rate !== undefined && rate.waitMs(1) > brokerWaitMsMax) return this.#refuse("max.connection.creation.rate", ip)
    const waitMs = Math.max(account?.bucket.take(1) ?? 0, rate?.take(1) ?? 0)
    return waitMs === 0 || new Promise((resolve) => env.timers.after(waitMs, () => resolve(true)))
  }

  #aboveLimit(connection: Connection, { isSetting }: ConnectionUse): Admission {
    return this.spare.enter(connection, (client) => {
      this.#refused[isSetting ? "max.connections" : "budget"]++
      this.budget.refuse(client)
    })
  }

  #refuse(limit: Limit, address: string): false {
    const count = ++this.#refused[limit]
    // Logs the 1st, 2nd, 4th, 8th and so on.
    if (Number.isInteger(Math.log2(count)))
      this.node.env.log.log("warn", "a connection was refused because of a limit", { limit, address, count })
    return false
  }

  #readSettings(): void {
    const { configs, env } = this.node
    this.#configs = this.node.image().configs
    // Kafka delays a connection by at most a second, also with a rate of 0.
    this.#rate.perSecond = Math.max(1, configs.brokerNumber("max.connection.creation.rate"))
    this.#perAddressMax = configs.brokerNumber("max.connections.per.ip")
    const text = configs.brokerText("max.connections.per.ip.overrides") ?? ""
    if (text === this.#overridesText) return
    this.#overridesText = text
    this.#overrides.clear()
    for (const entry of text.split(",").filter((each) => each.trim() !== "")) {
      const [, host = "", count] = /^(.*):\s*(\d+)$/.exec(entry.trim()) ?? []
      const address = hostAddress(host.trim())
      if (address !== undefined) this.#overrides.set(address, Number(count))
      else
        env.log.log("warn", "an entry of max.connections.per.ip.overrides is ignored: it must be IP-ADDRESS:NUMBER", {
          entry,
        })
    }
  }

  collect(samples: Samples): void {
    for (const [limit, count] of Object.entries(this.#refused))
      samples.add("ottla_connections_refused_total", count, { limit })
  }
}
