/**
 * Creates and deletes the states of a group's partitions at the share coordinator.
 *
 * A change has three steps: a record announces it, the calls run when this record is committed, and a second record has
 * the result. So the log knows every state that may exist. A group has one change at a time.
 */
import type { Assignment } from "../../../../core/assignment/assignor.js"
import type { Offset, Uuid } from "../../../../core/base/ids.js"
import { topicById } from "../../../metadata/image.js"
import { groupOverrides, topicsSetting } from "../../../metadata/queues.js"
import { type ErrorCode, errorByCode, Errors } from "../../../../core/protocol/errors.js"
import type { ShareKey, StateResult } from "../../share/contract.js"
import { writeError } from "../classic/responses.js"
import type { GroupOutcome, GroupRecord, Now } from "../contract.js"
import type { Membership } from "./membership.js"
import { allPartitions, ofTopics, union, without } from "./partition-sets.js"
import * as record from "./records.js"
import type { ShareGroup } from "./share-group.js"

export interface FailedCall extends StateResult {
  readonly key: ShareKey
}

/** Called once. With an error it is unknown which states have changed. */
export type Ended = (result: ErrorCode | readonly FailedCall[]) => void

interface Change {
  readonly groupId: string
  readonly records: readonly GroupRecord[]
  readonly partitions: Assignment
  readonly call: (key: ShareKey) => Promise<StateResult>
  /** The records with the result. */
  readonly finish: (group: ShareGroup, failed: readonly FailedCall[]) => readonly GroupRecord[]
  /** Only an administrator waits for a change. */
  readonly ended: Ended | undefined
}

/** Calls of one group that run at the same time. */
const stateCallsMax = 1000

export class StateChanges {
  readonly #running = new Map<string, Change>()

  constructor(private readonly membership: Membership) {}

  isRunning(groupId: string): boolean {
    return this.#running.has(groupId)
  }

  /** No member may join meanwhile, because it would read states that are being replaced. */
  isAdministered(groupId: string): boolean {
    return this.#running.get(groupId)?.ended !== undefined
  }

  /** Whether an added partition gets the start offset 0. For a queue its leader decides, also if no worker has run. */
  readsAddedFromStart(groupId: string): boolean {
    return !groupOverrides(this.membership.context.image(), groupId).has(topicsSetting)
  }

