/**
 * Prepares the dead-letter topics of a consumer: creates a missing one as a queue does, and tells the brokers its name.
 *
 * A consumer needs only Write on the topic, so both steps may fail. The producer reports whether the topic is usable.
 */
import { defaultDeadLetterTopic, lettersSetting, lettersSuffix } from "../../../core/config/letter-topics.js"
import { unlessAborted } from "../../abort.js"
import { Admin } from "../../admin/admin.js"
import type { Cluster } from "../../cluster/cluster.js"
import { ClientError } from "../../errors.js"
import { ensureDeadLetterTopic } from "../../admin/letter-topic.js"
import { patiently } from "../../admin/patiently.js"

const callMsMax = 5_000
const creationMsMax = 30_000
/** After this time the topics are prepared again, because they can be deleted. */
const rememberedMs = 60_000

export class LetterTopics {
  readonly #prepared = new Map<string, Promise<void>>()
  readonly #closed = new AbortController()
  #forgetAtMs = 0
  #hasNamed = false

  constructor(
    private readonly cluster: Cluster,
    private readonly groupId: string,
    private readonly sources: readonly string[],
  ) {}

  /** Errors: the signal's reason. */
  prepare(topic: string, mayCreate: boolean, signal: AbortSignal): Promise<void> {
    const nowMs = this.cluster.env.clock.monotonicMs()
    if (nowMs >= this.#forgetAtMs) {
      this.#prepared.clear()
      this.#forgetAtMs = nowMs + rememberedMs
    }
    return unlessAborted({ signal }, () => {
      if (!this.#prepared.has(topic)) this.#prepared.set(topic, this.#prepare(topic, mayCreate))
      return this.#prepared.get(topic)!
    })
  }

  async #prepare(topic: string, mayCreate: boolean): Promise<void> {
    const { cluster, groupId, sources } = this
    const { signal } = this.#closed
    const admin = new Admin(cluster.env, cluster, { timeoutMs: callMsMax })
    try {
      if (mayCreate)
        await patiently(cluster, creationMsMax, signal, () =>
          ensureDeadLetterTopic(admin, topic, sources, true, signal),
        )
    } catch (error) {
      if (!(error instanceof ClientError)) throw error
      cluster.env.log.log("debug", "the dead-letter topic is not created", { groupId, topic, error: error.message })
    }
    if (!this.#hasNamed && topic !== groupId + lettersSuffix) await this.#name(admin, topic)
  }

  /** Stores the name in the settings of the group, where commands, the console, metrics and retention look for it. */
  async #name(admin: Admin, topic: string): Promise<void> {
    const { cluster, groupId } = this
    const { signal } = this.#closed
    const group = { type: "group", name: groupId, changes: [{ name: lettersSetting, value: topic }] } as const
    this.#hasNamed = true
    try {
      if (!(await admin.capabilities()).isOttla) return
      const { error } = (await admin.incrementalAlterConfigs([group], { signal }))[0]!
      if (error !== undefined) throw error
    } catch (error) {
      if (!(error instanceof ClientError)) throw error
      this.#hasNamed = !error.retriable
      if (!error.code.endsWith("AUTHORIZATION_FAILED") || topic === defaultDeadLetterTopic(groupId)) return
      const remedy = `Name their topic ${defaultDeadLetterTopic(groupId)}, or allow AlterConfigs on the group`
      cluster.env.log.log("warn", `the console and the alerts may miss these dead letters. ${remedy}`, {
        groupId,
        topic,
      })
    }
  }

  close(): void {
    this.#closed.abort()
  }
}
