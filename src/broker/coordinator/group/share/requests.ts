/** Passes each request about a share group to the shard that has the group. */
import type { Assignment } from "../../../../core/assignment/assignor.js"
import { type ErrorCode, Errors } from "../../../../core/protocol/errors.js"
import { failure } from "../../share/contract.js"
import type { Shards } from "../../shards.js"
import { refusal } from "../consumer/heartbeat-request.js"
import type { ClientInfo, GroupRecord, GroupSettings } from "../contract.js"
import type { GroupShard } from "../group-shard.js"
import type { AlterRequest, AlterResponse, DeleteRequest, DeleteResponse } from "./administration.js"
import type { DescribedShareGroup } from "./describe.js"
import { invalidHeartbeat, type ShareHeartbeat, type ShareHeartbeatResponse } from "./heartbeat-request.js"

const disabled = "Share groups are not enabled. They need the feature share.version 1."

const notChanged = (errorCode: ErrorCode) => ({
  ...failure(errorCode, errorCode === Errors.UNSUPPORTED_VERSION ? disabled : null),
  responses: [],
})

export class ShareGroupRequests {
  constructor(
    private readonly shards: Shards<GroupShard, GroupRecord>,
    private readonly settings: GroupSettings,
  ) {}

  async heartbeat(request: ShareHeartbeat, client: ClientInfo): Promise<ShareHeartbeatResponse> {
    if (!this.settings.isShareProtocolEnabled) return refusal({ error: Errors.UNSUPPORTED_VERSION, message: disabled })
    const invalid = invalidHeartbeat(request)
    if (invalid !== undefined) return refusal(invalid)
    return this.shards.askInTime<ShareHeartbeatResponse>(
      request.groupId,
      (errorCode) => ({ errorCode, memberEpoch: 0, heartbeatIntervalMs: 0 }),
      ({ share }, respond, now) => share.heartbeats.decide(request, client, respond, now),
    )
  }

  /** Returns GROUP_ID_NOT_FOUND if the group does not exist or is not a share group. */
  async describe(groupId: string): Promise<DescribedShareGroup | ErrorCode> {
    return (
      this.#problem(groupId) ??
      this.shards.read(groupId, ({ share }) => share.describeShare(groupId) ?? Errors.GROUP_ID_NOT_FOUND)
    )
  }

  /** Returns GROUP_ID_NOT_FOUND if a group of another type has the id. */
  async checkId(groupId: string): Promise<ErrorCode> {
    return (
      this.#problem(groupId) ??
      this.shards.read<never>(groupId, ({ share }) =>
        share.isOfOtherType(groupId) ? Errors.GROUP_ID_NOT_FOUND : Errors.NONE,
      )
    )
  }

  /** The partitions that have a state. A group that does not exist has none. */
  async partitions(groupId: string): Promise<Assignment | ErrorCode> {
    if (!this.settings.isShareProtocolEnabled) return Errors.UNSUPPORTED_VERSION
    return this.shards.read<Assignment>(
      groupId,
      ({ share }) => share.find(groupId)?.partitions.initialized ?? new Map(),
    )
  }

  async alterOffsets(request: AlterRequest): Promise<AlterResponse> {
    const problem = this.#problem(request.groupId)
    if (problem !== undefined) return notChanged(problem)
    return this.shards.askInTime<AlterResponse>(request.groupId, notChanged, ({ share }, respond, now) =>
      share.administration.alterOffsets(request, respond, now),
    )
  }

  async deleteOffsets(request: DeleteRequest): Promise<DeleteResponse> {
    const problem = this.#problem(request.groupId)
    if (problem !== undefined) return notChanged(problem)
    return this.shards.askInTime<DeleteResponse>(request.groupId, notChanged, ({ share }, respond, now) =>
      share.administration.deleteOffsets(request, respond, now),
    )
  }

  #problem(groupId: string): ErrorCode | undefined {
    if (!this.settings.isShareProtocolEnabled) return Errors.UNSUPPORTED_VERSION
    return groupId === "" ? Errors.INVALID_GROUP_ID : undefined
  }
}
