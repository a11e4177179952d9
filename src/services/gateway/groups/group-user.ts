/**
 * What group consumers need of one caller: its identity, its connections and its rights.
 *
 * Callers with the same identity share their consumers, even from different addresses. A consumer reads with the
 * connections of the caller that has opened it, so the rights of each other caller are checked here.
 */
import type { Cluster } from "../../../client/cluster/cluster.js"
import { BrokerError } from "../../../client/errors.js"
import { mayRead, permitted } from "../../../client/queue/retry-topics.js"
import { Errors } from "../../../core/protocol/errors.js"
import { heartbeat } from "../../../core/protocol/messages/heartbeat.js"
import type { ConsumerIds } from "./consumer-ids.js"
import type { OpenGroupConsumer } from "./client-group-consumer.js"
import type { Subscription } from "./group-session.js"
import type { NamedMembers } from "./named-members.js"

export interface GroupUser {
  /** See `Credentials.identity`. Empty: the caller has no credentials. */
  readonly identity: string
  readonly open: OpenGroupConsumer
  readonly members: NamedMembers
  readonly ids: ConsumerIds
  readonly rights: ReadRights
  readonly consumersMax: number
  /** See `Services.hold`. */
  hold(): () => void
}

const rightsAgeMsMax = 1_000

export class ReadRights {
  readonly #allowedUntilMs = new WeakMap<Subscription, number>()

  constructor(private readonly cluster: Cluster) {}

  /** Asks the brokers whether the caller may read the group and its topics. Errors: those of the client. */
  async check(subscription: Subscription): Promise<void> {
    const nowMs = this.cluster.env.clock.monotonicMs()
    if (nowMs < (this.#allowedUntilMs.get(subscription) ?? 0)) return
    const { group, topics } = subscription
    const [allowed] = await Promise.all([permitted(this.cluster, topics, mayRead), this.#checkGroup(group)])
    if (allowed.length < topics.length)
      throw new BrokerError(Errors.TOPIC_AUTHORIZATION_FAILED, `the topics of group ${group}`)
    this.#allowedUntilMs.set(subscription, nowMs + rightsAgeMsMax)
  }

  /** Any broker checks the right Read before it looks for the member of a heartbeat, which has no effect here. */
  async #checkGroup(groupId: string): Promise<void> {
    const request = { groupId, generationId: -1, memberId: "ottla-http-check", groupInstanceId: null }
    const { errorCode } = await this.cluster.askAny(heartbeat, request)
    if (errorCode === Errors.GROUP_AUTHORIZATION_FAILED) throw new BrokerError(errorCode, `group ${groupId}`)
  }
}
