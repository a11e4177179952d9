/**
 * The place of a thread in the group of its application, with either protocol: joins, reports tasks, reads and commits
 * offsets, and leaves.
 */
import { knownTexts } from "../../core/protocol/known-texts.js"
import type { Admin } from "../../client/admin/admin.js"
import { inBackground } from "../../client/background.js"
import type { Cluster } from "../../client/cluster/cluster.js"
import type { Membership, MembershipOptions } from "../../client/consumer/group/membership.js"
import { MembershipLoop } from "../../client/consumer/group/membership-loop.js"
import { AddedPartitions } from "../../client/consumer/group/added-partitions.js"
import { type CommittedOffset, GroupOffsets, type OffsetToCommit } from "../../client/consumer/group/offsets.js"
import type { OffsetsOfGroup } from "../../client/consumer/group/transactional-reading.js"
import type { TopicPartition } from "../../client/consumer/record-reader.js"
import { Coordinator } from "../../client/cluster/coordinator.js"
import { ClientError } from "../../client/errors.js"
import type { Env, Timer } from "../../core/env/env.js"
import { within } from "../../core/env/waiting.js"
import { Errors } from "../../core/protocol/errors.js"
import { joinGroup } from "../../core/protocol/messages/join-group.js"
import { leaveGroup } from "../../core/protocol/messages/leave-group.js"
import { streamsGroupHeartbeat } from "../../core/protocol/messages/streams-group-heartbeat.js"
import { firstPartitionsIn } from "../engine/commit-metadata.js"
import { StreamsError } from "../errors.js"
import { classicMembership, classicProtocolType } from "./classic-protocol.js"
import type { Features } from "./features.js"
import { type AssignedTask, type ProtocolParts, taskOfPartition, type TaskOwner } from "./group-protocol.js"
import { configureStreamsGroup } from "./group-settings.js"
import type { Settings } from "./options.js"
import type { ProcessId } from "./process-id.js"
import { streamsMembership } from "./streams-protocol.js"
import { notAuthorized, type Topics } from "./topics.js"

export interface GroupEvents {
  /** The member has its first assignment, which may be empty. It is called again for later ones. */
  assign(tasks: readonly AssignedTask[]): void
  /** `isLost`: other members may have the tasks already. Does not reject. */
  revoke(tasks: readonly AssignedTask[], isLost: boolean): Promise<void>
  failed(error: ClientError): void
}

const sessionTimeoutMsDefault = 45_000
const heartbeatIntervalMsMax = 3_000
/** How long a rebalance waits for the commit of this member. Kafka's `max.poll.interval.ms`. */
const rebalanceTimeoutMs = 300_000
/** Time limit of the request to leave. Without it, the member is removed when its session ends. */
const leavingMs = 5_000
/** Pause between attempts to join a group whose members have another topology. */
const otherTopologyPauseMs = 1_000

export class Group {
  /** The members with an endpoint, and their tasks. */
  owners: readonly TaskOwner[] = []
  protocol: Features["protocol"] = "classic"
  readonly #coordinator: Coordinator
  readonly #options: MembershipOptions
  readonly #memberName: string
  #current:
    | { readonly membership: Membership; readonly loop: MembershipLoop; readonly offsets: GroupOffsets }
    | undefined
  #hasJoined = false
  readonly added: AddedPartitions = new AddedPartitions(firstPartitionsIn)
  #refusedSinceMs: number | undefined
  #timer: Timer | undefined
  #isClosed = false

