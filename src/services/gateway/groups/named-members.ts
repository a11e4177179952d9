/**
 * Finds the members of consumers in their groups, and takes over and gives up the places of named ones.
 *
 * A named consumer is a static member, so the group knows it when its gateway has ended. Its instance id contains a
 * digest of its caller's identity, so callers cannot replace each other's consumers. Only requests of Kafka's protocol
 * are used.
 */
import { createHash } from "node:crypto"
import type { Admin } from "../../../client/admin/admin.js"
import type { GroupDescription, GroupMember } from "../../../client/admin/groups.js"
import type { Cluster } from "../../../client/cluster/cluster.js"
import { Coordinator } from "../../../client/cluster/coordinator.js"
import { BrokerError, GroupError } from "../../../client/errors.js"
import type { Env } from "../../../core/env/env.js"
import { pause } from "../../../core/env/waiting.js"
import { Errors } from "../../../core/protocol/errors.js"
import { consumerGroupDescribe } from "../../../core/protocol/messages/consumer-group-describe.js"
import { consumerGroupHeartbeat } from "../../../core/protocol/messages/consumer-group-heartbeat.js"
import { findGroup } from "../admin/groups-of-cluster.js"

export interface MemberName {
  readonly group: string
  readonly name: string
}

/** A member of the consumer protocol, as its coordinator has it. */
export interface StoredMember {
  /** Undefined: it is no named consumer of this caller. */
  readonly name: string | undefined
  readonly topics: readonly string[]
  readonly rackId: string | null
}

/** Time limit for each request that looks for a member or removes it. */
export const memberRequestMsMax = 2_000
/** How long a new consumer tries to get the place of the earlier one. */
const takeOverMsMax = 5_000
const takeOverPauseMs = 50
const leavingEpoch = -1
/** The member keeps its partitions for the next one with its instance id. */
const replacedEpoch = -2
const callerDigestLength = 32
/** The member has left, or is replaced already. */
const goneErrors = new Set<number>([Errors.UNKNOWN_MEMBER_ID, Errors.FENCED_INSTANCE_ID, Errors.GROUP_ID_NOT_FOUND])
const otherProtocolErrors = new Set(["GROUP_ID_NOT_FOUND", "UNSUPPORTED_VERSION"])

interface Place {
  readonly description: GroupDescription
  readonly holder: GroupMember
}

export class NamedMembers {
  readonly #prefix: string

  constructor(
    private readonly env: Env,
    private readonly admin: Admin,
    private readonly cluster: Cluster,
    /** See `Credentials.identity`. Undefined: the caller has no credentials. */
    identity: string | undefined,
  ) {
    const digest = identity && createHash("sha256").update(identity).digest("hex").slice(0, callerDigestLength)
    this.#prefix = `ottla-http-${digest ?? "anonymous"}-`
  }

  instanceIdOf(name: string): string {
    return this.#prefix + name
  }

  /**
   * Lets a new consumer of `topics` join in the place of the member with this name. True: call `awaitPlace` after the
   * consumer is opened. Errors: those of the client.
   */
  async freePlace(member: MemberName, topics: readonly string[]): Promise<boolean> {
    const place = await this.#find(member)
    if (place === undefined) return false
    if (place.description.type === "consumer") {
      await this.#sendLeave(member, place.holder.memberId, replacedEpoch)
      return true
    }
    // In a classic group the join replaces the member. It gets the same partitions, even if its topics are different.
    const assigned = new Set(
      place.description.members.flatMap(({ assignment }) => assignment.map(({ topic }) => topic)),
    )
    const fits =
      place.holder.assignment.every(({ topic }) => topics.includes(topic)) &&
      topics.every((topic) => assigned.has(topic))
    if (!fits) await this.#remove(member, place)
    return false
  }

  /**
   * Frees the place again until the new consumer has it: an earlier consumer that still runs may join again first.
   * `ownId` returns undefined when the new consumer has ended. Never rejects, because polls report the result.
   */
  async awaitPlace(member: MemberName, ownId: () => string | undefined): Promise<void> {
    const { clock, timers, log } = this.env
    const endMs = clock.monotonicMs() + takeOverMsMax
    while (clock.monotonicMs() < endMs) {
      await pause(timers, takeOverPauseMs)
      try {
        const holderId = await this.holderOf(member)
        if (holderId === undefined || ownId() === undefined || holderId === ownId()) return
        await this.#sendLeave(member, holderId, replacedEpoch)
      } catch (error) {
        log.log("debug", "the place of a named consumer was not freed", { ...member, reason: String(error) })
      }
    }
  }

  /** The id of the member with this name. Undefined: there is none. Errors: those of the client. */
  async holderOf(member: MemberName): Promise<string | undefined> {
    return (await this.#find(member, memberRequestMsMax))?.holder.memberId
  }

  /** By member id. Empty for a group of another protocol. Errors: those of the client. */
  async stored(group: string): Promise<Map<string, StoredMember>> {
    const coordinator = new Coordinator(this.env, this.cluster, group)
    const request = { groupIds: [group], includeAuthorizedOperations: false }
    const found = new Map<string, StoredMember>()
    try {
      await coordinator.ask("membership", consumerGroupDescribe, request, memberRequestMsMax, ({ groups }) => {
        const { errorCode, members } = groups[0]!
        if (errorCode !== Errors.NONE) throw new GroupError(errorCode, `group ${group}`)
        for (const { memberId, instanceId, subscribedTopicNames: topics, rackId } of members) {
          const name = instanceId?.startsWith(this.#prefix) ? instanceId.slice(this.#prefix.length) : undefined
          found.set(memberId, { name, topics, rackId })
        }
      })
    } catch (error) {
      if (!(error instanceof GroupError && otherProtocolErrors.has(error.code))) throw error
    } finally {
      coordinator.close()
    }
    return found
  }

  /** Removes a closed consumer, which as a static member would keep its partitions. Errors: those of the client. */
  async leave(member: MemberName, memberId: string): Promise<void> {
    const place = await this.#find(member, memberRequestMsMax)
    if (place?.holder.memberId === memberId) await this.#remove(member, place)
  }

  async #find({ group, name }: MemberName, timeoutMs?: number): Promise<Place | undefined> {
    const description = await findGroup(this.admin, group, timeoutMs)
    const holder = description?.members.find(({ groupInstanceId }) => groupInstanceId === this.instanceIdOf(name))
    return holder && { description: description!, holder }
  }

  async #remove(member: MemberName, { description, holder: { memberId } }: Place): Promise<void> {
    if (description.type === "consumer") return this.#sendLeave(member, memberId, leavingEpoch)
    const options = { reason: "the HTTP consumer has ended", timeout: memberRequestMsMax }
    const { error } = (await this.admin.removeMembers(member.group, [{ memberId }], options))[0]!
    if (error !== undefined && !(error instanceof BrokerError && goneErrors.has(error.errorCode))) throw error
  }

  /** Sends a leaving heartbeat with the member's ids. Unlike LeaveGroup, it can keep the member's place. */
  async #sendLeave({ group, name }: MemberName, memberId: string, memberEpoch: number): Promise<void> {
    const coordinator = new Coordinator(this.env, this.cluster, group)
    const request = { groupId: group, memberId, memberEpoch, instanceId: this.instanceIdOf(name) }
    const errorCode = await coordinator
      .ask("membership", consumerGroupHeartbeat, request, memberRequestMsMax, (answer) => answer.errorCode)
      .finally(() => coordinator.close())
    if (errorCode !== Errors.NONE && !goneErrors.has(errorCode))
      throw new BrokerError(errorCode, `the consumer ${name} of group ${group}`)
  }
}
