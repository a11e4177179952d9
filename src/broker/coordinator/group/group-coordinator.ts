/**
 * The group coordinator of a broker: passes each request about a group to the shard that has the group's state.
 *
 * The shards are the partitions of `__consumer_offsets` that this broker leads. The shard decides the response. If
 * there is none, the response has an error in the form of the request's API.
 */
import type { Env } from "../../../core/env/env.js"
import type { MetadataImage } from "../../metadata/image.js"
import { Errors, type ErrorCode } from "../../../core/protocol/errors.js"
import type { RequestOf, ResponseInputOf } from "../../../core/protocol/message.js"
import type { consumerGroupHeartbeat } from "../../../core/protocol/messages/consumer-group-heartbeat.js"
import type { heartbeat } from "../../../core/protocol/messages/heartbeat.js"
import type { joinGroup } from "../../../core/protocol/messages/join-group.js"
import type { leaveGroup } from "../../../core/protocol/messages/leave-group.js"
import type { syncGroup } from "../../../core/protocol/messages/sync-group.js"
import type { ReplicaManager } from "../../replication/replica-manager.js"
import type { ProducerIdentity } from "../../replication/partition-transactions.js"
import type { TransactionMarker } from "../../storage/producers/producer-state.js"
import type { Shard } from "../shard.js"
import { Shards } from "../shards.js"
import type { ClientInfo, GroupSettings, ShardContext } from "./contract.js"
import { decodeGroupRecordAt, type GroupRecord, writeGroupRecord } from "./group-records.js"
import {
  type DescribedConsumerGroup,
  type GroupExplanation,
  type GroupRules,
  GroupShard,
  type ListedGroup,
} from "./group-shard.js"
import type {
  CommitRequest,
  CommitResponse,
  DeleteRequest,
  DeleteResponse,
  FetchGroupRequest,
  FetchGroupResponse,
} from "./offset-requests.js"
import { ReloadedMembers } from "./reloaded-members.js"
import { ShareGroupRequests } from "./share/requests.js"
import type { DescribedStreamsGroup } from "./streams/describe.js"
import {
  type HeartbeatRequest as StreamsHeartbeat,
  type HeartbeatResult,
  noTasksResponse,
} from "./streams/heartbeat-request.js"

export const consumerOffsetsTopic = "__consumer_offsets"

export interface GroupCoordinatorOptions {
  readonly env: Env
  readonly replicas: ReplicaManager
  readonly settings: GroupSettings
  readonly rules: GroupRules
  readonly removesReloadedMembers: boolean
  readonly shareStates: () => ShardContext["shareStates"]
  /** `offsets.retention.check.interval.ms` */
  readonly expiryCheckIntervalMs: number
  readonly image: () => MetadataImage
  /** The clock that decides whether offsets have expired. */
  readonly trustedWallMs: () => number
  /** `max.message.bytes` of the topic `__consumer_offsets`. */
  readonly batchBytesMax: () => number
  readonly onBroken: (error: unknown) => void
}

type JoinResponse = ResponseInputOf<typeof joinGroup>
type SyncResponse = ResponseInputOf<typeof syncGroup>
type HeartbeatResponse = ResponseInputOf<typeof heartbeat>
type LeaveResponse = ResponseInputOf<typeof leaveGroup>
type ConsumerHeartbeatResponse = ResponseInputOf<typeof consumerGroupHeartbeat>
type DescribedClassicGroup = NonNullable<ReturnType<GroupShard["describe"]>>

export class GroupCoordinator {
  readonly share: ShareGroupRequests
  /** Only a broker for development has it. Request handlers tell it the connections of members. */
  readonly reloads: ReloadedMembers | undefined
  readonly #shards: Shards<GroupShard, GroupRecord>
  #image: MetadataImage | undefined

