/**
 * The source cluster of one mirror, for this broker: finds the leaders of partitions and keeps the connections to them.
 *
 * All errors are `Setback`. A source that is not reachable causes one back-off for all partitions.
 */
import { type LeaderEpoch, type Uuid, zeroUuid } from "../../../core/base/ids.js"
import { type MirrorSettings, mirrorNumber, mirrorText, sourceAddresses } from "../../../core/config/mirror-configs.js"
import type { Env } from "../../../core/env/env.js"
import { backoffMs } from "../../../core/env/waiting.js"
import type { ConnectPeer, PeerAddress } from "../../../core/net/peer.js"
import { Errors } from "../../../core/protocol/errors.js"
import type { ResponseOf } from "../../../core/protocol/message.js"
import { metadata } from "../../../core/protocol/messages/metadata.js"
import type { ConnectionSecurity } from "../../../core/security/connection-security.js"
import { SecuritySettingError } from "../../../core/security/settings.js"
import { ByteBudget } from "../../../core/base/byte-budget.js"
import { Rounds } from "./rounds.js"
import { Setback, sourceError } from "./setback.js"
import { SourceBroker } from "./source-broker.js"
import { openSourceSecurity, type SourceSecurity } from "./source-security.js"

const metadataPauseMs = 50
export const unreachablePauseMsMax = 2000
/** Another broker may answer, so a silent one gets less time than `request.timeout.ms`. */
const metadataTimeoutMsMax = 10_000

export interface SourceOptions {
  readonly env: Env
  readonly connect: (security: ConnectionSecurity | undefined) => ConnectPeer
  /** Gets the value of `mirror.topic.properties.exclude`. */
  readonly hasOwnRetention: (excluded: string) => boolean
  /** For all mirrors of this broker. */
  readonly budget: ByteBudget
  readonly onBroken: (error: unknown) => void
}

export interface SourceLeader {
  readonly clusterId: string | null
  /** Zero: the source has no topic ids. */
  readonly topicId: Uuid
  /** -1: the source does not report it. */
  readonly leaderEpoch: LeaderEpoch
  readonly broker: SourceBroker
}

type Metadata = ResponseOf<typeof metadata>
type Topic = Metadata["topics"][number]

interface Described {
  readonly clusterId: string | null
  readonly addresses: ReadonlyMap<number, PeerAddress>
  readonly topics: ReadonlyMap<string | null, Topic & { byIndex: ReadonlyMap<number, Topic["partitions"][number]> }>
}

export class Source {
  /** Whether the records that the source deletes are deleted here too. */
  readonly decidesRetention: boolean
  readonly #brokers = new Map<string, SourceBroker>()
  readonly #metadata: Rounds<string, Described>
  readonly #budgets: readonly ByteBudget[]
  #security: SourceSecurity | undefined
  #known: readonly PeerAddress[] = []
  #nextAddress: number
  #failures = 0
  #isClosed = false
  readonly #numbers = new Map<string, number>()

  constructor(
    readonly name: string,
    readonly settings: MirrorSettings,
    private readonly options: SourceOptions,
  ) {
    const { timers, random, clock } = options.env
    const rate = (): number => this.number("mirror.replication.throttled.rate")
    this.#budgets = [options.budget, new ByteBudget(() => clock.monotonicMs(), rate)]
    this.decidesRetention = !options.hasOwnRetention(mirrorText(settings, "mirror.topic.properties.exclude"))
    this.#nextAddress = random.int(1000)
    this.#metadata = new Rounds(
      timers,
      async (topics) => new Array<Described>(topics.length).fill(await this.#describe(topics)),
      () => backoffMs(this.#failures + 1, metadataPauseMs, unreachablePauseMsMax),
    )
  }

  number(setting: string): number {
    if (!this.#numbers.has(setting)) this.#numbers.set(setting, mirrorNumber(this.settings, setting))
    return this.#numbers.get(setting)!
  }

  async leaderOf(topic: string, index: number): Promise<SourceLeader> {
    const { clusterId, addresses, topics } = await this.#metadata.ask(topic)
    const found = topics.get(topic)
    const partition = found?.byIndex.get(index)
    if (found === undefined || partition === undefined)
      throw sourceError(found?.errorCode || Errors.UNKNOWN_TOPIC_OR_PARTITION)
    const address = addresses.get(partition.leaderId)
    if (address === undefined) throw new Setback("passing", "The partition has no leader at the source.")
    return { clusterId, topicId: found.topicId, leaderEpoch: partition.leaderEpoch, broker: this.#broker(address) }
  }

  async #describe(names: readonly string[]): Promise<Described> {
    const bootstrap = sourceAddresses(this.settings)
    const candidates = [...this.#known, ...bootstrap]
    const address = candidates[this.#nextAddress % candidates.length]!
    try {
      await this.#openSecurity()
      const request = {
        topics: [...new Set(names)].map((name) => ({ name, topicId: zeroUuid })),
        allowAutoTopicCreation: false,
        includeClusterAuthorizedOperations: false,
        includeTopicAuthorizedOperations: false,
      }
      const timeoutMs = Math.min(metadataTimeoutMsMax, this.number("request.timeout.ms"))
      const { clusterId, brokers, topics } = await this.#broker(address).ask(metadata, request, timeoutMs)
      this.#failures = 0
      this.#known = brokers
      this.#closeOthers([...brokers, ...bootstrap])
      const indexed = (topic: Topic) => new Map(topic.partitions.map((each) => [each.partitionIndex, each]))
      return {
        clusterId,
        addresses: new Map(brokers.map((broker) => [broker.nodeId, broker])),
        topics: new Map(topics.map((topic) => [topic.name, { ...topic, byIndex: indexed(topic) }])),
      }
    } catch (error) {
      this.#failures++
      if (error instanceof SecuritySettingError) throw new Setback("counted", `${error.message}.`)
      throw error
    } finally {
      // A broker that is cut off from its cluster keeps answering with old leaders.
      this.#nextAddress++
    }
  }

  async #openSecurity(): Promise<void> {
    if (this.#security !== undefined) return
    this.#security = await openSourceSecurity(this.options.env, this.name, this.settings)
    if (this.#isClosed) this.#security.close()
  }

  #broker(address: PeerAddress): SourceBroker {
    if (this.#isClosed) throw new Setback("passing", "The settings of the mirror have changed.")
    let broker = this.#brokers.get(keyOf(address))
    if (broker === undefined) {
      const { env, connect, onBroken } = this.options
      const peers = connect(this.#security?.security)
      broker = new SourceBroker({
        env,
        onBroken,
        budgets: this.#budgets,
        connect: () => peers(address),
        number: (name) => this.number(name),
      })
      this.#brokers.set(keyOf(address), broker)
    }
    return broker
  }

  #closeOthers(addresses: readonly PeerAddress[]): void {
    const wanted = new Set(addresses.map(keyOf))
    for (const [key, broker] of this.#brokers) {
      if (wanted.has(key)) continue
      broker.close()
      this.#brokers.delete(key)
    }
  }

  close(): void {
    this.#isClosed = true
    this.#closeOthers([])
    this.#security?.close()
  }
}

const keyOf = ({ host, port }: PeerAddress): string => `${host}:${port}`
