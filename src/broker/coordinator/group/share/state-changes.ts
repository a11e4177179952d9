/**
 * Creates and deletes the states of a group's partitions at the share coordinator.
 *
 * A change has three steps: a record announces it, the calls run when this record is committed, and a second record has
 * the result. So the log knows every state that may exist. A group has one change at a time.
 */
import type { Assignment } from "../../../../core/assignment/assignor.js"
import type { Offset, Uuid } from "../../../../core/base/ids.js"
import { topicById } from "../../../metadata/image.js"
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

interface Initialization extends Pick<Change, "partitions" | "ended"> {
  /** Returns the start offset, or the failure that has prevented its choice. With -1 the partition's leader chooses. */
  readonly startOf: (key: ShareKey) => Promise<Offset | StateResult>
  /** Returns the partitions that count as initialized if the calls for `open` have failed. */
  readonly done: (open: Assignment) => Assignment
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

  /** Gives a state to the partitions that members have subscribed to. An added partition begins at offset 0. */
  initialize(group: ShareGroup, stateEpoch: number, missing: Assignment): GroupOutcome {
    const before = group.partitions
    const { shareStates } = this.membership.context
    const announced = new Map([...before.initializing].map(([topicId, all]) => [topicId, new Set(all)]))
    return this.#initialize(group, stateEpoch, {
      partitions: missing,
      ended: undefined,
      startOf: async (key) => {
        if (!before.initialized.has(key.topicId)) return -1
        if (announced.get(key.topicId)?.has(key.partition) !== true) return 0
        // Either an earlier attempt for an added partition has failed, or a reset has left the partition out.
        const found = await shareStates.summary(key)
        if (found.errorCode !== Errors.NONE) return found
        return found.stateEpoch > 0 && found.startOffset === -1 ? -1 : 0
      },
      // A new topic counts only as a whole. Otherwise the next attempt would read its other partitions from offset 0.
      done: (open) => {
        const counts = (topicId: Uuid) => before.initialized.has(topicId) || !open.has(topicId)
        return without(ofTopics(missing, counts), open)
      },
    })
  }

  /**
   * Replaces the states of partitions. An offset of -1 lets the partition's leader choose.
   *
   * The other partitions of a new topic get a state too, so that they are not taken for added ones later. They stay
   * announced, because the group's offsets do not list them before a member has joined.
   */
  reset(
    group: ShareGroup,
    stateEpoch: number,
    partitions: Assignment,
    offsetOf: (key: ShareKey) => Offset | undefined,
    ended: Ended,
  ): GroupOutcome {
    const image = this.membership.context.image()
    const isNew = (topicId: Uuid) => !group.partitions.initialized.has(topicId)
    const newTopics = [...partitions.keys()].filter(isNew)
    const leftOut = without(allPartitions(newTopics.flatMap((topicId) => topicById(image, topicId) ?? [])), partitions)
    const failsAsWhole = (topicId: Uuid) => leftOut.has(topicId)
    return this.#initialize(group, stateEpoch, {
      partitions: union([partitions, leftOut]),
      startOf: async (key) => offsetOf(key) ?? -1,
      done: (open) =>
        without(
          ofTopics(partitions, (topicId) => !(failsAsWhole(topicId) && open.has(topicId))),
          open,
        ),
      ended: (result) => {
        if (typeof result === "number") return ended(result)
        const ofTopic = new Map(result.map((failed) => [failed.key.topicId, failed]))
        const others = [...ofTopic].flatMap(([topicId, failed]) =>
          failsAsWhole(topicId)
            ? partitions.get(topicId)!.map((partition) => ({ ...failed, key: { ...failed.key, partition } }))
            : [],
        )
        ended([...others, ...result])
      },
    })
  }

  #initialize(
    { groupId, partitions: before }: ShareGroup,
    stateEpoch: number,
    { partitions, startOf, done: doneOf, ended }: Initialization,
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
        const start = await startOf(key)
        if (typeof start !== "number") return start
        const result = await shareStates.initialize(key, stateEpoch, start)
        if (result.errorCode !== Errors.FENCED_STATE_EPOCH) return result
        const found = await shareStates.summary(key)
        fencingEpoch = Math.max(fencingEpoch, found.stateEpoch)
        return result
      },
      finish: ({ partitions: now, metadata }, failed) => {
        const done = doneOf(union(failed.map(({ key }) => new Map([[key.topicId, [key.partition]]]))))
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
