/**
 * Lists the reasons for which records are deleted, each with the condition under which it applies.
 *
 * The code that deletes calls `checkDeletion` with the present state of the log. A missing or damaged file is no
 * reason. `deletion-reasons.test.ts` lists all places that delete, and docs/reference/storage.md has the table for
 * operators.
 */
import { invariant } from "../../../core/base/assert.js"
import type { BrokerId, Offset, Uuid } from "../../../core/base/ids.js"
import type { LogConfig } from "../../../core/config/log-config.js"
import type { ObjectStore } from "../../../core/env/objects.js"
import type { EpochEndOffset, LeaderEpochCache } from "../log/leader-epoch-cache.js"
import { hasTieredRetention, type RetentionLimits } from "./retention.js"
import { type RemoteSegment, segmentStates } from "../tiered/remote-segment.js"

/**
 * What a log loses. `start`: the records below the offset. `end`: those from the offset on. `all`: all records, and it
 * continues at the offset. `local`: local records, and the store has those below the offset. `folder`: its folder.
 */
export type DeletedPart = "start" | "end" | "all" | "local" | "folder"

export interface LogFacts {
  readonly name: string
  readonly topic: string
  readonly topicId: Uuid
  readonly path: string
  readonly config: LogConfig
  /** False: `config` may be outdated or a default, so it allows no deletion. See `CleanupGate`. */
  readonly hasPresentConfig: boolean
  /** The limits of `config`. One that is an old copy, as in a mirror whose source is away, is -1. */
  readonly retention: RetentionLimits
  readonly epochs: LeaderEpochCache
  readonly logStartOffset: Offset
  readonly localStartOffset: Offset
  readonly logEndOffset: Offset
}

/** A reason allows only the parts for which it has a condition. */
export type Reason = { readonly [Part in DeletedPart]?: (log: LogFacts, offset: Offset) => boolean }

interface Role {
  readonly isLeader: boolean
}

const topicsWithSnapshots: readonly string[] = ["__cluster_metadata", "__remote_log_metadata", "__share_group_state"]
const isEmpty = (log: LogFacts): boolean => log.logStartOffset === log.logEndOffset
const isFuture = (log: LogFacts): boolean => log.path.endsWith("-future")

