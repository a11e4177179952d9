/**
 * Creates the internal topics of streams groups, with the permissions of the member whose heartbeat needs them.
 *
 * Heartbeats do not wait for the creation. A later one reports a failure. Source: Kafka's AutoTopicCreationManager.
 */
import type { InternalTopic } from "../../core/assignment/streams-topology.js"
import type { Env } from "../../core/env/env.js"
import { errorByCode } from "../../core/protocol/errors.js"
import type { RequestContext } from "./services.js"
import type { TopicCreation, TopicToCreate } from "./topic-creation.js"

/** A creation that has failed is not tried again for this time. */
export const creationRetryMs = 5000
/** Limit for the topics that are being created or have failed. Further topics wait for a later heartbeat. */
export const creationsMax = 10_000

const topicToCreate = ({ name, partitions, replicationFactor, configs }: InternalTopic): TopicToCreate => ({
  name,
  numPartitions: partitions,
  replicationFactor: replicationFactor === 0 ? -1 : replicationFactor,
  assignments: [],
  configs: Object.entries(configs).map(([key, value]) => ({ name: key, value })),
})

export class StreamsTopicCreation {
  /** By topic: the reason of the last failure, or undefined while the topic is being created. */
  readonly #attempts = new Map<string, string | undefined>()

  constructor(
    private readonly topics: Pick<TopicCreation, "create">,
    private readonly env: Pick<Env, "timers" | "log">,
  ) {}

  /** Starts the creations that are due. Returns the recent failures as "topic (reason)". */
  ensure(missing: readonly InternalTopic[], client: Pick<RequestContext, "identity" | "clientId">): string[] {
    const due = missing.filter(({ name }) => !this.#attempts.has(name)).slice(0, creationsMax - this.#attempts.size)
    if (due.length > 0) void this.#create(due, client)
    return missing.flatMap(({ name }) => {
      const reason = this.#attempts.get(name)
      return reason === undefined ? [] : `${name} (${reason})`
    })
  }

  async #create(due: readonly InternalTopic[], client: Pick<RequestContext, "identity" | "clientId">): Promise<void> {
    for (const { name } of due) this.#attempts.set(name, undefined)
    let reasons: ReadonlyMap<string, string>
    try {
      const failures = [...(await this.topics.create(due.map(topicToCreate), client))]
      reasons = new Map(
        failures.map(([name, { errorCode, errorMessage }]) => [
          name,
          errorMessage ?? `${errorByCode(errorCode)?.name}`,
        ]),
      )
    } catch (error) {
      reasons = new Map(due.map(({ name }) => [name, String(error)]))
    }
    for (const { name } of due) this.#attempts.delete(name)
    const [first] = reasons
    if (first === undefined) return
    for (const [name, reason] of reasons) this.#attempts.set(name, reason)
    this.env.log.log("warn", "an internal topic of a stream application could not be created", {
      topic: first[0],
      reason: first[1],
    })
    this.env.timers.after(creationRetryMs, () => {
      for (const name of reasons.keys()) this.#attempts.delete(name)
    })
  }
}