  /** `startOffsetOf` returns -1 if the partition's leader chooses the offset. */
  initialize(
    { groupId, partitions: before }: ShareGroup,
    stateEpoch: number,
    partitions: Assignment,
    startOffsetOf: (key: ShareKey) => Offset,
    ended?: Ended,
  ): GroupOutcome {
    const { image, shareStates } = this.membership.context
    const initializing = union([before.initializing, partitions])
    const deleting = before.deleting.filter((topicId) => !partitions.has(topicId))
    const isAnnounced = without(partitions, before.initializing).size === 0
    let fencingEpoch = 0
    return this.#begin({
      groupId,
      records: isAnnounced ? [] : [record.statePartitions(groupId, { ...before, initializing, deleting }, image())],
      partitions,
      ended,
      call: async (key) => {
        const result = await shareStates.initialize(key, stateEpoch, startOffsetOf(key))
        if (result.errorCode !== Errors.FENCED_STATE_EPOCH) return result
        const found = await shareStates.summary(key)
        fencingEpoch = Math.max(fencingEpoch, found.stateEpoch)
        return result
      },
      finish: ({ partitions: now, metadata }, failed) => {
        const open = union(failed.map(({ key }) => new Map([[key.topicId, [key.partition]]])))
        // A new topic counts only as a whole. Otherwise the next attempt would read its other partitions from offset 0.
        const isWhole = ended === undefined && this.readsAddedFromStart(groupId)
        const counts = (topicId: Uuid) => !isWhole || now.initialized.has(topicId) || !open.has(topicId)
        const done = without(ofTopics(partitions, counts), open)
        const after = {
          ...now,
          initializing: without(now.initializing, done),
          initialized: union([now.initialized, done]),
        }
        const records = done.size === 0 ? [] : [record.statePartitions(groupId, after, image())]
        // An earlier group with this id has left a state behind. The next attempt needs a higher epoch.
        if (fencingEpoch >= metadata.epoch)
          records.push(record.groupMetadata(groupId, { ...metadata, epoch: fencingEpoch + 1 }))
        return records
      },
    })
  }

  /** `last` replaces the record with the result if all states are deleted. */
  delete(
    { groupId, partitions: before }: ShareGroup,
    topicIds: ReadonlySet<Uuid>,
    ended: Ended,
    last?: readonly GroupRecord[],
  ): GroupOutcome {
    const { image, shareStates } = this.membership.context
    const isKept = (topicId: Uuid) => !topicIds.has(topicId)
    const announced = {
      initializing: ofTopics(before.initializing, isKept),
      initialized: ofTopics(before.initialized, isKept),
      deleting: [...new Set([...before.deleting, ...topicIds])],
    }
    return this.#begin({
      groupId,
      records: topicIds.size === 0 ? [] : [record.statePartitions(groupId, announced, image())],
      partitions: allPartitions([...topicIds].flatMap((topicId) => topicById(image(), topicId) ?? [])),
      ended,
      call: async (key) => {
        const result = await shareStates.delete(key)
        return topicById(image(), key.topicId) === undefined ? { errorCode: Errors.NONE, errorMessage: null } : result
      },
      finish: ({ partitions: now }, failed) => {
        if (failed.length === 0 && last !== undefined) return last
        const remaining = new Set(failed.map(({ key }) => key.topicId))
        const deleting = now.deleting.filter((topicId) => isKept(topicId) || remaining.has(topicId))
        return [record.statePartitions(groupId, { ...now, deleting }, image())]
      },
    })
  }

  /** This broker no longer coordinates the group. Further calls are not made. */
  abandon(groupId: string, error: ErrorCode): void {
    const change = this.#running.get(groupId)
    if (change !== undefined) this.#end(change, error)
  }

  #begin(change: Change): GroupOutcome {
    this.#running.set(change.groupId, change)
    return {
      records: change.records,
      onWritten: (error) => {
        if (error === Errors.NONE) void this.#call(change)
        else this.#end(change, writeError(error))
      },
    }
  }

  async #call(change: Change): Promise<void> {
    const { groupId, partitions, call } = change
    const keys = [...partitions].flatMap(([topicId, all]) => all.map((partition) => ({ groupId, topicId, partition })))
    const failed: FailedCall[] = []
    for (let at = 0; at < keys.length && this.#running.get(groupId) === change; at += stateCallsMax) {
      const some = keys.slice(at, at + stateCallsMax)
      for (const [index, result] of (await Promise.all(some.map(call))).entries())
        if (result.errorCode !== Errors.NONE) failed.push({ ...result, key: some[index]! })
    }
    if (this.#running.get(groupId) === change)
      this.membership.context.timers.schedule(`share states ${groupId}`, 0, (now) => this.#finish(change, failed, now))
  }

  #finish(change: Change, failed: readonly FailedCall[], now: Now): GroupOutcome {
    const { groupId } = change
    const { context } = this.membership
    if (failed[0] !== undefined) {
      const error = errorByCode(failed[0].errorCode)?.name ?? String(failed[0].errorCode)
      const reason = `the share coordinator has answered ${error}`
      context.note(groupId, { type: "state-change-failed", partitions: failed.length, reason }, now)
      context.log.log("warn", "the states of a share group could not be changed", { groupId, error })
    }
    return {
      records: change.finish(this.membership.find(groupId)!, failed),
      onWritten: (error) => this.#end(change, error === Errors.NONE ? failed : writeError(error)),
    }
  }

  #end(change: Change, result: Parameters<Ended>[0]): void {
    if (this.#running.get(change.groupId) !== change) return
    this.#running.delete(change.groupId)
    change.ended?.(result)
  }
}