  constructor(private readonly options: GroupCoordinatorOptions) {
    const { env, replicas, settings, image, batchBytesMax, onBroken } = options
    this.#shards = new Shards<GroupShard, GroupRecord>({
      env,
      topic: consumerOffsetsTopic,
      replicas,
      image,
      codec: { write: writeGroupRecord, decode: decodeGroupRecordAt },
      batchBytesMax,
      writeTimeoutMs: settings.writeTimeoutMs,
      newState: (shard) => this.#newState(shard),
      onBroken,
    })
    this.share = new ShareGroupRequests(this.#shards, settings)
    this.reloads = options.removesReloadedMembers
      ? new ReloadedMembers(env.timers, (groupId, memberId) => this.#removeReloaded(groupId, memberId))
      : undefined
  }

  /** Ignores errors, because the member's session also removes it. */
  #removeReloaded(groupId: string, memberId: string): void {
    void this.#shards.ask<void>(
      groupId,
      () => {},
      (state, respond, now) => {
        respond()
        return state.removeReloaded(groupId, memberId, now)
      },
    )
  }

  #newState(shard: Shard<GroupShard, GroupRecord>): GroupShard {
    const { env, settings, image, trustedWallMs, rules, expiryCheckIntervalMs, shareStates } = this.options
    return new GroupShard(
      { settings, timers: shard, random: env.random, log: env.log, image, trustedWallMs, shareStates: shareStates() },
      rules,
      (decide) => shard.submit(decide),
      expiryCheckIntervalMs,
    )
  }

  /** Call this after the replicas have been updated to the metadata. */
  onMetadata(image: MetadataImage): void {
    const before = this.#image
    this.#image = image
    this.#shards.followLeaderships()
    if (before === undefined) return
    const names = new Set<string>()
    const deleted = new Set<string>()
    for (const name of image.topics.changedKeys(before.topics)) {
      names.add(name)
      const old = before.topics.get(name)
      if (old !== undefined && old.topicId !== image.topics.get(name)?.topicId) deleted.add(name)
    }
    const idOf = (name: string): string | undefined => this.options.image().topics.get(name)?.topicId
    if (names.size > 0) this.#shards.submitToAll((state, now) => state.onTopicsChanged(names, deleted, idOf, now))
  }

  joinGroup(request: RequestOf<typeof joinGroup>, client: ClientInfo): Promise<JoinResponse> {
    const refused = (errorCode: ErrorCode): JoinResponse => ({
      errorCode,
      generationId: -1,
      protocolType: null,
      // Older versions cannot encode null.
      protocolName: client.version >= 7 ? null : "",
      leader: "",
      memberId: request.memberId,
      members: [],
    })
    if (request.groupId === "") return Promise.resolve(refused(Errors.INVALID_GROUP_ID))
    return this.#shards.ask(request.groupId, refused, (state, respond, now) =>
      state.join(request, client, respond, now),
    )
  }

  syncGroup(request: RequestOf<typeof syncGroup>, client: ClientInfo): Promise<SyncResponse> {
    const refused = (errorCode: ErrorCode): SyncResponse => ({ errorCode, assignment: Buffer.alloc(0) })
    if (request.groupId === "") return Promise.resolve(refused(Errors.INVALID_GROUP_ID))
    return this.#shards.ask(request.groupId, refused, (state, respond, now) =>
      state.sync(request, client, respond, now),
    )
  }

  heartbeat(request: RequestOf<typeof heartbeat>, client: ClientInfo): Promise<HeartbeatResponse> {
    const refused = (errorCode: ErrorCode): HeartbeatResponse => ({ errorCode })
    if (request.groupId === "") return Promise.resolve(refused(Errors.INVALID_GROUP_ID))
    return this.#shards.askInTime(request.groupId, refused, (state, respond, now) =>
      state.heartbeat(request, client, respond, now),
    )
  }

  leaveGroup(request: RequestOf<typeof leaveGroup>, client: ClientInfo): Promise<LeaveResponse> {
    const refused = (errorCode: ErrorCode): LeaveResponse => ({ errorCode, members: [] })
    if (request.groupId === "") return Promise.resolve(refused(Errors.INVALID_GROUP_ID))
    return this.#shards.askInTime(request.groupId, refused, (state, respond, now) =>
      state.leave(request, client, respond, now),
    )
  }

  consumerGroupHeartbeat(
    request: RequestOf<typeof consumerGroupHeartbeat>,
    client: ClientInfo,
  ): Promise<ConsumerHeartbeatResponse> {
    const refused = (errorCode: ErrorCode, errorMessage: string | null = null): ConsumerHeartbeatResponse => ({
      errorCode,
      errorMessage,
      memberId: null,
      memberEpoch: 0,
      heartbeatIntervalMs: 0,
      assignment: null,
    })
    if (!this.options.settings.isConsumerProtocolEnabled) {
      const needs = 'It needs group.version 1, and "consumer" in group.coordinator.rebalance.protocols.'
      return Promise.resolve(
        refused(Errors.UNSUPPORTED_VERSION, `The consumer group protocol is not enabled. ${needs}`),
      )
    }
    if (request.groupId === "") return Promise.resolve(refused(Errors.INVALID_REQUEST, "GroupId can't be empty."))
    return this.#shards.askInTime(request.groupId, refused, (state, respond, now) =>
      state.consumerHeartbeat(request, client, respond, now),
    )
  }

  streamsGroupHeartbeat(request: StreamsHeartbeat, client: ClientInfo): Promise<HeartbeatResult> {
    const refused = (errorCode: ErrorCode, errorMessage: string | null = null): HeartbeatResult => ({
      response: noTasksResponse(errorCode, errorMessage),
    })
    if (!this.options.settings.isStreamsProtocolEnabled) {
      const needs = 'It needs streams.version 1, and "streams" in group.coordinator.rebalance.protocols.'
      return Promise.resolve(refused(Errors.UNSUPPORTED_VERSION, `The streams group protocol is not enabled. ${needs}`))
    }
    if (request.groupId === "") return Promise.resolve(refused(Errors.INVALID_REQUEST, "GroupId can't be empty."))
    return this.#shards.askInTime(request.groupId, refused, (state, respond, now) =>
      state.streamsHeartbeat(request, client, respond, now),
    )
  }

  /**
   * The topics of the request need names, and ids if they are known. `producer`: the offsets are part of its
   * transaction. `check`: called in the same turn in which the offsets are appended.
   */
  commitOffsets(
    request: CommitRequest,
    version: number,
    producer?: ProducerIdentity,
    check: () => ErrorCode = () => Errors.NONE,
  ): Promise<CommitResponse> {
    const refused = (errorCode: ErrorCode): CommitResponse => ({
      topics: request.topics.map(({ name, topicId, partitions }) => ({
        name,
        topicId,
        partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })),
      })),
    })
    return this.#shards.askInTime(request.groupId, refused, (state, respond, now) => {
      const error = check()
      if (error === Errors.NONE) return state.offsets.commit(request, version, respond, now, producer)
      respond(refused(error))
      return { records: [] }
    })
  }

  /**
   * Fetches the offsets of one group. The topics of the request need names, and ids if they are known. `requireStable`:
   * offsets that an open transaction may change have an error (KIP-447).
   */
  fetchOffsets(request: FetchGroupRequest, requireStable = false): Promise<FetchGroupResponse> {
    const { groupId } = request
    return this.#shards.askInTime(
      groupId,
      (errorCode): FetchGroupResponse => ({ groupId, topics: [], errorCode }),
      (state, respond) => state.offsets.fetch(request, requireStable, respond),
    )
  }

  deleteOffsets(request: DeleteRequest): Promise<DeleteResponse> {
    return this.#shards.askInTime(
      request.groupId,
      (errorCode): DeleteResponse => ({ errorCode, topics: [] }),
      (state, respond, now) => state.offsets.delete(request, respond, now),
    )
  }

  /**
   * Returns GROUP_ID_NOT_FOUND if the group does not exist. For a group of another protocol, the description contains
   * the same error.
   */
  describeGroup(groupId: string): Promise<DescribedClassicGroup | ErrorCode> {
    return this.#shards.read(groupId, (state) => state.describe(groupId) ?? Errors.GROUP_ID_NOT_FOUND)
  }

  /** Returns GROUP_ID_NOT_FOUND if the group does not exist or does not use the consumer protocol. */
  describeConsumerGroup(groupId: string): Promise<DescribedConsumerGroup | ErrorCode> {
    if (!this.options.settings.isConsumerProtocolEnabled) return Promise.resolve(Errors.UNSUPPORTED_VERSION)
    return this.#shards.read(groupId, (state) => state.describeConsumer(groupId) ?? Errors.GROUP_ID_NOT_FOUND)
  }

  /** Returns GROUP_ID_NOT_FOUND if the group does not exist or is not a streams group. */
  describeStreamsGroup(groupId: string): Promise<DescribedStreamsGroup | ErrorCode> {
    if (!this.options.settings.isStreamsProtocolEnabled) return Promise.resolve(Errors.UNSUPPORTED_VERSION)
    return this.#shards.read(groupId, (state) => state.describeStreams(groupId) ?? Errors.GROUP_ID_NOT_FOUND)
  }

  /** Returns the state of the group and its latest events with their reasons. */
  explainGroup(groupId: string): Promise<GroupExplanation | ErrorCode> {
    return this.#shards.read(groupId, (state, now) => state.explain(groupId, now) ?? Errors.GROUP_ID_NOT_FOUND)
  }

  /** Lists the groups that this broker coordinates. */
  async listGroups(): Promise<{ readonly errorCode: ErrorCode; readonly groups: readonly ListedGroup[] }> {
    const groups = await this.#shards.list((state) => state.list())
    return typeof groups === "number" ? { errorCode: groups, groups: [] } : { errorCode: Errors.NONE, groups }
  }

  /** The committed offsets of all groups that this broker coordinates. */
  listOffsets(): Promise<readonly GroupExplanation[] | ErrorCode> {
    return this.#shards.list((state, now) => state.listOffsets(now))
  }

  deleteGroup(groupId: string): Promise<ErrorCode> {
    return this.#shards.askInTime<ErrorCode>(
      groupId,
      (error) => error,
      (state, respond) => state.delete(groupId, respond),
    )
  }

  /** Writes the end of a transaction into a partition of `__consumer_offsets`, and applies or drops its offsets. */
  async endTransaction(partition: number, marker: TransactionMarker): Promise<ErrorCode> {
    const shard = this.#shards.get(partition)
    if (shard === undefined) return Errors.NOT_LEADER_OR_FOLLOWER
    await shard.loaded
    return shard.endTransaction(marker)
  }

  stop(): void {
    this.reloads?.stop()
    this.#shards.stop()
  }
}