export const reasons = {
  /** `ageMs`: of the last segment that goes. `keptBytes`: of the segments after it. */
  retention: (ageMs: number, keptBytes: number): Reason => ({
    start: ({ config, hasPresentConfig, retention: { retentionMs, retentionBytes } }) =>
      hasPresentConfig &&
      hasTieredRetention(config) &&
      ((retentionMs >= 0 && ageMs > retentionMs) || (retentionBytes >= 0 && keptBytes >= retentionBytes)),
  }),

  deleteRecords: (replica: Role): Reason => ({ start: ({ config }) => replica.isLeader && hasTieredRetention(config) }),

  /** `endOffset`: a stored snapshot has the state of all records below it. */
  snapshot: (endOffset: Offset): Reason => {
    const isReplaced = (log: LogFacts, offset: Offset): boolean =>
      topicsWithSnapshots.includes(log.topic) && offset <= endOffset
    return { start: isReplaced, all: isReplaced }
  },

  leaderStart: (replica: Role, startOffset: Offset): Reason => ({
    start: (_, offset) => !replica.isLeader && offset <= startOffset,
    all: (log) => !replica.isLeader && (isEmpty(log) || log.logEndOffset <= startOffset),
  }),

  /** `leaders`: the last epoch that both logs can have, and where it ends in the leader's. */
  diverged: (replica: Role, leaders: EpochEndOffset): Reason => ({
    end: ({ epochs, logEndOffset }, offset) =>
      !replica.isLeader &&
      offset >= Math.min(leaders.endOffset, epochs.endOffsetFor(leaders.leaderEpoch, logEndOffset).endOffset),
    all: ({ epochs }) => !replica.isLeader && epochs.latestEpoch > leaders.leaderEpoch,
  }),

  /** The metadata log loses records that its leader lacks. */
  uncommitted: (committedEnd: Offset): Reason => ({ end: (_, offset) => offset >= committedEnd }),

  /** The leader has no local records below `endOffset`, or this replica has verified their objects. */
  inStore: (endOffset: Offset): Reason => ({
    local: (log, offset) => log.localStartOffset < offset && offset <= endOffset,
  }),

  /** `deletedBelow`: `__remote_log_metadata` has the deletion of the objects below it, or there are none. */
  deletedInStore: (deletedBelow: Offset): Reason => ({
    start: (log, offset) => offset <= Math.min(deletedBelow, log.localStartOffset),
  }),

  tieringOff: (): Reason => ({
    start: (log, offset) => log.hasPresentConfig && !log.config.remoteStorage && offset <= log.localStartOffset,
  }),

  /** The broker has two copies of a replica, as during a move between directories. */
  otherCopy: (other: LogFacts | undefined): Reason => ({
    start: (log, offset) => other?.name === log.name && offset <= other.logStartOffset,
    end: isFuture,
    all: isFuture,
    local: isFuture,
    folder: (log) => isFuture(log) || (other?.name === log.name && other.logEndOffset >= log.logEndOffset),
  }),

  topicDeleted: (topicIds: ReadonlySet<Uuid>): Reason => ({ folder: (log) => topicIds.has(log.topicId) }),

  /** `replicas`: those in the newest metadata. */
  reassigned: (nodeId: BrokerId, replicas: readonly BrokerId[]): Reason => ({
    folder: () => !replicas.includes(nodeId),
  }),

  /** A new replica copies from the start. It has never been in sync, so no acknowledgement has relied on it. */
  unfinishedCopy: (copy: { readonly neverInSync: boolean }): Reason => ({ folder: () => copy.neverInSync }),

  /** The broker forgets the log. Its files stay. */
  failedDirectory: (directory: { readonly failureReason: string | undefined }): Reason => ({
    folder: () => directory.failureReason !== undefined,
  }),

  sourceStart: (startOffset: Offset): Reason => ({ start: (_, offset) => offset <= startOffset, all: isEmpty }),

  /** The controller has decided that a mirror copies the partition again. */
  copyAgain: (mirror: { readonly startsAgain: boolean }): Reason => ({ all: () => mirror.startsAgain }),

  /** `saved`: the offsets that are in a file of diverged records. The source has the earlier ones. */
  failBack: (saved: { readonly from: Offset; readonly to: Offset } | undefined): Reason => {
    const isSaved = (log: LogFacts, from: Offset): boolean =>
      isEmpty(log) || (saved !== undefined && saved.from <= from && saved.to >= log.logEndOffset)
    return {
      end: isSaved,
      all: (log) => isSaved(log, log.logStartOffset),
      local: (log) => isSaved(log, log.localStartOffset),
    }
  },

  /** The operator replaces a replica without a leader by the log in the store, which has later records. */
  recover: (partition: { readonly leader: BrokerId }): Reason => {
    const hasNoLeader = (): boolean => partition.leader === -1
    return { start: hasNoLeader, all: hasNoLeader, local: hasNoLeader }
  },
} satisfies Record<string, (...facts: never[]) => Reason>

/** Whether the object with this key may be deleted now. */
export type ObjectReason = (key: string) => boolean

export const objectReasons = {
  /** `__remote_log_metadata` says that the segment is below the log's start, switched off, or a failed upload. */
  segmentDeleted:
    ({ segmentId, state }: RemoteSegment): ObjectReason =>
    (key) =>
      state === segmentStates.deleting && key.includes(segmentId),

  /** `sweep`: defined if `__remote_log_metadata` has the deletion of the topic. */
  topicDeleted:
    (known: { readonly partition: { readonly topicId: Uuid }; readonly sweep: unknown }): ObjectReason =>
    (key) =>
      known.sweep !== undefined && key.includes(`/${known.partition.topicId}/`),

  /** `newest`: the name of a complete backup. `used`: the packs that it needs. */
  backupReplaced:
    (newest: string, used: ReadonlyMap<string, unknown>): ObjectReason =>
    (key) => {
      const name = /\/backups\/\w+\/([^/]+)$/.exec(key)?.[1]
      return name !== undefined && name < newest && !used.has(name)
    },

  /** The broker has written an object without records to test the store. */
  storeTest:
    ({ segmentId, bytes }: RemoteSegment): ObjectReason =>
    (key) =>
      bytes === 0 && key.includes(segmentId),
} satisfies Record<string, (...facts: never[]) => ObjectReason>

export async function deleteObject(store: ObjectStore, key: string, reason: ObjectReason): Promise<void> {
  invariant(reason(key), `there is no reason to delete the object ${key}`)
  await store.delete(key)
}

export const allowsDeletion = (reason: Reason, part: DeletedPart, log: LogFacts, offset: Offset): boolean =>
  reason[part]?.(log, offset) === true

/** A reason that does not apply is a bug of the caller: the node stops, and nothing is deleted. */
export function checkDeletion(reason: Reason, part: DeletedPart, log: LogFacts, offset: Offset = 0): void {
  invariant(allowsDeletion(reason, part, log, offset), `${log.name} has no reason to delete (${part}, ${offset})`)
}
