/**
 * Creates the topics of the coordinators, such as `__consumer_offsets`, when they are first needed.
 *
 * There is one creation of each at a time, and all requests wait for it. Kafka's AutoTopicCreationManager responds at
 * once that there is no coordinator; here the first request waits instead. If the replication factor is the default,
 * the creation is delayed for a limited time while a broker stops or has not registered yet, because the topic would
 * get too few replicas. During this delay there is no coordinator, and clients retry.
 */
import type { BrokerId } from "../../core/base/ids.js"
import { machinesOf } from "../metadata/machines.js"
import { isLeaving } from "../controller/rules/topic-assignment.js"
import { hasOpenDirectory } from "../metadata/cordons.js"
import type { Env } from "../../core/env/env.js"
import type { MetadataImage } from "../metadata/image.js"
import type { TopicCreation, TopicToCreate } from "./topic-creation.js"
import { errorName } from "../../core/protocol/errors.js"
import { hasAutomaticMinimum, minInsyncReplicas } from "../metadata/remembered-settings.js"

export interface InternalTopicSettings {
  readonly numPartitions: number
  readonly replicationFactor: number
  /** The factor is not set explicitly, so fewer replicas are better than no coordinator. */
  readonly replicationFactorIsDefault: boolean
  readonly configs: Readonly<Record<string, string>>
  /** Nobody has set the `min.insync.replicas` in `configs`, so a minimum that follows the replicas replaces it. */
  readonly minimumIsDefault?: boolean
}

export interface InternalTopicCreationOptions {
  readonly topics: Pick<TopicCreation, "create">
  readonly image: () => MetadataImage
  /** Nodes that vote in the quorum. */
  readonly voters: () => readonly BrokerId[]
  readonly settings: Readonly<Record<string, InternalTopicSettings>>
  readonly env: Pick<Env, "clock" | "log">
}

/**
 * How long groups wait for a broker that stops, so that it can get a replica. Afterwards the topic is created without
 * it.
 */
export const leavingWaitMs = 30_000
/**
 * How long groups wait for a voter to register as a broker, because the nodes of a new cluster start together. A voter
 * that is only a controller never registers.
 */
export const startingWaitMs = 5_000

export class InternalTopicCreation {
  readonly #creating = new Map<string, Promise<void>>()
  /** The brokers that are awaited, and the start of the wait. */
  #awaited: { readonly key: string; readonly sinceMs: number } | undefined
  #lastFailure = ""

  constructor(private readonly options: InternalTopicCreationOptions) {}

  /**
   * Resolves when the topic exists, or when its creation has failed, which is logged. Undefined: it exists, or must
   * wait.
   */
  ensure(topic: string): Promise<void> | undefined {
    if (this.options.image().topics.has(topic)) return undefined
    const current = this.#creating.get(topic)
    const settings = this.options.settings[topic]!
    const replicationFactor = this.#replicationFactor(settings)
    if (current !== undefined || replicationFactor === undefined) return current
    const creating = this.#create(topic, settings, replicationFactor).finally(() => this.#creating.delete(topic))
    this.#creating.set(topic, creating)
    return creating
  }

  /** Undefined: more replicas will be possible soon. */
  #replicationFactor({ replicationFactor, replicationFactorIsDefault }: InternalTopicSettings): number | undefined {
    const { image, voters, env } = this.options
    if (!replicationFactorIsDefault) return replicationFactor
    const { brokers } = image()
    // A dead broker gets its replica too.
    const able = [...brokers.values()].filter((broker) => hasOpenDirectory(image(), broker))
    const leaving = able.filter(isLeaving)
    const starting = voters().filter((id) => !brokers.has(id))
    // Two replicas on one machine are refused.
    const now = machinesOf(able.filter((broker) => !isLeaving(broker)))
    const soon = machinesOf(able) + starting.length
    const possible = Math.min(replicationFactor, Math.max(1, now))
    if (possible === replicationFactor || now === soon) return possible
    const key = `${leaving.map(({ brokerEpoch }) => brokerEpoch).join()};${starting.join()}`
    const nowMs = env.clock.monotonicMs()
    if (this.#awaited?.key !== key) {
      this.#awaited = { key, sinceMs: nowMs }
      env.log.log(
        "info",
        "groups and transactions wait for brokers that stop or start, so that their state gets all replicas",
        {
          stopping: leaving.map(({ brokerId }) => brokerId).join(),
          starting: starting.join(),
        },
      )
    }
    const waitMs = leaving.length > 0 ? leavingWaitMs : startingWaitMs
    return nowMs - this.#awaited.sinceMs < waitMs ? undefined : possible
  }

  async #create(name: string, settings: InternalTopicSettings, replicationFactor: number): Promise<void> {
    const { numPartitions, configs } = settings
    const inheritsMinimum = settings.minimumIsDefault === true && hasAutomaticMinimum(this.options.image())
    const topic: TopicToCreate = {
      name,
      numPartitions,
      replicationFactor,
      mayGrow: settings.replicationFactorIsDefault,
      assignments: [],
      configs: Object.entries(configs)
        .filter(([key]) => key !== minInsyncReplicas || !inheritsMinimum)
        .map(([key, value]) => ({ name: key, value })),
    }
    const failure = (await this.options.topics.create([topic])).get(name)
    if (failure === undefined) return
    const reason = failure.errorMessage ?? errorName(failure.errorCode)
    // Clients retry several times per second.
    if (reason === this.#lastFailure) return
    this.#lastFailure = reason
    this.options.env.log.log("warn", "an internal topic could not be created, so its coordinators do not work", {
      topic: name,
      reason,
    })
  }
}
