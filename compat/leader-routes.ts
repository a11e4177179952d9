/**
 * Finds the leaders of partitions for a client that is connected to one broker of a cluster.
 *
 * Keeps the connections to the other brokers. Requests go to the first broker until it responds that it does not lead
 * the partition. So nothing changes for a cluster with one broker.
 */
import { Errors } from "../src/protocol/errors.js"
import { type Address, ConnectionLost, type WireClient } from "./client.js"

/** An error code that a broker returned. */
export class BrokerError extends Error {
  override name = "BrokerError"

  constructor(
    what: string,
    readonly code: number,
  ) {
    super(`${what}: error ${code}`)
  }
}

const ledElsewhere: ReadonlySet<number> = new Set([
  Errors.LEADER_NOT_AVAILABLE,
  Errors.NOT_LEADER_OR_FOLLOWER,
  Errors.FENCED_LEADER_EPOCH,
  Errors.UNKNOWN_LEADER_EPOCH,
])
const lookAgainMs = 20
const attemptsMax = 500

export class LeaderRoutes {
  readonly #clients = new Map<string, WireClient>()
  readonly #leaders = new Map<string, WireClient>()

  constructor(
    private readonly home: WireClient,
    private readonly connect: (address: Address) => Promise<WireClient>,
  ) {}

  /** Sends a request to the current leader of the partition, and repeats it if the leader changes. */
  async atLeader<T>(topic: string, partition: number, ask: (client: WireClient) => Promise<T>): Promise<T> {
    const name = `${topic}-${partition}`
    for (let attempt = 1; ; attempt++) {
      const client = this.#leaders.get(name) ?? this.home
      try {
        return await ask(client)
      } catch (error) {
        const isElsewhere = error instanceof BrokerError && ledElsewhere.has(error.code)
        const isGone = error instanceof ConnectionLost && client !== this.home
        if ((!isElsewhere && !isGone) || attempt === attemptsMax) throw error
      }
      this.#leaders.delete(name)
      await new Promise((resolve) => setTimeout(resolve, attempt === 1 ? 0 : lookAgainMs))
      const leader = await this.#find(topic, partition)
      if (leader !== undefined) this.#leaders.set(name, leader)
    }
  }

  async #find(topic: string, partition: number): Promise<WireClient | undefined> {
    const { partitions } = await this.home.describe(topic)
    const broker = partitions.find(({ partitionIndex }) => partitionIndex === partition)?.leader
    if (broker === undefined) return undefined
    const key = `${broker.host}:${broker.port}`
    const known = this.#clients.get(key)
    if (known !== undefined && !known.isLost) return known
    const fresh = await this.connect(broker).catch(() => undefined)
    if (fresh !== undefined) this.#clients.set(key, fresh)
    return fresh
  }

  close(): void {
    for (const client of this.#clients.values()) client.close()
  }
}