  constructor(
    private readonly env: Env,
    private readonly cluster: Cluster,
    private readonly admin: Admin,
    private readonly topics: Topics,
    private readonly settings: Settings,
    private readonly process: ProcessId,
    thread: number,
    private readonly events: GroupEvents,
  ) {
    const { applicationId: groupId, sessionTimeoutMs = sessionTimeoutMsDefault } = settings
    const { requestTimeoutMs, retryBackoffMs } = cluster.options
    this.#coordinator = new Coordinator(env, cluster, groupId)
    this.#memberName = `${process.id}-${thread}`
    this.#options = {
      ...{ groupId, topics: topics.sources, instanceId: null, rackId: "", sessionTimeoutMs, rebalanceTimeoutMs },
      ...{ requestTimeoutMs, retryBackoffMs },
      heartbeatIntervalMs: Math.min(heartbeatIntervalMsMax, Math.ceil(sessionTimeoutMs / 3)),
    }
  }

  get isMember(): boolean {
    return (this.#current?.membership.identity.epoch ?? -1) >= 0
  }

  get #instanceId(): string | null {
    return this.protocol === "classic" ? this.#memberName : null
  }

  async join(protocol: Features["protocol"]): Promise<void> {
    this.protocol = protocol
    if (protocol === "streams") await configureStreamsGroup(this.env, this.admin, this.settings)
    // The earlier process would keep its assignment, whatever its topology and options were.
    else if (this.process.isReused) await this.#leaveClassic("")
    this.#begin()
  }

  #begin(): void {
    if (this.#isClosed) return
    const { env, cluster, events, topics, settings } = this
    const parts: ProtocolParts = {
      ...{ env, settings, topics, options: this.#options, processId: this.process.id, memberName: this.#memberName },
      assigned: (count) => {
        this.#hasJoined = true
        if (count === 0) env.timers.soon(() => events.assign([]))
      },
      owners: (owners) => (this.owners = owners),
      failed: events.failed,
    }
    const rejoin = () => env.timers.soon(() => this.#refused(Errors.REBALANCE_IN_PROGRESS, membership.identity.epoch))
    const membership: Membership =
      this.protocol === "streams" ? streamsMembership(parts) : classicMembership(parts, rejoin)
    const host = {
      assign: async (partitions: readonly TopicPartition[]) => events.assign(partitions.map(taskOfPartition)),
      revoke: (partitions: readonly TopicPartition[], isLost: boolean) =>
        events.revoke(partitions.map(taskOfPartition), isLost),
      deadlineMs: () => Number.POSITIVE_INFINITY,
      pollTimedOut: () => {},
      joined: () => {},
      failed: (error: ClientError) =>
        inBackground(env, "joining a group", this.#failed(error), () => events.failed(error)),
      denied: events.failed,
    }
    const loop = new MembershipLoop(env, cluster, this.#coordinator, membership, host, topics.sources)
    const options = { ...this.#options, instanceId: this.#instanceId }
    const refused = (errorCode: number, epoch: number) => this.#refused(errorCode, epoch)
    const offsets = new GroupOffsets(env, cluster, this.#coordinator, membership, options, refused)
    this.#current = { membership, loop, offsets }
    loop.stir()
  }

  #refused(errorCode: number, epoch: number): void {
    // A commit can arrive between a rebalance and its response. If the member is really removed, a heartbeat shows it.
    const isOutdated = errorCode === Errors.ILLEGAL_GENERATION || errorCode === Errors.STALE_MEMBER_EPOCH
    if (errorCode === Errors.ILLEGAL_GENERATION && this.protocol === "classic") return
    this.#current?.membership.refused(isOutdated ? Errors.STALE_MEMBER_EPOCH : errorCode, epoch)
    this.#current?.loop.stir()
  }

  /** The membership has ended. Before the first assignment, another protocol or a later attempt may help. */
  async #failed(error: ClientError): Promise<void> {
    const { code, message } = error
    if (code === "FENCED_INSTANCE_ID") {
      const copied = "another process of the application has a copy of this stateDir. Give each process its own folder"
      return this.events.failed(new StreamsError(code, copied, error))
    }
    if (code === "TOPIC_AUTHORIZATION_FAILED") {
      const what = `one of the topics ${this.topics.all.join(", ")}`
      return this.events.failed(notAuthorized(this.settings.applicationId, what, error))
    }
    const isStreams = this.protocol === "streams"
    const hasOtherProtocol = isStreams && (code === "GROUP_ID_NOT_FOUND" || code === "UNSUPPORTED_VERSION")
    const hasOtherTopology = isStreams
      ? code.startsWith("STREAMS_")
        ? code !== "STREAMS_INVALID_TOPOLOGY"
        : message.includes(knownTexts.topologyHasChanged)
      : code === "INCONSISTENT_GROUP_PROTOCOL"
    if (this.#hasJoined || !(hasOtherProtocol || hasOtherTopology)) return this.events.failed(error)
    this.#current?.loop.end()
    if (hasOtherProtocol && this.settings.groupProtocol === "auto") return this.join("classic")
    const nowMs = this.env.clock.monotonicMs()
    const isFirst = this.#refusedSinceMs === undefined
    this.#refusedSinceMs ??= nowMs
    const { groupId, sessionTimeoutMs } = this.#options
    const problem = `the group ${groupId} has members with another topology or groupProtocol`
    // Members that were killed stay for one session.
    if (nowMs - this.#refusedSinceMs > sessionTimeoutMs + leavingMs) {
      const advice = "Stop all of them, then start the new version. Offsets and state are kept"
      return this.events.failed(new StreamsError("TOPOLOGY_CHANGED", `${problem}. ${advice}`, error))
    }
    const isCleared = isStreams && hasOtherTopology && (await this.#forgetTopology())
    if (isCleared && !this.#isClosed) await this.topics.createChangelogs(async () => false)
    if (isFirst && !isCleared) this.env.log.log("warn", `${problem}. This process waits until they have left`)
    if (this.#isClosed) return
    this.#timer = this.env.timers.after(isCleared && isFirst ? 0 : otherTopologyPauseMs, () => this.#begin())
  }

  /**
   * A streams group cannot change its topology. But if it is empty, the broker replaces it by a classic group for a
   * member that joins, and back again. The offsets stay. Returns false if the group has members.
   */
  async #forgetTopology(): Promise<boolean> {
    const { groupId, sessionTimeoutMs, requestTimeoutMs } = this.#options
    const request = {
      ...{ groupId, sessionTimeoutMs, rebalanceTimeoutMs, memberId: "", groupInstanceId: null },
      ...{ protocolType: classicProtocolType, protocols: [{ name: "none", metadata: Buffer.alloc(0) }] },
      reason: "the topology has changed",
    }
    try {
      if (this.process.isReused) await this.#leaveStreams()
      const memberId = await this.#coordinator.ask("offsets", joinGroup, request, requestTimeoutMs, (answer) =>
        answer.errorCode === Errors.MEMBER_ID_REQUIRED ? answer.memberId : undefined,
      )
      if (memberId !== undefined) await this.#leaveClassic(memberId)
      return memberId !== undefined
    } catch (error) {
      if (error instanceof ClientError) return false
      throw error
    }
  }

  /** The metadata has changed. */
  stir(): void {
    this.#current?.loop.stir()
  }

  /** Waits for open transactions with these offsets. Errors: as `GroupOffsets.fetch`. */
  committed(partitions: readonly TopicPartition[], mayGoOn: () => boolean): Promise<CommittedOffset[]> {
    return this.#current!.offsets.fetch(partitions, mayGoOn)
  }

  /** Finds out which partitions of the topics of `own` are `added`. Errors: as `GroupOffsets.fetch`. */
  async learnAdded(own: readonly CommittedOffset[], mayGoOn: () => boolean): Promise<void> {
    for (const { topic } of own) this.added.seen(topic, this.topics.partitionCount(topic) ?? 0)
    await this.added.learn(own, (topics) => this.#current!.offsets.fetchTopics(topics, mayGoOn))
  }

  /** Commits outside of a transaction. Errors: as `GroupOffsets.commit`. */
  async commit(offsets: readonly OffsetToCommit[]): Promise<void> {
    await this.#current!.offsets.commit(
      () => offsets,
      this.#options.requestTimeoutMs,
      () => this.isMember,
    )
  }

  /** A member that was removed joins again only after `revoke`, so `isMember` tells whether it has kept its tasks. */
  forTransaction(offsets: readonly OffsetToCommit[]): OffsetsOfGroup {
    const { membership } = this.#current!
    return {
      ...{ groupId: this.#options.groupId, instanceId: this.#instanceId, offsets },
      get identity() {
        return membership.identity
      },
      isOurs: () => this.isMember && !this.#isClosed,
      refused: (errorCode, epoch) => this.#refused(errorCode, epoch),
      committed: () => {},
    }
  }

  /** Empty `memberId`: the member with the name of this thread. */
  #leaveClassic(memberId: string): Promise<void> {
    const members = [{ memberId, groupInstanceId: memberId === "" ? this.#memberName : null, reason: "it has stopped" }]
    const request = { groupId: this.#options.groupId, memberId: "", members }
    return within(
      this.env.timers,
      leavingMs,
      this.#coordinator.ask("offsets", leaveGroup, request, leavingMs, () => {}),
    )
  }

  #leaveStreams(): Promise<void> {
    const request = { groupId: this.#options.groupId, memberId: this.#memberName, memberEpoch: -1 }
    const leaving = { ...request, endpointInformationEpoch: 0 }
    return within(
      this.env.timers,
      leavingMs,
      this.#coordinator.ask("offsets", streamsGroupHeartbeat, leaving, leavingMs, () => {}),
    )
  }

  async close(): Promise<void> {
    this.#isClosed = true
    this.#timer?.cancel()
    const current = this.#current
    current?.loop.end()
    current?.offsets.end()
    if (current !== undefined && current.membership.failure === undefined)
      await (this.protocol === "streams" ? this.#leaveStreams() : this.#leaveClassic(""))
    this.#coordinator.close()
  }
}
